// Which timeouts fit a cluster, by the rules in docs/operate/timeouts.md.
#pragma once

#include <string>

#include <coracle/raft/options.h>
#include <coracle/runtime/time.h>

namespace coracle::service_detail {

struct Speeds {
  Duration round_trip{};  // the usual one of the slowest link
  Duration sync{};        // the usual one of the slowest disk
  Duration slowest{};     // the longest single round trip: it shows stalls and lost packets
};

[[nodiscard]] bool fits(const raft::Timing& timing, const Speeds& speeds);
// Returns    the shortest setting of the manual that fits; beyond those, one like the last.
[[nodiscard]] raft::Timing shortest_that_fits(const Speeds& speeds);
// Returns    `--election-timeout 500ms-1s --heartbeat 100ms`.
[[nodiscard]] std::string flags_for(const raft::Timing& timing);

}  // namespace coracle::service_detail
