// A copy of a server's state at one moment, so that two moments can be compared.
#pragma once

#include <cstdint>

#include <coracle/raft/peers/liveness.h>
#include <coracle/raft/policy/election_timer.h>
#include <coracle/raft/state/state.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/time.h>

namespace coracle::raft::sim {

struct Facts {
  Role role = Role::follower;
  bool asks_for_pre_votes = false;
  Term term = 0;
  ServerId vote = kNobody;
  ServerId leader = kNobody;
  Epoch epoch{};
  TimePoint election_deadline{};
  TimePoint normal_deadline{};  // the same, without a hurried turn
  ChangeNumber last_change = 0;
  LogPosition last_log{};
  TimePoint now{};  // the server's own clock
  ServerId heard_leader =
      kNobody;  // the last leader that it has heard in this incarnation, and when
  TimePoint heard_at{};
  Duration leader_timeout{};      // the minimum election timeout for that leader (C6)
  TimePoint running_time{};       // the clock of `heard_at`, which stands still during pauses
  std::uint64_t resumptions = 0;  // of its loop: if unchanged, no other fiber has run
};

// Returns    the current facts.
[[nodiscard]] inline Facts facts_of(const State& state, TimePoint now, std::uint64_t resumptions) {
  return {.role = state.role(),
          .asks_for_pre_votes = state.asks_for_pre_votes(),
          .term = state.term(),
          .vote = state.vote(),
          .leader = state.leader(),
          .epoch = state.epoch(),
          .election_deadline = state.timer().deadline(),
          .normal_deadline = state.timer().normal_deadline(),
          .last_change = state.changes().last(),
          .last_log = state.log().last(),
          .now = now,
          .leader_timeout = state.liveness().leader_timing().timeout_min,
          .running_time = state.liveness().pauses().running_time(now),
          .resumptions = resumptions};
}

}  // namespace coracle::raft::sim
