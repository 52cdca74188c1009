// Histogram: how often a measured value, such as a latency, was in which range.
//
//   Histogram latency;
//   const TimePoint began = now();
//   co_await answer(request);
//   latency.observe(now() - began);
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include <coracle/runtime/core/build_mode.h>
#include <coracle/runtime/core/tally.h>
#include <coracle/runtime/time.h>

namespace coracle {

// A value costs a few nanoseconds and no memory. As with a Tally, one thread observes values, and
// any thread may read the result.
class Histogram {
 public:
  // For times in seconds. The upper bounds of its ranges are 10, 25, 50, 100 µs and so on, up to
  // 10 s.
  Histogram();
  // For anything else, such as sizes in bytes.
  //   Requires   at least one bound; ascending bounds.
  explicit Histogram(std::vector<double> upper_bounds);

  // Adds one value; a span of time counts in seconds.
  //   Requires   as for Tally::add().
  void observe(double value);
  void observe(Duration span) { observe(std::chrono::duration<double>(span).count()); }

  // Returns    the upper bounds. Each range includes its own bound, and there is one more range for
  //            all higher values.
  [[nodiscard]] const std::vector<double>& upper_bounds() const { return bounds_; }
  // Returns    how many values were in a range.
  //   Requires   range <= upper_bounds().size().
  [[nodiscard]] std::uint64_t count_in(std::size_t range) const { return counts_[range].value(); }
  // Returns    how many values there were.
  [[nodiscard]] std::uint64_t count() const;
  // Returns    their sum.
  [[nodiscard]] double sum() const { return sum_.load(std::memory_order_relaxed); }

 private:
  std::vector<double> bounds_;
  std::vector<Tally> counts_;
  std::atomic<double> sum_ = 0;
};

}  // namespace coracle
