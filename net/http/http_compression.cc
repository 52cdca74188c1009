#include <coracle/net/http/http_compression.h>

#include <algorithm>

#include <coracle/net/http_wire/http_fields.h>

namespace coracle::net {
namespace {

// An event stream would keep a compressor for hours, and some proxies hold back what is compressed.
bool is_compressible(const std::string& type) {
  if (type.empty() || type.starts_with("text/")) return type != "text/event-stream";
  return type.ends_with("json") || type.ends_with("xml") || type == "application/javascript" ||
         type == "application/wasm";
}

}  // namespace

bool accepts_gzip(HttpHeaders request) {
  bool accepts_any = false;
  for (const std::string_view element : elements_of(request, "Accept-Encoding")) {
    const HttpField coding = parse_field(element).value_or(HttpField());
    const bool is_wanted =
        coding.find("q").value_or("1").find_first_of("123456789") != std::string::npos;
    if (coding.value == "gzip" || coding.value == "x-gzip") return is_wanted;
    if (coding.value == "*") accepts_any = is_wanted;
  }
  return accepts_any;
}

std::string tag_with_gzip(std::string_view tag) {
  return std::string(tag).insert(tag.size() - (tag.ends_with('"') ? 1 : 0), "-gzip");
}

bool choose_gzip(HttpHeaders request, HttpResponse& response, std::optional<std::uint64_t> length) {
  constexpr std::uint64_t kBytesMin = 1024;
  const int status = response.status();
  if (status == 204 || response.header("Content-Encoding") ||
      lists_token(response.headers(), "Cache-Control", "no-transform") ||
      !is_compressible(media_type_of(response.headers()))) {
    return false;
  }
  if (!lists_token(response.headers(), "Vary", "Accept-Encoding"))
    response.add_header("Vary", "Accept-Encoding");
  if (!accepts_gzip(request)) return false;
  const std::optional<std::string_view> own = response.header("ETag");
  const std::string tag = own ? tag_with_gzip(*own) : "";
  const bool compresses = status != 304 && status != 206 && length.value_or(kBytesMin) >= kBytesMin;
  const auto names_tag = [&tag](std::string_view each) { return each.ends_with(tag); };
  const bool has_compressed =
      status == 304 && std::ranges::any_of(elements_of(request, "If-None-Match"), names_tag);
  if (own && (compresses || has_compressed)) response.set_header("ETag", tag);
  if (!compresses) return false;
  response.set_header("Content-Encoding", "gzip");
  if (response.header("Accept-Ranges")) response.set_header("Accept-Ranges", "none");
  return true;
}

}  // namespace coracle::net
