// Which fibers give way to input and timers when a loop is behind. Internal to Loop.
//
// - Those that are *busy*: far from input, because they have yielded, or come after a long chain of
//   fibers that woke each other, or are among many that one fiber woke at once; or interrupted
//   twice since they last waited or read.
// - Those that are *slow*: they have lately run for a whole time slice, like a connection whose
//   requests take long. They take turns with the busy ones, however many those are.
//
// Far fibers keep their order among themselves. As long as a fiber has woken a far one that has not
// run, all that it wakes are far. So the calls of a connection still begin in order.
#pragma once

#include <cstdint>

namespace coracle::runtime_detail {

class FairOrder {
 public:
  // A member of each fiber.
  struct Place {
    std::uint64_t last_far = 0;      // the number of the last far fiber that it woke
    std::uint32_t long_pass = 0;     // in which it last ran long
    std::uint8_t hops = 0;           // from the input or timer that has led to its wake-up
    std::uint8_t interruptions = 0;  // since its wake-up, up to 2
    bool has_run_long = false;
  };

  // A fiber becomes ready.
  void wake(Place& place) {
    if (hops_ != 0 && --wakes_left_ < 0) hops_ = kFar;
    place.hops = hops_;
    place.interruptions = 0;
    if (hops_ == kFar) ++far_woken_;
  }
  // The next fiber that the running one wakes, usually itself, is far.
  void give_way() { hops_ = kFar; }

  // `goes_on`: it was interrupted, and has not been woken since.
  void begin_turn(const Place& place, bool goes_on) {
    const bool is_far = place.hops == kFar;
    if (is_far && !goes_on) ++far_resumed_;
    hops_ =
        is_far || place.last_far > far_resumed_ ? kFar : static_cast<std::uint8_t>(place.hops + 1);
    wakes_left_ = kWakesPerTurn;
    far_before_ = far_woken_;
  }
  // The running fiber has read input, for which it may not have had to wait.
  void took_input(Place& place) {
    place.hops = place.interruptions = 0;
    if (place.last_far <= far_resumed_ && far_woken_ == far_before_) hops_ = 1;
  }
  void suspend(Place& place) const {
    if (far_woken_ != far_before_) place.last_far = far_woken_;
  }
  void end_turn() { hops_ = 0; }

  static void ran_long(Place& place, std::uint32_t pass) {
    place.has_run_long = true;
    place.long_pass = pass;
  }
  static void interrupt(Place& place) { place.interruptions = place.interruptions == 0 ? 1 : 2; }

  [[nodiscard]] static bool is_busy(const Place& place) {
    return place.hops == kFar || place.interruptions > 1;
  }
  [[nodiscard]] static bool is_slow(const Place& place, std::uint32_t pass) {
    return place.has_run_long && pass - place.long_pass <= kPassesOfRest;
  }

 private:
  static constexpr std::uint8_t kFar = 32;
  static constexpr int kWakesPerTurn = 8;
  // A client that keeps the server busy is back by then. A heartbeat that was preempted is not.
  static constexpr std::uint32_t kPassesOfRest = 4;

  std::uint8_t hops_ = 0;  // of a fiber that becomes ready now; 0 between turns
  int wakes_left_ = 0;
  std::uint64_t far_woken_ = 0;
  std::uint64_t far_resumed_ = 0;
  std::uint64_t far_before_ = 0;  // `far_woken_` when the turn began
};

}  // namespace coracle::runtime_detail
