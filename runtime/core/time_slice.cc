#include <coracle/runtime/core/time_slice.h>

#include <algorithm>
#include <utility>

#include <coracle/runtime/core/back_end.h>

namespace coracle::runtime_detail {

[[gnu::hot]] bool TimeSlice::count_step(bool is_last) {
  if (--steps_left_ > 0 && (is_last || back_end_.coarse_now() == tick_)) [[likely]]
    return false;
  read_clock();
  return true;
}

// Long steps often come back after some short ones, so the stride grows slowly.
void TimeSlice::read_clock() {
  constexpr int kLongestStride = 64;
  constexpr int kShortStepsPerStride = 32;
  const TimePoint before = std::exchange(time_, back_end_.now());
  tick_ = back_end_.coarse_now();
  if (time_ - before >= kLength) {
    short_steps_ = 0;
  } else if (time_ - before >= kLength / 4) {
    short_steps_ /= 2;
  } else if (stride_ < kLongestStride) {
    short_steps_ += stride_ - steps_left_;
  }
  stride_ = std::clamp(short_steps_ / kShortStepsPerStride, 1, kLongestStride);
  steps_left_ = stride_;
}

}  // namespace coracle::runtime_detail
