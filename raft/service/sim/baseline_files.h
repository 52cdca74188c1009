// What `simulate` does with baselines (baseline.h).
#pragma once

#include <string>
#include <vector>

#include <coracle/raft/service/definition.h>

namespace coracle::service_detail {

// Return     the exit code of --save-baseline, for the scripts of its seeds; and of --baseline.
//   Require    no current loop.
[[nodiscard]] int save_baseline(const Definition& service, const std::vector<std::string>& scripts,
                                const std::string& path);
[[nodiscard]] int compare_with_baseline(const Definition& service, const std::string& path);

// All simulated servers share one process, and with it addresses, global variables and the seeds of
// hash functions. So another process runs `arguments`, and this one repeats its commands a second
// later. Also warns of commands that have never succeeded there.
//   Returns    the first difference; an empty text if there is none, or if that process has failed.
//   Requires   no current loop.
[[nodiscard]] std::string compare_with_another_process(const Definition& service,
                                                       std::vector<std::string> arguments);

}  // namespace coracle::service_detail
