#include <coracle/raft/service/elections/timeout_advice.h>

#include <algorithm>
#include <array>

#include <coracle/runtime/duration_text.h>

namespace coracle::raft::service_detail {
namespace {

using namespace std::chrono_literals;

constexpr int kTimesAsLong = 5;  // as a round trip or a sync
constexpr Duration kStallMax = 30ms;

struct Setting {
  Timing timing;
  Duration round_trip_max;
};
constexpr std::array<Setting, 5> kSettings{{{Timing::quick(), 8ms},
                                            {Timing(), 30ms},
                                            {{100ms, 500ms, 1s}, 60ms},
                                            {{100ms, 1s, 2s}, 160ms},
                                            {{200ms, 2s, 4s}, 300ms}}};

}  // namespace

bool fits(const Timing& timing, const Speeds& speeds) {
  const bool is_quick = timing.timeout_min < Timing().timeout_min;
  return timing.timeout_min >= kTimesAsLong * std::max(speeds.round_trip, speeds.sync) &&
         (!is_quick || speeds.slowest < kStallMax);
}

Timing recommended_for(const Speeds& speeds) {
  for (const auto& [timing, round_trip_max] : kSettings) {
    if (fits(timing, speeds) && speeds.round_trip <= round_trip_max) return timing;
  }
  const Duration slower = std::max(speeds.round_trip, speeds.sync);
  const Duration shortest =
      std::max<Duration>(std::chrono::ceil<std::chrono::seconds>(kTimesAsLong * slower), 3s);
  return {shortest / 10, shortest, 2 * shortest};
}

std::string flags_for(const Timing& timing) {
  if (timing == Timing::quick()) return "--quick-failover";
  return "--election-timeout " + print_duration(timing.timeout_min) + "-" +
         print_duration(timing.timeout_max) + " --heartbeat " + print_duration(timing.heartbeat);
}

}  // namespace coracle::raft::service_detail
