// What a server knows about the other members: who they are, and, if it leads, how far each of
// their logs matches.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <coracle/raft/delays/lag.h>
#include <coracle/raft/events.h>
#include <coracle/raft/membership.h>
#include <coracle/raft/peers/binary.h>
#include <coracle/raft/peers/progress.h>
#include <coracle/raft/peers/read_rounds.h>
#include <coracle/raft/peers/replay_window.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

struct Peer {
  std::uint64_t directory = 0;     // the only one that it may run on (D8)
  KnownStart known;                // its latest checkpoint; stored here (D8)
  std::uint64_t life = 0;          // its start that has sent the last message
  ReplayWindow proposals{};        // the requests of this life that forwarded commands
  std::optional<Binary> binary{};  // as this life has introduced itself (U1)
  std::string address{};           // where it has answered last; empty if that is not known
  bool timing_reported = false;
  std::set<MessageFault> faults_reported{};  // of this life
  std::optional<Term> append_refused{};      // the last refused term, so that it is reported once
  Duration round_trip{};                     // of the newest request that was timed
  RequestId timed = 0;                       // that request
  // How often in a row it has failed as leader, or to take over, and when last. (L10)
  int failures = 0;
  TimePoint failed_at{};
  // As leader:
  TimePoint heard{};             // the time of its last reply, or of the election
  LogPosition durable;           // the end of its durable log, as last reported
  LogPosition missed{};          // the last conflict, so that it is reported once
  bool is_full = false;          // its disk, as last reported
  bool refuses_entries = false;  // because its disk is full: it gets none until it has space
  bool reads_entries = true;     // false after it has refused some as unreadable (U4)
  Progress progress;
  // Position of the snapshot that it is receiving; 0 for none. The log keeps the entries after it.
  LogIndex receives = 0;
  int held_for = 0;  // how many times the log was kept for it since it had that snapshot
  // A learner becomes a voter when it has the entries up to `goal`, which was the end of the log
  // then. (M4)
  LogIndex goal = 0;
  std::optional<TimePoint> goal_set{};
  ReadRound read_sent = 0;      // the last round that a message to it carried
  ReadRound read_answered = 0;  // the last one that it has answered
  LogIndex commit_sent = 0;     // the commit index that it has been sent, and could use
  // How well it would do as leader, by Pauses::running_time(). (L8)
  Fitness fitness{};                          // as last reported
  Lag storing = Lag::unknown();               // its log behind the leader's
  bool keeps_up = false;                      // it answers, and stores entries in time
  TimePoint fit_since = kNever;               // since when it has kept up and could serve
  TimePoint proven_until = TimePoint::min();  // see Liveness

  [[nodiscard]] bool is_fit() const { return fit_since != kNever; }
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

  // These are the members from now on. Of those that stay, everything is kept. Replication to new
  // ones begins at `next`, and they count as heard now.
  //   Returns    those that left, or were replaced.
  std::vector<ServerId> change(const Membership& membership, ServerId self, TimePoint now,
                               LogIndex next, RequestId last_request);

  // A configuration of this version names this directory. Until this server has it in its log, the
  // other one may run on that directory as well as on the one that older configurations name.
  void expect(ServerId server, std::uint64_t directory, std::uint64_t version) {
    expected_[server] = {.directory = directory, .version = version};
  }
  // Returns    whether a newer configuration names this directory.
  [[nodiscard]] bool is_expected(ServerId server, std::uint64_t directory) const;

  // This server was elected: all members count as heard now, and replication to them begins at
  // `next`.
  void begin_leadership(TimePoint now, LogIndex next);

  // Returns    the lowest entry that a member needs next.
  [[nodiscard]] LogIndex lowest_next() const;

  // Returns    the last entry that all members have, or `own` if that is lower.
  [[nodiscard]] LogIndex matched_by_all(LogIndex own) const;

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
