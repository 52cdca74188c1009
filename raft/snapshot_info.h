// Describes a snapshot on disk, as Node::take_snapshot() (node.h) returns it.
#pragma once

#include <cstdint>

#include <coracle/raft/release.h>
#include <coracle/raft/types.h>

namespace coracle::raft {

// Which cluster a snapshot belongs to, and how much of the log it includes.
struct SnapshotHeader {
  std::uint64_t id = 0;  // a random number
  ClusterId cluster = 0;
  LogPosition position{};     // of the last entry that it includes
  std::int64_t log_time = 0;  // the latest of any entry up to there
  Release release{};          // of the cluster, after that entry

  friend bool operator==(const SnapshotHeader&, const SnapshotHeader&) = default;
};

// A snapshot on disk.
struct Snapshot {
  SnapshotHeader header{};
  std::uint64_t bytes = 0;  // the size of its file
};

}  // namespace coracle::raft
