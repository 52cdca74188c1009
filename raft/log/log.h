// What a server knows about its log: the term of each entry, how far the log is durable, and the
// entries that are in memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <vector>

#include <coracle/raft/log/entry.h>
#include <coracle/raft/log/term_runs.h>
#include <coracle/raft/types.h>

namespace coracle::raft {

// The entries after its beginning. All entries that are not durable yet are in memory, and the
// others until they are forgotten. Entries that storage recovered at the start are not.
class Log {
 public:
  Log() = default;

  // A recovered log: the terms of its entries, which are all durable, and the latest log time of
  // any of them.
  //   Requires   terms that never decrease; none of them 0.
  explicit Log(TermRuns terms, std::int64_t last_log_time = 0);
  // The same, with the term of each entry.
  explicit Log(const std::vector<Term>& terms);

  // Returns the position right before the first entry. It counts as held.
  [[nodiscard]] LogPosition beginning() const { return terms_.beginning(); }
  // Returns where the log ends; its beginning when it is empty.
  [[nodiscard]] LogPosition last() const { return terms_.last(); }
  // Returns the last position that would survive a crash. (V11)
  [[nodiscard]] LogPosition durable() const { return at(durable_); }
  // Returns the latest log time that any entry of this log ever had. (R3)
  [[nodiscard]] std::int64_t last_log_time() const { return last_log_time_; }

  // Returns the position of one entry, or the beginning.
  //   Requires   beginning().index <= index <= last().index.
  [[nodiscard]] LogPosition at(LogIndex index) const;
  // Returns whether the log holds this entry, or begins there. (§5.3, A1)
  [[nodiscard]] bool holds(LogPosition position) const;

  // Returns where a leader should look next if `previous` was not found (A7): the term of the entry
  // at its index, and the first index of that term; or {0, last index + 1} if the log is shorter.
  //   Requires   !holds(previous).
  [[nodiscard]] LogPosition conflict_with(LogPosition previous) const;
  // Returns the index of the last entry of `term`; 0 if there is none.
  [[nodiscard]] LogIndex last_of_term(Term term) const;

  // ---- Changes ----
  // Appends an entry, as the durable change with this number.
  //   Requires   a term that is not lower than the last one; a number higher than all before.
  void append(Entry entry, ChangeNumber change);
  // Keeps the entries up to `last`. Writes of later entries that are still in progress no longer
  // count, not even for the entries that replace them.
  //   Requires   last <= last().index.
  void truncate_after(LogIndex last);
  // Removes the entries up to `index`, which becomes the beginning. (§7)
  //   Requires   beginning().index <= index <= durable().index.
  void begin_at(LogIndex index);
  // Removes all entries: the log begins, and ends, at a position that another server has sent a
  // snapshot of. `log_time` is the latest of any entry up to there.
  void restart_at(LogPosition beginning, std::int64_t log_time);
  // Notes that all changes up to this one would survive a crash.
  void durable_up_to(ChangeNumber change);

  // Returns the change that makes this entry durable; 0 once it is durable.
  //   Requires   index <= last().index.
  [[nodiscard]] ChangeNumber change_of(LogIndex index) const;

  // ---- Entries in memory ----
  // Returns the first entry from which on all are in memory; last().index + 1 if none is.
  [[nodiscard]] LogIndex first_cached() const { return terms_.last_index() + 1 - cached_.size(); }
  [[nodiscard]] std::size_t cached_bytes() const { return cached_bytes_; }
  // Returns how many forgotten entries still hold their data. To free a full cache at once would
  // block the loop, so each append() frees a few.
  [[nodiscard]] std::size_t unfreed() const { return unfreed_.size(); }
  // Requires   first_cached() <= index <= last().index.
  [[nodiscard]] const Entry& entry(LogIndex index) const;
  // Returns the entries from `first` to `last`, or only the first few of them: at least one, and as
  // many as fit into `bytes_max`.
  //   Requires   first_cached() <= first <= last <= last().index.
  [[nodiscard]] std::vector<Entry> entries(LogIndex first, LogIndex last,
                                           std::size_t bytes_max) const;
  // Removes entries up to `last` from memory, as far as they are durable: storage has them.
  void forget_up_to(LogIndex last);
  // The same, from the first entry on, until no more than `bytes_max` are in memory.
  void forget_beyond(std::size_t bytes_max);

 private:
  struct Pending {
    ChangeNumber change;
    LogIndex index;
  };

  void forget_first();
  void forget_before(LogIndex end);

  TermRuns terms_;
  LogIndex durable_ = 0;
  std::int64_t last_log_time_ = 0;
  std::deque<Pending> pending_;  // appended, but not durable yet
  std::deque<Entry> cached_;     // the last entries
  std::size_t cached_bytes_ = 0;
  std::deque<SharedBytes> unfreed_;
};

// Return roughly how much memory entries take, and how much space in a message.
[[nodiscard]] std::size_t bytes_of(const Entry& entry);
[[nodiscard]] std::size_t bytes_of(std::span<const Entry> entries);

}  // namespace coracle::raft
