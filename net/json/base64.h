// Bytes as text (RFC 4648). OpenSSL has it, but programs without TLS do not link that.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace coracle::net {

[[nodiscard]] std::string encode_base64(std::string_view bytes);

// Also accepts the alphabet for URLs, line ends, and missing padding.
//   Returns    nothing for any other text.
[[nodiscard]] std::optional<std::string> decode_base64(std::string_view text);

}  // namespace coracle::net
