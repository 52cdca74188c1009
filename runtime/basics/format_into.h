// Formats text without allocating memory, as a signal handler must. Internal.
#pragma once

#include <spdlog/fmt/fmt.h>

#include <span>
#include <string_view>

namespace coracle {

[[nodiscard]] std::string_view vformat_into(std::span<char> room, fmt::string_view format,
                                            fmt::format_args values);

// Use this instead of fmt::format_to and format_to_n, which compile all of fmt's formatter again in
// each file that calls them.
//   Returns    the text, at the beginning of `room`; cut off if it does not fit.
template <class... Values>
[[nodiscard]] std::string_view format_into(std::span<char> room,
                                           fmt::format_string<const Values&...> format,
                                           const Values&... values) {
  return vformat_into(room, format, fmt::make_format_args(values...));
}

}  // namespace coracle
