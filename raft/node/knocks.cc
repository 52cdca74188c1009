// The kernel of a stalled process still answers a dial; that of a dead or cut machine does not. So
// when a heartbeat is overdue, a follower knocks, and after silence it need not wait for its
// election timeout. (H9, H10)
#include <algorithm>
#include <chrono>

#include <coracle/raft/node/server.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft {
namespace {

// Long enough for TCP to resume after a short interruption.
constexpr Duration kFalseAlarmWithin = std::chrono::seconds(1);
constexpr Duration kRestAfterFalseAlarm = std::chrono::minutes(10);

}  // namespace

Task<> Node::Server::knock_when_overdue() {
  ElectionTimer& timer = state_.timer();
  for (;;) {
    knocks_at_ = timer.knock_time();
    if (now() < knocks_at_) {
      co_await knock_is_sooner_.wait_until(knocks_at_);
      continue;
    }
    const ServerId leader = state_.leader();
    const Knock knock = co_await core_.transport.knock(leader, timer.knock_step());
    if (timer.knock_time() != knocks_at_) continue;  // the leader was heard, or given up
    timer.knocked(knock == Knock::answered);
    if (knock != Knock::unanswered || state_.leader() != leader || !state_.is_peer(leader))
      continue;
    state_.leader_is_unreachable(now());
    state_changed();
    co_await rest_after_false_alarm(leader);
  }
}

// If the same process is soon heard again, the network has only paused. If that has cost an
// election, the next pause must not. A pause of this server's own link costs none, and is usual
// just after that link has come back.
Task<> Node::Server::rest_after_false_alarm(ServerId leader) {
  const Term term = state_.term();
  const std::uint64_t process = state_.peer(leader).incarnation;
  co_await sleep_for(std::max(kFalseAlarmWithin, 2 * state_.timer().patience().silence_max()));
  if (state_.term() == term || !state_.is_peer(leader)) co_return;
  if (state_.peer(leader).seems_unreachable || state_.peer(leader).incarnation != process)
    co_return;
  core_.report({.kind = EventKind::false_alarm, .peer = leader});
  co_await sleep_for(kRestAfterFalseAlarm);
}

}  // namespace coracle::raft
