// How long a server waits: for its leader, for the end of a round, and for its followers. (§5.2;
// C7, C9, C10, L5, N6)
#include <algorithm>
#include <chrono>

#include <coracle/raft/state/state.h>

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

// A wrong suspicion costs a round of pre-votes, but a leader that gives up costs an election. So
// short election timeouts do not make a leader less patient than this.
constexpr Duration kShortestQuorumTimeout = 300ms;
constexpr Duration kLongestQuorumTimeout = 5s;  // unless `timeout_max` is longer

// The range of the election timeouts is divided into at least so many turns.
constexpr Duration::rep kTurns = 8;

}  // namespace

// ---- The election timer ----

// Draws a new timeout for each wait. (§5.2, C7)
void State::draw_deadline(TimePoint now, Wait wait) {
  Timing timing = options_.timing;
  if (wait == Wait::for_leader && options_.adaptive_timeouts) {
    timing.timeout_min = timing.timeout_max = patience_.silence_max() + turn();
  }
  drawn_ = timeouts_ ? timeouts_(random_, timing)
                     : random_.between(timing.timeout_min, timing.timeout_max);
  election_deadline_ = deadline_after(now, drawn_);
  wait_ = wait;
  if (wait == Wait::for_pre_votes || wait == Wait::for_election) patience_.forget_silent(now);
  extend_wait();
}

// The followers stand one after the other, so that the first need not wait for a random time. (C9)
Duration State::turn() const {
  const auto turns = std::max(kTurns, std::ssize(configuration_.voters()));
  const Duration range = options_.timing.timeout_max - options_.timing.timeout_min;
  return range / turns * std::min<Duration::rep>(rank_, turns);
}

// Called after each measurement, so that the current round already gets longer, or shorter. (C10)
void State::extend_wait() {
  extension_ = {};
  if (!options_.adaptive_timeouts || role_ == Role::leader) return;
  const std::size_t others = configuration_.majority() - 1;
  if (wait_ == Wait::for_pre_votes) {
    extension_ = patience_.extension(drawn_, patience_.pre_vote_time(others));
  } else if (wait_ == Wait::for_election) {
    extension_ = patience_.extension(drawn_, patience_.election_time(others));
  }
}

// ---- Measurements ----

void State::wrote_in(Duration took) {
  patience_.wrote_in(took);
  extend_wait();
}

void State::answered_in(Duration took, const RequestHeader& request, MessageKind kind,
                        TimePoint now) {
  Peer* const peer = peers_.find(request.to);
  if (peer == nullptr || request.request < peer->timed) return;
  peer->timed = request.request;
  peer->round_trip = took;
  if (kind == MessageKind::pre_vote) patience_.pre_vote_took(request.to, took, now);
  if (kind == MessageKind::request_vote) patience_.vote_took(request.to, took, now);
  extend_wait();
}

// ---- Patience with the others ----

Duration State::quorum_timeout() const {
  const Duration longest = options_.timing.timeout_max;
  return options_.adaptive_timeouts ? std::max(longest, kShortestQuorumTimeout) : longest;
}

Duration State::patience_with(const Peer& peer, Duration at_least) const {
  if (!options_.adaptive_timeouts) return at_least;
  return std::max(at_least, std::min(2 * peer.round_trip, kLongestQuorumTimeout));
}

// ---- Large messages (N6) ----

// On either connection, because both share the link.
void State::transfer_progresses(ServerId server, TimePoint now) {
  if (role_ == Role::follower && server == leader_ && takes_part()) hear_leader(server, now);
  Peer* const peer = peers_.find(server);
  if (role_ == Role::leader && peer != nullptr) peer->heard = std::max(peer->heard, now);
}

}  // namespace coracle::raft
