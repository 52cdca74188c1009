// What the kernel has counted on one TCP connection.
#pragma once

#include <algorithm>
#include <cstdint>

#include <coracle/runtime/time.h>

namespace coracle::net {

// Each count begins again at 0 after 2^32, so use differences.
struct SegmentCounts {
  std::uint32_t sent = 0;      // with data, also if they were sent before
  std::uint32_t resent = 0;    // because they seemed lost
  std::uint32_t received = 0;  // also those that the process has not read yet
  // The shortest of the last minutes, so neither a busy process nor a queue counts.
  Duration round_trip{};

  SegmentCounts& operator+=(const SegmentCounts& more) {
    sent += more.sent;
    resent += more.resent;
    received += more.received;
    round_trip = std::max(round_trip, more.round_trip);
    return *this;
  }
};

}  // namespace coracle::net
