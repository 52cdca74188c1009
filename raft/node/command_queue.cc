#include <coracle/raft/node/command_queue.h>

#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/run/limit_reports.h>

namespace coracle::raft {

using runtime_detail::ScopeGuard;

CommandQueue::CommandQueue(NodeCore& node, const Forwarding& forwarding)
    : node_(node), state_(node.state), forwarding_(forwarding) {}

bool CommandQueue::is_open_to(const Ticket& ticket) {
  return waiting_ == 0 && !state_.is_transferring() && has_room_for(ticket.bytes) &&
         judge(ticket, 0) == Admission::Verdict::admit;
}

Task<bool> CommandQueue::await_turn(Ticket ticket) {
  using enum Admission::Verdict;
  const auto refused = [](std::string_view why) {
    report_refusal("command_wait_max", why);
    return false;
  };
  if (judge(ticket, waiting_) == refuse) co_return refused("apply() is behind");
  if (!ticket.waits && is_long_in_bytes()) co_return refused("replication is behind");
  const bool lacks_room = !has_room_for(waiting_bytes_ + ticket.bytes);
  const LimitWait wait(lacks_room ? "proposal_bytes_max" : "command_wait_max", "a command");
  ++waiting_;
  waiting_bytes_ += ticket.bytes;
  const ScopeGuard at_end([&] {
    --waiting_;
    waiting_bytes_ -= ticket.bytes;
  });
  const Mutex::Guard turn = co_await first_.lock();
  while (!node_.ended) {
    const Admission::Verdict verdict = judge(ticket, 0);
    if (verdict == refuse) co_return refused("apply() is behind");
    if (verdict == admit && !state_.is_transferring() && has_room_for(ticket.bytes)) break;
    const TimePoint again = ticket.waits ? kNever : now() + node_.admission.recheck_interval();
    co_await node_.room.wait_until(again);
  }
  co_return true;
}

// A command that is larger than the limit waits until there are no others.
bool CommandQueue::has_room_for(std::size_t bytes) const {
  const std::size_t taken = state_.proposals().bytes() + forwarding_.bytes();
  return taken == 0 || taken + bytes <= state_.options().replication.proposal_bytes_max;
}

// Returns whether the waiting commands would take longer than `command_wait_max` to replicate. One
// round of replication takes `proposal_bytes_max` of them.
bool CommandQueue::is_long_in_bytes() const {
  const Options& options = state_.options();
  const std::size_t rounds =
      waiting_bytes_ / std::max<std::size_t>(options.replication.proposal_bytes_max, 1);
  return options.command_wait_max > Duration::zero() &&
         static_cast<double>(rounds) * round_ > options.command_wait_max;
}

// Only the leader's apply() delays a result. Its own entries, such as ticks, do not make it busy.
Admission::Verdict CommandQueue::judge(const Ticket& ticket, std::size_t before) {
  if (ticket.waits || node_.ended || state_.role() != Role::leader)
    return Admission::Verdict::admit;
  const LogIndex last =
      state_.proposals().empty() ? state_.commit_index() : state_.log().last().index;
  const TimePoint time = now();
  return node_.admission.judge({.unapplied = last - std::min(last, state_.applied_index()),
                                .held = before,
                                .waited = node_.admission.busy_time(time) - ticket.arrived,
                                .batch_is_partly_admitted = ticket.batch_is_partly_admitted},
                               time);
}

}  // namespace coracle::raft
