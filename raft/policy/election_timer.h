// When a server stands for election. It owns the election deadline, and has no access to term, vote
// or log: whatever it decides can make an election early or late, but never unsafe. (Raft §5.2)
//
// Why an election ends. Assume a majority of voters that are connected, are not stopping, and whose
// disks and links answer within kSlowestAnswer; and timeout_min < timeout_max.
//   - A leader that lacks a majority steps down (L5), and its followers vote again after
//     timeout_min (V8).
//   - All of the majority may vote for the one with the best log. It has every committed entry, so
//     nobody vetoes it (V16). Its timer expires: refusing a candidate restarts no timer (V4).
//   - The leader gives each follower a *rank*, its place in the line of successors. Ranks decide
//     only the first *round* of requests after that leader (C9, P12), and a server with priority 0
//     lets only two timeouts pass (L8). All later timeouts are random, as in the paper, so that
//     soon one server stands alone.
//   - Its round lasts longer than answers have been measured to take (C10).
// With Options::plain(), only the second point and random timeouts remain, as in the paper (§5.6).
#pragma once

#include <cstdint>
#include <optional>

#include <coracle/raft/delays/latest_times.h>
#include <coracle/raft/log/configuration.h>
#include <coracle/raft/log/messages.h>
#include <coracle/raft/options.h>
#include <coracle/raft/peers/liveness.h>
#include <coracle/raft/policy/patience.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

class ElectionTimer {
 public:
  // The timer is stopped at first.
  //   Borrows    all but `timeouts` for its lifetime.
  ElectionTimer(const Options& options, const Configuration& configuration, Liveness& liveness,
                Random& random, TimeoutSource timeouts);

  // ---- The timer of the paper ----
  // Returns    kNever while it is stopped. Any call may move it, even to an earlier time.
  [[nodiscard]] TimePoint deadline() const;
  // Returns    the end of the timeout itself, without what "Sooner" does below.
  [[nodiscard]] TimePoint normal_deadline() const;
  // Begins a new timeout. What the server waits for decides how long it is. Without
  // Options::adaptive_timeouts, every timeout is random, as in the paper. (C7)
  enum class Wait : std::uint8_t {
    for_anybody,    // no leader or candidate is known: random, as in the paper
    for_leader,     // the leader was just heard: Patience::silence_max(), and a turn per rank
    for_pre_votes,  // random, and long enough for a round trip
    for_election,   // as candidate or voter: the same, and long enough to store the votes
  };
  void restart(Wait wait, TimePoint now);
  void stop();

  // ---- Sooner ----
  // The only voter has nobody to wait for. (V14)
  void expire(TimePoint now) { early_ = now; }
  // The leader's connection has ended; that hint holds until the timer restarts. (H1 to H7)
  void note_hint() { has_hint_ = true; }
  [[nodiscard]] bool has_hint() const { return has_hint_; }
  // The process of this term's leader has ended: the timer expires within milliseconds, in the
  // order of the ranks. That is the server's *hurried turn*.
  //   Returns    false if the timer is unchanged, because it has hurried before in this term.
  bool hurry(Term term, TimePoint now);
  // The same, however often: knocks have a limit of their own. (H10)
  void take_hurried_turn(TimePoint now);
  void stop_hurrying() { early_ = kNever; }
  // This server has granted a pre-vote: a hurried turn waits for that candidate. (P12)
  void postpone_hurried_turn(TimePoint now);

  // ---- Knocks (H9, H10) ----
  [[nodiscard]] bool uses_knocks() const;
  // The leader has promised its next heartbeat for then. That holds until the timer restarts.
  void expect_heartbeat(TimePoint due);
  // Return     when that heartbeat is overdue, or kNever; and the least time between two knocks.
  [[nodiscard]] TimePoint knock_time() const { return knock_time_; }
  [[nodiscard]] Duration knock_step() const;
  // This server has knocked. Whether the machine has answered holds until the timer restarts.
  void knocked(bool is_answered);
  [[nodiscard]] bool machine_has_answered() const { return machine_has_answered_; }
  // There was a false alarm: for ten minutes, no heartbeat is overdue. (H10)
  //   Returns    false if the server rests already.
  [[nodiscard]] bool try_rest(TimePoint now);

  // ---- In turns (C9, P12) ----
  // The leader has named this server's place in the line of successors.
  void set_rank(std::uint32_t rank) { rank_ = rank; }
  // Returns    that place, during the first pre-vote round after a leader.
  [[nodiscard]] std::optional<std::uint32_t> rank_in_round() const;
  // This server has answered a request for a vote or a pre-vote, which may have named a rank. In
  // its own round, the server defers to a better rank. If its log is the better one, it lets no
  // more timeouts pass for its priority of 0.
  void answered_candidate(Refusal refusal, std::optional<std::uint32_t> its_rank = {});
  // Returns    whether this server leaves its pre-vote round to a server that is ahead in line.
  [[nodiscard]] bool defers() const { return defers_; }

  // ---- Later, or never ----
  // The deadline has passed.
  //   Returns    whether this server lets the timeout pass, because it has priority 0. (L8)
  [[nodiscard]] bool try_yield();
  // Leaves the others the time to elect one of themselves. (U4)
  void hold_back();
  // This server will stop soon.
  void retire() { is_retired_ = true; }
  [[nodiscard]] bool is_retired() const { return is_retired_; }

  // ---- Measurements, which lengthen timeouts (C10) ----
  // The same leader is heard again; to be called before Liveness is told.
  void measure_silence(TimePoint now);
  void wrote_in(Duration took, TimePoint now);
  void answered_in(Duration took, const RequestHeader& request, MessageKind kind, TimePoint now);
  // A leader that hands over names the round trip, which no pre-vote will measure.
  void told_round_trip(ServerId leader, Duration took, TimePoint now);
  [[nodiscard]] const Patience& patience() const { return patience_; }
  [[nodiscard]] const LatestTimes& writes() const { return writes_; }
  // Returns    how much longer than drawn the current timeout is.
  [[nodiscard]] Duration extension() const { return extension_; }

 private:
  [[nodiscard]] Duration turn() const;
  void extend();

  const Options& options_;
  const Configuration& configuration_;
  Liveness& liveness_;
  Random& random_;
  const TimeoutSource timeouts_;
  Patience patience_{options_.timing};
  LatestTimes writes_;

  // The current wait.
  Wait wait_ = Wait::for_anybody;
  TimePoint began_ = kNever;
  Duration drawn_{};
  Duration extension_{};
  TimePoint early_ = kNever;
  TimePoint knock_time_ = kNever;
  bool machine_has_answered_ = false;
  bool has_hint_ = false;
  bool is_first_round_ = false;
  bool defers_ = false;

  std::uint32_t rank_ = 0;
  Term hurried_in_ = 0;
  TimePoint rests_until_ = TimePoint::min();
  int yielded_ = 0;  // timeouts since it last heard a leader
  bool is_retired_ = false;
};

}  // namespace coracle::raft
