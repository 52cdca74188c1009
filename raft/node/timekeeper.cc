#include <coracle/raft/node/timekeeper.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <utility>

#include <coracle/raft/log/version_rules.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft {
namespace {

// How many timers fire in one round of replication.
constexpr std::size_t kFirstBurst = 4;
constexpr std::size_t kLargestBurst = 1024;
// A step cannot be undone, so clocks that were set wrongly get so many seconds to be set back.
constexpr int kSecondsBeforeStep = 60;

// Log time makes up for less within minutes.
constexpr Duration kFarAhead = std::chrono::minutes(1);

void warn_of_time_ahead(const State& state, Duration ahead) {
  log_warn(
      "node={} event=log_time_ahead by={:.0f}s advice=\"commands are dated so far ahead of the "
      "clocks, which were once ahead or are now behind: check NTP. Log time never goes back, and "
      "makes up for it by running an eighth slower; timers are not affected\"",
      state.identity().self, std::chrono::duration<double>(ahead).count());
}

// Soon after the election, and then at doubling intervals: so even leaders that last only a moment
// advance the clock.
TimePoint next_record(const State& state, TimePoint elected) {
  const TimePoint last = state.leading().clock.stamped_at();
  const Duration pause = std::max<Duration>(last - elected, std::chrono::milliseconds(1));
  return deadline_after(last, std::min(pause, state.options().tick_interval));
}

// Clients wait behind a burst, so it shrinks if apply() is slow. But clients must not set timers
// faster than they fire: a burst has as many entries as they had, and may grow by their new timers.
std::size_t next_burst(const NodeCore& node, std::size_t ticks, std::size_t other_entries,
                       std::size_t new_timers) {
  const bool is_slow = node.apply_time > node.state.options().timing.heartbeat;
  const std::size_t own = is_slow ? (ticks + 1) / 2 : std::max(2 * ticks, kFirstBurst);
  return std::max(std::min(own, kLargestBurst + new_timers), other_entries);
}

}  // namespace

Task<> keep_time(NodeCore& node, Epoch leadership) {
  State& state = node.state;
  const ReplicatedTimers& timers = node.applier.timers();
  const TimePoint elected = now();
  while (state.still(leadership) && state.applied_index() < state.leading().first_index)
    co_await node.applied.wait();
  for (std::size_t burst = kFirstBurst; state.still(leadership);) {
    const std::optional<std::int64_t> deadline = timers.first_deadline();
    if (!deadline) {
      co_await node.earlier_timer.wait();
      continue;
    }
    if (state.is_transferring() || !state.leading().full_disks.empty()) {
      co_await node.changed.wait();
      continue;
    }
    const TimePoint time = now();
    const std::int64_t steady =
        node.applier.steady_time_at(state.term(), state.leading().clock.time_at(time));
    const TimePoint next =
        std::min(deadline_after(time, Duration(*deadline - steady)), next_record(state, elected));
    if (time < next) {
      co_await node.earlier_timer.wait_until(next);
      continue;
    }
    const std::size_t ticks = std::max<std::size_t>(timers.count_due(steady, burst), 1);
    state.append_tick(time, node.wall_clocks.date(time), ticks);
    node.state_changed();
    const LogIndex last = state.log().last().index;
    const std::size_t set_before = node.applier.timers_set();
    while (state.applied_index() < last) co_await node.applied.wait();
    burst = next_burst(node, ticks, state.log().last().index - last,
                       node.applier.timers_set() - set_before);
  }
}

Task<> keep_date(NodeCore& node, Epoch leadership) {
  State& state = node.state;
  Duration last_offset{};
  TimePoint next_warning = now();
  for (int seconds_agreed = 0;;) {
    co_await sleep_for(std::chrono::seconds(1));
    if (!state.still(leadership)) co_return;
    const TimePoint time = now();
    const std::int64_t date = node.wall_clocks.date(time);
    const Duration behind(date - state.leading().clock.time_at(time));
    if (-behind > kFarAhead && time >= next_warning) {
      warn_of_time_ahead(state, -behind);
      next_warning = deadline_after(time, std::chrono::hours(1));
    }
    const Duration offset = Duration(date) - time.time_since_epoch();
    const Duration jump = std::chrono::abs(offset - std::exchange(last_offset, offset));
    if (behind <= kClockTolerance || jump > kClockTolerance) {
      seconds_agreed = 0;
      continue;
    }
    if (!node.wall_clocks.majority_has(date, time) || ++seconds_agreed < kSecondsBeforeStep)
      continue;
    const bool may_append = !state.is_transferring() && state.leading().full_disks.empty();
    if (!may_append || !announces_corrections(state.release())) continue;
    log_warn("node={} event=log_time_steps_forward by={:.1f}s", state.identity().self,
             std::chrono::duration<double>(behind).count());
    state.allow_clock_step();
    state.append_tick(time, date);
    node.state_changed();
  }
}

}  // namespace coracle::raft
