// Commands and reads on a server that does not lead: it asks the leader. (Dissertation §6.2, §6.4)
#include <algorithm>
#include <chrono>
#include <utility>

#include <coracle/raft/node/forwarding.h>
#include <coracle/raft/policy/admission.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft {

using runtime_detail::ScopeGuard;

namespace {

// A leader serves 1,024 requests of a member at a time. So many may carry commands; votes and
// entries need the others.
constexpr std::size_t kBatchesMax = 512;
constexpr std::size_t kUsualBatchesMax = 8;
// The leader's apply() may be slow. The transport notices a dead connection much sooner.
constexpr Duration kResultTimeout = std::chrono::minutes(1);
// A leader that has stored a command, but hears no majority, answers when it steps down.
constexpr int kLeaderlessTimeouts = 10;

}  // namespace

// ---- Commands ----

Task<CommandResult> Forwarding::forward(EntryKind kind, SharedBytes data, bool waits) {
  if (state_.leader() == kNobody) co_return CommandResult{.outcome = Outcome::not_appended};
  const auto forwarded = std::make_shared<Command>();
  forwarded->bytes = bytes_of(Entry{.data = data});
  forwarded->command = {.kind = kind, .data = std::move(data), .waits = waits};
  bytes_ += forwarded->bytes;
  impatient_ += waits ? 0 : 1;
  const auto place = commands_.insert(commands_.end(), forwarded);
  const ScopeGuard at_end([&] {
    if (!forwarded->is_queued) return;
    commands_.erase(place);
    release(*forwarded);
  });
  command_forwarded_.notify_one();
  co_return co_await forwarded->result.wait();
}

// A command counts as long as it takes memory here, even if nobody waits for it any more.
void Forwarding::release(const Command& command) {
  bytes_ -= command.bytes;
  impatient_ -= command.command.waits ? 0 : 1;
  node_.room.notify_all();
}

// While some messages are on their way, further commands wait and then share the next one.
Task<> Forwarding::forward_commands() {
  co_await task_group([this](TaskGroup& sending) -> Task<> {
    for (;;) {
      while (commands_.empty()) co_await command_forwarded_.wait();
      const TimePoint time = now();
      if (time < next_batch_at()) {
        co_await command_forwarded_.wait_until(next_batch_at());
        continue;
      }
      sending.spawn("forward", &Forwarding::forward_batch, this, take_batch(),
                    batches_.insert(batches_.end(), time));
    }
  });
}

// Returns when the next batch may be sent. Usually few batches are in flight. More are sent while
// those wait for a slow apply(), because the leader cannot refuse commands that wait here. (R15)
TimePoint Forwarding::next_batch_at() const {
  if (batches_.size() < kUsualBatchesMax) return TimePoint::min();
  if (impatient_ == 0 || batches_.size() >= kBatchesMax) return kNever;
  const bool is_full = commands_.size() >= node_.admission.commands_per_message();
  if (is_full && !commands_.front()->command.waits) return TimePoint::min();
  return *std::prev(batches_.end(), kUsualBatchesMax) + node_.admission.recheck_interval();
}

Forwarding::Batch Forwarding::take_batch() {
  const std::size_t commands_max = node_.admission.commands_per_message();
  Batch batch;
  std::size_t bytes = 0;
  do {
    batch.push_back(std::move(commands_.front()));
    commands_.pop_front();
    batch.back()->is_queued = false;
    bytes += batch.back()->command.data.size();
  } while (
      !commands_.empty() && (batch.size() < commands_max || commands_.front()->command.waits) &&
      bytes + commands_.front()->command.data.size() <= state_.options().replication.batch_bytes);
  return batch;
}

Task<> Forwarding::forward_batch(Batch batch, std::list<TimePoint>::iterator sent) {
  Outcome outcome = Outcome::not_appended;  // of the commands without a result
  const ScopeGuard at_end([&] {
    batches_.erase(sent);
    command_forwarded_.notify_one();
    for (const auto& each : batch) {
      release(*each);
      if (!each->result.decided()) each->result.complete(CommandResult{.outcome = outcome});
    }
  });
  const ServerId leader = state_.leader();
  if (leader == kNobody || leader == state_.identity().self) co_return;
  std::vector<ForwardedCommand> commands;
  for (const auto& each : batch) commands.push_back(each->command);
  const Outgoing<Propose> request = state_.compose_propose(std::move(commands));
  co_await node_.durable(request.durable_first);
  const bool connected = co_await node_.transport.connected(leader, now());
  if (!connected) co_return;

  outcome = Outcome::unknown;
  const Watchdog::Wait wait(node_.watchdog, "the leader to apply commands", kResultTimeout / 2);
  const TimePoint deadline = deadline_after(now(), kResultTimeout);
  const auto answered =
      co_await when_any(node_.transport.call(request.message, deadline), give_up_on(leader, batch));
  const auto& reply = std::get<0>(answered.results);
  if (!reply || !*reply) co_return;
  const bool is_answer = state_.handle(request, **reply, now());
  node_.state_changed();
  if (!is_answer) co_return;
  for (std::size_t i = 0; i < batch.size(); ++i) {
    if (!batch[i]->result.decided()) batch[i]->result.complete((*reply)->results[i]);
  }
}

// Commands with a session or an idempotency key go to the next leader at once. Plain commands must
// not be repeated, so they wait a little: a leader that was replaced may still answer, unless it
// hangs or was cut off.
Task<> Forwarding::give_up_on(ServerId leader, const Batch& batch) {
  do {
    co_await await_end_of(leader);
    const TimePoint end =
        deadline_after(now(), kLeaderlessTimeouts * state_.liveness().quorum_timeout());
    while (state_.leader() == kNobody && now() < end) co_await node_.leader_changed.wait_until(end);
  } while (state_.leader() == leader);
  bool has_plain_command = false;
  for (const auto& each : batch) {
    const bool is_repeated = each->command.kind != EntryKind::command;
    if (is_repeated) each->result.complete(CommandResult{.outcome = Outcome::unknown});
    has_plain_command = has_plain_command || !is_repeated;
  }
  if (has_plain_command) co_await sleep_for(state_.options().timing.heartbeat);
}

Task<> Forwarding::await_end_of(ServerId leader) {
  while (state_.leader() == leader) co_await node_.changed.wait();
}

Task<bool> Forwarding::await_leader_change(ServerId asked, std::optional<TimePoint>& since) {
  const Timing& timing = state_.options().timing;
  if (!since) since = now();
  const TimePoint end = deadline_after(*since, 2 * state_.liveness().quorum_timeout());
  const TimePoint next = std::min(end, deadline_after(now(), timing.heartbeat));
  while (!node_.ended && state_.leader() == asked && now() < next)
    co_await node_.changed.wait_until(next);
  co_return !node_.ended && now() < end;
}

void Forwarding::end() {
  for (const auto& command : std::exchange(commands_, {})) {
    command->is_queued = false;
    release(*command);
    command->result.complete(CommandResult{.outcome = Outcome::not_appended});
  }
  for (const Read& read : std::exchange(reads_, {})) {
    if (!read->decided()) read->complete(std::nullopt);
  }
}

// ---- Reads ----

Task<std::optional<LogIndex>> Forwarding::read_index() {
  if (node_.ended) co_return std::nullopt;
  const auto answer = std::make_shared<Completion<std::optional<LogIndex>>>();
  reads_.push_back(answer);
  read_forwarded_.notify_one();
  co_return co_await answer->wait();
}

// Reads that arrive while a request is in progress wait for the next one, because the leader must
// be asked after the read has arrived.
Task<> Forwarding::forward_reads() {
  for (;;) {
    while (reads_.empty()) co_await read_forwarded_.wait();
    const std::vector<Read> reads = std::exchange(reads_, {});
    const ScopeGuard at_end([&reads] {
      for (const Read& read : reads) {
        if (!read->decided()) read->complete(std::nullopt);
      }
    });
    const std::optional<LogIndex> index = co_await ask_for_read_index();
    for (const Read& read : reads) read->complete(index);
  }
}

Task<std::optional<LogIndex>> Forwarding::ask_for_read_index() {
  const ServerId leader = state_.leader();
  if (leader == kNobody || leader == state_.identity().self) co_return std::nullopt;
  const Outgoing<ReadIndex> request = state_.compose_read_index();
  const bool is_durable =
      co_await try_for(state_.liveness().quorum_timeout(), node_.durable(request.durable_first));
  if (!is_durable) co_return std::nullopt;
  // With the quorum check, a leader that cannot confirm the read says so, however far away it is.
  const Duration slowest = state_.options().check_quorum ? kSlowestAnswer : Duration();
  const TimePoint deadline =
      deadline_after(now(), std::max(slowest, state_.liveness().quorum_timeout()));
  const auto answered =
      co_await when_any(node_.transport.call(request.message, deadline), await_end_of(leader));
  const auto& reply = std::get<0>(answered.results);
  if (!reply || !*reply) co_return std::nullopt;
  const std::optional<LogIndex> index = state_.handle(request, **reply, now());
  node_.state_changed();
  co_return index;
}

}  // namespace coracle::raft
