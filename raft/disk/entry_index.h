// An index of the places of log entries on the disk, which takes little memory. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <tuple>
#include <vector>

#include <coracle/raft/types.h>
#include <coracle/runtime/core/build_mode.h>

namespace coracle::raft {

// Where a record begins.
struct EntryPlace {
  std::uint32_t segment = 0;  // its number
  std::uint32_t offset = 0;   // in the file

  friend bool operator==(const EntryPlace&, const EntryPlace&) = default;
};

// A row of consecutive entry records, which begins with the entry `first` at `place`.
struct EntryRow {
  LogIndex first = 0;
  EntryPlace place{};

  static auto fields(auto& self) {
    return std::tie(self.first, self.place.segment, self.place.offset);
  }
  friend bool operator==(const EntryRow&, const EntryRow&) = default;
};

// Stores the place of about one entry per 4 KiB of records; the others are found by walking on from
// there. Truncated entries may lie between two rows, but never within one.
class EntryIndex {
 public:
  // An entry begins a new row once the current one has this many bytes, by default.
  static constexpr std::size_t kRowBytes = 4096;

  EntryIndex() = default;
  explicit EntryIndex(std::size_t row_bytes) : row_bytes_(row_bytes) {}

  [[nodiscard]] std::size_t row_bytes() const { return row_bytes_; }
  [[nodiscard]] LogIndex last_index() const { return last_index_; }
  [[nodiscard]] std::size_t rows() const { return rows_.size(); }
  // Returns    the segment with the first entry.
  //   Requires   that there are entries.
  [[nodiscard]] std::uint32_t first_segment() const { return rows_.front().place.segment; }

  // Adds entry last_index() + 1.
  void append(EntryPlace place, std::size_t bytes);
  // Forgets the entries up to `index`, or all of them: then the next one is `index` + 1.
  void begin_at(LogIndex index);
  void restart_at(LogIndex index);
  // Forgets the entries after `last`.
  //   Requires   last <= last_index().
  void truncate_after(LogIndex last);

  // Where to find entries from `first` on.
  struct Range {
    std::vector<EntryRow> rows;  // all in one segment; the first of them contains `first`
    LogIndex last = 0;           // the last entry in these rows, or `last` if that is lower
  };
  // Returns    the rows that begin within `bytes_max` bytes, and up to `last`: at least one.
  //   Requires   1 <= first <= last <= last_index().
  [[nodiscard]] Range range(LogIndex first, LogIndex last, std::size_t bytes_max) const;

  // For an index that ends with a full segment.
  static auto fields(auto& self) { return std::tie(self.row_bytes_, self.rows_, self.last_index_); }

 private:
  std::size_t row_bytes_ = kRowBytes;
  std::vector<EntryRow> rows_;
  LogIndex last_index_ = 0;
  EntryPlace next_{};  // right after the last entry
};

}  // namespace coracle::raft
