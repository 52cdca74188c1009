// The options of DiskStorage (disk_storage.h).
#pragma once

#include <cstddef>
#include <cstdint>

namespace coracle::raft {

struct DiskLogOptions {
  // The disk space that is reserved for each segment of the log before it is used. A larger batch
  // gets a segment of its own size.
  std::size_t segment_bytes = std::size_t{16} << 20;
  // A start reads only the last segments of the log, and the snapshot only if it is restored: for a
  // DurableStateMachine with much data. Damage elsewhere is then found when that data is needed.
  bool quick_start = false;
};

// What to do with a log whose last records are lost, or damaged.
enum class LostEnd : std::uint8_t { refuse, accept };

}  // namespace coracle::raft
