// Asks Linux about a TCP socket.
#pragma once

#include <coracle/net/segment_counts.h>

namespace coracle::net::uv {

// Returns    zeros if the kernel does not tell.
[[nodiscard]] SegmentCounts segment_counts_of(int descriptor);

}  // namespace coracle::net::uv
