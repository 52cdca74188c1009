#include <coracle/raft/node/reads.h>

#include <algorithm>

#include <coracle/raft/proposal_errors.h>

namespace coracle::raft {

Task<> Reads::read_barrier() {
  const TimePoint began = now();
  try {
    co_await confirm_read();
    node_.statistics.reads.seconds.observe(now() - began);
  } catch (...) {
    node_.statistics.reads.count_failure();
    throw;
  }
}

Task<> Reads::confirm_read() {
  std::optional<LogIndex> index;
  std::optional<TimePoint> leaderless;
  for (;;) {
    const ServerId asked = state_.leader();
    if (state_.is_held_up_by_disk(now()) && asked != kNobody) throw NotLeader("read", asked);
    if (state_.role() == Role::leader) {
      index = co_await own_read_index();
    } else {
      index = co_await forwarding_.read_index();
    }
    if (index) leaderless.reset();
    // This server may be cut off before it has got these entries.
    while (index > state_.commit_index() && state_.leader() != kNobody && !node_.ended) {
      co_await node_.read_confirmed.wait();
    }
    if (index && *index <= state_.commit_index()) break;
    const bool goes_on = co_await forwarding_.await_leader_change(asked, leaderless);
    if (!goes_on) throw NotLeader("read", state_.leader());
  }
  co_await applied_up_to(*index);
  if (node_.ended) throw NotLeader("read", kNobody);
}

Task<> Reads::local_read_barrier() { return applied_up_to(state_.commit_index()); }

Task<> Reads::await_own_commands() {
  const LogIndex index = node_.own_index;
  while (index > state_.commit_index() && state_.leader() != kNobody && !node_.ended)
    co_await node_.read_confirmed.wait();
  if (index > state_.commit_index()) co_await confirm_read();
  co_await await_applied(index);
}

Task<LogIndex> Reads::await_applied(LogIndex index) {
  co_await applied_up_to(index);
  if (node_.ended) throw NotLeader("read", kNobody);
  co_return state_.applied_index();
}

Task<> Reads::applied_up_to(LogIndex index) {
  // While a snapshot replaces the state, the applied index is below the log's beginning.
  const auto is_applied = [&] {
    return state_.applied_index() >= std::max(index, state_.log().beginning().index);
  };
  while (!node_.ended && !is_applied()) co_await node_.applied.wait();
}

Task<std::optional<LogIndex>> Reads::own_read_index() {
  const Epoch epoch = state_.epoch();
  const auto leads = [&] {
    return !node_.ended && state_.still(epoch) && state_.role() == Role::leader;
  };
  while (leads() && !state_.knows_commit_index()) co_await node_.read_confirmed.wait();
  if (!leads()) co_return std::nullopt;
  const ReadTicket ticket = state_.ask_read();
  node_.read_round.notify_all();
  while (leads() && !state_.leading().reads.is_confirmed(ticket.round))
    co_await node_.read_confirmed.wait();
  if (!leads()) co_return std::nullopt;
  co_return ticket.index;
}

Task<std::optional<AnyReply>> Reads::answer(const ReadIndex& request) {
  const std::optional<Refusal> refused = state_.handle(request, now());
  node_.state_changed();
  if (!refused) co_return std::nullopt;
  Refusal refusal = *refused;
  std::optional<LogIndex> index;
  if (refusal == Refusal::none) {
    index = co_await own_read_index();
    if (!index) refusal = Refusal::not_leader;
  }
  const Outgoing<ReadIndexReply> reply =
      state_.compose_read_index_reply(request, refusal, index.value_or(0));
  co_await node_.durable(reply.durable_first);
  co_return reply.message;
}

}  // namespace coracle::raft
