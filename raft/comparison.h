// What servers have found out about whether their replicas agree (docs/operate/bugs.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include <coracle/raft/types.h>
#include <coracle/runtime/core/build_mode.h>

namespace coracle::raft {

// This server's replica beside that of another member, since the later of their starts. The leader
// keeps comparing what commands have returned, published and scheduled.
struct ReplicaComparison {
  ServerId peer = kNobody;
  // The entries whose results are the same. With `results_differ`, the first entry that differs: a
  // range, if it was applied long ago. Both are 0 if nothing was compared.
  LogIndex first = 0;
  LogIndex last = 0;
  bool results_differ = false;
  std::string not_compared{};     // why not; empty if results are compared
  LogIndex states_differ_at = 0;  // by Node::verify(), unless a later call has passed

  [[nodiscard]] bool differs() const { return results_differ || states_differ_at != 0; }

  static auto fields(auto& self) {
    return std::tie(self.peer, self.first, self.last, self.results_differ, self.not_compared,
                    self.states_differ_at);
  }
};

// Hashes of the replicated state. They leave out stored results and the commands of timers, which
// an earlier binary of the service may have encoded.
struct StateDigest {
  std::uint64_t state = 0;  // the records of StateMachine::image(), in any order
  std::uint64_t timers = 0;
  std::uint64_t sessions = 0;
  std::uint64_t keys = 0;  // idempotency keys

  static auto fields(auto& self) {
    return std::tie(self.state, self.timers, self.sessions, self.keys);
  }
  friend bool operator==(const StateDigest&, const StateDigest&) = default;
};

struct VerifiedReplica {
  ServerId id = kNobody;
  std::optional<StateDigest> digest{};
  std::string not_compared{};  // why there is no digest

  static auto fields(auto& self) { return std::tie(self.id, self.digest, self.not_compared); }
};

// The result of Node::verify().
struct StateVerification {
  LogIndex index = 0;  // the entry at which the digests were taken; 0 if none was
  std::vector<VerifiedReplica> replicas{};  // of all members, by their ids

  // Returns    whether any two digests differ.
  [[nodiscard]] bool differs() const;
  // Returns    whether every member was compared, and all agree.
  [[nodiscard]] bool passed() const;

  static auto fields(auto& self) { return std::tie(self.index, self.replicas); }
};

}  // namespace coracle::raft
