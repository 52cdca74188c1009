// Text as editors and shells save it, and as messages show it. Internal.
#pragma once

#include <cstddef>
#include <stdexcept>
#include <string>
#include <string_view>

namespace coracle {

// The message names the cause and the column.
struct NotUtf8 : std::runtime_error {
  NotUtf8(std::size_t in_line, const std::string& why) : runtime_error(why), line(in_line) {}
  std::size_t line;  // from 1
};

// Returns    the text without a byte order mark, and with LF in place of CR LF and of CR alone.
// Throws     NotUtf8, also for a zero byte.
[[nodiscard]] std::string to_plain_text(std::string_view saved);

[[nodiscard]] std::string_view without_byte_order_mark(std::string_view text);
// Returns    the text without blanks and line ends around it.
[[nodiscard]] std::string_view trimmed(std::string_view text);

// For a message about a text that should be ASCII, such as a number or an address.
//   Returns    the text in backticks, with `<U+00A0>` for each character that is not printable
//              ASCII, and `<0xE4>` for a byte that is not UTF-8.
[[nodiscard]] std::string revealed(std::string_view text);

}  // namespace coracle
