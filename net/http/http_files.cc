#include <coracle/net/http_files.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>
#include <system_error>

#include <spdlog/fmt/fmt.h>

#include <coracle/net/http/http_date.h>
#include <coracle/net/http/http_grammar.h>
#include <coracle/net/http/http_range.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>

namespace coracle::net {
namespace {

struct FileType {
  std::string_view ending;
  std::string_view type;
};
constexpr std::array kFileTypes = std::to_array<FileType>({
    {".css", "text/css; charset=utf-8"},
    {".csv", "text/csv; charset=utf-8"},
    {".gif", "image/gif"},
    {".htm", "text/html; charset=utf-8"},
    {".html", "text/html; charset=utf-8"},
    {".ico", "image/x-icon"},
    {".jpeg", "image/jpeg"},
    {".jpg", "image/jpeg"},
    {".js", "text/javascript; charset=utf-8"},
    {".json", "application/json"},
    {".md", "text/markdown; charset=utf-8"},
    {".mjs", "text/javascript; charset=utf-8"},
    {".mp4", "video/mp4"},
    {".pdf", "application/pdf"},
    {".png", "image/png"},
    {".svg", "image/svg+xml"},
    {".txt", "text/plain; charset=utf-8"},
    {".wasm", "application/wasm"},
    {".webm", "video/webm"},
    {".webp", "image/webp"},
    {".woff2", "font/woff2"},
    {".xml", "application/xml"},
    {".zip", "application/zip"},
});

std::string_view type_of(std::string_view path) {
  const std::string_view ending = path.substr(std::min(path.rfind('.'), path.size()));
  const auto found = std::ranges::find_if(kFileTypes, [ending](const FileType& type) {
    return equals_ignoring_case(ending, type.ending);
  });
  return found == kFileTypes.end() ? "application/octet-stream" : found->type;
}

[[noreturn]] void throw_not_found() { throw HttpError(404, "there is no such file"); }

// Decodes the path part by part, so that an encoded slash does not become one.
std::string decode_path(std::string_view encoded) {
  std::string path;
  for (std::size_t begin = 0; begin <= encoded.size();) {
    const std::size_t end = std::min(encoded.find('/', begin), encoded.size());
    std::optional<std::string> part = decode_percent(encoded.substr(begin, end - begin));
    const bool is_last = end == encoded.size();
    if (part && part->empty() && is_last) part = "index.html";
    const bool is_name = part && !part->empty() && !part->starts_with('.') &&
                         part->find_first_of(std::string_view("/\0", 2)) == part->npos;
    if (!is_name) throw_not_found();
    if (!path.empty()) path += '/';
    path += *part;
    begin = end + 1;
  }
  return path;
}

Task<File> open_file(const std::string& directory, std::string path) {
  try {
    co_return co_await File::open_below(directory, path);
  } catch (const Error& error) {
    if (error.code() != std::errc::no_such_file_or_directory &&
        error.code() != std::errc::filename_too_long) {
      throw;
    }
  }
  throw_not_found();
}

// Returns whether a part would fit to what the client has. (RFC 9110, sections 13.1.5 and 14.2)
bool may_get_a_part(const HttpRequest& request, std::string_view tag,
                    std::chrono::sys_seconds time) {
  if (request.method() != "GET") return false;
  const std::optional<std::string_view> version = request.header("If-Range");
  if (!version || *version == tag) return true;
  return parse_http_date(*version) == time && time + std::chrono::seconds(1) <= wall_time_now();
}

}  // namespace

Task<> HttpFiles::operator()(HttpRequest& request, HttpResponseStream& response) const {
  if (request.values_.empty()) throw Error(EINVAL, "send a file on a route without {path...}");
  const std::string path = decode_path(request.values_.back());
  File file = co_await open_file(directory_, path);
  const std::uint64_t size = co_await file.size();
  const WallTime modified = co_await file.modified();
  const auto time = std::chrono::floor<std::chrono::seconds>(modified);
  const std::string tag = fmt::format("\"{:x}-{:x}\"", modified.time_since_epoch().count(), size);
  response.set_header("ETag", tag);
  // A date in the future would hide all changes until then. (RFC 9110, section 8.8.2.1)
  const auto present = std::chrono::floor<std::chrono::seconds>(wall_time_now());
  response.set_header("Last-Modified", print_http_date(std::min(time, present)));
  if (!request.check_preconditions(tag, modified)) {
    response.set_status(304);
    co_return;
  }
  HttpRange part{.begin = 0, .end = size};
  const auto asked = request.header("Range");
  if (asked && may_get_a_part(request, tag, time)) {
    if (const std::optional<HttpRange> range = parse_http_range(*asked, size)) {
      part = *range;
      const bool is_empty = part.begin == part.end;
      response.set_status(is_empty ? 416 : 206);
      response.set_header("Content-Range",
                          is_empty ? fmt::format("bytes */{}", size)
                                   : fmt::format("bytes {}-{}/{}", part.begin, part.end - 1, size));
    }
  }
  response.set_header("Accept-Ranges", "bytes");
  response.set_header("Content-Type", type_of(path));
  response.set_header("X-Content-Type-Options", "nosniff");
  response.set_header("Content-Length", std::to_string(part.end - part.begin));
  if (request.method() != "HEAD")
    co_await response.write_file(file, part.begin, part.end - part.begin);
}

}  // namespace coracle::net
