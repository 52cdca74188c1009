// A follower notices early that the leader's process has ended. When a process ends, its kernel
// closes its connections. But connections also end while the leader lives, so that is only a hint.
// It is confirmed if nobody listens at the leader's address any more, or if a later start of that
// server answers. In all other cases the ordinary timeouts apply. (H1 to H7)
#include <algorithm>
#include <chrono>

#include <coracle/raft/state/state.h>

namespace coracle::raft {
namespace {

// The servers stand one after the other, so that they do not split the votes.
constexpr Duration kTurn = std::chrono::milliseconds(2);
// The first one need not be sure that the others have noticed, too, if it asks them again. (P11)
constexpr Duration kFirstTurn = std::chrono::microseconds(500);

}  // namespace

void State::connection_ended(ServerId peer) {
  handshake_.lose(peer);
  if (peer == leader_) hinted_ = true;
}

void State::connection_refused(ServerId peer, TimePoint now) {
  handshake_.lose(peer);
  if (hinted_ && peer == leader_) forget_leader(now);
}

// From now on it grants votes, as if the leader had been silent for long.
void State::forget_leader(TimePoint now) {
  const bool may = options_.connection_hint && role_ == Role::follower && !asks_for_pre_votes_ &&
                   leader_ != kNobody && forgot_in_ != term() && is_voter();
  if (!may) return;
  emit({.kind = EventKind::lost_leader, .peer = leader_});
  forgot_in_ = term();
  forgotten_ = {.contact = last_contact_, .deadline = election_deadline_};
  leader_ = kNobody;
  hinted_ = false;
  last_contact_.reset();
  const bool asks_again = options_.pre_vote && options_.adaptive_timeouts;
  const Duration turn = rank_ == 0 && asks_again ? kFirstTurn : (rank_ + 1) * kTurn;
  election_deadline_ = std::min(election_deadline_, deadline_after(now, turn));
}

// The same process has connected again: a firewall had only refused this server's connections. (H3)
void State::recall_leader() {
  if (!forgotten_ || asks_for_pre_votes_ || role_ != Role::follower ||
      last_leader_term_ != term()) {
    return;
  }
  leader_ = last_leader_;
  last_contact_ = forgotten_->contact;
  election_deadline_ = forgotten_->deadline;
  forgotten_.reset();
  emit({.kind = EventKind::found_leader, .peer = leader_});
}

}  // namespace coracle::raft
