// The data of an entry of the kind `restore`: by how much it raises all later fencing tokens. (R11)
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include <coracle/raft/log/little_endian.h>
#include <coracle/raft/shared_bytes.h>

namespace coracle::raft {

// No restore raises tokens above this. That leaves 10^15 entries below 2^53.
inline constexpr std::uint64_t kRestoredTokenMax = 8'000'000'000'000'000;

[[nodiscard]] inline SharedBytes encode_token_margin(std::uint64_t margin) {
  ValueWriter out;
  out.number(margin);
  return out.take();
}

// Returns    nothing for malformed bytes.
[[nodiscard]] inline std::optional<std::uint64_t> decode_token_margin(
    std::span<const std::byte> data) {
  ValueReader in(data);
  const auto margin = in.number<std::uint64_t>();
  return in.is_whole() && margin <= kRestoredTokenMax ? std::optional(margin) : std::nullopt;
}

}  // namespace coracle::raft
