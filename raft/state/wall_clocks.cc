#include <coracle/raft/state/wall_clocks.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <vector>

#include <coracle/raft/peers/liveness.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/wall_time.h>

namespace coracle::raft {
namespace {

constexpr Duration kClockWarningEvery = std::chrono::minutes(1);
// If all clocks step together, a peer may have read its clock before, and this server after.
constexpr Duration kClockWarningAfter = std::chrono::seconds(2);

// Up to the year 2191, so that no sum overflows.
std::int64_t plausible(std::int64_t date) {
  return std::clamp<std::int64_t>(date, 0, 7'000'000'000'000'000'000);
}

Duration offset_of(std::int64_t date, TimePoint at) {
  return Duration(plausible(date)) - at.time_since_epoch();
}

}  // namespace

std::int64_t WallClocks::own_date() {
  return plausible(wall_time_now().time_since_epoch().count());
}

void WallClocks::begin() {
  offsets_.clear();
  disagrees_since_.clear();
  decided_with_.reset();
  is_confirmed_ = false;
}

void WallClocks::note(ServerId peer, std::optional<std::int64_t> reading, TimePoint sent) {
  const TimePoint time = now();
  Offset& offset = offsets_[peer] = {};
  if (reading) offset = {.least = offset_of(*reading, time), .most = offset_of(*reading, sent)};
  decided_with_.reset();
  const Duration own = offset_of(own_date(), time);
  if (offset.agrees_with(own)) return static_cast<void>(disagrees_since_.erase(peer));
  const TimePoint since = disagrees_since_.try_emplace(peer, time).first->second;
  if (time - since < kClockWarningAfter || time < next_warning_[peer]) return;
  next_warning_[peer] = deadline_after(time, kClockWarningEvery);
  log_warn(
      "node={} event=clocks_disagree peer={} peer_ahead={:.1f}s advice=\"check NTP on both "
      "servers; log time follows the majority, and timers are not affected\"",
      state_.identity().self, peer, std::chrono::duration<double>(offset.least - own).count());
}

std::int64_t WallClocks::date(TimePoint now) {
  const std::int64_t date = own_date();
  const Duration own = offset_of(date, now);
  const bool is_decided = decided_with_ && decided_for_ == state_.members_changed() &&
                          std::chrono::abs(own - *decided_with_) < std::chrono::milliseconds(1);
  if (!is_decided) decide(own);
  return plausible(date - error_.count());
}

bool WallClocks::majority_has(std::int64_t date, TimePoint now) const {
  return state_.configuration().holds_for_majority([&](ServerId voter) {
    if (voter == state_.identity().self)
      return std::chrono::abs(Duration(own_date() - date)) <= kClockTolerance;
    const auto reading = offsets_.find(voter);
    return reading != offsets_.end() && reading->second.agrees_with(offset_of(date, now)) &&
           state_.liveness().is_proven_alive(voter, now);
  });
}

void WallClocks::decide(Duration own) {
  std::vector<Offset> clocks{{.least = own, .most = own}};
  std::vector<Duration> reached{own};
  for (const auto& [peer, offset] : offsets_) {
    if (!state_.configuration().is_voter(peer)) continue;
    clocks.push_back(offset);
    reached.push_back(offset.agrees_with(own) ? own : offset.least);
  }
  std::ranges::sort(reached, std::greater<>());
  const std::size_t majority = state_.configuration().majority();
  const Duration chosen = reached[std::min(majority, reached.size()) - 1];
  decided_with_ = own;
  decided_for_ = state_.members_changed();
  error_ = own - chosen;

  // Those that elected this server may have disagreed, so that it began with too early a date.
  const auto agrees = [chosen](const Offset& clock) { return clock.agrees_with(chosen); };
  const auto agreeing = static_cast<std::size_t>(std::ranges::count_if(clocks, agrees));
  if (is_confirmed_ || agreeing < majority) return;
  is_confirmed_ = true;
  state_.allow_clock_step();
}

}  // namespace coracle::raft
