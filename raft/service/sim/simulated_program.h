// What `simulate`, `scenario` and Program::simulate() share.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include <coracle/raft/service/definition.h>
#include <coracle/raft/sim/workload.h>

namespace coracle::service_detail {

[[nodiscard]] std::unique_ptr<raft::sim::Workload> workload_of(const Definition& service);

// Returns    why the service cannot be simulated; an empty text if it can.
[[nodiscard]] std::string why_not_simulated(const Definition& service);

// Plays a script in this process.
//   Returns    why it has failed; an empty text if it has passed.
[[nodiscard]] std::string play_here(std::string_view script, raft::sim::Workload& workload);

// Returns    only the service's mistake, if that is why a script has failed; else the whole
// failure.
[[nodiscard]] std::string mistake_or_all(const std::string& failure);

}  // namespace coracle::service_detail
