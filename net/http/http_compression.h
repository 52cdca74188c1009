// Which responses a server compresses, and what that does to their headers. (RFC 9110, sections
// 8.8.3.3, 12.5.3 and 12.5.5)
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <coracle/net/http_message.h>

namespace coracle::net {

[[nodiscard]] bool accepts_gzip(HttpHeaders request);

// Returns    the ETag of the compressed form: other bytes need another tag.
[[nodiscard]] std::string tag_with_gzip(std::string_view tag);

// Changes the headers of a response whose body has this length, if that is known.
//   Returns    whether the body is to be compressed.
[[nodiscard]] bool choose_gzip(HttpHeaders request, HttpResponse& response,
                               std::optional<std::uint64_t> length);

}  // namespace coracle::net
