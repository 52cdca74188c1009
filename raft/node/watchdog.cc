#include <coracle/raft/node/watchdog.h>

#include <algorithm>
#include <chrono>
#include <string>

#include <coracle/runtime/log.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLookEvery = 1s;
constexpr Duration kRepeatAfter = 1min;
constexpr Duration kLongCall = 5s;  // of the state machine, or of the disk
constexpr Duration kLongRestore = 1min;
constexpr Duration kLongOutage = 10s;
constexpr Duration kLongBehind = 30s;
constexpr Duration kSlowFor = 1s;  // answers that were held up by a cut link arrive all at once

// Returns    an election timeout that is long enough for operations that take so long.
std::string timeout_for(Duration took) {
  const auto shortest = (5 * took / 100ms + 1) * 100;
  return fmt::format("--election-timeout {}-{}ms (Options::timing)", shortest, 2 * shortest);
}

}  // namespace

Watchdog::Call::Call(Watchdog& watchdog, std::string_view function) : watchdog_(watchdog) {
  watchdog_.call_ = function;
  watchdog_.call_began_ = now();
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

Duration Watchdog::Standstill::observe(LogIndex value, bool should_grow) {
  if (!should_grow || value != value_ || since_ == kNever) since_ = now();
  value_ = value;
  return now() - since_;
}

// ---- Slowness ----

void Watchdog::wrote() {
  const Duration took = state_.patience().write_time();
  if (took <= state_.options().timing.timeout_min || !disk_is_slow_.rings()) return;
  log_warn(
      "node={} event=slow_disk write={}ms advice=\"writes take longer than the election timeout: "
      "use a faster disk, or give all servers {}\"",
      state_.identity().self, took / 1ms, timeout_for(took));
}

void Watchdog::answered(ServerId peer, Duration took, TimePoint now) {
  Watched& watched = peers_[peer];
  const bool is_slow = took > state_.options().timing.timeout_min;
  watched.slow_since = is_slow ? std::min(watched.slow_since, now) : kNever;
  if (!is_slow || now - watched.slow_since < kSlowFor || !watched.is_slow.rings()) return;
  log_warn(
      "node={} event=slow_peer peer={} round_trip={}ms advice=\"its answers take longer than the "
      "election timeout: if it is so far away, give all servers {}\"",
      state_.identity().self, peer, took / 1ms, timeout_for(took));
}

// ---- No progress ----

Task<> Watchdog::run() {
  for (;;) {
    co_await sleep_for(kLookEvery);
    check_machine();
    check_disk();
    check_leader();
    check_followers();
    check_waits();
  }
}

void Watchdog::check_machine() {
  const Duration patience = call_ == "restore" ? kLongRestore : kLongCall;
  if (now() < deadline_after(call_began_, patience) || !machine_hangs_.rings()) return;
  const bool stays = state_.role() == Role::leader && state_.options().apply_timeout == 0s;
  log_warn(
      "node={} event=state_machine_hangs call={} for={}s applied={} commit={} advice=\"commands "
      "and reads on this server wait for it{}\"",
      state_.identity().self, call_, (now() - call_began_) / 1s, state_.applied_index(),
      state_.commit_index(),
      stays ? "; `coracle transfer` lets another server lead, and --apply-timeout "
              "(Options::apply_timeout) does so by itself"
            : "");
}

void Watchdog::check_disk() {
  const TimePoint since = state_.waits_for_disk_since();
  if (now() < deadline_after(since, kLongCall) || !disk_stalls_.rings()) return;
  log_warn("node={} event=disk_stalls for={}s advice=\"it stores nothing: check the disk\"",
           state_.identity().self, (now() - since) / 1s);
}

void Watchdog::check_leader() {
  const Duration patience = std::max(kLongOutage, 5 * state_.quorum_timeout());
  const bool lacks_leader = state_.has_configuration() && state_.leader() == kNobody;
  const Duration leaderless = leaderless_.observe(0, lacks_leader);
  if (leaderless >= patience && has_no_leader_.rings()) {
    log_warn(
        "node={} event=no_leader for={}s advice=\"a majority of the voters must run, reach each "
        "other, and have working disks\"",
        state_.identity().self, leaderless / 1s);
  }
  const LogIndex commit = state_.commit_index();
  const bool waits = state_.role() == Role::leader && commit < state_.log().last().index;
  const Duration uncommitted = committed_.observe(commit, waits);
  if (uncommitted >= patience && commits_nothing_.rings()) {
    log_warn(
        "node={} event=commits_nothing for={}s advice=\"no majority stores entries: `coracle "
        "status` shows who is behind\"",
        state_.identity().self, uncommitted / 1s);
  }
}

// The transport reports followers that do not answer, and SnapshotSender those that need one.
void Watchdog::check_followers() {
  std::erase_if(peers_, [this](const auto& each) { return !state_.is_peer(each.first); });
  for (const ServerId peer : state_.peers()) {
    Watched& watched = peers_[peer];
    const LogIndex matched = state_.progress(peer).matched();
    const bool should_grow = state_.role() == Role::leader && matched < state_.log().last().index &&
                             state_.has_heard(peer, kLookEvery, now()) &&
                             !state_.needs_snapshot(peer);
    const Duration stuck = watched.matched.observe(matched, should_grow);
    if (stuck < kLongBehind || !watched.is_stuck.rings()) continue;
    log_warn(
        "node={} event=follower_is_stuck follower={} matched={} for={}s advice=\"it answers, but "
        "stores no entries: see its log\"",
        state_.identity().self, peer, matched, stuck / 1s);
  }
}

void Watchdog::check_waits() {
  for (const Wait* const wait : waits_) {
    const Duration lasts = now() - wait->began_;
    if (lasts < wait->patience_ || !waits_long_[wait->what_].rings()) continue;
    log_warn("node={} event=waits_long what=\"{}\" for={}s", state_.identity().self, wait->what_,
             lasts / 1s);
  }
}

}  // namespace coracle::raft
