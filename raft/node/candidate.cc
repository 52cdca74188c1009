// A candidate wins the election, hears that another server has won, or times out and tries again.
// (Raft §5.2)
#include <coracle/raft/node/server.h>

namespace coracle::raft {

Task<> Node::Server::stand_for_election() {
  core_.wall_clocks.begin();
  const bool lasts = co_await while_it_lasts(
      gather<RequestVote>(&State::compose_request_vote, &State::election_won));
  if (!lasts) co_return;  // another leader or a newer term was heard
  if (state_.election_won()) {
    const TimePoint time = now();
    state_.become_leader(time, core_.wall_clocks.date(time));
  } else if (state_.election_deadline() <= now()) {
    state_.timeout(now());
  }
  state_changed();
}

}  // namespace coracle::raft
