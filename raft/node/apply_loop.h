// The one task that changes the state machine: it applies committed entries, restores snapshots,
// and takes images in between. (§5.3, §7)
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <vector>

#include <coracle/raft/node/core.h>
#include <coracle/raft/node/leader_tasks.h>
#include <coracle/raft/node/progress_journal.h>
#include <coracle/raft/node/snapshots.h>
#include <coracle/raft/node/watches.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

class StateDigests;

class ApplyLoop {
 public:
  ApplyLoop(NodeCore& node, StateMachine& machine, Snapshots& snapshots, Watches& watches,
            LeaderTasks& leader_tasks, StateDigests& digests);

  // Runs until it is canceled.
  //   Throws     Error when the state machine or the disk fails.
  [[nodiscard]] Task<> run();

  // Awaits `read()` while the state machine does not change.
  //   Returns    the position of that state.
  //   Throws     NotLeader when this task has ended.
  [[nodiscard]] Task<WatchPosition> pause_for(const std::function<Task<>()>& read);

 private:
  friend class LocalReads;

  // Returns    the last entry that the state machine includes. After a start, a database may be
  //            ahead of the applied index.
  [[nodiscard]] LogIndex last_included() const;
  // Returns    whether the state has any data, and has got as far as the entry that added this
  //            server. A snapshot or a checkpoint is taken to have both. (R19)
  [[nodiscard]] bool is_filled() const;
  [[nodiscard]] bool adds_this_server(std::span<const Entry> entries) const;
  [[nodiscard]] Task<> restore(bool can_abandon);
  [[nodiscard]] Task<> apply_committed();
  [[nodiscard]] Task<std::size_t> apply_next(std::span<const Entry> entries);
  [[nodiscard]] Task<std::vector<Entry>> committed_entries();

  NodeCore& node_;
  State& state_;
  Snapshots& snapshots_;
  Watches& watches_;
  LeaderTasks& leader_tasks_;
  StateDigests& digests_;
  std::optional<ProgressJournal> journal_;  // if the state machine is durable
  Mutex changing_;
  TimePoint apply_waits_since_ = kNever;  // for `changing_`
  bool has_ended_ = false;                // perhaps in the middle of a change
  bool has_data_ = false;  // the state comes from a command, a snapshot or a database
  bool has_own_entry_ = false;
};

}  // namespace coracle::raft
