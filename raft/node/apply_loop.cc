#include <coracle/raft/node/apply_loop.h>

#include <algorithm>

#include <coracle/raft/machine/machine_call.h>
#include <coracle/raft/node/state_digests.h>
#include <coracle/raft/policy/admission.h>
#include <coracle/raft/proposal_errors.h>
#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/run/limit_reports.h>

namespace coracle::raft {

using runtime_detail::ScopeGuard;

namespace {

// Then queries get their turn, and see the progress.
constexpr Duration kApplyTurn = std::chrono::milliseconds(100);

}  // namespace

ApplyLoop::ApplyLoop(NodeCore& node, StateMachine& machine, Snapshots& snapshots, Watches& watches,
                     LeaderTasks& leader_tasks, StateDigests& digests)
    : node_(node),
      state_(node.state),
      snapshots_(snapshots),
      watches_(watches),
      leader_tasks_(leader_tasks),
      digests_(digests) {
  if (DurableStateMachine* const durable = machine.as_durable()) {
    journal_.emplace(node, *durable, snapshots, watches);
  }
}

// If commitIndex > lastApplied, applies the entries in between. (Raft Figure 2) Snapshots, and the
// journal of a state machine that is a database, have their turn first. The leader may send a
// snapshot during any wait, so each step looks at everything again.
Task<> ApplyLoop::run() {
  const ScopeGuard at_end([this] { has_ended_ = true; });
  snapshots_.schedule();
  std::optional<LogIndex> checkpoint;
  if (journal_) checkpoint = co_await journal_->load();
  if (!checkpoint) co_await restore(!journal_ && node_.applier.can_abandon_restore());
  const LogIndex stored = checkpoint.value_or(0);  // the database has the entries up to here
  if (checkpoint && last_included() > 0) {
    has_data_ = true;
    has_own_entry_ = stored > 0 || adds_this_server({});
  }
  for (;;) {
    if (journal_) journal_->check_log();
    const LogIndex applied = state_.applied_index();
    if (std::max(applied, stored) < state_.log().beginning().index) {
      co_await restore(/*can_abandon=*/false);  // the leader's snapshot has replaced the entries
    } else if (applied < std::min(stored, state_.commit_index())) {
      state_.applied_up_to(std::min(stored, state_.commit_index()));
      node_.applied.notify_all();
    } else if (journal_ && journal_->needs_checkpoint()) {
      const Mutex::Guard turn = co_await changing_.lock();
      if (applied >= state_.log().beginning().index) co_await journal_->checkpoint();
    } else if (snapshots_.is_due() && !(journal_ && journal_->is_ahead())) {
      const Mutex::Guard turn = co_await changing_.lock();
      if (applied >= state_.log().beginning().index) co_await snapshots_.take_image();
      watches_.report_progress();
    } else if (applied < state_.commit_index()) {
      co_await apply_committed();
    } else {
      co_await node_.committed.wait();
    }
  }
}

// Queries and the apply loop share one mutex, first come, first served. Once the apply loop has
// waited for kApplyWaitMax, each query gives up the mutex and queues again, behind the apply loop.
Task<WatchPosition> ApplyLoop::pause_for(const std::function<Task<>()>& read) {
  constexpr Duration kApplyWaitMax = std::chrono::milliseconds(10);
  std::optional<LimitWait> wait;
  if (changing_.locked()) wait.emplace("queries", "a query");
  Mutex::Guard turn = co_await changing_.lock();
  while (now() > deadline_after(apply_waits_since_, kApplyWaitMax)) {
    turn.unlock();
    const bool had_waiter = changing_.locked();
    turn = co_await changing_.lock();
    if (!had_waiter) break;
  }
  wait.reset();
  if (has_ended_) throw NotLeader("read", kNobody);
  const Watchdog::Call call(node_.watchdog, "query");
  node_.applier.call()->narrow(state_.applied_index(), state_.applied_index());
  co_await read();
  co_return watches_.position();
}

LogIndex ApplyLoop::last_included() const {
  return std::max(state_.applied_index(), journal_ ? journal_->stored_.index : 0);
}

// In an idle cluster that entry is the last one, which a restarted server cannot apply by itself.
bool ApplyLoop::is_filled() const {
  const Configurations& known = state_.configurations();
  const bool is_next =
      known.latest_index() == state_.applied_index() + 1 && !known.all_.back().is_older;
  return has_data_ && (has_own_entry_ || is_next);
}

// The members that have bootstrapped the cluster were added by no entry. All others begin as
// learners.
bool ApplyLoop::adds_this_server(std::span<const Entry> entries) const {
  if (!state_.has_configuration()) return true;  // its data was restored
  const Configurations& known = state_.configurations();
  const Membership& first = known.at(state_.log().beginning().index);
  const Member* const own = first.find(state_.identity().self);
  if (first.version == 0 || (own != nullptr && own->votes)) return true;
  return std::ranges::any_of(entries, [&](const Entry& entry) {
    return entry.kind == EntryKind::configuration &&
           !known.precedes_first(decode_membership(entry.data).value_or(Membership()));
  });
}

Task<> ApplyLoop::restore(bool can_abandon) {
  const Mutex::Guard turn = co_await changing_.lock();
  if (journal_) {
    // Until the log durably begins after a snapshot, a crash would discard that snapshot.
    co_await node_.durable(state_.changes().last());
    co_await journal_->clear();
  }
  const std::optional<Snapshot> snapshot = co_await snapshots_.restore(can_abandon);
  if (!snapshot) co_return;
  if (journal_) co_await journal_->clear();  // ends the transaction, before anybody reads
  state_.restored(snapshot->header.position, snapshot->bytes);
  has_data_ = has_own_entry_ = true;
  node_.applied.notify_all();
  const LogIndex index = state_.applied_index();
  watches_.restart({.begin = {.index = std::min(node_.applier.last_event(), index)}, .end = index});
}

// Applies a batch of committed entries. It does so in parts, and lets go of each part's results and
// events before the next part, so that they need little memory. (R14)
Task<> ApplyLoop::apply_committed() {
  const std::vector<Entry> entries = co_await committed_entries();
  apply_waits_since_ = now();
  const Mutex::Guard turn = co_await changing_.lock();
  apply_waits_since_ = kNever;
  const TimePoint began = now();
  std::span<const Entry> rest = entries;
  while (!rest.empty()) {
    // Until a woken watch has run, all later events stay in memory.
    co_await runtime_detail::YieldPoint();
    // A snapshot may have replaced them in the meantime, also while they were being read.
    if (state_.applied_index() < state_.log().beginning().index) break;
    if (journal_ && journal_->needs_checkpoint()) {  // a start loads all receipts since the last
      co_await journal_->checkpoint();
      continue;
    }
    const std::size_t count = Applier::first_part(state_.applied_index() + 1, rest);
    state_.liveness().pauses().begin_batch();
    const std::size_t done = co_await apply_next(rest.first(count));
    state_.liveness().pauses().end_batch(now());
    const bool is_verified =
        rest[done - 1].kind == EntryKind::verify && !(journal_ && journal_->is_ahead());
    if (is_verified) co_await digests_.take_images(rest[done - 1].data);
    rest = rest.subspan(done);
    if (now() - began >= kApplyTurn) break;
  }
  if (rest.size() == entries.size()) co_return;
  node_.apply_time = now() - began;
  node_.statistics.apply_seconds.observe(node_.apply_time);
}

// Applies entries, and hands each result to the proposal that waits for it on this server. To a
// database, the entries are one transaction.
//   Returns    how many of the entries it has applied.
Task<std::size_t> ApplyLoop::apply_next(std::span<const Entry> entries) {
  constexpr std::size_t kHeldBytesMax = std::size_t{1} << 20;
  const LogIndex first = state_.applied_index() + 1;
  const Release release = state_.configurations().at(first - 1).release;
  std::vector<Applied> applied;
  {
    const Watchdog::Call call(node_.watchdog, "apply");
    const TimePoint began = now();
    node_.admission.begin_applying(entries.size(), began);
    applied =
        co_await node_.applier.apply(first, entries, release, kHeldBytesMax, began + kApplyTurn);
  }
  entries = entries.first(applied.size());
  const bool has_run = std::ranges::any_of(applied, &Applied::has_run);
  has_data_ = has_data_ || has_run;
  has_own_entry_ = has_own_entry_ || adds_this_server(entries);
  const TimePoint applied_at = now();
  if (journal_) co_await journal_->commit(first, entries, applied);
  const TimePoint ended = journal_ ? now() : applied_at;
  node_.admission.end_applying(has_run ? applied.size() : 0, ended - applied_at, ended);
  node_.statistics.applied_entries += entries.size();
  state_.applied_up_to(first + entries.size() - 1);
  if (state_.role() == Role::leader && first <= state_.leading().first_index &&
      state_.leading().first_index <= state_.applied_index()) {
    const LogIndex last = state_.log().last().index;
    state_.finalize_upgrade(ended);
    if (state_.log().last().index > last) node_.state_changed();
  }
  snapshots_.applied(bytes_of(entries));
  for (std::size_t i = 0; i < applied.size(); ++i) {
    const Outcome outcome = applied[i].expired ? Outcome::expired : Outcome::applied;
    state_.proposals().complete(first + i, outcome, applied[i].result);
  }
  watches_.publish(applied);
  leader_tasks_.update();
  if (node_.applier.take_new_first_timer()) node_.earlier_timer.notify_all();
  node_.applied.notify_all();
  node_.room.notify_all();
  if (state_.is_transferring()) node_.changed.notify_all();  // a transfer waits for these results
  co_return entries.size();
}

// Returns the next entries to apply, from memory or from the disk. It may wait, because committed
// entries never change; but a snapshot of the leader may replace them.
Task<std::vector<Entry>> ApplyLoop::committed_entries() {
  constexpr std::size_t kBytesMax = std::size_t{256} << 10;
  const LogIndex first = state_.applied_index() + 1;
  const LogIndex last = state_.commit_index();
  if (first >= state_.log().first_cached()) {
    co_return state_.log().entries(first, last, kBytesMax);
  }
  const LogIndex forgotten = std::min(last, state_.log().first_cached() - 1);
  const Watchdog::Wait wait(node_.watchdog, "the disk to read the log");
  co_return co_await node_.storage.read(first, forgotten, kBytesMax);
}

}  // namespace coracle::raft
