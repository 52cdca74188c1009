// Passes committed commands to the state machine, and each command of a session only once. Keeps
// the replicated state that is not the state machine's: sessions, timers, the clock. (§5.3, §8)
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <tuple>
#include <utility>
#include <vector>

#include <coracle/raft/log/messages.h>
#include <coracle/raft/machine/idempotency_keys.h>
#include <coracle/raft/machine/sessions.h>
#include <coracle/raft/machine/timers.h>
#include <coracle/raft/membership.h>
#include <coracle/raft/snapshot.h>
#include <coracle/raft/state_machine.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

// The result of one entry.
struct Applied {
  bool expired = false;  // it was not applied: its session is unknown
  SharedBytes result{};
  CommandEffects effects{};
  bool has_run = false;     // the state machine was called for it
  bool is_skipped = false;  // by a restore
  std::uint64_t hash = 0;   // of what it has done, if it has run
};

// The parts of a StateDigest. `state` is null if the state machine has no images.
struct ComparedImages {
  std::unique_ptr<StateImage> state;
  std::unique_ptr<StateImage> timers;
  std::unique_ptr<StateImage> sessions;
  std::unique_ptr<StateImage> keys;
};

// What a command has done apart from changing the state machine. (R12)
struct Receipt {
  SharedBytes result{};
  CommandEffects effects{};

  static auto fields(auto& self) { return std::tie(self.result, self.effects); }
};
using Receipts = std::map<LogIndex, Receipt>;

// Returns    whether the result of such an entry becomes a part of the replicated state.
[[nodiscard]] constexpr bool keeps_result(EntryKind kind) {
  return kind == EntryKind::session_command || kind == EntryKind::keyed_command;
}

class MachineCall;
class ResultSums;
struct SnapshotBegin;

class Applier {
 public:
  // The results and events of one call of the state machine are in memory together. Nothing tells
  // their size beforehand: neither the size of the commands, nor earlier results. (R14)
  static constexpr std::size_t kCallCommandsMax = 16;

  // Borrows the machine for its lifetime.
  explicit Applier(StateMachine& machine);

  // Applies entries, the first of which has index `first`, by the rules of `release` until one of
  // them changes that. Stops early once their results and effects have more than `bytes_max`,
  // or `deadline` has passed.
  //   Returns    one result for each entry that was applied.
  //   Throws     Error that names the entries, when the state machine throws.
  //   Borrows    `entries` until it returns.
  //   Requires   no other call in progress; calls in the order of the log, without a gap.
  [[nodiscard]] Task<std::vector<Applied>> apply(LogIndex first, std::span<const Entry> entries,
                                                 Release release, std::size_t bytes_max = SIZE_MAX,
                                                 TimePoint deadline = kNever);

  // Returns    how many of these entries can be applied by themselves without more calls of the
  //            state machine than all together need: at least one. An entry `verify` is the last.
  [[nodiscard]] static std::size_t first_part(LogIndex first, std::span<const Entry> entries);

  // Returns    an image of the whole replicated state, as of the last entry that was
  //            applied; nothing if the state machine has no images.
  //   Throws     what the state machine throws.
  //   Requires   no call of apply() in progress; the configuration as of that entry.
  [[nodiscard]] Task<std::unique_ptr<StateImage>> image(const Membership& configuration);

  // The same for Node::verify().
  [[nodiscard]] Task<ComparedImages> images_to_compare();

  // Replaces the whole replicated state with that of a snapshot.
  //   Throws     Error when the snapshot cannot be read, or the state machine throws.
  //   Requires   no call of apply() in progress.
  [[nodiscard]] Task<> restore(SnapshotReader& in);
  [[nodiscard]] bool can_abandon_restore() const { return machine_.can_abandon_restore(); }

  // image() and restore() without the state machine.
  [[nodiscard]] std::unique_ptr<StateImage> own_image() const;
  [[nodiscard]] Task<> restore_own(SnapshotReader& in);
  // The state machine has applied the commands up to `last` already, with these results. Empty
  // receipts may be left out.
  void use_receipts(Receipts receipts, LogIndex last);

  [[nodiscard]] const std::shared_ptr<MachineCall>& call() const { return call_; }
  [[nodiscard]] const ResultSums& sums() const { return *sums_; }
  [[nodiscard]] const Sessions& sessions() const { return sessions_; }
  [[nodiscard]] const ReplicatedTimers& timers() const { return timers_; }
  [[nodiscard]] const IdempotencyKeys& keys() const { return keys_; }
  [[nodiscard]] bool knows_key(std::string_view key) { return keys_.knows(key, clock_.time()); }
  // Returns    how many timers have been set since the start, except by the commands of timers.
  [[nodiscard]] std::size_t timers_set() const { return timers_set_; }
  // Returns    whether a timer was set ahead of all others since the last call.
  [[nodiscard]] bool take_new_first_timer() { return std::exchange(has_new_first_timer_, false); }
  // Returns    an index after which no entry has published an event.
  [[nodiscard]] LogIndex last_event() const { return last_event_; }
  // Returns    the time of the last entry. No later entry has an earlier time.
  [[nodiscard]] std::int64_t steady_time() const { return clock_.time(); }
  // Return     the values that a command would get now.
  [[nodiscard]] std::uint64_t fencing_token_at(LogIndex index) const {
    return index + token_offset_;
  }
  [[nodiscard]] std::int64_t steady_time_at(Term term, std::int64_t log_time) const {
    return SteadyClock(clock_).at(term, log_time);
  }

 private:
  struct Waiting;

  [[nodiscard]] Task<> flush(Waiting& waiting, std::vector<Applied>& applied);
  [[nodiscard]] Command command_of(LogIndex index, const Entry& entry, const Release& release,
                                   std::int64_t time, Applied& applied) const;
  [[nodiscard]] bool take_in_session(Command command, std::size_t place, Waiting& waiting,
                                     Applied& applied);
  void take_due_timer(Command tick, std::size_t place, Waiting& waiting);
  [[nodiscard]] Task<> take_keyed(Command command, std::size_t place, Waiting& waiting,
                                  std::vector<Applied>& applied);
  [[nodiscard]] std::int64_t advance_clock(const Entry& entry, const Release& release);
  void carry_out_effects(const Command& command);
  [[nodiscard]] SnapshotBegin first_record() const;
  [[nodiscard]] Applied change_session(LogIndex index, const Entry& entry, std::int64_t time);

  StateMachine& machine_;
  std::shared_ptr<MachineCall> call_;
  std::shared_ptr<ResultSums> sums_;
  Sessions sessions_;
  SteadyClock clock_;
  ReplicatedTimers timers_;
  IdempotencyKeys keys_;
  std::uint64_t token_offset_ = 0;
  LogIndex last_event_ = 0;
  std::size_t timers_set_ = 0;
  bool has_new_first_timer_ = false;
  Receipts receipts_;
  LogIndex last_receipt_ = 0;
};

}  // namespace coracle::raft
