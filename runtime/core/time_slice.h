// Measures how long a loop has worked since it looked for input. Internal to Loop.
//
// The exact clock costs more than many steps of a fiber do. So it is read after each step only if
// steps are long, and less and less often while they are short. A step that is long all of a sudden
// shows in the coarse clock, which is cheap, at the kernel's next tick (stall_watch.h).
#pragma once

#include <chrono>

#include <coracle/runtime/time.h>

namespace coracle::runtime_detail {

class BackEnd;

class TimeSlice {
 public:
  static constexpr Duration kLength = std::chrono::microseconds(500);

  explicit TimeSlice(BackEnd& back_end) : back_end_(back_end) {}

  void begin(TimePoint time, Duration length = kLength) {
    time_ = time;
    end_ = time + length;
  }
  // Called after each step: whenever a fiber has reached an await. `is_last`: nothing else is
  // ready, so a long step can as well be noticed after the next one.
  //   Returns    whether time() has been read again.
  [[nodiscard]] bool count_step(bool is_last);

  // The time when the clock was last read.
  [[nodiscard]] TimePoint time() const { return time_; }
  [[nodiscard]] bool is_over() const { return time_ >= end_; }
  // Whether the clock is being read after every step.
  [[nodiscard]] bool is_exact() const { return stride_ == 1; }

 private:
  void read_clock();

  BackEnd& back_end_;
  TimePoint end_ = kNever;
  TimePoint time_{};
  Duration tick_{};  // the coarse clock at `time_`
  int steps_left_ = 1;
  int short_steps_ = 0;  // in a row
  int stride_ = 1;       // steps from one reading to the next
};

}  // namespace coracle::runtime_detail
