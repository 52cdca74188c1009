#include <coracle/raft/log/term_runs.h>

#include <algorithm>
#include <iterator>

#include <coracle/runtime/check.h>

namespace coracle::raft {

Term TermRuns::at(LogIndex index) const {
  CORACLE_CHECK(index >= beginning_.index && index <= last_index_, "the log must hold this entry");
  if (index == beginning_.index) return beginning_.term;
  if (runs_.back().first <= index) return runs_.back().term;  // asked for most of the time
  const auto next = std::ranges::upper_bound(runs_, index, {}, &TermRun::first);
  return std::prev(next)->term;
}

LogIndex TermRuns::first_of_term(Term term) const {
  const auto run = std::ranges::lower_bound(runs_, term, {}, &TermRun::term);
  return run == runs_.end() || run->term != term ? 0 : run->first;
}

LogIndex TermRuns::last_of_term(Term term) const {
  const auto run = std::ranges::lower_bound(runs_, term, {}, &TermRun::term);
  if (run == runs_.end() || run->term != term) {
    return term == beginning_.term ? beginning_.index : 0;
  }
  return std::next(run) == runs_.end() ? last_index_ : std::next(run)->first - 1;
}

void TermRuns::append(Term term) {
  CORACLE_CHECK(term > 0, "an entry's term must not be 0");
  CORACLE_CHECK(term >= (runs_.empty() ? beginning_.term : runs_.back().term),
                "terms in a log must never decrease (Raft §5.3)");
  ++last_index_;
  if (runs_.empty() || runs_.back().term != term) {
    runs_.push_back({.first = last_index_, .term = term});
  }
}

void TermRuns::begin_at(LogPosition position) {
  CORACLE_CHECK(position.index == beginning_.index || at(position.index) == position.term,
                "a log must begin right after one of its entries");
  beginning_ = position;
  if (position.index == last_index_) {
    runs_.clear();
    return;
  }
  const LogIndex first = position.index + 1;
  const auto after = std::ranges::upper_bound(runs_, first, {}, &TermRun::first);
  runs_.erase(runs_.begin(), std::prev(after));
  runs_.front().first = std::max(runs_.front().first, first);
}

void TermRuns::truncate_after(LogIndex last) {
  CORACLE_CHECK(last >= beginning_.index && last <= last_index_,
                "the log must hold the last entry that stays");
  last_index_ = last;
  while (!runs_.empty() && runs_.back().first > last) runs_.pop_back();
}

}  // namespace coracle::raft
