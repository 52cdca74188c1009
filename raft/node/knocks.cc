// The kernel of a stalled process still answers a dial; that of a dead or cut machine does not. So
// when a heartbeat is overdue, a follower knocks, and after silence it need not wait for its
// election timeout. (H9, H10)
#include <algorithm>
#include <chrono>
#include <cstdint>

#include <coracle/raft/node/server.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft {
namespace {

// Long enough for TCP to resume after a short interruption.
constexpr Duration kFalseAlarmWithin = std::chrono::seconds(1);

}  // namespace

Task<> Node::Server::knock_when_overdue(TaskGroup& node) {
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
    node.spawn("alarm", &Server::rest_after_false_alarm, this, leader, state_.term(),
               state_.peer(leader).incarnation);
    state_.leader_is_unreachable(now());
    state_changed();
  }
}

// If the same process is soon heard again, the network has only paused. If that has cost an
// election, the next pause must not. A pause of this server's own link costs none, and is usual
// just after that link has come back.
Task<> Node::Server::rest_after_false_alarm(ServerId leader, Term term, std::uint64_t process) {
  ElectionTimer& timer = state_.timer();
  const Duration timeout = timer.patience().silence_max();
  TimePoint end = deadline_after(now(), std::max(kFalseAlarmWithin, 2 * timeout));
  while (now() < end && state_.is_peer(leader) && state_.peer(leader).incarnation == process) {
    const bool follows_again = state_.term() == term && state_.leader() == leader;
    if (follows_again) end = std::min(end, deadline_after(now(), timeout));  // a vote may be near
    if (state_.term() != term && !state_.peer(leader).seems_unreachable) {
      if (timer.try_rest(now())) core_.report({.kind = EventKind::false_alarm, .peer = leader});
      co_return;
    }
    co_await core_.changed.wait_until(end);
  }
}

}  // namespace coracle::raft
