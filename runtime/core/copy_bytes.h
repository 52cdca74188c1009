// Copies bytes at the speed of memmove(). With g++ 12, std::ranges::copy() takes them one by one.
#pragma once

#include <algorithm>
#include <cstddef>
#include <span>

namespace coracle::bytes_detail {

inline void copy_bytes(std::span<const std::byte> from, std::byte* to) {
  std::copy_n(from.data(), from.size(), to);
}

}  // namespace coracle::bytes_detail
