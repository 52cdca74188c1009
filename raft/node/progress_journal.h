// The records that a DurableStateMachine stores for its node. (R12)
//
// Joined together, they are a sequence of snapshot records (snapshot.h). First comes a checkpoint:
// its header, the sessions and timers as in a snapshot, and the latest events. Then each
// transaction adds the receipts of its commands. A start loads the checkpoint, and applies the log
// from there, with the receipts in place of the state machine.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <tuple>

#include <coracle/raft/durable_state_machine.h>
#include <coracle/raft/machine/applier.h>
#include <coracle/raft/node/core.h>
#include <coracle/raft/node/snapshots.h>
#include <coracle/raft/node/watches.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

// For the task that applies entries. All functions that wait throw Error when the database fails.
class ProgressJournal {
 public:
  ProgressJournal(NodeCore& node, DurableStateMachine& machine, Snapshots& snapshots,
                  Watches& watches)
      : node_(node),
        state_(node.state),
        machine_(machine),
        snapshots_(snapshots),
        watches_(watches) {}

  // Continues from the checkpoint, if the log does not begin after it.
  //   Returns    its index: later entries are to be applied. Nothing if it does not continue.
  //   Throws     MustNotRun when the database belongs to another data directory, or is unreadable.
  [[nodiscard]] Task<std::optional<LogIndex>> load();
  // Returns    whether the database includes entries that the node has not applied yet.
  [[nodiscard]] bool is_ahead() const { return state_.applied_index() < stored_.index; }
  //   Throws     MustNotRun when the log turns out to lack these entries for good.
  void check_log() const;

  // Ends the transaction of these entries, the first of which has the index `first`.
  [[nodiscard]] Task<> commit(LogIndex first, std::span<const Entry> entries,
                              std::span<const Applied> applied);
  [[nodiscard]] bool needs_checkpoint() const;
  // Replaces all records with a checkpoint at the last entry that was applied.
  [[nodiscard]] Task<> checkpoint();
  // Commits a mark that a start cannot use the state, because a snapshot replaces it.
  [[nodiscard]] Task<> clear();

 private:
  friend class ApplyLoop;

  static constexpr std::uint64_t kFormat = 1;

  struct Header {
    std::uint64_t format = kFormat;
    std::uint64_t directory = 0;
    std::optional<LogPosition> position{};  // nothing: only the header is there, see clear()
    LogIndex snapshot = 0;  // the newest one, and how much of the log has been applied since
    std::uint64_t log_bytes = 0;

    static auto fields(auto& self) {
      return std::tie(self.format, self.directory, self.position, self.snapshot, self.log_bytes);
    }
  };

  [[nodiscard]] Task<> read(std::span<const SharedBytes> records);
  [[nodiscard]] Task<> store(const ApplyProgress& progress);
  [[nodiscard]] LogIndex newest_snapshot() const;
  [[noreturn]] void refuse(const std::string& why) const;

  NodeCore& node_;
  const State& state_;
  DurableStateMachine& machine_;
  Snapshots& snapshots_;
  Watches& watches_;
  LogPosition stored_{};                // the last entry that the database includes
  std::optional<LogIndex> checkpoint_;  // its index, if there is one
  std::uint64_t checkpoint_bytes_ = 0;
  std::uint64_t bytes_since_ = 0;  // of log entries and receipts
};

}  // namespace coracle::raft
