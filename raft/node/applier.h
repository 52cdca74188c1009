// Passes committed commands to the state machine, and each command of a session only once.
// (§5.3, §8)
#pragma once

#include <memory>
#include <span>
#include <vector>

#include <coracle/raft/membership.h>
#include <coracle/raft/snapshot.h>
#include <coracle/raft/state/sessions.h>
#include <coracle/raft/state_machine.h>
#include <coracle/raft/transport/messages.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

// The result of one entry.
struct Applied {
  bool expired = false;  // it was not applied: its session is unknown
  SharedBytes result{};
};

class Applier {
 public:
  // Borrows the machine for its own life.
  explicit Applier(StateMachine& machine) : machine_(machine) {}

  // Applies entries, the first of which has index `first`, by the rules of `release` until one of
  // them changes that.
  //   Returns    one result for each.
  //   Throws     Error that names the entries, when the state machine throws.
  //   Borrows    `entries` until it returns.
  //   Requires   no other call in progress; calls in the order of the log, without a gap.
  [[nodiscard]] Task<std::vector<Applied>> apply(LogIndex first, std::span<const Entry> entries,
                                                 Release release);

  // Returns    how many of these entries can be applied by themselves without more calls of the
  //            state machine than all together need: at least one.
  [[nodiscard]] static std::size_t first_part(LogIndex first, std::span<const Entry> entries);

  // Returns    an image of the state machine and the sessions, as of the last entry that was
  //            applied; nothing if the state machine has no images.
  //   Throws     what the state machine throws.
  //   Requires   no call of apply() in progress; the configuration as of that entry.
  [[nodiscard]] Task<std::unique_ptr<StateImage>> image(const Membership& configuration);

  // Replaces the state machine's state and the sessions with those of a snapshot.
  //   Throws     Error when the snapshot cannot be read, or the state machine throws.
  //   Requires   no call of apply() in progress.
  [[nodiscard]] Task<> restore(SnapshotReader& in);

  [[nodiscard]] const Sessions& sessions() const { return sessions_; }

 private:
  struct Waiting;

  [[nodiscard]] Task<> flush(Waiting& waiting, std::vector<Applied>& applied);
  [[nodiscard]] Applied change_session(LogIndex index, const Entry& entry, std::int64_t time);

  StateMachine& machine_;
  Sessions sessions_;
  SessionClock clock_;
};

}  // namespace coracle::raft
