// What `simulate`, `scenario` and Program::simulate() share.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include <coracle/raft/service/typed/definition.h>
#include <coracle/raft/sim/random_script.h>
#include <coracle/raft/sim/workload.h>

namespace coracle::raft::service_detail {

[[nodiscard]] std::unique_ptr<sim::Workload> workload_of(const Definition& service);

// Returns    why the service cannot be simulated; an empty text if it can.
[[nodiscard]] std::string why_not_simulated(const Definition& service);

// Returns    the script of a seed, without the faults that the service's options cannot survive.
[[nodiscard]] sim::RandomScript script_for(const Definition& service, sim::RandomSetup setup);

// Returns    `seed 7: `.
[[nodiscard]] std::string seed_prefix(std::uint64_t seed);

// Plays the script of a seed in this process.
//   Returns    the seed, and why it has failed; an empty text if it has passed.
[[nodiscard]] std::string play_here(std::uint64_t seed, std::string_view script,
                                    sim::Workload& workload);

// Returns    only the service's mistake, if that is why a script has failed; else the whole
// failure.
[[nodiscard]] std::string mistake_or_all(const std::string& failure);

}  // namespace coracle::raft::service_detail
