// Reads all segments of a log, and checks that they are consistent with each other and with
// hard_state. Pure: the caller passes the contents of the files, in order.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/raft/disk/entry_index.h>
#include <coracle/raft/disk/hard_state.h>
#include <coracle/raft/disk/log_segment.h>
#include <coracle/raft/disk_options.h>
#include <coracle/raft/log/configurations.h>
#include <coracle/raft/log/term_runs.h>
#include <coracle/raft/membership.h>
#include <coracle/raft/types.h>

namespace coracle::raft {

// The result is either a log without a gap, or a refusal that says what is missing or damaged, in
// which file and at which byte.
class LogScan {
 public:
  // All segments must belong to this server and directory. (D7)
  explicit LogScan(const HardStateRecord& server)
      : server_(server.server),
        directory_(server.incarnation.directory),
        first_release_(server.first_release) {}

  // Reads the next file, in the order of the numbers in their names.
  //   Returns    false if the server must not start on this log; refusal() says why.
  //   Requires   no earlier refusal.
  [[nodiscard]] bool add(std::string_view name, std::span<const std::byte> file);
  // To be called after the last file: compares the log with hard_state. The changes of both are one
  // sequence, and each is durable before the next, so each shows whether the other has lost
  // something.
  //   Returns, Requires  the same.
  [[nodiscard]] bool finish(const HardStateRecord& server, LostEnd lost_end = LostEnd::refuse);

  [[nodiscard]] const std::string& refusal() const { return refusal_; }

  // Return     the term and the place of each entry after terms().beginning().
  [[nodiscard]] const TermRuns& terms() const { return terms_; }
  [[nodiscard]] const EntryIndex& entries() const { return entries_; }
  // Returns    the number of the segment with the last record that says where the log begins; 0 for
  //            none.
  [[nodiscard]] std::uint64_t beginning_segment() const { return beginning_segment_; }
  // Returns    the configuration that the log begins with; an empty one if there is none yet.
  [[nodiscard]] const Membership& members() const { return members_; }
  // Returns    that one and those of the entries after it.
  [[nodiscard]] Configurations configurations() const;
  // Returns    the latest log time of any entry, including truncated ones.
  [[nodiscard]] std::int64_t last_log_time() const { return last_log_time_; }
  // Returns    the last entry that is known to be committed; 0 for none. (D11)
  [[nodiscard]] LogIndex committed() const { return std::min(committed_, terms_.last_index()); }
  // Returns    the last change that the log includes; 0 for none.
  [[nodiscard]] ChangeNumber change() const { return change_; }

  // Return     the number of the segment that the next record goes to, 0 if there is none; and what
  //            follows its last record. Later segments have no records.
  [[nodiscard]] std::uint64_t current() const { return current_; }
  [[nodiscard]] const SegmentTail& tail() const { return tail_; }
  //   Requires   that there is one.
  [[nodiscard]] const SegmentHeader& current_header() const {
    return headers_[current_ - headers_.front().number];
  }
  [[nodiscard]] const std::vector<SegmentHeader>& headers() const { return headers_; }

  // Returns    the torn writes that were found, one sentence each.
  [[nodiscard]] const std::vector<std::string>& repairs() const { return repairs_; }

  // The segments before this one were deleted after they had been added.
  //   Returns    whether the log does without them.
  bool forget_before(std::uint64_t first);

 private:
  friend class LogSummary;  // stores the members below
  friend class LeftoverSegments;

  // The highest number found in any record, and that record.
  struct Highest {
    std::uint64_t number = 0;
    std::string name;
    std::size_t offset = 0;
  };

  [[nodiscard]] bool check_header(std::string_view name, const SegmentHeader& header);
  [[nodiscard]] bool walk(std::string_view name, std::span<const std::byte> file);
  [[nodiscard]] bool go_on_at(std::string_view name, const SegmentTail& tail, bool has_records);
  [[nodiscard]] bool finish_with(const LogMark& mark);
  [[nodiscard]] bool has_its_end(const LogMark& mark);
  void take(std::string_view name, const LogRecord& record, std::size_t offset);
  void change_log(const LogRecord& record, std::size_t offset);
  void take_beginning(const LogRecord& record);
  void join(const LogRecord& record);
  void settle();
  [[nodiscard]] bool knows(LogPosition position) const;
  [[nodiscard]] std::string misfit(const LogRecord& record) const;
  [[nodiscard]] std::string misfit_of_numbers(const LogRecord& record) const;
  bool refuse(std::string_view name, std::size_t offset, const std::string& why);

  ServerId server_;
  std::uint64_t directory_;
  FirstRelease first_release_;
  std::vector<SegmentHeader> headers_;
  TermRuns terms_;
  EntryIndex entries_;
  // The first segments were deleted, and no record so far says where the log begins now. Until then
  // `terms_` begins right before the first entry that was found; the term of that position is
  // unknown.
  bool lacks_beginning_ = false;
  bool has_entries_ = false;             // of the log as it is known then
  LogPosition beginning_{};              // as last recorded
  std::uint64_t beginning_segment_ = 0;  // where that is recorded
  Membership members_;
  std::map<LogIndex, Membership> changes_;  // the configurations of entries, perhaps before it
  std::int64_t last_log_time_ = 0;
  LogIndex committed_ = 0;
  ChangeNumber change_ = 0;
  Highest hard_state_;  // change of hard_state that a record was written after
  Highest term_;        // term of an entry, including truncated ones
  std::uint64_t current_ = 0;
  std::string current_name_;
  SegmentTail tail_;
  std::vector<std::string> repairs_;
  std::string refusal_;
};

}  // namespace coracle::raft
