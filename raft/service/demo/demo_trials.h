// `trials` in the demo: the experiment of `bench/run election`, with the servers of the demo.
#pragma once

#include <cstdint>
#include <string>

#include <coracle/raft/service/demo/demo_cluster.h>
#include <coracle/runtime/task.h>

namespace coracle::raft::service_detail {

// Silences one leader after the other, at a random time between two heartbeats, until all others
// follow its successor. So only the election timeouts decide how long that takes. Ends as soon
// as that is impossible, or at TrialSeries::end().
//   Returns    the figures, in one line; or why the trials ended early.
//   Canceled   throws; a leader may still be silent.
//   Borrows    `cluster` until it returns.
[[nodiscard]] Task<std::string> silence_leaders(DemoCluster& cluster, std::uint64_t trials);

}  // namespace coracle::raft::service_detail
