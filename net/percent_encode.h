// Makes any text a part of a URL.
#pragma once

#include <string>
#include <string_view>

namespace coracle::net {

// Mechanism, for headers and URLs with other rules.
//   Returns    the text, with `%XX` for each byte unless `is_plain(unsigned char)`.
template <class IsPlain>
[[nodiscard]] std::string percent_encode_unless(std::string_view text, IsPlain is_plain) {
  constexpr std::string_view kHex = "0123456789ABCDEF";
  std::string encoded;
  for (const char letter : text) {
    const auto byte = static_cast<unsigned char>(letter);
    if (is_plain(byte)) {
      encoded += letter;
    } else {
      encoded += {'%', kHex[byte / 16U], kHex[byte % 16U]};
    }
  }
  return encoded;
}

// For a segment of a path, a name or value in a query or form, a user or a password. No encoding
// can keep a server from reading the segments `.` and `..` as directories, so refuse those.
//   Returns    the text, with `%XX` for each byte except letters, digits and `-._~` (RFC 3986).
[[nodiscard]] inline std::string percent_encode(std::string_view text) {
  return percent_encode_unless(text, [](unsigned char byte) {
    return (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') ||
           (byte >= '0' && byte <= '9') || byte == '-' || byte == '.' || byte == '_' || byte == '~';
  });
}

}  // namespace coracle::net
