// What a server knows about the other members in every role: who they are, and how they have done.
// What only a leader knows is in leading.h.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <coracle/raft/events.h>
#include <coracle/raft/log/binary.h>
#include <coracle/raft/membership.h>
#include <coracle/raft/peers/replay_window.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

struct Peer {
  std::uint64_t directory = 0;    // the only one that it may run on (D8)
  KnownStart known;               // its latest checkpoint; stored here (D8)
  std::uint64_t incarnation = 0;  // Incarnation::start of its last message; 0 if none is known
  std::string address{};          // where it has answered last; empty if that is not known
  std::optional<Term> append_refused{};  // the last refused term, so that it is reported once
  Duration round_trip{};                 // of the newest request that was timed
  RequestId timed = 0;                   // that request
  // How often in a row it has failed as leader, or to take over, and when last. (L10)
  int failures = 0;
  TimePoint failed_at{};

  // Of that incarnation.
  ReplayWindow proposals{};        // its requests that forwarded commands
  std::optional<Binary> binary{};  // as it has introduced itself (U1)
  bool reads_entries = true;       // false after it has refused some as unreadable (U4)
  std::optional<Timing> timing{};  // likewise (C6)
  bool seems_unreachable = false;  // nothing has been heard since it answered no knock (H10)
  std::set<MessageFault> faults_reported{};

  // Returns    the newest release that its binary knows.
  [[nodiscard]] Release knows() const { return binary.value_or(Binary()).knows; }
  // Forgets what was true only of the incarnation before.
  void begin_incarnation(std::uint64_t start);
};

// A follower that should lead instead, and why.
struct BetterLeader {
  ServerId id = kNobody;
  TransferCause cause = TransferCause::priority;
};

class Peers {
 public:
  Peers() = default;
  // All members except `self`, and their known starts.
  Peers(const Membership& membership, ServerId self, const std::vector<KnownStart>& known);

  // Returns    a member; nothing for any other server, such as one that was removed while a call to
  //            it was in progress.
  [[nodiscard]] Peer* find(ServerId server);
  [[nodiscard]] const Peer* find(ServerId server) const;

  // Returns    the same.
  //   Requires   a member.
  [[nodiscard]] Peer& member(ServerId server);
  [[nodiscard]] const Peer& member(ServerId server) const;

  // Returns    a member; for any other server, a single record for all strangers, so that they
  //            cannot make this table grow.
  [[nodiscard]] Peer& member_or_stranger(ServerId server);

  // Returns    whether a member has introduced itself with a binary that does not know `version`.
  [[nodiscard]] bool is_outdated(ServerId server, const Release& version) const {
    const Peer* const peer = find(server);
    return peer != nullptr && peer->binary && !peer->binary->knows.includes(version);
  }

  // These are the members from now on. Of those that stay, everything is kept.
  //   Returns    those that left, or were replaced.
  std::vector<ServerId> change(const Membership& membership, ServerId self);

  // A configuration of this version names this directory. Until this server has it in its log, the
  // other one may run on that directory as well as on the one that older configurations name.
  void expect(ServerId server, std::uint64_t directory, std::uint64_t version) {
    expected_[server] = {.directory = directory, .version = version};
  }
  // Returns    whether a newer configuration names this directory.
  [[nodiscard]] bool is_expected(ServerId server, std::uint64_t directory) const;

 private:
  struct Expected {
    std::uint64_t directory = 0;
    std::uint64_t version = 0;
  };

  std::map<ServerId, Peer> members_;
  std::map<ServerId, Expected> expected_;
  Peer stranger_;
};

}  // namespace coracle::raft
