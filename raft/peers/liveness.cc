#include <coracle/raft/peers/liveness.h>

#include <algorithm>
#include <chrono>

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

// A wrong suspicion costs a round of pre-votes, but a leader that gives up costs an election. So
// short election timeouts do not make a leader less patient than this.
constexpr Duration kShortestQuorumTimeout = 300ms;
constexpr Duration kLongestQuorumTimeout = 5s;  // unless `timeout_max` is longer

}  // namespace

// ---- Evidence ----

void Liveness::heard_follower(ServerId follower, Contact contact, TimePoint now) {
  Follower* const known = find(follower);
  if (known == nullptr) return;
  known->heard = std::max(known->heard, now);
  if (contact == Contact::message)
    known->proven_until = std::max(known->proven_until, end_of_proof(now));
}

void Liveness::answered_request_of(TimePoint sent, ServerId follower) {
  Follower* const known = find(follower);
  if (known == nullptr) return;
  known->proven_until =
      std::max(known->proven_until, deadline_after(sent, options_.timing.timeout_max));
}

void Liveness::follow(ServerId leader) {
  const Peer* const peer = peers_.find(leader);
  const Timing& own = options_.timing;
  const Timing its = peer != nullptr ? peer->timing.value_or(own) : own;
  leader_timing_ = {.heartbeat = its.heartbeat,
                    .timeout_min = std::max(own.timeout_min, its.timeout_min),
                    .timeout_max = std::max(own.timeout_max, its.timeout_max)};
}

void Liveness::heard_leader(Contact contact, TimePoint now) {
  leader_heard_ = now;
  leader_has_ended_ = false;
  if (contact == Contact::message) leader_proven_until_ = end_of_proof(now);
}

bool Liveness::note_round_trip(ServerId member, RequestId request, Duration took) {
  Peer* const peer = peers_.find(member);
  if (peer == nullptr || request < peer->timed) return false;
  peer->timed = request;
  peer->round_trip = took;
  return true;
}

// ---- Patient ----

Duration Liveness::quorum_timeout() const {
  const Duration longest = options_.timing.timeout_max;
  return options_.adaptive_timeouts ? std::max(longest, kShortestQuorumTimeout) : longest;
}

Duration Liveness::quorum_timeout(ServerId member) const {
  const Peer& peer = peers_.member(member);
  const Duration its = peer.timing.value_or(options_.timing).timeout_max;
  return patience_with(peer, std::max(quorum_timeout(), its));
}

Duration Liveness::patience_with(const Peer& peer, Duration timeout) const {
  if (!options_.adaptive_timeouts) return timeout;
  return std::max(timeout, std::min(2 * peer.round_trip, kLongestQuorumTimeout));
}

bool Liveness::seems_alive(ServerId follower, Duration timeout, TimePoint now) const {
  const Follower* const known = find(follower);
  return known != nullptr &&
         pauses_.running_since(known->heard, now) < patience_with(peers_.member(follower), timeout);
}

bool Liveness::majority_seems_alive(const Configuration& voters, Duration timeout,
                                    TimePoint now) const {
  return voters.holds_for_majority(
      [&](ServerId voter) { return voter == self_ || seems_alive(voter, timeout, now); });
}

TimePoint Liveness::quorum_deadline(const Configuration& voters) const {
  return voters.reached_by_majority([this](ServerId voter) {
    if (voter == self_) return kNever;
    return pauses_.deadline(leading_->follower(voter).heard, quorum_timeout(voter));
  });
}

std::optional<Duration> Liveness::silence_of_leader(TimePoint now) const {
  if (!leader_heard_ || leader_has_ended_) return std::nullopt;
  return now - *leader_heard_;
}

bool Liveness::leader_seems_alive(TimePoint now) const {
  return silence_of_leader(now) &&
         pauses_.running_since(*leader_heard_, now) < leader_timing_.timeout_min;
}

// ---- Strict ----

TimePoint Liveness::end_of_proof(TimePoint now) const {
  return deadline_after(now - pauses_.age_of_input(now), options_.timing.timeout_max);
}

bool Liveness::is_proven_alive(ServerId follower, TimePoint now) const {
  const Follower* const known = find(follower);
  return known != nullptr && is_proven_alive(*known, now);
}

bool Liveness::majority_is_proven_alive(const Configuration& voters, TimePoint now) const {
  return voters.holds_for_majority(
      [&](ServerId voter) { return voter == self_ || is_proven_alive(voter, now); });
}

bool Liveness::leader_is_proven_alive(TimePoint now) const {
  return !leader_has_ended_ && now < leader_proven_until_;
}

}  // namespace coracle::raft
