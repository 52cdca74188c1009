// The rules of a server that stands for election. (Raft §5.2; dissertation §3.10, §9.6)
#include <algorithm>

#include <coracle/raft/policy/election_timer.h>
#include <coracle/raft/state/state.h>
#include <coracle/runtime/check.h>

namespace coracle::raft {

// (TLA+ Timeout; §5.2) After a failed election a server asks for pre-votes again (P6). With
// pre-vote off, it begins the next term, with a new timeout (K5).
void State::timeout(TimePoint now) {
  CORACLE_CHECK(role_ != Role::leader, "a leader must not have an election timeout");
  CORACLE_CHECK(now >= timer().deadline(), "the election deadline must have passed");
  if (role_ == Role::candidate && !is_durable(hard_state_change_)) {
    // No vote has been requested yet, because this server's own vote is still being written.
    // Another term would only queue up after this one: forever, if the disk is slower than the
    // timeout.
    timer().restart(ElectionTimer::Wait::for_election, now);
    return;
  }
  leader_ = kNobody;
  const bool may_stand = is_voter() && takes_part() && !timer().is_retired();
  const bool has_begun = role_ == Role::candidate || asks_for_pre_votes_;
  if (!may_stand || (!has_begun && timer().try_yield())) {
    timer().restart(ElectionTimer::Wait::for_anybody, now);
  } else if (options_.pre_vote) {
    start_pre_vote(now);
  } else {
    start_election(/*transfer=*/false, now);
  }
}

// The server stays a follower in every rule, and changes nothing durable. (P1, P8, P10)
void State::start_pre_vote(TimePoint now) {
  if (role_ == Role::candidate) step_down(StepDown::round_failed, now);
  asks_for_pre_votes_ = true;
  enter_next_epoch();
  timer().restart(ElectionTimer::Wait::for_pre_votes, now);
  emit({.kind = EventKind::began_pre_vote, .term = term() + 1});
}

void State::begin_election(TimePoint now) {
  CORACLE_CHECK(pre_vote_won(), "a majority must have granted a pre-vote");
  start_election(/*transfer=*/false, now);
}

// To begin an election, a follower increments its term and votes for itself. (§5.2)
void State::start_election(bool transfer, TimePoint now) {
  asks_for_pre_votes_ = false;
  role_ = Role::candidate;
  leader_ = kNobody;
  leadership_transfer_ = transfer;
  change_hard_state({.term = term() + 1, .vote = identity_.self}, now);
  enter_next_epoch();
  timer().restart(ElectionTimer::Wait::for_election, now);
  emit({.kind = EventKind::became_candidate});
}

bool State::pre_vote_won() const {
  return asks_for_pre_votes_ && !timer().defers() && knows_more_ == kNobody &&
         configuration_.has_majority(votes());
}

// The server's own vote must be durable before it counts, and before the server leads. (V11, V14)
bool State::election_won() const {
  return role_ == Role::candidate && is_durable(hard_state_change_) && knows_more_ == kNobody &&
         configuration_.has_majority(votes());
}

std::vector<ServerId> State::votes() const {
  std::vector<ServerId> votes = grants_;
  if (is_voter()) votes.push_back(identity_.self);
  return votes;
}

// It does not wait for entries that are being written, so it must not name them. (V11)
Outgoing<PreVote> State::compose_pre_vote(ServerId voter) {
  CORACLE_CHECK(asks_for_pre_votes_, "a server must be in a pre-vote round to ask for pre-votes");
  return outgoing(PreVote{.header = header_to(voter),
                          .term = term() + 1,
                          .last_log = log_.durable(),
                          .rank = timer().rank_in_round()});
}

// Sent once the server's own vote is durable. By then all its entries are, too, because they are
// earlier changes. (V11)
Outgoing<RequestVote> State::compose_request_vote(ServerId voter) {
  CORACLE_CHECK(role_ == Role::candidate, "a server must be a candidate to ask for votes");
  return outgoing(RequestVote{.header = header_to(voter),
                              .term = term(),
                              .last_log = log_.last(),
                              .leadership_transfer = leadership_transfer_});
}

// A granted reply names the requested term, so only a refusal can reveal a later term. A refusal
// from a lower term is only a refusal. (T1, T3, P3)
void State::handle(const Outgoing<PreVote>& request, const PreVoteReply& reply, TimePoint now) {
  if (!accept(request.message.header, reply.header)) return;
  if (!reply.granted && reply.term > term()) return update_term(reply.term, reply.header.from, now);
  if (!still(request.epoch)) return;
  if (reply.committed) compare_committed(reply.header.from, *reply.committed);
  if (reply.granted && reply.term == request.message.term) {
    record_grant(reply.header.from, EventKind::received_pre_vote);
  } else {
    emit({.kind = EventKind::pre_vote_denied, .peer = reply.header.from, .refusal = reply.refusal});
  }
}

// (TLA+ HandleRequestVoteResponse; UpdateTerm, DropStaleResponse)
void State::handle(const Outgoing<RequestVote>& request, const RequestVoteReply& reply,
                   TimePoint now) {
  if (!accept(request.message.header, reply.header)) return;
  if (reply.term > term()) return update_term(reply.term, reply.header.from, now);
  if (!still(request.epoch)) return;
  if (reply.committed) compare_committed(reply.header.from, *reply.committed);
  if (reply.granted && reply.term == term()) {
    record_grant(reply.header.from, EventKind::received_vote);
  } else {
    emit({.kind = EventKind::vote_denied, .peer = reply.header.from, .refusal = reply.refusal});
  }
}

// Counts each voter only once (V12), however often it answers.
void State::record_grant(ServerId voter, EventKind kind) {
  if (!configuration_.is_voter(voter) || std::ranges::count(grants_, voter) > 0) return;
  grants_.push_back(voter);
  emit({.kind = kind, .peer = voter, .count = votes().size()});
  report_lost_entries();
}

// (V16) A server that lacks committed entries must not lead, whoever votes for it.
void State::compare_committed(ServerId voter, LogPosition committed) {
  const bool is_held = committed.index < log_.beginning().index || log_.holds(committed);
  if (is_held) return;
  knows_more_ = voter;
  report_lost_entries();
}

// If a majority votes for a log without a committed entry, one of these voters has lost that entry.
// Pre-votes show nothing: it may have been committed after some of them were granted.
void State::report_lost_entries() {
  if (role_ != Role::candidate || knows_more_ == kNobody) return;
  if (!configuration_.has_majority(votes())) return;
  report_fault(knows_more_, MessageFault::deletes_committed);
}

}  // namespace coracle::raft
