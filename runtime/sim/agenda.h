// The time and the scheduled events of a simulated world. Internal.
#pragma once

#include <coracle/runtime/core/timer_heap.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/time.h>

namespace coracle::sim {

// One scheduled event. Lives in the object that waits for it; a derived class implements expired(),
// which runs the event.
using Happening = runtime_detail::TimerNode;

// The seed determines the order of events at the same instant, because in reality they have no
// defined order. Anything that must stay in order, such as the bytes of a stream, needs its own
// queue.
class Agenda {
 public:
  explicit Agenda(Random& random) : random_(random) {}

  // The world's time, which starts at 0.
  [[nodiscard]] TimePoint now() const { return now_; }

  // Calls `happening.expired()` at `when`, or as soon as possible if that has passed. An event that
  // is already scheduled is moved to the new time.
  //   Requires   that `happening` is not moved or destroyed before then, unless it is canceled.
  void plan(Happening& happening, TimePoint when);
  void cancel(Happening& happening) { heap_.disarm(happening); }

  // Returns    the time of the next event; kNever if there is none.
  [[nodiscard]] TimePoint next() const { return heap_.earliest(); }

  // Advances time to the next event and runs it.
  //   Requires   next() != kNever.
  void step();

  // Advances time without running an event.
  //   Requires   now() <= when <= next().
  void pass_until(TimePoint when);

 private:
  Random& random_;
  runtime_detail::TimerHeap heap_;
  TimePoint now_{};
};

}  // namespace coracle::sim
