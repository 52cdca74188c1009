// The small parts of HTTP's grammar: characters, names, percent-encoding. (RFC 9110, section 5.6,
// and RFC 3986, section 2.1)
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace coracle::net {

[[nodiscard]] constexpr bool is_digit(char c) { return c >= '0' && c <= '9'; }
[[nodiscard]] constexpr bool is_letter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}
[[nodiscard]] constexpr char to_lower(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c + ('a' - 'A')) : c;
}

// Returns    whether both are the same, except for upper and lower case.
[[nodiscard]] inline bool equals_ignoring_case(std::string_view left, std::string_view right) {
  return left.size() == right.size() &&
         (left == right || std::ranges::equal(left, right, {}, to_lower, to_lower));
}

// Returns    whether it is a `token`: the name of a method or a header.
[[nodiscard]] bool is_token(std::string_view text);

// Returns    whether it can be the value of a header: no control characters except for tabs.
[[nodiscard]] bool is_header_value(std::string_view text);

// Returns    whether it can be the value of a Host header: a name or an address, and maybe a port.
[[nodiscard]] bool is_host(std::string_view text);

// Returns    whether a path with its query has a character that must be percent-encoded.
[[nodiscard]] bool needs_encoding(std::string_view target);

// Returns    whether this header says how the message is sent: only the code that sends it can
// know.
[[nodiscard]] bool is_framing_header(std::string_view name);

// Returns    the text without spaces and tabs at both ends.
[[nodiscard]] inline std::string_view trim_blanks(std::string_view text) {
  const auto is_blank = [](char c) { return c == ' ' || c == '\t'; };
  while (!text.empty() && is_blank(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_blank(text.back())) text.remove_suffix(1);
  return text;
}

// Appends a line as HttpHeaders reads it, without checking it.
void append_header(std::string& lines, std::string_view name, std::string_view value);

// Removes the first element of a list such as `a, "b,c"`, and its comma.
//   Returns    the element, which may be empty.
std::string_view take_element(std::string_view& list);

// Returns    nullopt unless all of `text` is a decimal number that fits.
[[nodiscard]] std::optional<std::uint64_t> parse_decimal(std::string_view text);

// Decodes `%41` to `A`, and, in a query, `+` to a space.
//   Returns    the text; nullopt if a `%` is not followed by two hexadecimal digits.
[[nodiscard]] std::optional<std::string> decode_percent(std::string_view text,
                                                        bool is_query = false);

}  // namespace coracle::net
