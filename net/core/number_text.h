// Numbers as databases take them. Mechanism of postgres.h and redis.h.
#pragma once

#include <array>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <string>
#include <type_traits>

namespace coracle::net {

// A whole number has no exponent, so that it is accepted as an integer. A char is a letter, unlike
// std::int8_t and std::uint8_t.
template <class Number>
std::string number_as_text(Number value) {
  if constexpr (std::is_same_v<Number, char>) return {value};
  if constexpr (std::is_floating_point_v<Number>) {
    const bool is_whole =
        value != 0 && std::abs(value) < Number{1e15F} && std::trunc(value) == value;
    if (is_whole) return std::to_string(static_cast<std::int64_t>(value));
  }
  std::array<char, 64> digits;
  return {digits.data(), std::to_chars(digits.begin(), digits.end(), value).ptr};
}

}  // namespace coracle::net
