// What a server has measured about the speed of its leader, its voters and its disk, and how long
// it should wait for them. Only measurements make timeouts grow, never silence: so they are short
// again as soon as a partition ends. (C9, C10)
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <map>

#include <coracle/raft/options.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

// An answer that takes longer counts as lost.
inline constexpr Duration kSlowestAnswer = std::chrono::seconds(10);

class Patience {
 public:
  explicit Patience(const Timing& timing) : timing_(timing), leaders_(timing) {}

  // ---- With the leader ----
  // As Liveness::leader_timing().
  void follow(const Timing& leaders) { leaders_ = leaders; }
  // The leader was heard again, after this time.
  void heard_after(Duration silence, TimePoint now);
  // Returns    the silence after which the leader is suspected: `timeout_min`, or more if its
  //            heartbeats have been late.
  [[nodiscard]] Duration silence_max() const;

  // ---- With the disk ----
  void wrote_in(Duration took);
  // Returns    how long a write and its sync take. A single stall does not count.
  [[nodiscard]] Duration write_time() const;

  // ---- With the voters ----
  // A voter has answered a request for a pre-vote, or for a vote, after this time.
  void pre_vote_took(ServerId voter, Duration took, TimePoint now);
  void vote_took(ServerId voter, Duration took, TimePoint now);
  // Forgets the voters that have not answered for a while: they may be gone.
  void forget_silent(TimePoint now);

  // Return     how long a round of pre-votes takes, and an election, if so many voters must answer.
  [[nodiscard]] Duration pre_vote_time(std::size_t voters) const;
  [[nodiscard]] Duration election_time(std::size_t voters) const;
  // Returns    what to add to a timeout that was drawn, so that a round that takes so long fits in,
  //            and the timeouts of different servers still differ enough.
  [[nodiscard]] Duration extension(Duration drawn, Duration round) const;

 private:
  struct Answer {
    Duration took{};
    TimePoint at{};
  };
  using Answers = std::map<ServerId, Answer>;  // the latest one of each voter

  [[nodiscard]] static Duration time_of(const Answers& answers, std::size_t voters);

  Timing timing_;
  Timing leaders_;
  Duration grown_{};  // silence_max(), if it is longer than `timeout_min`
  TimePoint grown_at_{};
  std::array<Duration, 2> writes_{};
  Answers pre_votes_;
  Answers votes_;
};

}  // namespace coracle::raft
