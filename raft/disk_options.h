// The options of DiskStorage (disk_storage.h).
#pragma once

#include <cstddef>
#include <cstdint>

#include <coracle/raft/release.h>

namespace coracle::raft {

struct DiskLogOptions {
  // Reserved for each segment before it is used. A larger batch gets a segment of its own size.
  std::size_t segment_bytes = std::size_t{16} << 20;
  // Has no effect: the log has the format of its cluster's release. See Options::keep_release.
  std::uint64_t release = kNewestRelease;
};

}  // namespace coracle::raft
