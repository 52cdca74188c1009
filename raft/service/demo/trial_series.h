// Whether the demo runs a series of trials (demo_trials.h), and how to end it.
#pragma once

#include <string>

#include <coracle/runtime/condition.h>
#include <coracle/runtime/task.h>

namespace coracle::raft::service_detail {

struct TrialSeries {
  bool runs = false;
  std::string ends_because;  // empty while it may go on
  Condition changed;

  // Returns    when no series runs.
  [[nodiscard]] Task<> end(std::string because) {
    while (runs) {
      ends_because = because;
      changed.notify_all();
      co_await changed.wait();
    }
  }
};

}  // namespace coracle::raft::service_detail
