// Reads the log in a server's directory, and neither locks nor changes it. The server may run.
#pragma once

#include <cerrno>
#include <functional>
#include <map>
#include <string>
#include <type_traits>
#include <vector>

#include <coracle/raft/disk/hard_state.h>
#include <coracle/raft/disk/log_scan.h>
#include <coracle/raft/disk/segment_files.h>
#include <coracle/raft/disk/segment_slice.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>

namespace coracle::raft {

// A running server appends, begins files and deletes them while its directory is read, which can
// look like damage. Real damage is found at the same place again. So this repeats `read` until it
// succeeds, or throws the same Error twice in a row.
//   Returns    the result of `read`, a function that returns a Task.
//   Throws     that Error; another one if the directory changes during each of many attempts.
template <class Read>
[[nodiscard]] std::invoke_result_t<Read> read_beside_server(std::string directory, Read read) {
  constexpr int kAttemptsMax = 100;
  std::string last_error;
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    try {
      co_return co_await read();
    } catch (const Error& error) {
      if (error.what() == last_error) throw;
      last_error = error.what();
    }
  }
  throw Error(EAGAIN, "read", directory + " (its server changes it faster than it can be read)");
}

class StoredLog {
 public:
  using VisitSegment = std::function<void(const std::string& name, std::span<const std::byte>)>;

  // Checks all segments. `visit`, unless it is null, sees each of them first; only then must they
  // also fit hard_state, which may be older or newer in a copy of a running server, and have an
  // undamaged end. A flipped bit at the end is corrected in memory, as a start would correct it
  // (D4). Without `visit`, the oldest 256 segments stay open for read().
  //   Throws     Error when the log is damaged, or the disk fails; see read_beside_server().
  [[nodiscard]] static Task<StoredLog> open(std::string directory,
                                            const VisitSegment* visit = nullptr);

  [[nodiscard]] const HardStateRecord& server() const { return server_; }
  [[nodiscard]] const LogScan& scan() const { return scan_; }

  // Returns    the name of the segment in which a bit was corrected; empty if there is none.
  [[nodiscard]] const std::string& corrected() const { return corrected_; }

  // Returns    the writes that a crash has interrupted, one sentence each. A write in progress
  //            looks the same, so if scan() has found one, this gives it a second to end.
  //   Throws     Error when the disk fails.
  [[nodiscard]] Task<std::vector<std::string>> torn_writes() const;

  // Returns    an entry; quickly if it follows the last one.
  //   Throws     Error, also if its server has deleted a segment that is not open.
  //   Requires   that scan() has it.
  [[nodiscard]] Task<Entry> read(LogIndex index);

 private:
  StoredLog(SegmentFiles files, HardStateRecord server, LogScan scan)
      : files_(std::move(files)), server_(std::move(server)), scan_(std::move(scan)) {}

  SegmentFiles files_;
  HardStateRecord server_;
  LogScan scan_;
  std::map<std::string, File> open_segments_;  // by name
  std::uint64_t loaded_ = 0;                   // the number of the segment below
  SegmentSlice segment_;
  std::vector<std::byte> cured_;  // the current segment, if a bit has been corrected
  std::string corrected_;
  LogIndex first_ = 0;  // of the entries below
  std::vector<Entry> entries_;
};

}  // namespace coracle::raft
