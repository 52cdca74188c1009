// The term of each entry of a log. Takes memory only for each change of term.
#pragma once

#include <tuple>
#include <vector>

#include <coracle/raft/types.h>
#include <coracle/runtime/core/build_mode.h>

namespace coracle::raft {

// Entries from `first` on have `term`, until the next run begins.
struct TermRun {
  LogIndex first = 0;
  Term term = 0;

  static auto fields(auto& self) { return std::tie(self.first, self.term); }
  friend bool operator==(const TermRun&, const TermRun&) = default;
};

// The terms of all entries of a log.
class TermRuns {
 public:
  TermRuns() = default;
  explicit TermRuns(LogPosition beginning) : beginning_(beginning), last_index_(beginning.index) {}

  // Returns    the position right before the first entry; {0, 0} if no entry was ever removed
  // there.
  [[nodiscard]] LogPosition beginning() const { return beginning_; }
  [[nodiscard]] LogIndex last_index() const { return last_index_; }
  [[nodiscard]] const std::vector<TermRun>& runs() const { return runs_; }

  // Returns    the term of an entry, or that of the beginning.
  //   Requires   beginning().index <= index <= last_index().
  [[nodiscard]] Term at(LogIndex index) const;
  // Returns    where the log ends; its beginning when it is empty.
  [[nodiscard]] LogPosition last() const { return {.term = at(last_index_), .index = last_index_}; }

  // Return     the first or the last entry of a term; 0 if there is none. The beginning counts as
  //            the last entry of its term if no other follows.
  [[nodiscard]] LogIndex first_of_term(Term term) const;
  [[nodiscard]] LogIndex last_of_term(Term term) const;

  //   Requires   a term that is not 0 and not lower than the last one.
  void append(Term term);
  // Removes the entries up to this one, which becomes the beginning.
  //   Requires   the beginning itself, or one of the entries.
  void begin_at(LogPosition position);
  // Keeps the entries up to `last`.
  //   Requires   beginning().index <= last <= last_index().
  void truncate_after(LogIndex last);

  static auto fields(auto& self) { return std::tie(self.beginning_, self.runs_, self.last_index_); }

 private:
  LogPosition beginning_{};
  std::vector<TermRun> runs_;
  LogIndex last_index_ = 0;
};

}  // namespace coracle::raft
