// Condition: a condition variable for fibers.
#pragma once

#include <coracle/runtime/core/timer_heap.h>
#include <coracle/runtime/core/wait_list.h>
#include <coracle/runtime/time.h>

namespace coracle {

class ConditionWaiter;

// A notification wakes only fibers that are already waiting. Other fibers may run before a woken
// one does, so always check the predicate again:
//
//   while (queue.empty()) co_await changed.wait();
//
// Belongs to one loop. No fiber may be waiting in it when it is destroyed.
class Condition {
 public:
  class Wait;
  class WaitUntil;

  // Waits for the next notification.
  //   Canceled   throws; if it was notified first, returns normally, so that the notification is
  //              not lost.
  //   Borrows    this condition.
  [[nodiscard]] Wait wait();

  // The same with a deadline, but without an exception or a scope: for hot paths.
  //   Returns    true when notified, false when the deadline came first. Input that has already
  //              arrived is handled first, even if the deadline has passed.
  //   Canceled   as wait().
  //   Borrows    this condition.
  [[nodiscard]] WaitUntil wait_until(TimePoint deadline);

  // Wakes the fiber that has waited longest, if any. It runs later, not inside this call.
  void notify_one();
  // Wakes all waiting fibers, in the order in which they began to wait.
  void notify_all();

 private:
  friend class ConditionWaiter;

  runtime_detail::WaitList<ConditionWaiter> waiters_;
};

// The base of both wait operations. Internal.
class ConditionWaiter : public runtime_detail::Waiter {
 public:
  static constexpr const char* kObject = "a Condition, Event or Latch";

  static bool try_complete() { return false; }
  void start() { condition_->waiters_.push_back(*this); }
  [[nodiscard]] const char* waits_for() const override { return "a condition"; }

  // Called after it has left the wait list.
  void notify() {
    if (timer_ != nullptr) fiber()->loop().timers().disarm(*timer_);
    complete();
  }

 protected:
  explicit ConditionWaiter(Condition& condition) : condition_(&condition) {}
  ConditionWaiter(const ConditionWaiter&) = default;
  ConditionWaiter& operator=(const ConditionWaiter&) = delete;
  ~ConditionWaiter() = default;

  void start_until(runtime_detail::TimerNode& timer, TimePoint deadline) {
    start();
    if (deadline == kNever) return;
    timer_ = &timer;
    fiber()->loop().timers().arm(timer, deadline);
  }
  [[nodiscard]] Condition& condition() const { return *condition_; }

 private:
  Condition* condition_;
  runtime_detail::TimerNode* timer_ = nullptr;
};

class [[nodiscard]] Condition::Wait : public ConditionWaiter {
 public:
  explicit Wait(Condition& condition) : ConditionWaiter(condition) {}
  void take() const {}
};

class [[nodiscard]] Condition::WaitUntil : public ConditionWaiter,
                                           private runtime_detail::TimerNode {
 public:
  WaitUntil(Condition& condition, TimePoint deadline)
      : ConditionWaiter(condition), deadline_(deadline) {}
  WaitUntil(WaitUntil&& other) noexcept : WaitUntil(other.condition(), other.deadline_) {}
  WaitUntil& operator=(WaitUntil&&) = delete;

  void start() { start_until(*this, deadline_); }
  [[nodiscard]] bool take() const { return !expired_; }
  void on_cancel() override {
    on_tear_down();
    finish_canceled();
  }
  void on_tear_down() override {
    unlink();
    fiber()->loop().timers().disarm(*this);
  }

 private:
  void expired() override {
    unlink();
    expired_ = true;
    complete();
  }

  TimePoint deadline_;
  bool expired_ = false;
};

inline Condition::Wait Condition::wait() { return Wait(*this); }

inline Condition::WaitUntil Condition::wait_until(TimePoint deadline) { return {*this, deadline}; }

inline void Condition::notify_one() {
  if (ConditionWaiter* waiter = waiters_.pop_front()) waiter->notify();
}

inline void Condition::notify_all() {
  while (ConditionWaiter* waiter = waiters_.pop_front()) waiter->notify();
}

}  // namespace coracle
