// Limits for the messages of a peer.
#pragma once

#include <chrono>
#include <cstddef>
#include <limits>

namespace coracle::net {

struct MessageLimits {
  // The size of one message in bytes. A declared length that exceeds it is refused as soon as it is
  // read, before any memory is allocated for it.
  std::size_t message_bytes_max = std::size_t{4} << 20;
  // How deeply arrays and maps may be nested, including the message's own array.
  std::size_t nesting_max = 64;
  // Decoded, the lists and maps of one message may take so many times `message_bytes_max`. (An
  // empty string has one byte in a message, and 32 in memory.)
  std::size_t expansion_max = 16;

  [[nodiscard]] std::size_t decoded_bytes_max() const {
    constexpr std::size_t kMost = std::numeric_limits<std::size_t>::max();
    return expansion_max > 0 && message_bytes_max > kMost / expansion_max
               ? kMost
               : expansion_max * message_bytes_max;
  }
};

// A peer that does not accept sent data for this long loses its connection. Keepalive takes the
// same time to detect a vanished peer when no data is on its way (tcp.h).
inline constexpr std::chrono::minutes kRpcUserTimeout{2};

}  // namespace coracle::net
