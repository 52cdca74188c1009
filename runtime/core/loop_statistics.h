// What a loop counts and measures all the time. net/metrics.h prints it for Prometheus.
#pragma once

#include <array>
#include <cstddef>
#include <memory>

#include <coracle/runtime/core/file_request.h>
#include <coracle/runtime/core/tally.h>
#include <coracle/runtime/histogram.h>

namespace coracle {

struct LimitStatistics;  // run/limit_reports.h

namespace runtime_detail {

// One loop changes these numbers; any thread may read them, even after the loop has ended.
struct LoopStatistics {
  Tally runs;  // 1 until the loop ends; the numbers that are marked "now" mean nothing after that

  // How long each iteration took, without the time in which the loop waited. In a simulation: 0.
  Histogram iteration_seconds;
  Tally resumptions;  // of tasks
  Tally tasks;        // now
  Tally timers;       // now: timeouts and sleeps

  Tally blocking_calls;   // now, including those that wait for a thread
  Tally file_operations;  // now, likewise
  // File operations that have ended, and those of them that failed, by FileAction.
  std::array<Tally, kFileActions> files_ended;
  std::array<Tally, kFileActions> files_failed;
  Histogram sync_seconds;  // how long the disk took for each sync

  std::shared_ptr<LimitStatistics> limits;  // once one is declared or reached
};

}  // namespace runtime_detail
}  // namespace coracle
