// Functions that State had in release 0.3, for programs that call them.
#include <coracle/raft/peers/liveness.h>
#include <coracle/raft/policy/election_timer.h>
#include <coracle/raft/policy/succession.h>
#include <coracle/raft/state/state.h>

namespace coracle::raft {

TimePoint State::election_deadline() const { return timer().deadline(); }

const Patience& State::patience() const { return timer().patience(); }

Duration State::timeout_extension() const { return timer().extension(); }

void State::wrote_in(Duration took) { timer().wrote_in(took, TimePoint()); }

void State::answered_in(Duration took, const RequestHeader& request, MessageKind kind,
                        TimePoint now) {
  timer().answered_in(took, request, kind, now);
}

Duration State::quorum_timeout() const { return liveness().quorum_timeout(); }

Duration State::quorum_timeout(ServerId member) const { return liveness().quorum_timeout(member); }

bool State::has_heard(ServerId member, Duration within, TimePoint now) const {
  return is_peer(member) && now - last_answer(member) < within;
}

bool State::majority_answers(const Membership& next, TimePoint now) const {
  return next.configuration().holds_for_majority([&](ServerId voter) {
    return voter == identity_.self || has_heard(voter, options_.timing.timeout_max, now);
  });
}

std::vector<ServerId> State::successors(TimePoint now) const {
  return succession().successors(now);
}

Duration State::probation_of(ServerId follower, TimePoint now) const {
  return succession().probation_of(follower, now);
}

bool State::is_unsteady(ServerId follower, TimePoint now) const {
  return succession().is_unsteady(follower, now);
}

Duration State::transfer_timeout(ServerId to) const { return succession().transfer_timeout(to); }

bool State::is_far_behind(ServerId follower, TimePoint now) const {
  return succession().is_far_behind(follower, now);
}

void State::stay_leader() {
  if (role_ == Role::leader) succession().set_chosen(true);
}

std::optional<BetterLeader> State::find_better_leader(TimePoint now) {
  if (hands_over()) return std::nullopt;
  const std::vector<BetterLeader> found = succession().find_better_leaders(now);
  return found.empty() ? std::nullopt : std::optional(found.front());
}

}  // namespace coracle::raft
