#include <coracle/net/http_files.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>
#include <system_error>

#include <spdlog/fmt/fmt.h>

#include <coracle/net/http/http_compression.h>
#include <coracle/net/http/http_date.h>
#include <coracle/net/http/http_range.h>
#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>

namespace coracle::net {
namespace {

constexpr std::string_view kIndex = "index.html";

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
    if (part && part->empty() && is_last) part = kIndex;
    const bool is_name =
        part && !part->empty() && part->find_first_of(std::string_view("/\0", 2)) == part->npos;
    if (!is_name) throw_not_found();
    if (!path.empty()) path += '/';
    path += *part;
    begin = end + 1;
  }
  return path;
}

bool is_hidden(std::string_view path, const HttpFilesOptions& options) {
  const bool is_well_known = options.serves_well_known && path.starts_with(".well-known/");
  return (path.starts_with('.') && !is_well_known) || path.find("/.") != path.npos;
}

// Kubernetes keeps each version of a volume in a directory such as `..2026_01_02_03_04_05.678`.
std::string without_version(std::string_view target) {
  std::string path = "/" + std::string(target);
  const std::size_t begin = path.find("/..");
  const std::size_t end = begin == path.npos ? begin : path.find('/', begin + 1);
  if (end != path.npos && path[begin + 3] >= '0' && path[begin + 3] <= '9') {
    path.erase(begin, end - begin);
  }
  return path.substr(1);
}

// Opening the result follows no link, so it does not matter if one changes meanwhile.
Task<std::optional<File>> open_through_links(const std::string& directory, std::string path,
                                             const HttpFilesOptions& options) {
  std::string root = co_await real_path(directory);
  if (!root.ends_with('/')) root += '/';
  const std::string target = co_await real_path(root + path);
  if (!target.starts_with(root)) co_return std::nullopt;
  path = target.substr(root.size());
  if (is_hidden(without_version(path), options)) co_return std::nullopt;
  co_return co_await File::open_below(root, path);
}

// Returns nullopt if there is no such file for clients.
Task<std::optional<File>> open_file(const std::string& directory, std::string path,
                                    const HttpFilesOptions& options) {
  if (is_hidden(path, options)) co_return std::nullopt;
  for (const bool through_links : {false, true}) {
    try {
      if (!through_links) co_return co_await File::open_below(directory, path);
      if (options.follows_links) co_return co_await open_through_links(directory, path, options);
    } catch (const Error& error) {
      if (through_links && error.code() == std::errc::permission_denied) break;
      if (error.code() != std::errc::no_such_file_or_directory &&
          error.code() != std::errc::filename_too_long &&
          error.code() != std::errc::too_many_symbolic_link_levels) {
        throw;
      }
    }
  }
  co_return std::nullopt;
}

// Parts are always those of the plain file.
Task<bool> replace_by_compressed(File& file, const HttpRequest& request,
                                 const std::string& directory, std::string path,
                                 const HttpFilesOptions& options) {
  constexpr std::chrono::seconds kCopyTime(2);  // a deployment writes them in any order
  if (!accepts_gzip(request.headers()) || request.header("Range")) co_return false;
  std::optional<File> compressed = co_await open_file(directory, path + ".gz", options);
  if (!compressed) co_return false;
  const WallTime original = co_await file.modified();
  const WallTime made = co_await compressed->modified();
  if (made + kCopyTime < original) co_return false;
  file = *std::move(compressed);
  co_return true;
}

// The address is relative, so it is right behind any proxy, and cannot lead to another host.
void redirect_to_directory(std::string_view target, HttpResponseStream& response) {
  const std::size_t query = std::min(target.find('?'), target.size());
  const std::size_t name = target.rfind('/', query) + 1;
  response.set_status(301);
  response.set_header(
      "Location", fmt::format("./{}/{}", target.substr(name, query - name), target.substr(query)));
}

struct Version {
  std::string tag;
  WallTime modified;
};

Task<Version> version_of(File& file, std::uint64_t size, const HttpFilesOptions& options) {
  // Reproducible builds give all files a date such as 1970, 1980 or 2000.
  constexpr std::chrono::sys_days kPlausible = std::chrono::year(2001) / 1 / 1;
  const WallTime modified = co_await file.modified();
  WallTime changed = modified;
  if (!options.trusts_modification_times) changed = co_await file.changed();
  co_return Version{fmt::format("\"{:x}-{:x}\"", changed.time_since_epoch().count(), size),
                    modified < kPlausible ? changed : modified};
}

// Returns whether a part would fit to what the client has. (RFC 9110, sections 13.1.5 and 14.2)
bool may_get_a_part(const HttpRequest& request, std::string_view tag,
                    std::chrono::sys_seconds time) {
  if (request.method() != "GET") return false;
  const std::optional<std::string_view> version = request.header("If-Range");
  if (!version || *version == tag) return true;
  return parse_http_date(*version) == time && time + std::chrono::seconds(1) <= wall_time_now();
}

Task<> send_file(File& file, const std::string& path, bool is_compressed,
                 const HttpFilesOptions& options, HttpRequest& request,
                 HttpResponseStream& response) {
  const std::uint64_t size = co_await file.size();
  const Version version = co_await version_of(file, size, options);
  const std::string tag = is_compressed ? tag_with_gzip(version.tag) : version.tag;
  const WallTime modified = version.modified;
  const auto time = std::chrono::floor<std::chrono::seconds>(modified);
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
  if (is_compressed) response.set_header("Content-Encoding", "gzip");
  response.set_header("Accept-Ranges", is_compressed ? "none" : "bytes");
  response.set_header("Content-Type", type_of(path));
  response.set_header("X-Content-Type-Options", "nosniff");
  response.set_header("Content-Length", std::to_string(part.end - part.begin));
  if (request.method() != "HEAD")
    co_await response.write_file(file, part.begin, part.end - part.begin);
}

}  // namespace

Task<> HttpFiles::operator()(HttpRequest& request, HttpResponseStream& response) const {
  if (request.values_.empty()) throw Error(EINVAL, "send a file on a route without {path...}");
  const std::string path = decode_path(request.values_.back());
  std::optional<File> found = co_await open_file(directory_, path, options_);
  if (!found) {
    found = co_await open_file(directory_, fmt::format("{}/{}", path, kIndex), options_);
    const bool has_slash = request.values_.back().empty() || request.values_.back().ends_with('/');
    if (!found || has_slash) throw_not_found();
    co_return redirect_to_directory(request.target(), response);
  }
  bool is_compressed = false;
  if (options_.serves_precompressed) {
    response.add_header("Vary", "Accept-Encoding");
    is_compressed = co_await replace_by_compressed(*found, request, directory_, path, options_);
  }
  co_await send_file(*found, path, is_compressed, options_, request, response);
}

}  // namespace coracle::net
