#include <coracle/raft/node/watchdog.h>

#include <algorithm>
#include <chrono>
#include <string>

#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/machine/machine_call.h>
#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLookEvery = 1s;
constexpr Duration kRepeatAfter = 1min;
constexpr Duration kLongCall = 5s;  // of the state machine, or of the disk
constexpr Duration kLongOutage = 10s;
constexpr Duration kLongBehind = 30s;
constexpr Duration kLongCatchUp = 5min;
constexpr std::size_t kBulkBytes = 64 << 10;
constexpr Duration kSlowFor = 1s;  // answers that were held up by a cut link arrive all at once

// Returns    an election timeout that is long enough for operations that take so long.
std::string timeout_for(Duration took) {
  const auto shortest = (5 * took / 100ms + 1) * 100;
  return fmt::format("--election-timeout {}-{}ms (Options::timing)", shortest, 2 * shortest);
}

}  // namespace

Watchdog::Watchdog(const State& state, std::shared_ptr<MachineCall> call)
    : state_(state), call_(call != nullptr ? std::move(call) : std::make_shared<MachineCall>()) {}

Watchdog::Call::Call(Watchdog& watchdog, std::string_view function) : watchdog_(watchdog) {
  watchdog_.call_->begin(function.data());  // NOLINT(bugprone-suspicious-stringview-data-usage)
  watchdog_.call_began_ = now();
}

Watchdog::Call::~Call() {
  watchdog_.call_began_ = kNever;
  watchdog_.call_->end();
}

Watchdog::Wait::Wait(Watchdog& watchdog, std::string_view what, Duration patience)
    : watchdog_(watchdog),
      place_(watchdog.waits_.insert(watchdog.waits_.end(), this)),
      what_(what),
      patience_(patience) {}

bool Watchdog::Alarm::rings() {
  if (now() < next_) return false;
  next_ = deadline_after(now(), kRepeatAfter);
  return true;
}

TimePoint Watchdog::Standstill::observe(LogIndex value, bool should_grow) {
  if (!should_grow || value != value_ || since_ == kNever) since_ = now();
  value_ = value;
  return since_;
}

Duration Watchdog::since(TimePoint then) const {
  return state_.liveness().pauses().running_since(then, now());
}

// ---- Slowness ----

void Watchdog::wrote() {
  const Duration took = state_.timer().patience().write_time();
  if (took <= state_.options().timing.timeout_min || !disk_is_slow_.rings()) return;
  log_warn(
      "node={} event=slow_disk write={}ms advice=\"writes take longer than the election timeout: "
      "use a faster disk, or give all servers {}\"",
      state_.identity().self, took / 1ms, timeout_for(took));
}

void Watchdog::answered(ServerId peer, Duration took, TimePoint now) {
  const Member* const member = state_.members().find(peer);
  if (member != nullptr && member->is_read_replica()) return;  // no election waits for it
  Watched& watched = peers_[peer];
  // An answer that has waited behind much data says nothing about the distance.
  const bool is_loaded =
      state_.role() == Role::leader && state_.is_peer(peer) &&
      (state_.needs_snapshot(peer) || state_.progress(peer).bytes_in_flight() >= kBulkBytes);
  if (is_loaded) watched.loaded_at = now;
  const bool is_slow = took > state_.options().timing.timeout_min && now - took > watched.loaded_at;
  watched.slow_since = is_slow ? std::min(watched.slow_since, now) : kNever;
  if (!is_slow || since(watched.slow_since) < kSlowFor || !watched.is_slow.rings()) return;
  log_warn(
      "node={} event=slow_peer peer={} round_trip={}ms advice=\"its answers take longer than the "
      "election timeout: check whether the link is saturated, as while a server catches up; if the "
      "peer is so far away, give all servers {}\"",
      state_.identity().self, peer, took / 1ms, timeout_for(took));
}

// ---- No progress ----

void Watchdog::failed_trial(const BetterLeader& better) {
  if (!cannot_hand_over_.rings()) return;
  log_warn(
      "node={} event=cannot_hand_over to={} reason={} advice=\"that server reaches no majority of "
      "voters with working disks: check them, and the links between them\"",
      state_.identity().self, better.id, to_string(better.cause));
}

Task<> Watchdog::run() {
  for (;;) {
    co_await sleep_for(kLookEvery);
    check_machine();
    check_applying();
    check_disk();
    check_memory();
    check_leader();
    check_loss();
    check_followers();
    check_waits();
  }
}

void Watchdog::check_memory() {
  const std::optional<runtime_detail::MemoryUse> memory = Loop::current().back_end().memory_use();
  if (!memory || memory->resident_bytes < memory->bytes_max / 4 * 3 || !memory_fills_up_.rings())
    return;
  log_warn(
      "node={} event=memory_fills_up used={}MiB limit={}MiB advice=\"all servers hold the same "
      "state, and would be killed together: delete data, or give them more memory\"",
      state_.identity().self, memory->resident_bytes >> 20U, memory->bytes_max >> 20U);
}

void Watchdog::check_machine() {
  ++call_->looks;
  const Duration patience = patience_with(call_->function());
  const bool makes_progress = since(step_.observe(call_->steps(), true)) < patience - kLookEvery;
  if (makes_progress || since(call_began_) < patience || !machine_hangs_.rings()) return;
  MachineCall::Room room;
  const bool stays = state_.role() == Role::leader && state_.options().apply_timeout == 0s;
  log_warn(
      "node={} event=state_machine_hangs call={} for={}s applied={} commit={} advice=\"commands "
      "and reads on this server wait for it (docs/operate/bugs.md){}\"",
      state_.identity().self, call_->describe(room), since(call_began_) / 1s,
      state_.applied_index(), state_.commit_index(),
      stays ? named("; `coracle transfer` lets another server lead, and --apply-timeout "
                    "(Options::apply_timeout) does so by itself")
            : "");
}

// A state machine that hangs, or restores a snapshot, has its own warning.
void Watchdog::check_applying() {
  const bool hangs = since(call_began_) >= kLongCall;
  if (hangs && call_->function() != "apply") applying_ = Lag();
  const TimePoint time = state_.liveness().pauses().applying_time(now());
  applying_.update(state_.applied_index(), state_.commit_index(), time);
  const Duration lag = applying_.at(time);
  if (hangs || lag < kLongBehind || !applies_slowly_.rings()) return;
  log_warn(
      "node={} event=applies_slowly behind={}s applied={} commit={} advice=\"apply() does not keep "
      "up with the log: make it faster, or write less\"",
      state_.identity().self, lag / 1s, state_.applied_index(), state_.commit_index());
}

void Watchdog::check_disk() {
  const Duration stalled = since(state_.changes().waits_since());
  if (stalled < kLongCall || !disk_stalls_.rings()) return;
  log_warn("node={} event=disk_stalls for={}s advice=\"it stores nothing: check the disk\"",
           state_.identity().self, stalled / 1s);
}

void Watchdog::check_leader() {
  const Duration patience = std::max(kLongOutage, 5 * state_.liveness().quorum_timeout());
  const bool lacks_leader = state_.has_configuration() && state_.leader() == kNobody;
  const Duration leaderless = since(leaderless_.observe(0, lacks_leader));
  if (leaderless >= patience && has_no_leader_.rings()) {
    log_warn(
        "node={} event=no_leader for={}s advice=\"a majority of the voters must run, reach each "
        "other, and have working disks\"",
        state_.identity().self, leaderless / 1s);
  }
  const LogIndex commit = state_.commit_index();
  const bool waits = state_.role() == Role::leader && commit < state_.log().last().index;
  const Duration uncommitted = since(committed_.observe(commit, waits));
  if (uncommitted >= patience && commits_nothing_.rings()) {
    log_warn(
        "node={} event=commits_nothing for={}s advice=\"no majority stores entries: {} shows who "
        "is behind\"",
        state_.identity().self, uncommitted / 1s, named("`coracle status`"));
  }
}

void Watchdog::check_loss() {
  const std::optional<double> loss = state_.succession().harmful_loss();
  if (!loss || !loses_packets_.rings()) return;
  log_warn(
      "node={} event=loses_packets share={:.0f}% advice=\"writes wait for retransmissions: check "
      "the network of this leader. It hands over if a follower is clearly better connected, unless "
      "it has a higher priority, or an operator has chosen it\"",
      state_.identity().self, 100 * *loss);
}

void Watchdog::check_followers() {
  std::erase_if(peers_, [this](const auto& each) { return !state_.is_peer(each.first); });
  for (const ServerId peer : state_.peers()) {
    Watched& watched = peers_[peer];
    check_progress(peer, watched);
    if (!state_.succession().is_unsteady(peer, now()) || !watched.is_unsteady.rings()) continue;
    log_warn(
        "node={} event=preferred_server_is_unsteady follower={} waits={}s advice=\"it has failed "
        "as leader again, and must now be healthy for so long before it leads: see its log\"",
        state_.identity().self, peer, state_.succession().probation_of(peer, now()) / 1s);
  }
}

// The transport reports followers that do not answer, and SnapshotSender a snapshot that is stuck.
void Watchdog::check_progress(ServerId follower, Watched& watched) {
  const bool leads = state_.role() == Role::leader;
  const LogIndex matched = leads ? state_.progress(follower).matched() : 0;
  const LogIndex last = state_.log().last().index;
  const bool should_grow =
      leads && matched < last && state_.liveness().seems_alive(follower, kSlowestAnswer, now());
  const bool gets_entries = should_grow &&
                            state_.liveness().seems_alive(follower, kLookEvery, now()) &&
                            !state_.needs_snapshot(follower);
  const Duration stuck = since(watched.matched.observe(matched, gets_entries));
  if (stuck >= kLongBehind && watched.is_stuck.rings()) {
    log_warn(
        "node={} event=follower_is_stuck follower={} matched={} for={}s advice=\"it answers, but "
        "stores no entries: see its log\"",
        state_.identity().self, follower, matched, stuck / 1s);
  }
  const bool is_behind =
      should_grow && stuck < kLongBehind && state_.succession().is_far_behind(follower, now());
  watched.behind_since = is_behind ? std::min(watched.behind_since, now()) : kNever;
  if (since(watched.behind_since) < kLongCatchUp || !watched.is_behind.rings()) return;
  log_warn(
      "node={} event=follower_is_behind follower={} entries={} for={}s advice=\"it has not caught "
      "up: its link or its disk may be slower than the writes\"",
      state_.identity().self, follower, last - matched, since(watched.behind_since) / 1s);
}

void Watchdog::check_waits() {
  for (const Wait* const wait : waits_) {
    const Duration lasts = since(wait->began_);
    if (lasts < wait->patience_ || !waits_long_[wait->what_].rings()) continue;
    log_warn("node={} event=waits_long what=\"{}\" for={}s", state_.identity().self, wait->what_,
             lasts / 1s);
  }
}

}  // namespace coracle::raft
