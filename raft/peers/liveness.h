// Whether another server is alive, in two strengths. (C11)
//
// A server *seems* alive until it has been silent for a timeout. This is patient, because a wrong
// suspicion costs an election: pauses of this process do not count, distant followers get longer,
// and all count as heard when they become followers.
//
// A server is *proven* alive for one maximum election timeout after a whole message. Nothing
// extends that, and a message that may have waited during a pause is dated back. This is for what
// cannot be undone: verdicts about identity, changes of members, upgrades, steps of log time.
#pragma once

#include <optional>

#include <coracle/raft/delays/pauses.h>
#include <coracle/raft/log/configuration.h>
#include <coracle/raft/options.h>
#include <coracle/raft/peers/leading.h>
#include <coracle/raft/peers/peers.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

enum class Contact : bool { part_of_message, message };  // (N6)

class Liveness {
 public:
  //   Borrows    `options`, `peers` and `leading` for its lifetime.
  Liveness(ServerId self, const Options& options, Peers& peers, std::optional<Leading>& leading)
      : self_(self), options_(options), peers_(peers), leading_(leading) {}

  [[nodiscard]] Pauses& pauses() { return pauses_; }
  [[nodiscard]] const Pauses& pauses() const { return pauses_; }

  // ---- Followers, as their leader sees them ----
  // In a majority, this server counts as alive. A server that it does not lead is never alive.
  void heard_follower(ServerId follower, Contact contact, TimePoint now);
  // The follower's last message has answered a request that was sent then, so it is no older.
  void answered_request_of(TimePoint sent, ServerId follower);
  // Returns    false if it ignores this round trip, because it knows that of a later request.
  bool note_round_trip(ServerId member, RequestId request, Duration took);

  // Return     how long a leader waits for answers at least, and for those of one member. (L5)
  [[nodiscard]] Duration quorum_timeout() const;
  [[nodiscard]] Duration quorum_timeout(ServerId member) const;

  [[nodiscard]] bool seems_alive(ServerId follower, Duration timeout, TimePoint now) const;
  [[nodiscard]] bool majority_seems_alive(const Configuration& voters, Duration timeout,
                                          TimePoint now) const;
  // Returns    until when a majority seems alive, by the quorum timeout.
  //   Requires   that this server leads.
  [[nodiscard]] TimePoint quorum_deadline(const Configuration& voters) const;

  [[nodiscard]] static bool is_proven_alive(const Follower& follower, TimePoint now) {
    return now < follower.proven_until;
  }
  [[nodiscard]] bool is_proven_alive(ServerId follower, TimePoint now) const;
  [[nodiscard]] bool majority_is_proven_alive(const Configuration& voters, TimePoint now) const;

  // ---- The last leader, as its follower sees it ----
  void follow(ServerId leader);
  // Returns    its heartbeat interval, and the longer of its timeouts and this server's. (C6)
  [[nodiscard]] const Timing& leader_timing() const { return leader_timing_; }
  void heard_leader(Contact contact, TimePoint now);
  // The leader's process has ended, or its machine is gone; or not, after all. (H1 to H10)
  void set_leader_has_ended(bool has_ended) { leader_has_ended_ = has_ended; }
  [[nodiscard]] bool leader_has_ended() const { return leader_has_ended_; }

  // Pauses of this process count here, as a sign that machines are busy. (C10)
  //   Returns    nothing if no leader was heard since the start, or its process has ended.
  [[nodiscard]] std::optional<Duration> silence_of_leader(TimePoint now) const;
  // By the minimum election timeout, however patient this server's own timer has become: it must
  // not hold up the other followers. (V8)
  [[nodiscard]] bool leader_seems_alive(TimePoint now) const;
  [[nodiscard]] bool leader_is_proven_alive(TimePoint now) const;

 private:
  [[nodiscard]] Follower* find(ServerId follower) const {
    return leading_ ? leading_->find(follower) : nullptr;
  }
  [[nodiscard]] Duration patience_with(const Peer& peer, Duration timeout) const;
  [[nodiscard]] TimePoint end_of_proof(TimePoint now) const;

  const ServerId self_;
  const Options& options_;
  Peers& peers_;
  std::optional<Leading>& leading_;
  Pauses pauses_{options_.timing.heartbeat};
  Timing leader_timing_ = options_.timing;
  std::optional<TimePoint> leader_heard_;
  TimePoint leader_proven_until_ = TimePoint::min();
  bool leader_has_ended_ = false;
};

}  // namespace coracle::raft
