// Dates in HTTP: `Sun, 06 Nov 1994 08:49:37 GMT`. (RFC 9110, section 5.6.7)
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace coracle::net {

[[nodiscard]] std::string print_http_date(std::chrono::sys_seconds time);

// Also reads `Sunday, 06-Nov-94 08:49:37 GMT`, with the years 1970 to 2069, and
// `Sun Nov  6 08:49:37 1994`.
//   Returns    the time; nullopt if the text has another format.
[[nodiscard]] std::optional<std::chrono::sys_seconds> parse_http_date(std::string_view text);

}  // namespace coracle::net
