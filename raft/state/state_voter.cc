// The rules of a server that is asked for its vote. (Raft §5.2, §5.4.1; dissertation §4.2.3, §9.6)
#include <coracle/raft/state/state.h>
#include <coracle/runtime/check.h>

namespace coracle::raft {

// A voter adopts a later term, and then grants its vote unless refusal_of() finds a reason against
// it. (Raft Figure 2; TLA+ HandleRequestVoteRequest; T1) But while it hears a leader, it does
// neither: so a server that was cut off cannot depose the leader. (Dissertation §4.2.3; V8)
Reply<RequestVoteReply> State::handle(const RequestVote& request, TimePoint now) {
  if (!accept(request.header)) return std::nullopt;
  const ServerId candidate = request.header.from;
  const bool is_disruptive = would_disrupt_leader(request, now);
  if (request.term > term() && !is_disruptive) update_term(request.term, candidate, now);

  const Refusal refusal = is_disruptive ? Refusal::leader_alive : refusal_of(request);
  timer_.answered_candidate(refusal);
  if (refusal == Refusal::none) {
    grant_vote(request, now);
  } else {
    emit({.kind = EventKind::refused_vote,
          .peer = candidate,
          .term = request.term,
          .refusal = refusal});
  }
  return outgoing(RequestVoteReply{.header = envelopes_.answer_to(request.header),
                                   .term = term(),
                                   .granted = refusal == Refusal::none,
                                   .refusal = refusal,
                                   .committed = log_.at(commit_index_)});
}

// A voter refuses an earlier term, a second candidate in one term, and a log that is less up to
// date than its own: log positions compare by term, and then by index. (Raft §5.1, §5.2, §5.4.1;
// V1, V3) Whether the candidate is a member does not matter. (V9)
Refusal State::refusal_of(const RequestVote& request) const {
  if (request.term < term()) return Refusal::stale_term;
  if (vote() != kNobody && vote() != request.header.from) return Refusal::voted_for_another;
  if (request.last_log < log_.last()) return Refusal::log_behind;
  return Refusal::none;
}

// Records the vote, and waits for the outcome of that election: the voter ends its own pre-vote
// round, and restarts its election timer. (Raft §5.2; V4)
void State::grant_vote(const RequestVote& request, TimePoint now) {
  const ServerId candidate = request.header.from;
  CORACLE_CHECK(role() == Role::follower, "a server must be a follower to vote for another");
  CORACLE_CHECK(vote() == kNobody || vote() == candidate,
                "a server must vote for at most one candidate per term (Raft §5.2)");
  end_pre_vote();
  if (vote() == kNobody) change_hard_state({.term = term(), .vote = candidate}, now);
  timer_.restart(ElectionTimer::Wait::for_election, now);
  emit({.kind = EventKind::granted_vote,
        .peer = candidate,
        .is_for_transfer = request.leadership_transfer});
}

// A voter says whether it would grant its vote. It changes neither its term nor its vote, and does
// not restart its election timer. (Dissertation §9.6; P1)
Reply<PreVoteReply> State::handle(const PreVote& request, TimePoint now) {
  if (!accept(request.header)) return std::nullopt;
  if (request.is_trial.value_or(false)) return answer_trial(request, now);
  const Refusal refusal = refusal_of(request, now);
  const bool granted = refusal == Refusal::none;
  timer_.answered_candidate(refusal, request.rank);
  if (granted) timer_.postpone_hurried_turn(now);
  emit({.kind = granted ? EventKind::granted_pre_vote : EventKind::refused_pre_vote,
        .peer = request.header.from,
        .term = request.term,
        .refusal = refusal});
  return outgoing(PreVoteReply{.header = envelopes_.answer_to(request.header),
                               .term = granted ? request.term : term(),
                               .granted = granted,
                               .refusal = refusal,
                               .committed = log_.at(commit_index_)});
}

// A pre-vote must pass the tests that the vote itself would have to pass in that term. (P2)
Refusal State::refusal_of(const PreVote& request, TimePoint now) const {
  const ServerId candidate = request.header.from;
  if (request.term < term()) return Refusal::stale_term;
  if (leader_is_alive(candidate, now)) return Refusal::leader_alive;
  const bool is_free = request.term > term() || vote() == kNobody || vote() == candidate;
  if (!is_free) return Refusal::voted_for_another;
  if (request.last_log < log_.last()) return Refusal::log_behind;
  return Refusal::none;
}

// The candidate of a leadership transfer is exempt, because the leader has asked it to stand. (P7)
bool State::would_disrupt_leader(const RequestVote& request, TimePoint now) const {
  return request.term >= term() && !request.leadership_transfer &&
         leader_is_alive(request.header.from, now);
}

// A follower considers a leader alive for one shortest timeout after it heard from it; unless that
// leader itself asks for a vote, because then it no longer leads (V8, P4). A leader considers
// itself alive for the same time after it heard from a majority (V7).
bool State::leader_is_alive(ServerId asker, TimePoint now) const {
  if (!options_.sticky_leader) return false;
  if (role() != Role::leader) return asker != last_leader_ && liveness_.leader_seems_alive(now);
  return liveness_.majority_seems_alive(configuration_, options_.timing.timeout_min, now);
}

}  // namespace coracle::raft
