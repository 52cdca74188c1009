// The file `log/summary`: a LogScan of the segments that are full, so that a start need not read
// them (DiskLogOptions::quick_start). It is only a cache, and is not synced: if it is missing,
// damaged or does not fit, the start reads all segments. (D13)
//
// It has an XXH3 of the rest (8 bytes), and then the format and the scan in MessagePack.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include <coracle/raft/disk/hard_state.h>
#include <coracle/raft/disk/log_scan.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

class LogSummary {
 public:
  // Summarizes nothing yet. `directory` is the folder of the log.
  LogSummary(std::string directory, const HardStateRecord& server);

  // Reads the file, if it is there and sound.
  [[nodiscard]] Task<> load();
  // Deletes the file, so that the next start checks all segments.
  [[nodiscard]] Task<> discard();

  // Return     the scan so far, and the number of its last segment; 0 for none.
  [[nodiscard]] const LogScan& scan() const { return scan_; }
  [[nodiscard]] std::uint64_t last() const {
    return scan_.headers().empty() ? 0 : scan_.headers().back().number;
  }

  // Adds the next segment, and writes the file now and then. `first` is the log's first segment.
  //   Throws     Error when the disk fails or the segment is damaged, but not for lack of space.
  //   Requires   that a later segment has a durable record.
  [[nodiscard]] Task<> extend(std::uint64_t first);

 private:
  template <class Scan>
  static auto plain_fields(Scan& scan);
  [[nodiscard]] Task<> save();
  [[nodiscard]] std::string path() const { return directory_ + "/summary"; }

  std::string directory_;
  LogScan scan_;
  std::size_t file_bytes_ = 0;
  std::size_t unsaved_bytes_ = 0;  // of segments
};

}  // namespace coracle::raft
