// What the transport reports besides messages. None of it changes term, vote or log.
//
// When a process ends, its kernel closes its connections. But connections also end while the leader
// lives, so that is only a hint. It is confirmed if nobody listens at the leader's address any
// more, or if a later start of that server answers. An overdue heartbeat is a hint, too, which is
// confirmed if the leader's machine answers no knock. Otherwise the timeouts apply. (H1 to H10)
#include <coracle/raft/state/state.h>

namespace coracle::raft {

void State::connection_ended(ServerId peer) {
  handshake_.lose(peer);
  if (peer == leader_) timer_.note_hint();
}

void State::connection_refused(ServerId peer, TimePoint now) {
  handshake_.lose(peer);
  if (timer_.has_hint() && peer == leader_) leader_has_ended(now);
}

bool State::may_forget_leader() const {
  return role() == Role::follower && leader_ != kNobody && is_voter();
}

void State::leader_has_ended(TimePoint now) {
  if (may_forget_leader() && timer_.hurry(term(), now)) forget_leader(EventKind::lost_leader);
}

void State::leader_is_unreachable(TimePoint now) {
  if (!may_forget_leader()) return;
  if (Peer* const leader = peers_.find(leader_)) leader->seems_unreachable = true;
  timer_.take_hurried_turn(now);
  forget_leader(EventKind::lost_machine);
}

// From now on this follower grants votes, as if the leader had been silent for long. Its own
// election timer expires within milliseconds.
void State::forget_leader(EventKind why) {
  emit({.kind = why, .peer = leader_});
  leader_ = kNobody;
  liveness_.set_leader_has_ended(true);
}

// The same process has connected again: a firewall had only refused this server's connections. (H3)
void State::recall_leader() {
  const bool waits =
      role() == Role::follower && !asks_for_pre_votes() && last_leader_term_ == term();
  if (!waits || !liveness_.leader_has_ended()) return;
  leader_ = last_leader_;
  liveness_.set_leader_has_ended(false);
  timer_.stop_hurrying();
  emit({.kind = EventKind::found_leader, .peer = leader_});
}

// Progress on either connection to a peer counts as contact, because both share the link. (N6)
void State::heard_part_of_message(ServerId server, TimePoint now) {
  if (role() == Role::leader) liveness_.heard_follower(server, Contact::part_of_message, now);
  if (role() != Role::follower || server != leader_ || !takes_part()) return;
  timer_.measure_silence(now);
  liveness_.heard_leader(Contact::part_of_message, now);
  timer_.restart(ElectionTimer::Wait::for_leader, now);
}

}  // namespace coracle::raft
