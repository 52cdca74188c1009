// What `simulate` does with baselines (baseline.h).
#pragma once

#include <string>
#include <vector>

#include <coracle/raft/service/typed/definition.h>

namespace coracle::raft::service_detail {

class SimulatedService;

// Return     the exit code of --save-baseline, for the scripts of its seeds; and of --baseline.
//   Require    no current loop.
[[nodiscard]] int save_baseline(const Definition& service, std::uint64_t first_seed,
                                const std::vector<std::string>& scripts, const std::string& path);
[[nodiscard]] int compare_with_baseline(const Definition& service, const std::string& path);

// All simulated servers share one process, and with it addresses, global variables and the seeds of
// hash functions. So the processes that play the first seeds record their runs, and `simulate`
// repeats the commands in its own process.

// Returns    the record of a run that has passed.
//   Throws     Mistake.
[[nodiscard]] std::string record_of(const Definition& service, const SimulatedService& run);

// Repeats the commands of consecutive seeds, and warns of requests that have never succeeded.
//   Returns    the first difference; an empty text if there is none.
//   Requires   no current loop.
[[nodiscard]] std::string compare_with_records(const Definition& service, std::uint64_t first_seed,
                                               const std::vector<std::string>& records);

}  // namespace coracle::raft::service_detail
