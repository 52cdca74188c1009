#include <coracle/raft/node/proposer.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include <coracle/raft/log/keyed_command.h>
#include <coracle/raft/log/skipped_entry.h>
#include <coracle/raft/log/version_rules.h>
#include <coracle/raft/proposal_errors.h>
#include <coracle/raft/transport/nesting.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/run/limit_reports.h>

namespace coracle::raft {
namespace {

// Overload has no Outcome of its own: it is `not_appended` with a result that is not empty.
CommandResult refusal_of_overload() {
  return {.outcome = Outcome::not_appended, .result = SharedBytes("overloaded")};
}

bool is_overload(const CommandResult& done) {
  return done.outcome == Outcome::not_appended && !done.result.empty();
}

// Throws if an attempt has ended in a way that no further attempt would change. A refusal speaks
// only of this attempt, so the outcome is unknown if an earlier attempt `may_be_applied`.
void throw_if_final(const CommandResult& done, bool may_be_applied) {
  switch (done.outcome) {
    case Outcome::expired:
      if (may_be_applied) throw OutcomeUnknown("propose");
      throw SessionExpired("propose");
    case Outcome::disk_full:
      if (may_be_applied) throw OutcomeUnknown("propose");
      throw Error(ENOSPC, "propose", "(" + std::string(done.result.text()) + ")");
    case Outcome::too_large:
      throw Error(EMSGSIZE, "propose",
                  "(the command was applied, but the leader forwards at most " +
                      std::to_string(kForwardedResultBytesMax) + " bytes of results at a time)");
    case Outcome::applied:
    case Outcome::not_appended:
    case Outcome::unknown: break;
  }
}

// Returns the data for a retry. The retry of a keyed command without a time only asks for the
// result, because it could arrive after its key has expired. (R13)
SharedBytes repetition_of(EntryKind kind, const SharedBytes& data) {
  const auto keyed = kind == EntryKind::keyed_command ? decode_keyed(data) : std::nullopt;
  return keyed && !keyed->since ? encode(keyed->only_asking()) : data;
}

}  // namespace

Proposer::Proposer(NodeCore& node, Forwarding& forwarding, Reads& reads)
    : node_(node),
      state_(node.state),
      forwarding_(forwarding),
      reads_(reads),
      queue_(node, forwarding_) {
  declare_limits({"command_bytes_max", "command_wait_max", "idempotency_bytes_max",
                  "proposal_bytes_max", "queries", "quota"});
}

// ---- Commands ----

Task<SharedBytes> Proposer::propose(SharedBytes command, Busy if_busy) {
  check_size(command);
  const Done done = co_await propose_entry(EntryKind::command, std::move(command), if_busy);
  co_return done.result;
}

Task<SharedBytes> Proposer::propose(SharedBytes command, SessionCommand in_session, Busy if_busy) {
  check_size(command);
  SharedBytes data = encode(in_session, command);
  const Done done = co_await propose_entry(EntryKind::session_command, std::move(data), if_busy);
  if (done.result.text() == kSkippedResult) throw CommandSkipped();
  co_return done.result;
}

Task<SharedBytes> Proposer::propose_in_term(SharedBytes command, Term term) {
  check_size(command);
  const Done done =
      co_await propose_entry(EntryKind::command, std::move(command), Busy::wait, term);
  co_return done.result;
}

Task<SessionId> Proposer::open_session(Duration idle_max) {
  CORACLE_CHECK(idle_max > Duration::zero(), "idle_max must be longer than 0");
  SharedBytes data = encode(OpenSession{.idle_max = idle_max});
  const Done done = co_await propose_entry(EntryKind::session, std::move(data));
  const std::optional<SessionChange> opened = decode_change(done.result);
  const auto* open = opened ? std::get_if<OpenSession>(&*opened) : nullptr;
  co_return open != nullptr ? open->session : done.index;
}

// Puts a random id into an entry that opens a session. Before cluster version 2, the entry's index
// is the id instead; only the leader knows which version its next entry will have.
SharedBytes Proposer::assign_session_id(SharedBytes session_change) {
  std::optional<SessionChange> change = decode_change(session_change);
  auto* const open = change ? std::get_if<OpenSession>(&*change) : nullptr;
  if (open == nullptr || !draws_session_ids(state_.release())) return session_change;
  // The id is all that protects a session from other clients.
  Random secret(Loop::current().back_end().secret_seed(rng()));
  open->session = draw_session(secret);
  return encode(*open);
}

Task<> Proposer::keep_session(SessionId session) {
  SharedBytes data = encode(KeepSession{.session = session});
  co_await propose_entry(EntryKind::session, std::move(data));
}

Task<> Proposer::close_session(SessionId session) {
  SharedBytes data = encode(CloseSession{.session = session});
  co_await propose_entry(EntryKind::session, std::move(data));
}

Task<Proposer::Done> Proposer::propose_entry(EntryKind kind, SharedBytes data, Busy if_busy,
                                             std::optional<Term> term) {
  const TimePoint began = now();
  try {
    Done done = co_await propose_until_done(kind, std::move(data), if_busy, term);
    node_.statistics.proposals.seconds.observe(now() - began);
    node_.own_index = std::max(node_.own_index, done.index);
    co_return done;
  } catch (...) {
    node_.statistics.proposals.count_failure();
    throw;
  }
}

// The leader appends the command to its log, and answers once the entry is applied. (Raft Figure 2)
// Any other server forwards the command to the leader. An attempt is repeated if nothing was
// appended. After an unknown outcome it is repeated only if a session or an idempotency key keeps
// the command from being applied twice. (R4)
Task<Proposer::Done> Proposer::propose_until_done(EntryKind kind, SharedBytes data, Busy if_busy,
                                                  std::optional<Term> term) {
  const std::size_t bytes = bytes_of(Entry{.data = data});
  const bool forwards = state_.options().passes_on && !term;
  bool may_be_applied = false;  // by an earlier attempt
  std::optional<TimePoint> leaderless;
  for (;;) {
    TimePoint admitted_at = now();
    const CommandQueue::Ticket ticket{.bytes = bytes,
                                      .waits = if_busy == Busy::wait || may_be_applied,
                                      .arrived = node_.admission.busy_time(admitted_at)};
    if (!queue_.is_open_to(ticket)) {
      const bool is_admitted = co_await queue_.await_turn(ticket);
      if (!is_admitted) throw ClusterOverloaded();
      admitted_at = now();
    }

    const ServerId asked = state_.leader();
    CommandResult done{.outcome = Outcome::not_appended};
    if (!node_.ended && state_.role() == Role::leader && (!term || *term == state_.term())) {
      Proposal proposal;
      append_command(kind, data, proposal);
      done = co_await proposal.result.wait();  // for the apply loop, or the end of the leadership
    } else if (!node_.ended && forwards) {
      done = co_await forwarding_.forward(kind, data, ticket.waits);
    }
    if (done.outcome == Outcome::applied) {
      queue_.answered_in(now() - admitted_at);
      co_return Done{
          .index = done.index, .result = std::move(done.result), .was_repeated = may_be_applied};
    }

    if (term && done.outcome == Outcome::disk_full) {  // a task of the leader waits for space
      co_await node_.room.wait();
      continue;
    }
    throw_if_final(done, may_be_applied);
    if (is_overload(done) && !ticket.waits) throw ClusterOverloaded();
    if (done.outcome == Outcome::unknown) {
      if (kind == EntryKind::command || node_.ended) throw OutcomeUnknown("propose");
      may_be_applied = true;
      data = repetition_of(kind, data);
      leaderless.reset();
    }
    bool tries_again = false;
    if (forwards) tries_again = co_await forwarding_.await_leader_change(asked, leaderless);
    if (tries_again) continue;
    if (may_be_applied) throw OutcomeUnknown("propose");
    throw NotLeader("propose", state_.leader());
  }
}

void Proposer::append_command(EntryKind kind, SharedBytes data, Proposal& proposal) {
  if (node_.ended || state_.role() != Role::leader) {
    return proposal.result.complete(CommandResult{.outcome = Outcome::not_appended});
  }
  if (const std::string why = lack_of_space(kind, data); !why.empty()) {
    return proposal.result.complete(
        CommandResult{.outcome = Outcome::disk_full, .result = SharedBytes(why)});
  }
  if (kind == EntryKind::session) data = assign_session_id(std::move(data));
  if (kind == EntryKind::keyed_command) data = apply_key_limit(std::move(data));
  const std::size_t bytes = bytes_of(Entry{.data = data});
  const TimePoint time = now();
  const LogPosition at = state_.append(kind, std::move(data), time, node_.wall_clocks.date(time));
  node_.statistics.appended(at.index, time);
  state_.proposals().add(at.index, bytes, proposal);
  node_.unsaved.notify_one();  // write_changes() stores the entry,
  node_.to_send.notify_all();  // and send_entries() sends it to each follower
}

void Proposer::set_quota(std::function<std::string(std::span<const std::byte>)> objection) {
  quota_ = std::move(objection);
}

// The retry of a command that was applied needs no quota.
std::string Proposer::lack_of_space(EntryKind kind, const SharedBytes& data) const {
  if (!state_.leading().full_disks.empty())
    return "servers with a full disk: " + print_ids(state_.leading().full_disks);
  if (!quota_ || kind == EntryKind::session) return {};
  std::span<const std::byte> command = data;
  if (kind == EntryKind::session_command) {
    if (node_.applier.sessions().knows(decode_command(data).value_or(SessionCommand()))) return {};
    command = command.subspan(kSessionCommandBytes);
  }
  if (kind == EntryKind::keyed_command) {
    const KeyedCommand keyed = decode_keyed(data).value_or(KeyedCommand());
    if (keyed.lifetime == Duration::zero() || node_.applier.knows_key(keyed.key)) return {};
    command = keyed.command;
  }
  std::string why = quota_(command);
  if (!why.empty()) report_refusal("quota", why);
  return why;
}

void Proposer::check_size(const SharedBytes& command) {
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
  report_refusal("command_bytes_max", excess);
  throw Error(E2BIG, "propose", excess);
}

// ---- Commands that other servers forward ----

Task<std::optional<AnyReply>> Proposer::answer(const Propose& request) {
  const std::optional<bool> leads = state_.handle(request, now());
  node_.state_changed();
  if (!leads.has_value()) co_return std::nullopt;  // State has ignored the request

  std::vector<CommandResult> results(request.commands.size());  // `not_appended`, unless it leads
  if (*leads) results = co_await propose_forwarded(request.commands);
  const Outgoing<ProposeReply> reply = state_.compose_propose_reply(request, std::move(results));
  co_await node_.durable(reply.durable_first);
  co_return reply.message;
}

// Appends the commands that a follower has forwarded, and waits for their results. They are never
// forwarded again: two servers could each consider the other one the leader.
Task<std::vector<CommandResult>> Proposer::propose_forwarded(
    const std::vector<ForwardedCommand>& commands) {
  std::deque<Proposal> proposals(commands.size());
  CommandQueue::Ticket ticket{.arrived = node_.admission.busy_time(now())};
  for (std::size_t i = 0; i < commands.size(); ++i) {
    ticket.bytes = bytes_of(Entry{.data = commands[i].data});
    ticket.waits = commands[i].waits || commands[i].kind == EntryKind::session;
    bool is_admitted = queue_.is_open_to(ticket);
    if (!is_admitted) is_admitted = co_await queue_.await_turn(ticket);
    if (is_admitted) {
      append_command(commands[i].kind, commands[i].data, proposals[i]);
      ticket.batch_is_partly_admitted = true;
    } else {
      proposals[i].result.complete(refusal_of_overload());
    }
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

}  // namespace coracle::raft
