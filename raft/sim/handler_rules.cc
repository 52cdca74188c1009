#include <coracle/raft/sim/handler_rules.h>

#include <coracle/runtime/check.h>

namespace coracle::raft::sim {
namespace {

// P1: a pre-vote changes nothing, except that granting one may postpone a hurried turn (P12).
// T2: nor does a request of a lower term.
// V8: nor does a request for a vote that is refused because a leader is alive.
void check_unchanged(const Handled& handled) {
  if (!handled.at_once) return;
  const Facts& before = handled.before;
  const Facts& after = handled.after;
  CORACLE_CHECK(after.term == before.term, "this request must not change the term (P1, T2, V8)");
  CORACLE_CHECK(after.vote == before.vote, "this request must not change the vote (P1, T2, V8)");
  CORACLE_CHECK(after.last_change == before.last_change || handled.request.trial,
                "this request must not change anything durable");
  CORACLE_CHECK(after.role == before.role, "this request must not change the role (P1, T2, V8)");
  CORACLE_CHECK(after.epoch == before.epoch, "this request must not end a round (P1, T2, V8)");
  CORACLE_CHECK(after.normal_deadline == before.normal_deadline,
                "this request must not move the election timer (V4, P1, B17)");
  const bool postpones = handled.reply.granted && !handled.request.trial &&
                         after.election_deadline > before.election_deadline;
  CORACLE_CHECK(after.election_deadline == before.election_deadline || postpones,
                "only a granted pre-vote may postpone a hurried turn (P1, P12)");
}

// V4, V5: a refusal does not move the election timer. A deposed leader had none, so it starts one.
void check_refused_vote(const Handled& handled) {
  if (!handled.at_once || handled.before.role == Role::leader) return;
  CORACLE_CHECK(handled.after.election_deadline == handled.before.election_deadline,
                "refusing a vote must not move the election timer (V4, V5)");
}

// V1, V3: a vote depends only on term, vote and log, not on who asks or how often.
void check_granted_vote(const Handled& handled) {
  const Message& request = handled.request;
  const Facts& before = handled.before;
  CORACLE_CHECK(handled.reply.term == request.term, "a vote must be for the requested term");
  CORACLE_CHECK(request.term >= before.term,
                "a server must not vote in an earlier term (Raft Figure 2)");
  CORACLE_CHECK(request.log >= before.last_log,
                "the candidate's log must be at least as up to date as the voter's (Raft §5.4.1)");
  const bool is_free =
      request.term > before.term || before.vote == kNobody || before.vote == request.from;
  CORACLE_CHECK(is_free, "a server must vote for at most one candidate per term (Raft §5.2)");
  if (!handled.at_once) return;
  CORACLE_CHECK(handled.after.role == Role::follower,
                "a server that votes for another must be a follower");
  CORACLE_CHECK(handled.after.vote == request.from, "a server must record the vote that it grants");
  CORACLE_CHECK(handled.after.election_deadline > before.now,
                "a voter must wait for the outcome of the election");
}

// P2, P3.
void check_granted_pre_vote(const Handled& handled) {
  const Message& request = handled.request;
  const Facts& before = handled.before;
  CORACLE_CHECK(handled.reply.term == request.term,
                "a pre-vote must be for the requested term (P3)");
  CORACLE_CHECK(request.term >= before.term,
                "a server must not grant a pre-vote for an earlier term (P2)");
  CORACLE_CHECK(request.log >= before.last_log,
                "the pre-candidate's log must be at least as up to date as the voter's (P2, B18)");
}

// K1, B25: a server that sends AppendEntries of the current term or a later one leads that term.
void check_append(const Handled& handled) {
  const Message& request = handled.request;
  if (!handled.at_once || request.term < handled.before.term) return;
  CORACLE_CHECK(handled.after.term == request.term, "a server must adopt a later term (Raft §5.1)");
  CORACLE_CHECK(handled.after.role == Role::follower,
                "a candidate that hears the leader of its term must follow it (Raft §5.2)");
  CORACLE_CHECK(handled.after.leader == request.from,
                "a follower must recognize the leader (Raft §5.2)");
  CORACLE_CHECK(!handled.after.asks_for_pre_votes,
                "hearing a leader must end a pre-vote round (P10)");
  CORACLE_CHECK(handled.after.election_deadline > handled.before.now,
                "hearing a leader must restart the election timer (Raft §5.2)");
}

bool asks_for_vote(const Message& message) {
  return message.kind == MessageKind::request_vote || message.kind == MessageKind::pre_vote;
}

// Returns whether this server must refuse its vote because a leader is alive. (V8)
bool must_hold_off(const Handled& handled, const Options& options) {
  const Message& request = handled.request;
  const Facts& before = handled.before;
  if (!options.sticky_leader || before.heard_leader == kNobody || request.transfer) return false;
  if (before.role == Role::leader || request.term < before.term) return false;
  return request.from != before.heard_leader &&
         before.running_time < deadline_after(before.heard_at, before.leader_timeout);
}

// The reason of a refusal must be true: else a candidate that deserves the vote would wait in vain.
// (B11, V8)
void check_refusal(const Handled& handled, const Options& options) {
  const Message& request = handled.request;
  const Facts& before = handled.before;
  switch (handled.reply.refusal) {
    case Refusal::stale_term:
      CORACLE_CHECK(request.term < before.term,
                    "a term must be lower to be refused as stale (Raft Figure 2)");
      break;
    case Refusal::leader_alive:
      CORACLE_CHECK(before.role == Role::leader || must_hold_off(handled, options),
                    "a leader must count as alive for only one shortest timeout (V8)");
      break;
    case Refusal::voted_for_another:
      CORACLE_CHECK(request.term == before.term,
                    "a vote must bind only in its own term (Raft §5.2)");
      CORACLE_CHECK(before.vote != kNobody,
                    "a server must have voted to be bound by a vote (Raft Figure 2)");
      CORACLE_CHECK(before.vote != request.from,
                    "a candidate that asks again must get its vote again (V3, B11)");
      break;
    case Refusal::log_behind:
      CORACLE_CHECK(request.log < before.last_log,
                    "a log must be less up to date to be refused as behind (Raft §5.4.1, B07)");
      break;
    default: CORACLE_CHECK(false, "a refused vote must have a reason");
  }
}

}  // namespace

void HandlerRules::receives(ServerId server, const Message& message, const Facts& facts) {
  const bool is_from_leader =
      message.kind == MessageKind::append_entries || message.kind == MessageKind::install_snapshot;
  if (!is_from_leader || message.ignored) return;
  if (message.term < facts.term) return;
  contact_[server] = {.leader = message.from, .when = facts.running_time};
}

void HandlerRules::progresses(ServerId server, ServerId sender, const Facts& facts) {
  if (facts.leader == sender) contact_[server] = {.leader = sender, .when = facts.running_time};
}

void HandlerRules::event(ServerId server, const Event& event) {
  if (event.kind == EventKind::lost_leader || event.kind == EventKind::lost_machine)
    contact_[server].given_up = true;
  if (event.kind == EventKind::found_leader) contact_[server].given_up = false;
}

void HandlerRules::add_contact(ServerId server, Facts& facts) const {
  const auto contact = contact_.find(server);
  if (contact == contact_.end() || contact->second.given_up) return;
  facts.heard_leader = contact->second.leader;
  facts.heard_at = contact->second.when;
}

void HandlerRules::handled(const Handled& handled, const Options& options) {
  const Message& request = handled.request;
  const Facts& before = handled.before;
  if (request.trial && request.kind == MessageKind::pre_vote) return check_unchanged(handled);
  const bool held_off = asks_for_vote(request) && must_hold_off(handled, options);
  CORACLE_CHECK(!held_off || !handled.reply.granted,
                "a server must not vote if it heard a leader within the shortest timeout (V8)");
  const bool is_refused_for_leader = handled.reply.refusal == Refusal::leader_alive;
  if (request.kind == MessageKind::pre_vote || request.term < before.term ||
      is_refused_for_leader) {
    check_unchanged(handled);
  } else if (handled.at_once) {
    CORACLE_CHECK(handled.after.term >= request.term, "a server must adopt a later term (T1)");
  }
  CORACLE_CHECK(request.term >= before.term || !handled.reply.granted,
                "a request of a lower term must be refused (Raft Figure 2)");
  if (asks_for_vote(request) && !handled.reply.granted) check_refusal(handled, options);
  switch (request.kind) {
    case MessageKind::pre_vote:
      if (handled.reply.granted) check_granted_pre_vote(handled);
      break;
    case MessageKind::request_vote:
      if (handled.reply.granted) check_granted_vote(handled);
      if (!handled.reply.granted) check_refused_vote(handled);
      break;
    case MessageKind::append_entries: check_append(handled); break;
    default: break;
  }
}

}  // namespace coracle::raft::sim
