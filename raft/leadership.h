// One term of this server as the leader, for work that only the leader may do.
//
//   co_await node.while_leading([&](raft::Leadership leadership) -> Task<> {
//     for (;;) {
//       const raft::SharedBytes decision = co_await decide(machine);
//       co_await leadership.propose(decision);
//     }
//   });
#pragma once

#include <cstdint>

#include <coracle/raft/shared_bytes.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

class Proposer;

// What Node::while_leading() passes to its task. Copies may outlive the term, but not the node.
class Leadership {
 public:
  [[nodiscard]] Term term() const { return term_; }

  // A deposed leader may not know it yet, so the tasks of two servers can overlap. Send this token
  // with each effect outside the cluster, and let the receiver refuse tokens below the highest that
  // it has seen.
  //   Returns    a number above the tokens of all earlier leaderships and their commands
  //              (Command::fencing_token).
  [[nodiscard]] std::uint64_t fencing_token() const { return fencing_token_; }

  // As Node::propose(), but the command is appended in this term or never: it is not forwarded.
  // While disks are full, it waits.
  //   Throws     NotLeader: nothing was done, because the leadership has ended. OutcomeUnknown: it
  //              ended after the command was appended. If that command is applied, then before the
  //              task of any later leader starts. Error (E2BIG): the command is too large.
  //   Canceled   throws; like OutcomeUnknown.
  [[nodiscard]] Task<SharedBytes> propose(SharedBytes command) const;

 private:
  friend class LeaderTasks;

  Leadership(Proposer& proposer, Term term, std::uint64_t fencing_token)
      : proposer_(&proposer), term_(term), fencing_token_(fencing_token) {}

  Proposer* proposer_;
  Term term_;
  std::uint64_t fencing_token_;
};

}  // namespace coracle::raft
