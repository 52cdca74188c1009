// How long the latest operations of one kind have taken, such as writes or round trips.
#pragma once

#include <array>
#include <cstddef>
#include <vector>

#include <coracle/runtime/time.h>

namespace coracle::raft {

// Adding a time allocates nothing.
class LatestTimes {
 public:
  struct Timed {
    TimePoint ended{};
    Duration took{};
  };

  void add(TimePoint ended, Duration took) { times_[added_++ % kKept] = {ended, took}; }

  // Returns    those that have ended after `then`, the oldest first.
  [[nodiscard]] std::vector<Timed> after(TimePoint then) const {
    std::vector<Timed> found;
    for (std::size_t i = added_ > kKept ? added_ - kKept : 0; i < added_; ++i) {
      if (times_[i % kKept].ended > then) found.push_back(times_[i % kKept]);
    }
    return found;
  }

 private:
  static constexpr std::size_t kKept = 128;

  std::array<Timed, kKept> times_{};
  std::size_t added_ = 0;
};

}  // namespace coracle::raft
