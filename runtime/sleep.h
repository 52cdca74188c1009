// Sleeping, and letting other fibers run.
#pragma once

#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/core/timer_heap.h>
#include <coracle/runtime/time.h>

namespace coracle {

// What sleep_for() and sleep_until() return; await it.
class [[nodiscard]] SleepOperation final : public runtime_detail::Leaf,
                                           private runtime_detail::TimerNode {
 public:
  static constexpr bool kSelectable = true;

  explicit SleepOperation(TimePoint deadline) : runtime_detail::TimerNode(deadline) {}
  SleepOperation(SleepOperation&& other) noexcept : SleepOperation(other.deadline()) {}
  SleepOperation& operator=(SleepOperation&&) = delete;

  static bool try_complete() { return false; }
  [[nodiscard]] bool is_due() const { return deadline() <= now(); }
  void start();
  void take() const {}
  void on_cancel() override;
  void on_tear_down() override;
  [[nodiscard]] const char* waits_for() const override { return "a timer"; }

 private:
  void expired() override { complete_here(); }
};

// Suspends until the deadline: never early, and on an idle Linux machine less than a millisecond
// late. If the deadline has passed, lets the other ready fibers run first, like yield().
//   Canceled   throws.
[[nodiscard]] inline SleepOperation sleep_until(TimePoint deadline) {
  return SleepOperation(deadline);
}

// The same, `span` after this call. `sleep_for(std::chrono::hours::max())` never wakes up.
//   Requires   a current loop.
[[nodiscard]] inline SleepOperation sleep_for(TimeSpan span) {
  return SleepOperation(deadline_after(now(), span));
}

// What yield() returns; await it.
class [[nodiscard]] YieldOperation final : public runtime_detail::Leaf {
 public:
  static bool try_complete() { return false; }
  void start() {
    fiber()->give_way();
    complete();
  }
  void take() const {}
  void on_cancel() override {}
  void on_tear_down() override {}
  [[nodiscard]] const char* waits_for() const override { return "its next turn"; }
};

// Lets all other ready fibers run first, and on a busy loop also input and timers.
//   Canceled   throws if the scope was canceled before the call.
[[nodiscard]] inline YieldOperation yield() { return {}; }

}  // namespace coracle
