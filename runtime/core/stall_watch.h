// Finds fibers that run too long without suspending, which keeps all other fibers and all input
// waiting. Internal to RunOptions::log_stalls_over.
//
// It measures each resumption, because that is the only way to identify the fiber: a long pass may
// contain one slow fiber among hundreds, or none. So the clock must be cheap. The exact clock costs
// 41 ns, which is more than many resumptions cost. CLOCK_MONOTONIC_COARSE costs a sixth of that,
// because it only reads the time that the kernel stored at its last tick. It is read once for each
// resumption and once more for each batch of them; awaits that do not suspend cost nothing. A
// watchdog thread would make resumptions even cheaper, but it would wake an idle process, and would
// miss stalls that end before it looks.
#pragma once

#include <source_location>

#include <coracle/runtime/time.h>

namespace coracle {

class Fiber;

namespace runtime_detail {

class BackEnd;

class StallWatch {
 public:
  explicit StallWatch(BackEnd& back_end) : back_end_(back_end) {}

  // Tells of a fiber that ran for so long since it resumed after the await at `since`.
  using Report = void (*)(const Fiber& fiber, Duration ran, const std::source_location& since);
  // Anything longer than `limit` is a stall; with 0, nothing is measured.
  void set_limit(Duration limit, Report report) {
    limit_ = limit;
    report_ = report;
  }
  [[nodiscard]] bool on() const { return limit_ > Duration::zero(); }

  // Called before a batch of fibers is resumed.
  void batch_begins();
  // Called before each fiber is resumed, and after it has suspended or ended.
  void goes_on(const Fiber& fiber);
  void has_suspended(const Fiber& fiber);

 private:
  BackEnd& back_end_;
  Report report_ = nullptr;
  Duration limit_{};
  Duration began_{};
  std::source_location since_;  // the await after which the fiber resumed
};

}  // namespace runtime_detail
}  // namespace coracle
