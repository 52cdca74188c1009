// What a server must store: changes in one sequence, and how many of them are durable.
#pragma once

#include <utility>
#include <vector>

#include <coracle/raft/storage.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

class DurableChanges {
 public:
  // `recovered`: the last change that was found on the disk.
  explicit DurableChanges(ChangeNumber recovered) : last_(recovered), durable_(recovered) {}

  // Returns    its number, one more than that of the last.
  ChangeNumber add(decltype(Change::what) what, TimePoint now);
  [[nodiscard]] ChangeNumber last() const { return last_; }

  // Returns    the changes that were not taken yet, in order.
  [[nodiscard]] std::vector<Change> take() { return std::exchange(to_store_, {}); }
  [[nodiscard]] bool has_news() const { return !to_store_.empty(); }

  //   Requires   change <= last(); never lower than before.
  void durable_up_to(ChangeNumber change, TimePoint now);
  [[nodiscard]] bool is_durable(ChangeNumber change) const { return change <= durable_; }
  // Returns    since when the disk has stored nothing, although Raft waits for it; kNever if
  //            everything is durable, except perhaps known starts.
  [[nodiscard]] TimePoint waits_since() const { return is_durable(awaited_) ? kNever : stored_; }

 private:
  ChangeNumber last_;
  ChangeNumber durable_;
  ChangeNumber awaited_ = 0;  // the last change that is not a known start
  TimePoint stored_{};        // when changes were last stored, or the first one since was made
  std::vector<Change> to_store_;
};

}  // namespace coracle::raft
