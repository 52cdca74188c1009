// Finds entries in a piece of a segment that was read back. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include <coracle/raft/disk/entry_index.h>
#include <coracle/raft/log/messages.h>
#include <coracle/raft/types.h>

namespace coracle::raft {

struct SegmentSlice {
  std::size_t offset = 0;  // in the file
  std::vector<std::byte> bytes{};
  std::uint64_t seed = 0;  // of the segment's records
};

struct FoundEntries {
  std::vector<Entry> entries{};
  LogIndex next = 0;       // the first entry that was not found
  std::size_t offset = 0;  // its place in the file
};

// Walks along the rows of `range`, and skips entries before `first`.
//   Returns    the entries from `first` on whose records are complete: the first of them, and as
//              many more as fit into `bytes_max` bytes.
//   Requires   a piece that begins with the first row of `range`.
[[nodiscard]] FoundEntries find_entries(const SegmentSlice& piece, const EntryIndex::Range& range,
                                        LogIndex first, std::size_t bytes_max);

// Returns    the entry at the beginning of the piece; nothing if there is no complete record of it.
[[nodiscard]] std::optional<Entry> entry_in(const SegmentSlice& piece, LogIndex index);

}  // namespace coracle::raft
