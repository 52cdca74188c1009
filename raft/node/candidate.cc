// A candidate has incremented its term, and voted for itself (State::start_election()). It asks all
// other voters in parallel, until one of three things happens. (Raft §5.2)
//   (a) It wins, with the votes of a majority.
//   (b) It hears a leader, or a later term. That ends the epoch, and cancels this task.
//   (c) Its election timeout passes. It waits for that even if a majority has refused (K6).
#include <coracle/raft/node/server.h>

namespace coracle::raft {

Task<> Node::Server::stand_for_election() {
  core_.wall_clocks.begin();  // a new leader compares its date with the voters' dates (R8)
  co_await task_group([this](TaskGroup& requests) -> Task<> {
    for (const ServerId voter : state_.voting_peers()) {
      requests.spawn("ask_voter", &Server::request_vote, this, state_.compose_request_vote(voter));
    }
    bool timed_out = false;
    while (!state_.election_won() && !timed_out) timed_out = co_await await_change_or_timeout();
    requests.cancel();
  });

  const TimePoint time = now();
  if (!state_.still(role_epoch_)) co_return;  // (b)
  if (state_.election_won()) {
    state_.become_leader(time, core_.wall_clocks.date(time));  // (a)
  } else if (time >= state_.timer().deadline()) {
    state_.timeout(time);  // (c)
  }
}

// ask_until_answered() passes the reply to State::handle(), which counts the vote.
Task<> Node::Server::request_vote(Outgoing<RequestVote> request) {
  co_await ask_until_answered(request);
}

}  // namespace coracle::raft
