// What a service asks of its node: commands, sessions and reads. (Raft §8; dissertation §6)
#include <algorithm>
#include <cerrno>
#include <utility>

#include <coracle/raft/log/keyed_command.h>
#include <coracle/raft/node/clients.h>
#include <coracle/raft/peers/liveness.h>
#include <coracle/raft/proposal_errors.h>
#include <coracle/raft/transport/nesting.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/random.h>

namespace coracle::raft {

// ---- Commands ----

Task<SharedBytes> Clients::propose(SharedBytes command) {
  check_size(command);
  const Done done = co_await propose_entry(EntryKind::command, std::move(command));
  co_return done.result;
}

Task<SharedBytes> Clients::propose(SharedBytes command, SessionCommand in_session) {
  check_size(command);
  SharedBytes data = encode(in_session, command);
  const Done done = co_await propose_entry(EntryKind::session_command, std::move(data));
  co_return done.result;
}

Task<SharedBytes> Clients::propose_once(SharedBytes command, IdempotencyKey key) {
  check_size(command);
  if (key.text.size() > IdempotencyKey::kBytesMax)
    throw Error(E2BIG, "propose", "(the idempotency key is too long)");
  // Only a version that is committed cannot be undone, so that every later leader knows such
  // entries.
  const auto knows_keys = [this] {
    if (!state_.has_configuration()) return false;
    const Membership& committed =
        state_.configurations().at(std::max(state_.commit_index(), state_.log().beginning().index));
    return has_steady_clock(committed.release);
  };
  if (!knows_keys()) co_await confirm_read();  // this server may be behind
  if (!knows_keys())
    throw Error(EAGAIN, "propose", "(idempotency keys need cluster version 3: finish the upgrade)");
  // This server may repeat it, too.
  key.lifetime = std::max<Duration>(key.lifetime, std::chrono::minutes(1));
  SharedBytes data = encode_keyed(key, std::exchange(command, {}));
  const Done done = co_await propose_entry(EntryKind::keyed_command, std::move(data));
  if (done.result.empty()) throw OutcomeUnknown("propose");
  const auto verdict = static_cast<KeyVerdict>(done.result.view().front());
  if (verdict == KeyVerdict::reused) throw IdempotencyKeyReused();
  if (verdict != KeyVerdict::applied)
    throw Error(EAGAIN, "propose",
                "(there is no room for more idempotency keys until some expire)");
  co_return SharedBytes(done.result.view().subspan(1));
}

// The entry is appended even without room: it may be a retry, and keys age only with entries.
SharedBytes Clients::within_room(SharedBytes keyed_command) {
  if (node_.applier.keys().bytes() <= IdempotencyKeys::kBytesMax) return keyed_command;
  if (const std::uint64_t count = keys_full_.count()) {
    log_warn("node={} event=idempotency_keys_full count={}", state_.identity().self, count);
  }
  const KeyedCommand keyed = decode_keyed(keyed_command).value_or(KeyedCommand());
  IdempotencyKey key(keyed.key, Duration::zero());
  key.fingerprint = keyed.fingerprint;
  return encode_keyed(key, {});
}

Task<SharedBytes> Clients::propose_in_term(SharedBytes command, Term term) {
  check_size(command);
  const Done done = co_await propose_entry(EntryKind::command, std::move(command), term);
  co_return done.result;
}

Task<SessionId> Clients::open_session(Duration idle_max) {
  CORACLE_CHECK(idle_max > Duration::zero(), "idle_max must be longer than 0");
  SharedBytes data = encode(OpenSession{.idle_max = idle_max});
  const Done done = co_await propose_entry(EntryKind::session, std::move(data));
  const std::optional<SessionChange> opened = decode_change(done.result);
  const auto* open = opened ? std::get_if<OpenSession>(&*opened) : nullptr;
  co_return open != nullptr ? open->session : done.index;
}

// Only the leader knows by which release its next entry will be applied.
SharedBytes Clients::with_number(SharedBytes session_change) {
  std::optional<SessionChange> change = decode_change(session_change);
  auto* const open = change ? std::get_if<OpenSession>(&*change) : nullptr;
  if (open == nullptr || state_.release().number < 2) return session_change;
  open->session = draw_session(rng());
  return encode(*open);
}

Task<> Clients::keep_session(SessionId session) {
  SharedBytes data = encode(KeepSession{.session = session});
  co_await propose_entry(EntryKind::session, std::move(data));
}

Task<> Clients::close_session(SessionId session) {
  SharedBytes data = encode(CloseSession{.session = session});
  co_await propose_entry(EntryKind::session, std::move(data));
}

Task<Clients::Done> Clients::propose_entry(EntryKind kind, SharedBytes data,
                                           std::optional<Term> term) {
  const TimePoint began = now();
  try {
    Done done = co_await repeat_proposal(kind, std::move(data), term);
    node_.statistics.proposals.seconds.observe(now() - began);
    co_return done;
  } catch (...) {
    node_.statistics.proposals.count_failure();
    throw;
  }
}

// A command without a session is not tried again once it may have been appended: else it could be
// applied twice. (R4)
Task<Clients::Done> Clients::repeat_proposal(EntryKind kind, SharedBytes data,
                                             std::optional<Term> term) {
  const std::size_t bytes = bytes_of(Entry{.data = data});
  const bool passes_on = state_.options().passes_on && !term;
  bool may_be_applied = false;
  std::optional<TimePoint> leaderless;
  for (;;) {
    if (proposing_.locked() || !may_append(bytes)) co_await room_for(bytes);
    const ServerId asked = state_.leader();
    CommandResult done;
    if (!node_.ended && state_.role() == Role::leader && (!term || *term == state_.term())) {
      Proposal proposal;
      append_command(kind, data, proposal);
      done = co_await proposal.result.wait();
    } else if (!node_.ended && passes_on) {
      done = co_await leader_.forward(kind, data);
    }
    if (term && done.outcome == Outcome::disk_full) {  // no client could do better than to wait
      co_await node_.room.wait();
      continue;
    }
    const bool is_refused = done.outcome == Outcome::expired || done.outcome == Outcome::disk_full;
    if (is_refused && may_be_applied) throw OutcomeUnknown("propose");  // by an earlier attempt
    switch (done.outcome) {
      case Outcome::applied: co_return Done{.index = done.index, .result = std::move(done.result)};
      case Outcome::expired: throw SessionExpired("propose");
      case Outcome::disk_full:
        throw Error(ENOSPC, "propose", "(" + std::string(done.result.text()) + ")");
      case Outcome::too_large:
        throw Error(EMSGSIZE, "propose",
                    "(the command was applied, but the leader forwards at most " +
                        std::to_string(kForwardedResultBytesMax) + " bytes of results at a time)");
      case Outcome::unknown:
        if (kind == EntryKind::command || node_.ended) throw OutcomeUnknown("propose");
        may_be_applied = true;
        leaderless.reset();
        break;
      case Outcome::not_appended: break;
    }
    bool goes_on = false;
    if (passes_on) goes_on = co_await worth_another_try(asked, leaderless);
    if (goes_on) continue;
    if (may_be_applied) throw OutcomeUnknown("propose");
    throw NotLeader("propose", state_.leader());
  }
}

void Clients::append_command(EntryKind kind, SharedBytes data, Proposal& proposal) {
  if (node_.ended || state_.role() != Role::leader) {
    return proposal.result.complete(CommandResult{.outcome = Outcome::not_appended});
  }
  if (!state_.full_disks().empty()) {
    const std::string why = "servers with a full disk: " + print_ids(state_.full_disks());
    return proposal.result.complete(
        CommandResult{.outcome = Outcome::disk_full, .result = SharedBytes(why)});
  }
  if (kind == EntryKind::session) data = with_number(std::move(data));
  if (kind == EntryKind::keyed_command) data = within_room(std::move(data));
  const std::size_t bytes = bytes_of(Entry{.data = data});
  const TimePoint time = now();
  const LogPosition at = state_.append(kind, std::move(data), time, node_.wall_clocks.date(time));
  node_.statistics.appended(at.index, time);
  state_.proposals().add(at.index, bytes, proposal);
  node_.unsaved.notify_one();
  node_.to_send.notify_all();
}

Task<bool> Clients::worth_another_try(ServerId asked, std::optional<TimePoint>& since) {
  const Timing& timing = state_.options().timing;
  if (!since) since = now();
  const TimePoint end = deadline_after(*since, 2 * state_.liveness().quorum_timeout());
  const TimePoint next = std::min(end, deadline_after(now(), timing.heartbeat));
  while (!node_.ended && state_.leader() == asked && now() < next)
    co_await node_.changed.wait_until(next);
  co_return !node_.ended && now() < end;
}

void Clients::check_size(const SharedBytes& command) {
  const Replication& limits = state_.options().replication;
  std::string excess;
  if (command.size() > limits.command_bytes_max) {
    excess =
        fmt::format("({} bytes, at most {} are allowed)", command.size(), limits.command_bytes_max);
  } else if (is_nested_deeper(command, limits.command_nesting_max)) {
    excess =
        fmt::format("(nested deeper than command_nesting_max = {})", limits.command_nesting_max);
  } else {
    return;
  }
  ++node_.statistics.proposals.failures[static_cast<std::size_t>(RequestFailure::too_large)];
  throw Error(E2BIG, "propose", excess);
}

// A command that is larger than the limit waits until there are no others.
bool Clients::may_append(std::size_t bytes) const {
  if (state_.hands_over()) return false;
  const std::size_t taken = pending_bytes();
  return taken == 0 || taken + bytes <= state_.options().replication.proposal_bytes_max;
}

Task<> Clients::room_for(std::size_t bytes) {
  const Mutex::Guard turn = co_await proposing_.lock();
  while (!node_.ended && !may_append(bytes)) co_await node_.room.wait();
}

void Clients::end() {
  state_.proposals().end_all();
  leader_.end();
  node_.room.notify_all();
  node_.applied.notify_all();
  node_.read_confirmed.notify_all();
}

// ---- Reads ----

Task<> Clients::read_barrier() {
  const TimePoint began = now();
  try {
    co_await confirm_read();
    node_.statistics.reads.seconds.observe(now() - began);
  } catch (...) {
    node_.statistics.reads.count_failure();
    throw;
  }
}

Task<> Clients::confirm_read() {
  std::optional<LogIndex> index;
  std::optional<TimePoint> leaderless;
  for (;;) {
    const ServerId asked = state_.leader();
    if (state_.is_held_up_by_disk(now()) && asked != kNobody) throw NotLeader("read", asked);
    if (state_.role() == Role::leader) {
      index = co_await own_read_index();
    } else {
      index = co_await leader_.read_index();
    }
    if (index) leaderless.reset();
    // This server may be cut off before it has got these entries.
    while (index > state_.commit_index() && state_.leader() != kNobody && !node_.ended) {
      co_await node_.read_confirmed.wait();
    }
    if (index && *index <= state_.commit_index()) break;
    const bool goes_on = co_await worth_another_try(asked, leaderless);
    if (!goes_on) throw NotLeader("read", state_.leader());
  }
  co_await applied_up_to(*index);
  if (node_.ended) throw NotLeader("read", kNobody);
}

Task<> Clients::local_read_barrier() { return applied_up_to(state_.commit_index()); }

Task<> Clients::applied_up_to(LogIndex index) {
  // While a snapshot replaces the state, the applied index is below the log's beginning.
  const auto is_applied = [&] {
    return state_.applied_index() >= std::max(index, state_.log().beginning().index);
  };
  while (!node_.ended && !is_applied()) co_await node_.applied.wait();
}

Task<std::optional<LogIndex>> Clients::own_read_index() {
  const Epoch epoch = state_.epoch();
  const auto leads = [&] {
    return !node_.ended && state_.still(epoch) && state_.role() == Role::leader;
  };
  while (leads() && !state_.knows_commit_index()) co_await node_.read_confirmed.wait();
  if (!leads()) co_return std::nullopt;
  const ReadTicket ticket = state_.ask_read();
  node_.read_round.notify_all();
  while (leads() && !state_.read_confirmed(ticket.round)) co_await node_.read_confirmed.wait();
  if (!leads()) co_return std::nullopt;
  co_return ticket.index;
}

// ---- Requests of other servers, for their clients ----

Task<std::optional<AnyReply>> Clients::answer(const Propose& request) {
  const std::optional<bool> leads = state_.handle(request, now());
  node_.state_changed();
  if (!leads) co_return std::nullopt;
  std::vector<CommandResult> results(request.commands.size());
  if (*leads) results = co_await carry_out(request.commands);
  const Outgoing<ProposeReply> reply = state_.compose_propose_reply(request, std::move(results));
  co_await node_.durable(reply.durable_first);
  co_return reply.message;
}

// Never forwards them again: two servers could each consider the other one the leader.
Task<std::vector<CommandResult>> Clients::carry_out(const std::vector<ForwardedCommand>& commands) {
  std::deque<Proposal> proposals(commands.size());
  for (std::size_t i = 0; i < commands.size(); ++i) {
    const std::size_t bytes = bytes_of(Entry{.data = commands[i].data});
    if (proposing_.locked() || !may_append(bytes)) co_await room_for(bytes);
    append_command(commands[i].kind, commands[i].data, proposals[i]);
  }
  std::vector<CommandResult> results;
  results.reserve(commands.size());
  std::size_t room = kForwardedResultBytesMax;
  for (Proposal& proposal : proposals) {
    CommandResult done = co_await proposal.result.wait();
    if (done.result.size() > room) done = {.outcome = Outcome::too_large, .index = done.index};
    room -= done.result.size();
    results.push_back(std::move(done));
  }
  co_return results;
}

Task<std::optional<AnyReply>> Clients::answer(const ReadIndex& request) {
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
