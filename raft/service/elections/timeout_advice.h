// Which timeouts fit a cluster, by the rules in docs/operate/timeouts.md.
#pragma once

#include <string>

#include <coracle/raft/options.h>
#include <coracle/runtime/time.h>

namespace coracle::raft::service_detail {

struct Speeds {
  Duration round_trip{};  // the usual one of the slowest link
  Duration sync{};        // the usual one of the slowest disk
  Duration slowest{};     // the longest stall of a link, a disk or a process
};

[[nodiscard]] bool fits(const Timing& timing, const Speeds& speeds);
// Returns    the manual's setting for these speeds, which has more margin than fits() asks for on a
//            WAN; beyond those, one like the last.
[[nodiscard]] Timing recommended_for(const Speeds& speeds);
// Returns    `--election-timeout 500ms-1s --heartbeat 100ms`.
[[nodiscard]] std::string flags_for(const Timing& timing);

}  // namespace coracle::raft::service_detail
