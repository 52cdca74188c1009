// Before a server increments its term, it asks the voters whether they would vote for it. That
// changes no term, so a server that cannot win disturbs nobody. (Dissertation §9.6) The
// pre-candidate asks all other voters in parallel, until one of three things happens.
//   (a) A majority grants its pre-votes. The pre-candidate becomes a candidate (candidate.cc),
//       unless State::pre_vote_won() finds that it should leave the election to another server.
//   (b) It hears a leader or a later term, or grants a vote. That ends the epoch, and cancels this
//       task.
//   (c) Its election timeout passes. It begins another round of pre-votes.
#include <chrono>

#include <coracle/raft/node/server.h>
#include <coracle/runtime/backoff.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft {

Task<> Node::Server::ask_for_pre_votes() {
  co_await task_group([this](TaskGroup& requests) -> Task<> {
    for (const ServerId voter : state_.voting_peers()) {
      requests.spawn("ask_voter", &Server::request_pre_vote, this, voter);
    }
    bool timed_out = false;
    while (!state_.pre_vote_won() && !timed_out) timed_out = co_await await_change_or_timeout();
    requests.cancel();
  });

  const TimePoint time = now();
  if (!state_.still(role_epoch_)) co_return;  // (b)
  if (state_.pre_vote_won()) {
    state_.begin_election(time);  // (a)
  } else if (time >= state_.timer().deadline()) {
    state_.timeout(time);  // (c)
  }
}

// Asks the voter again while it refuses because the leader is alive: the voter may have heard the
// leader a moment later than this server did. (P11)
Task<> Node::Server::request_pre_vote(ServerId voter) {
  // After an early start the pauses stay short. Otherwise a voter that waits its whole timeout
  // would be asked later than without that start.
  const bool is_early = state_.liveness().leader_has_ended() && state_.timer().rank_in_round();
  const Duration first = std::chrono::milliseconds(1);
  const Duration heartbeat = state_.options().timing.heartbeat;
  const Backoff backoff{first, is_early ? std::max(first, heartbeat / 10) : heartbeat};
  for (Duration pause{}; state_.still(role_epoch_);) {
    const Outgoing<PreVote> request = state_.compose_pre_vote(voter);
    const Refusal refusal = co_await ask_until_answered(request);
    if (refusal != Refusal::leader_alive || !state_.options().adaptive_timeouts) co_return;
    pause = backoff.after(pause);
    co_await sleep_for(pause);
  }
}

}  // namespace coracle::raft
