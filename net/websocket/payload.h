// The two loops that see every byte of a message. They use the vector types of GCC and Clang, which
// become SSE2 on x86-64, and NEON on ARM.
#pragma once

#include <array>
#include <cstddef>
#include <span>
#include <string_view>

namespace coracle::net {

using MaskKey = std::array<unsigned char, 4>;

// `offset`: of these bytes in their frame. (RFC 6455, section 5.3)
void apply_mask(std::span<char> bytes, MaskKey key, std::size_t offset = 0);

// Returns    whether some valid UTF-8 begins with `text`, given that this holds for its first
//            `checked` bytes.
[[nodiscard]] bool begins_as_utf8(std::string_view text, std::size_t checked = 0);
// Returns    whether such a text lacks the rest of its last character.
[[nodiscard]] bool ends_inside_character(std::string_view text);

[[nodiscard]] inline bool is_valid_utf8(std::string_view text) {
  return begins_as_utf8(text) && !ends_inside_character(text);
}

}  // namespace coracle::net
