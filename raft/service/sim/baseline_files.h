// What `simulate` does with baselines (baseline.h).
#pragma once

#include <string>
#include <vector>

#include <coracle/raft/service/typed/definition.h>

namespace coracle::raft::service_detail {

// Return     the exit code of --save-baseline, for the scripts of its seeds; and of --baseline.
//   Require    no current loop.
[[nodiscard]] int save_baseline(const Definition& service, std::uint64_t first_seed,
                                const std::vector<std::string>& scripts, const std::string& path);
[[nodiscard]] int compare_with_baseline(const Definition& service, const std::string& path);

// Both are empty if all is well.
struct Comparison {
  std::string difference;  // the first one
  std::string failure;     // of the other process: nothing was compared
};

// All simulated servers share one process, and with it addresses, global variables and the seeds of
// hash functions. So another process runs `arguments`, and this one repeats its commands a second
// later. Also warns of requests that have never succeeded there.
//   Requires   no current loop.
[[nodiscard]] Comparison compare_with_another_process(const Definition& service,
                                                      std::uint64_t first_seed,
                                                      std::vector<std::string> arguments);

}  // namespace coracle::raft::service_detail
