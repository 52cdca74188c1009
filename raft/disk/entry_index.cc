#include <coracle/raft/disk/entry_index.h>

#include <algorithm>
#include <iterator>

#include <coracle/runtime/check.h>

namespace coracle::raft {

// After a truncation the next entry always begins a new row, because the truncation's own record
// lies between it and the last entry.
void EntryIndex::append(EntryPlace place, std::size_t bytes) {
  const bool goes_on =
      !rows_.empty() && place == next_ && place.offset - rows_.back().place.offset < row_bytes_;
  ++last_index_;
  if (!goes_on) rows_.push_back({.first = last_index_, .place = place});
  next_ = {.segment = place.segment, .offset = place.offset + static_cast<std::uint32_t>(bytes)};
}

void EntryIndex::truncate_after(LogIndex last) {
  CORACLE_CHECK(last <= last_index_, "the log must hold the last entry that stays");
  last_index_ = last;
  while (!rows_.empty() && rows_.back().first > last) rows_.pop_back();
}

void EntryIndex::begin_at(LogIndex index) {
  if (index >= last_index_) return restart_at(index);
  const auto after = std::ranges::upper_bound(rows_, index + 1, {}, &EntryRow::first);
  if (after != rows_.begin()) rows_.erase(rows_.begin(), std::prev(after));
}

void EntryIndex::restart_at(LogIndex index) {
  rows_.clear();
  last_index_ = index;
}

EntryIndex::Range EntryIndex::range(LogIndex first, LogIndex last, std::size_t bytes_max) const {
  CORACLE_CHECK(first >= 1 && first <= last && last <= last_index_,
                "the log must hold these entries");
  const auto begin = std::prev(std::ranges::upper_bound(rows_, first, {}, &EntryRow::first));
  auto end = std::next(begin);
  while (end != rows_.end() && end->first <= last && end->place.segment == begin->place.segment &&
         end->place.offset - begin->place.offset < bytes_max) {
    ++end;
  }
  if (end != rows_.end()) last = std::min(last, end->first - 1);
  return {.rows = {begin, end}, .last = last};
}

}  // namespace coracle::raft
