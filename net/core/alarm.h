// A timer for objects that have no task. Mechanism.
#pragma once

#include <functional>
#include <utility>

#include <coracle/runtime/core/loop.h>

namespace coracle::net {

// Must be destroyed before its loop ends.
class Alarm final : private runtime_detail::TimerNode {
 public:
  // `ring` runs outside of any task. It must neither throw nor destroy this alarm.
  explicit Alarm(std::function<void()> ring) : ring_(std::move(ring)) {}
  ~Alarm() { set(kNever); }

  // Replaces the time. kNever turns it off.
  void set(TimePoint time) {
    if (armed()) timers_->disarm(*this);
    if (time == kNever || Loop::current().tearing_down()) return;
    timers_ = &Loop::current().timers();
    timers_->arm(*this, time);
  }
  [[nodiscard]] bool is_set() const { return armed(); }

 private:
  void expired() override { ring_(); }

  std::function<void()> ring_;
  runtime_detail::TimerHeap* timers_ = nullptr;
};

}  // namespace coracle::net
