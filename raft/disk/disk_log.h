// The replicated log on a disk: segments in one directory, written in batches. (D1 to D5, D10)
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/raft/disk/entry_index.h>
#include <coracle/raft/disk/hard_state.h>
#include <coracle/raft/disk/log_scan.h>
#include <coracle/raft/disk/log_summary.h>
#include <coracle/raft/disk/segment_files.h>
#include <coracle/raft/disk_options.h>
#include <coracle/raft/log/configurations.h>
#include <coracle/raft/log/messages.h>
#include <coracle/raft/log/term_runs.h>
#include <coracle/raft/release.h>
#include <coracle/raft/storage.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/task.h>

namespace coracle {
class LogWriter;  // runtime/files/log_writer.h
}

namespace coracle::raft {

// Belongs to one loop, and to the process that holds the lock of the server's directory.
class DiskLog {
 public:
  // Opens the folder `log` of a server's directory, and makes it if there is none. When this
  // returns, the log that was found has been written again and synced; only then may messages
  // depend on it (D10). Writes that a crash interrupted have been removed.
  //   Throws     Error when the disk fails, or when the server must not start on this log: `start
  //              on data/log (byte 4711 of 000000000000002.log is damaged: the record at byte 4800
  //              was written after it was durable)`; then nothing has been changed.
  //   Canceled   throws once operations in progress have ended. It may be opened again.
  //   Requires   a current loop; the contents of hard_state in this directory.
  [[nodiscard]] static Task<DiskLog> open(std::string_view server_directory,
                                          const HardStateRecord& server,
                                          DiskLogOptions options = {});
  // The same, but writes nothing: for a directory that is only copied. Every append fails.
  [[nodiscard]] static Task<DiskLog> open_to_copy(std::string_view server_directory,
                                                  const HardStateRecord& server, LostEnd lost_end);

  // Returns    the terms of all its entries, including those that are being written.
  [[nodiscard]] const TermRuns& terms() const { return terms_; }
  // Returns    the index after which the log begins, and the last entry, as far as that is durable.
  [[nodiscard]] LogIndex beginning() const { return begin_index_; }
  [[nodiscard]] LogIndex last_index() const { return entries_.last_index(); }
  // Returns    the latest log time of any entry from before it was opened.
  [[nodiscard]] std::int64_t found_log_time() const { return found_log_time_; }
  // Returns    the last entry that was known to be committed then; 0 if none was. (D11)
  [[nodiscard]] LogIndex found_committed() const { return found_committed_; }
  // Return     the configurations of the log as it was found; and the latest that it has begun
  // with,
  //            an empty one if there is none yet.
  [[nodiscard]] const Configurations& configurations() const { return configurations_; }
  [[nodiscard]] const Membership& members() const { return members_; }
  // Returns    the format of the segment that is appended to.
  [[nodiscard]] std::uint64_t format() const { return header_of(current_).format; }
  [[nodiscard]] std::size_t segment_bytes() const { return options_.segment_bytes; }
  // Returns    the last change that is durable; 0 for none.
  [[nodiscard]] ChangeNumber change() const { return change_; }
  // Returns    the damage that was found and repaired, one sentence each.
  [[nodiscard]] const std::vector<std::string>& repairs() const { return repairs_; }
  // Returns    why it is not written through io_uring; empty if it is.
  [[nodiscard]] const std::string& obstacle_to_ring() const;

  // Writes a batch with one write and one datasync; sometimes a new segment must be made first.
  // Waits while the disk has no space for the batch.
  //   Returns    when the batch would survive any crash.
  //   Throws     Error when the disk fails. The state of the disk is unknown then, so every later
  //              call fails, too. (D3, B56)
  //   Canceled   throws, and every later call fails, as after a failure.
  //   Borrows    both until it returns.
  //   Requires   no other append in progress; the durable hard state; log changes that continue the
  //              log: numbers that increase, a beginning before all entries, each entry right after
  //              the last one, truncations to existing entries, and so are later beginnings.
  [[nodiscard]] Task<> append(std::span<const Change> changes, const HardStateRecord& hard_state);

  // As in storage.h. The next segment is reserved once a quarter of the current one is used. While
  // that fails, there is space only for the rest of the current segment. Then reserve() deletes the
  // segments that the log no longer needs.
  [[nodiscard]] Space space() const;
  [[nodiscard]] Task<> reserve();
  [[nodiscard]] bool needs_reserve() const;
  void set_database_reserve(std::uint64_t bytes) { database_reserve_ = bytes; }

  // Reads entries back. Several reads may be in progress at a time, and an append, too.
  //   Returns    the entries from `first` to `last`, or only the first few of them: at least one,
  //              and as many as fit into about `bytes_max` bytes of the file. Nothing if `first`
  //              was removed from the beginning.
  //   Throws     Error when the disk fails, or has lost what was there: `read
  //              data/log/000000000000002.log (byte 4711 is not a valid record of entry 17)`. Never
  //              less than was asked for instead. (B33)
  //   Canceled   throws.
  //   Requires   1 <= first <= last <= last_index().
  [[nodiscard]] Task<std::vector<Entry>> read(LogIndex first, LogIndex last, std::size_t bytes_max);

 private:
  enum class Purpose : std::uint8_t { serve, copy, copy_despite_lost_end };

  DiskLog(SegmentFiles files, const HardStateRecord& server, DiskLogOptions options);

  static Task<DiskLog> open_path(std::string above, HardStateRecord server, DiskLogOptions options,
                                 Purpose purpose);
  //   Returns    false if the summary does not fit the segments; then nothing has been changed.
  [[nodiscard]] Task<bool> recover(Purpose purpose);
  [[nodiscard]] bool can_summarize() const;
  void adopt(const LogScan& found);
  [[nodiscard]] Task<> recover_current(const LogScan& found, std::span<std::byte> current);
  [[nodiscard]] Task<std::shared_ptr<File>> make_segment(std::uint64_t number, std::size_t size,
                                                         std::function<bool()> wants_zeros = {});
  [[nodiscard]] Task<> reserve_segment();
  [[nodiscard]] Space space_in_segments() const;
  [[nodiscard]] bool has_old_segment() const;
  [[nodiscard]] Task<> delete_old_segment();
  [[nodiscard]] Task<> make_room(std::size_t bytes);
  [[nodiscard]] Task<> begin_segment(std::size_t bytes);
  [[nodiscard]] Task<> append_to(std::uint64_t segment, std::shared_ptr<File> file,
                                 std::span<const std::byte> content = {});
  [[nodiscard]] const SegmentHeader& header_of(std::uint64_t number) const;
  void encode(std::span<const Change> changes, const HardStateRecord& hard_state,
              std::span<std::byte> out);
  void take(const AppendedEntry& appended, LogRecord& record);
  void take(const Truncation& truncation, LogRecord& record);
  void take(const Beginning& beginning, LogRecord& record);
  void note(const Change& change, std::size_t offset, std::size_t bytes);

  SegmentFiles files_;
  HardStateRecord server_;
  DiskLogOptions options_;
  std::unique_ptr<Mutex> adding_ = std::make_unique<Mutex>();  // one segment at a time
  std::deque<SegmentHeader> headers_;                          // without gaps
  std::uint64_t format_ = kOldestWrittenLogFormat;             // at least, for what is appended
  std::uint64_t current_ = 0;              // the number of the segment that is appended to
  std::shared_ptr<File> file_;             // its file
  std::uint64_t seed_ = 0;                 // for the checksums of its records
  std::size_t end_ = kSegmentHeaderBytes;  // where its records end
  TermRuns terms_;
  EntryIndex entries_;
  std::optional<LogSummary> summary_;    // with DiskLogOptions::quick_start
  LogIndex begin_index_ = 0;             // where the log begins, as far as that is durable
  std::uint64_t beginning_segment_ = 0;  // where the last beginning is recorded
  Configurations configurations_;
  Membership members_;
  std::int64_t found_log_time_ = 0;
  LogIndex found_committed_ = 0;
  ChangeNumber change_ = 0;
  std::vector<std::string> repairs_;
  std::shared_ptr<LogWriter> writer_;
  std::size_t usual_batch_bytes_ = 0;
  std::vector<std::byte> read_buffer_;  // unless a read is in progress
  std::vector<std::byte> cured_;        // the current segment, if a correction was not written
  std::uint64_t database_reserve_ = 0;
  bool failed_ = false;
  bool waits_for_segment_ = false;
  bool reserving_failed_ = false;  // and no segment has been made since
};

}  // namespace coracle::raft
