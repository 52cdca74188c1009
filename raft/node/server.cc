#include <coracle/raft/node/server.h>

#include <algorithm>
#include <chrono>
#include <exception>
#include <functional>
#include <type_traits>
#include <utility>

#include <coracle/raft/must_not_run.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft {

using runtime_detail::ScopeGuard;

namespace {

// Like yield(), but also waits for the tasks that the ready tasks wake: a deadline that has passed
// expires only after those.
Task<> yield_to_woken_tasks() {
  Condition never;
  co_await never.wait_until(TimePoint());
}

}  // namespace

Node::Server::Server(Storage& storage, const Addresses& members, Transport& transport,
                     StateMachine& machine, const Options& options, EventSink observer,
                     TimeoutSource timeouts)
    : core_(storage, members, transport, machine, options, std::move(observer), std::move(timeouts),
            [this] { state_changed(); }),
      members_(core_, members, transfer_, reads_),
      apply_loop_(core_, machine, snapshots_, watches_, leader_tasks_, digests_),
      has_database_(machine.as_durable() != nullptr) {
  for (const Member& member : state_.members().members) {
    const auto given = members.find(member.id);
    if (given == members.end() || given->second == member.address) continue;
    log_info("node={} event=uses_other_address member={} recorded={} used={}",
             state_.identity().self, member.id, member.address, given->second);
    if (member.id != state_.identity().self) continue;
    log_warn(
        "node={0} event=recorded_address_differs recorded={1} given={2} advice=\"clients and new "
        "servers look for this server at the recorded address: if they can reach it at {2}, run "
        "the command "
        "`add {0} {2}`\"",
        member.id, member.address, given->second);
  }
}

Task<> Node::Server::run() {
  const ScopeGuard at_end([this] { end(); });
  for (const std::string& damage : core_.storage.repairs()) {
    log_warn("node={} event=cured_damage what=\"{}\"", state_.identity().self, damage);
  }
  members_.update_peers();
  if (!state_.handshake().verdict().fatal_refusal().empty())
    throw MustNotRun(core_.storage.name(), state_.handshake().verdict().fatal_refusal());
  co_await task_group([this](TaskGroup& outer) -> Task<> {
    outer.spawn("await_cancellation", &Server::await_cancellation, this);
    co_await shielded(Duration::max(), run_tasks());
  });
  co_await yield();  // throws Canceled
}

Task<> Node::Server::await_cancellation() {
  const ScopeGuard at_end([this] { canceled_.set(); });
  coracle::Event never;
  co_await never.wait();
}

// Runs all tasks of the node. run() shields them from cancellation, because a server that is told
// to stop still needs them to transfer its leadership, and to answer the requests in progress.
Task<> Node::Server::run_tasks() {
  co_await task_group([this](TaskGroup& node) -> Task<> {
    tasks_ = &node;
    node.spawn("disk", &Server::write_changes, this);
    node.spawn("disk_space", &Server::keep_space, this);
    node.spawn("fatal_refusal", &Server::await_fatal_refusal, this);
    if (core_.transport.introduce_again()) {
      state_.handshake().count_checkpoints();
      node.spawn("checkpoints", &Server::keep_identity_checkpoints, this);
    }
    node.spawn("roles", &Server::run_roles, this);
    node.spawn("knocks", &Server::knock_when_overdue, this, std::ref(node));
    node.spawn("apply", &ApplyLoop::run, &apply_loop_);
    node.spawn("write_snapshots", &Snapshots::write_all, &snapshots_);
    node.spawn("free_space", &Snapshots::free_space, &snapshots_);
    node.spawn("send_snapshots", &SnapshotSender::run, &snapshot_sender_);
    node.spawn("read_for_followers", &EntryReader::run, &reader_);
    node.spawn("forward_reads", &Forwarding::forward_reads, &forwarding_);
    node.spawn("forward_commands", &Forwarding::forward_commands, &forwarding_);
    node.spawn("transport", &Transport::run, &core_.transport, std::ref<MessageHandler>(*this));
    node.spawn("digests", &StateDigests::run, &digests_);
    node.spawn("watchdog", &Watchdog::run, &core_.watchdog);
    co_await canceled_.wait();
    co_await transfer_.leave();
    node.cancel();
  });
  end();  // nobody need wait for the disk
  co_await core_.storage.record_clean_stop();
}

// Fails everything that still waits.
void Node::Server::end() {
  core_.ended = true;
  state_.proposals().end_all();
  forwarding_.end();
  core_.room.notify_all();
  core_.applied.notify_all();
  core_.read_confirmed.notify_all();
  core_.leader_unknown.notify_all();
  snapshots_.end();
  watches_.wake_all();
  leader_tasks_.update();
  core_.leader_changed.notify_all();
}

// Waits until the fatal refusal is stored, so that the next start ends here, too.
Task<> Node::Server::await_fatal_refusal() {
  while (state_.handshake().verdict().fatal_refusal().empty()) co_await fatally_refused_.wait();
  co_await core_.durable(state_.changes().last());
  throw MustNotRun(core_.storage.name(), state_.handshake().verdict().fatal_refusal());
}

// Tells the members of each checkpoint of this incarnation, by which they recognize an old copy of
// its directory. The checkpoint is stored first: no restart may lack one that they know. (D8)
Task<> Node::Server::keep_identity_checkpoints() {
  for (;;) {
    if (!state_.needs_checkpoint()) {
      co_await checkpoint_needed_.wait_until(deadline_after(now(), kCheckpointEvery));
    }
    if (!state_.begin_checkpoint(now())) continue;
    core_.unsaved.notify_one();
    co_await core_.durable(state_.changes().last());
    state_.handshake().end_checkpoint();
    core_.transport.introduce_again();
  }
}

// Runs the coroutine of the current role, as in Figure 4 of the paper. A role that ends its epoch
// itself, as a winning candidate does, returns. If a message ends the epoch, wake_tasks() cancels
// the role. Either way, all of its tasks have ended before the next role begins.
Task<> Node::Server::run_roles() {
  for (;;) {
    co_await task_group([this](TaskGroup& role) -> Task<> {
      const ScopeGuard at_end([this] { role_ = nullptr; });
      role_ = &role;
      role_epoch_ = state_.epoch();
      if (state_.asks_for_pre_votes()) {  // between follower and candidate
        co_await ask_for_pre_votes();
        co_return;
      }
      switch (state_.role()) {
        case Role::follower: co_await follow(); break;               // §5.2 wait for silence
        case Role::candidate: co_await stand_for_election(); break;  // §5.2 ask, and count
        case Role::leader: co_await lead(); break;                   // §5.3 heartbeats, and the log
      }
    });
    state_changed();  // wakes write_changes() for a candidate's term and vote, or a leader's no-op
  }
}

TimePoint Node::Server::deadline_of_role() const {
  return state_.role() == Role::leader ? state_.leader_deadline() : state_.timer().deadline();
}

// Also wakes up about once per heartbeat interval, and reports to Pauses that the process runs.
Task<bool> Node::Server::await_change_or_timeout() {
  Pauses& pauses = state_.liveness().pauses();
  const TimePoint next_report = pauses.report_running(now());
  const TimePoint due = deadline_of_role();
  role_wakes_at_ = std::min(due, next_report);
  const bool changed = co_await role_concerned_.wait_until(role_wakes_at_);
  if (changed || next_report < due) co_return false;

  // After a pause of this process, the peers' messages may still be unread. The other tasks handle
  // them first: until the deadline moves, the loop is idle, or one heartbeat interval has passed.
  constexpr Duration kOnePass = std::chrono::milliseconds(1);
  const Duration heartbeat = state_.options().timing.heartbeat;
  const TimePoint woken = now();
  pauses.report_running(woken);
  const bool was_paused = woken - due > heartbeat;
  while (was_paused && deadline_of_role() == due) {
    co_await sleep_for(kOnePass);
    if (!Loop::current().has_ready() || now() - woken >= heartbeat) break;
  }
  co_return deadline_of_role() <= due;  // unless a message, or the pause, has postponed it
}

// Reports the time of a reply to the election timer, which lengthens its timeouts if replies are
// slow. (C10) The watchdog warns of long round trips. It is not told those of votes, which
// include a write to the disk.
void Node::Server::measure_answer(const RequestHeader& request, MessageKind kind, TimePoint sent) {
  const TimePoint time = now();
  const Duration took = state_.liveness().pauses().running_since(sent, time);
  state_.timer().answered_in(took, request, kind, time);
  if (kind != MessageKind::request_vote) core_.watchdog.answered(request.to, took, time);
}

void Node::Server::state_changed() {
  wake_tasks();
  role_concerned_.notify_all();
}

void Node::Server::wake_tasks() {
  if (role_ != nullptr && !state_.still(role_epoch_)) role_->cancel();
  leader_tasks_.update();
  if (core_.stops) watches_.wake_all();
  members_.update_peers();
  if (state_.changes().has_news()) core_.unsaved.notify_one();
  if (state_.commit_index() > state_.applied_index()) core_.committed.notify_one();
  if (state_.role() == Role::leader && state_.leading().reads.is_new())
    core_.read_round.notify_all();
  if (state_.lacks_entries_for_followers()) snapshot_sender_.is_needed();
  if (state_.needs_checkpoint()) checkpoint_needed_.notify_one();
  if (!state_.handshake().verdict().fatal_refusal().empty()) fatally_refused_.notify_one();
  if (state_.leader() == kNobody) core_.leader_unknown.notify_all();
  wake_senders();
  core_.read_confirmed.notify_all();
  core_.room.notify_all();
  core_.changed.notify_all();
  const bool counts_votes = state_.role() == Role::candidate || state_.asks_for_pre_votes();
  if (counts_votes || deadline_of_role() < role_wakes_at_) role_concerned_.notify_all();
  if (state_.timer().knock_time() < knocks_at_) knock_is_sooner_.notify_all();
  core_.statistics.follow(state_);
}

// ---- Durable before sent ----

// Stores the changes of term, vote and log that State has made, and then wakes the messages that
// wait for them. Changes that accumulate during one write go into the next write (group commit).
Task<> Node::Server::write_changes() {
  for (;;) {
    while (!state_.changes().has_news()) co_await core_.unsaved.wait();
    // A leader with followers sends new entries before it writes them: their way is longer.
    if (!served_.empty()) co_await yield_to_woken_tasks();
    const std::vector<Change> changes = state_.take_changes();
    snapshots_.stores(changes);
    // keep_space() may be busy for long.
    if (snapshots_.is_outrun_by_log() || state_.space() == Space::exhausted) update_space();
    const TimePoint began = now();
    co_await core_.storage.write(changes);
    const TimePoint ended = now();
    core_.statistics.write_seconds.observe(ended - began);
    const Duration took = state_.liveness().pauses().running_since(began, ended);
    state_.timer().wrote_in(took, ended);
    state_.succession().wrote_in(took, ended);
    core_.watchdog.wrote();
    state_.durable_up_to(changes.back().number, ended);  // a leader may commit entries here
    core_.became_durable.notify_all();
    if (state_.space() != Space::enough || core_.storage.needs_reserve()) has_written_.set();
    wake_tasks();
  }
}

// Reserves space after writes, once a minute, and more often while space is short or a database
// depends on it. It does so beside the writes: to make or delete a large file takes long, and a
// leader that stores nothing meanwhile could be deposed.
Task<> Node::Server::keep_space() {
  const std::uint64_t reserve = has_database_ ? state_.options().database_reserve_bytes : 0;
  core_.storage.set_database_reserve(reserve);
  const Duration usual_pause = std::chrono::seconds(reserve > 0 ? 1 : 60);
  for (;;) {
    has_written_.reset();
    {
      const Watchdog::Wait wait(core_.watchdog, "the disk to reserve space");
      co_await core_.storage.reserve();
    }
    snapshots_.check_space();
    update_space();
    const Duration pause =
        state_.space() == Space::enough ? usual_pause : state_.options().timing.timeout_max;
    co_await has_written_.wait_until(deadline_after(now(), pause));
  }
}

void Node::Server::update_space() {
  const bool is_outrun = snapshots_.is_outrun_by_log();
  if (is_outrun) snapshots_.hurry();
  const Space space = is_outrun ? Space::exhausted : core_.storage.space();
  if (space == state_.space()) return;
  if (state_.space() == Space::enough) {
    log_error(
        "node={} event=disk_is_full advice=\"free space or enlarge the file system: writes "
        "need a majority of servers with space\"",
        state_.identity().self);
  } else if (space == Space::enough) {
    log_info("node={} event=disk_has_space_again", state_.identity().self);
  }
  state_.set_space(space);
  state_changed();
}

// ---- Handlers ----

Task<std::optional<AnyReply>> Node::Server::answer_any(RequestRef request) {
  return std::visit([this](const auto* each) { return handle(*each); }, request);
}

Task<std::optional<AnyReply>> Node::Server::handle(const InstallSnapshot& request) {
  return snapshots_.answer(request);
}

Task<std::optional<AnyReply>> Node::Server::handle(const TimeoutNow& request) {
  return transfer_.answer(request);
}

Task<std::optional<AnyReply>> Node::Server::handle(const Propose& request) {
  return proposer_.answer(request);
}

Task<std::optional<AnyReply>> Node::Server::handle(const ReadIndex& request) {
  return reads_.answer(request);
}

// Answers PreVote, RequestVote and AppendEntries. State decides and composes the reply, which is
// sent once the term, vote and entries that it reports are on disk. (Raft Figure 2)
template <class Request>
Task<std::optional<AnyReply>> Node::Server::handle(const Request& request) {
  Reply<typename Request::Reply> reply = state_.handle(request, now());
  constexpr bool kIsAppend = std::is_same_v<Request, AppendEntries>;
  bool has_entries = false;
  if constexpr (kIsAppend) has_entries = !request.entries.empty();
  if (has_entries) {
    wake_tasks();  // under load, it is too costly to wake the role for each batch
  } else {
    state_changed();
  }
  if (!reply) co_return std::nullopt;  // State has ignored the request
  if constexpr (kIsAppend) state_age_.answer(request, reply->message, now());
  co_await core_.durable(reply->durable_first);

  // Replies also carry this server's date (R8), and hashes by which the leader compares replicas.
  if constexpr (kIsAppend || std::is_same_v<Request, RequestVote>) {
    reply->message.wall_time = WallClocks::own_date();
  }
  if constexpr (kIsAppend) {
    comparisons_.answer(request, reply->message);
    if (request.links) reply->message.links = core_.transport.count_segments(*request.links);
  }
  co_return std::move(reply->message);
}

Task<std::optional<HelloReply>> Node::Server::answer(const Hello& request) {
  Reply<HelloReply> reply = state_.handle(request, now());
  state_changed();
  if (!reply) co_return std::nullopt;
  co_await core_.durable(reply->durable_first);
  co_return std::move(reply->message);
}

Hello Node::Server::make_hello(ServerId peer) { return state_.compose_hello(peer); }

Task<Meeting> Node::Server::handle_hello_reply(const Hello& request, const HelloReply& reply) {
  const Meeting meeting = state_.handle(request, reply, now());
  state_changed();
  if (meeting == Meeting::accepted) comparisons_.meet(reply.header.from, reply.header.incarnation);
  if (meeting == Meeting::accepted) co_await core_.durable(state_.known_change());
  co_return meeting;
}

void Node::Server::connection_ended(ServerId peer) { state_.connection_ended(peer); }

void Node::Server::entries_unreadable(ServerId peer) {
  state_.entries_unreadable(peer, now());
  state_changed();
}

// Of bytes, not of the leadership: a part of a large message has crossed a connection.
void Node::Server::transfer_progresses(ServerId peer) {
  state_.heard_part_of_message(peer, now());
  state_changed();
}

void Node::Server::connection_refused(ServerId peer) {
  state_.connection_refused(peer, now());
  state_changed();
}

std::string Node::Server::why_ignored(const RequestHeader& header) const {
  const MessageFault fault = state_.envelopes().fault_of(header);
  if (fault == MessageFault::none && !state_.handshake().verdict().takes_part()) {
    return "the receiver does not take part: see its status";
  }
  if (fault == MessageFault::none && state_.is_outdated(header.from)) {
    return "this binary is too old: the cluster version is " + to_string(state_.release());
  }
  const bool is_of_another_cluster = fault == MessageFault::wrong_cluster && header.cluster != 0;
  if (header.to != state_.identity().self && !is_of_another_cluster) {
    return fmt::format(
        "{}: server {} answers here, not server {}. List each member at its own address, and not "
        "at that of a load balancer",
        to_string(MessageFault::wrong_addressee), state_.identity().self, header.to);
  }
  return fault == MessageFault::none ? "" : std::string(to_string(fault));
}

// ---- Status and events ----

Task<> Node::Server::await_leader_after(Term term, TimePoint deadline) {
  while (!core_.ended && !core_.stops && (state_.term() <= term || state_.leader() == kNobody)) {
    if (now() >= deadline) co_return;
    co_await core_.leader_changed.wait_until(deadline);
  }
}

Task<> Node::Server::await_no_leader(TimeSpan span) {
  while (!core_.ended) {
    if (state_.leader() != kNobody) {
      co_await core_.leader_unknown.wait();
      continue;
    }
    const bool has_leader = co_await core_.leader_changed.wait_until(deadline_after(now(), span));
    if (!has_leader) co_return;
  }
}

Status Node::Server::status() const {
  Status status{.id = state_.identity().self,
                .role = state_.role_name(),
                .term = state_.term(),
                .leader = state_.leader(),
                .vote = state_.vote(),
                .commit_index = state_.commit_index(),
                .applied_index = state_.applied_index(),
                .last_index = state_.log().last().index,
                .first_index = state_.log().beginning().index + 1,
                .awaited_members = state_.handshake().awaited_members(),
                .founding_problem = state_.handshake().bootstrap_problem(),
                .release = state_.release(),
                .known_release = state_.handshake().version().binary().knows,
                .objection = state_.handshake().verdict().objection(),
                .state_machine = state_.handshake().version().state_machine_of(state_.members()),
                .timers = core_.applier.timers().size(),
                .watches = watches_.waiting(),
                .idempotency_key_bytes = core_.applier.keys().bytes(),
                .disk_use = core_.storage.used_percent(),
                .comparisons = comparisons_.status(),
                .cluster = state_.identity().cluster,
                .configuration = state_.members().members,
                .bootstraps_alone = state_.handshake().bootstraps_alone(state_.options())};
  const SnapshotFolder* const folder = core_.storage.snapshots();
  if (folder != nullptr && !folder->kept().empty()) {
    status.snapshot_index = folder->kept().back().header.position.index;
    status.snapshot_bytes = folder->kept().back().bytes;
  }
  if (state_.role() != Role::leader) return status;
  UpgradeWait wait = state_.release_waits_for(now());
  status.release_waits_for = std::move(wait.members);
  status.upgrade_problem = std::move(wait.reasons);
  for (const ServerId peer : state_.peers()) {
    status.members.push_back({.id = peer,
                              .matched_index = state_.progress(peer).matched(),
                              .silent = now() - state_.leading().follower(peer).heard,
                              .knows = state_.peer(peer).knows()});
  }
  return status;
}

}  // namespace coracle::raft
