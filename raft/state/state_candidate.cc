// The rules of a server that stands for election. (Raft §5.2; dissertation §3.10, §9.6)
#include <algorithm>

#include <coracle/raft/state/state.h>
#include <coracle/runtime/check.h>

namespace coracle::raft {

// When the election timeout of a follower or a candidate passes, it starts an election in the next
// term. (Raft §5.2; TLA+ Timeout; K5) With pre-vote, it first asks whether it could win, also after
// a failed election. (P6)
void State::timeout(TimePoint now) {
  CORACLE_CHECK(role() != Role::leader, "a leader must not have an election timeout");
  CORACLE_CHECK(now >= timer_.deadline(), "the election deadline must have passed");
  if (leader_ != kNobody && timer_.machine_has_answered())
    emit({.kind = EventKind::reached_machine, .peer = leader_});
  leader_ = kNobody;
  if (postpone_election(now)) return;
  if (options_.pre_vote) {
    start_pre_vote(now);
  } else {
    start_election(Round::Kind::election, now);
  }
}

// Restarts the election timer if this server must not stand for election now.
//   Returns    whether it has done so.
bool State::postpone_election(TimePoint now) {
  if (role() == Role::candidate && !changes_.is_durable(hard_state_change_)) {
    // No vote has been requested yet, because this server's own vote is still being written.
    // Another term would only queue up after this one: forever, if the disk is slower than the
    // timeout.
    timer_.restart(ElectionTimer::Wait::for_election, now);
    return true;
  }
  // Learners, refused servers and stopping servers never stand. Priority 0 lets others go first.
  const bool may_stand = is_voter() && takes_part() && !timer_.is_retired();
  const bool has_begun = role() == Role::candidate || asks_for_pre_votes();
  if (!may_stand || (!has_begun && timer_.try_yield())) {
    timer_.restart(ElectionTimer::Wait::for_anybody, now);
    return true;
  }
  return false;
}

// Begins a round of pre-votes. The server stays a follower in every rule, and changes neither its
// term nor its vote. (P1, P8, P10)
void State::start_pre_vote(TimePoint now) {
  if (role() == Role::candidate) step_down(StepDown::round_failed, now);
  enter_next_epoch();
  round_ = Round{.kind = Round::Kind::pre_vote};
  timer_.restart(ElectionTimer::Wait::for_pre_votes, now);
  emit({.kind = EventKind::began_pre_vote, .term = term() + 1});
}

void State::begin_election(TimePoint now) {
  CORACLE_CHECK(pre_vote_won(), "a majority must have granted a pre-vote");
  start_election(Round::Kind::election, now);
}

// To begin an election, a server increments its term, votes for itself, and restarts its election
// timer. (Raft §5.2)
void State::start_election(Round::Kind kind, TimePoint now) {
  leader_ = kNobody;
  change_hard_state({.term = term() + 1, .vote = identity_.self}, now);
  enter_next_epoch();
  round_ = Round{.kind = kind};
  timer_.restart(ElectionTimer::Wait::for_election, now);
  emit({.kind = EventKind::became_candidate});
}

// A majority must have granted its pre-votes. Even so, the server does not stand if it defers to a
// server that is ahead in line (P12), or lacks a committed entry (V16).
bool State::pre_vote_won() const {
  return asks_for_pre_votes() && !timer_.defers() && round_->vetoed_by == kNobody &&
         configuration_.has_majority(votes());
}

// A candidate wins with the votes of a majority. (Raft §5.2) Its own vote must be durable first
// (V11, V14), and no voter may have named a committed entry that the candidate lacks (V16).
bool State::election_won() const {
  return role() == Role::candidate && changes_.is_durable(hard_state_change_) &&
         round_->vetoed_by == kNobody && configuration_.has_majority(votes());
}

std::vector<ServerId> State::votes() const {
  std::vector<ServerId> votes = round_->grants;
  if (is_voter()) votes.push_back(identity_.self);
  return votes;
}

// The request names the whole log, also entries that are still being written, because voters
// compare it with their whole logs. That is safe: a pre-vote elects nobody. (P2, V11)
Outgoing<PreVote> State::compose_pre_vote(ServerId voter) {
  CORACLE_CHECK(asks_for_pre_votes(), "a server must be in a pre-vote round to ask for pre-votes");
  return outgoing(PreVote{.header = envelopes_.header_to(voter),
                          .term = term() + 1,
                          .last_log = log_.last(),
                          .rank = timer_.rank_in_round()});
}

// The request is sent once the candidate's own vote is durable. By then all entries of its log are
// durable, too, because they are earlier changes. (V11)
Outgoing<RequestVote> State::compose_request_vote(ServerId voter) {
  CORACLE_CHECK(role() == Role::candidate, "a server must be a candidate to ask for votes");
  return outgoing(RequestVote{.header = envelopes_.header_to(voter),
                              .term = term(),
                              .last_log = log_.last(),
                              .leadership_transfer = round_->is_transfer()});
}

// Counts a granted pre-vote. A grant names the requested term, which has not begun, so only a
// refusal can reveal a later term. (T1, T3, P3)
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

// Counts a granted vote, unless the reply has a later term or belongs to an earlier election.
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
  if (!configuration_.is_voter(voter) || std::ranges::count(round_->grants, voter) > 0) return;
  round_->grants.push_back(voter);
  emit({.kind = kind, .peer = voter, .count = votes().size()});
  report_lost_entries();
}

// Notes a veto if this server lacks the voter's last committed entry: it must not lead, whoever
// votes for it. A majority would elect such a server only after disks were rolled back. (V16)
void State::compare_committed(ServerId voter, LogPosition committed) {
  const bool is_held = committed.index < log_.beginning().index || log_.holds(committed);
  if (is_held) return;
  round_->vetoed_by = voter;
  report_lost_entries();
}

// Logs an error if a majority has voted for a log without a committed entry: one of these voters
// has lost that entry. Pre-votes prove nothing, because the entry may have been committed since.
void State::report_lost_entries() {
  if (role() != Role::candidate || round_->vetoed_by == kNobody) return;
  if (!configuration_.has_majority(votes())) return;
  report_fault(round_->vetoed_by, MessageFault::deletes_committed);
}

}  // namespace coracle::raft
