// What Mutex and Semaphore have in common: permits, which fibers get first come, first served.
// Internal.
#pragma once

#include <cstddef>
#include <optional>
#include <utility>

#include <coracle/runtime/core/wait_list.h>

namespace coracle::runtime_detail {

// `Kind` has the names of the object for messages. `Permit` holds one permit: it is made from these
// Permits, and calls release() when it ends.
template <class Kind, class Permit>
class Permits {
 public:
  // What a fiber awaits to get a permit.
  class [[nodiscard]] Acquire final : public Waiter {
   public:
    static constexpr const char* kObject = Kind::kObject;

    explicit Acquire(Permits& permits) : permits_(&permits) {}

    bool try_complete() {
      if (permits_->available_ == 0) return false;
      --permits_->available_;
      permits_->granted_.push_back(*this);
      return true;
    }
    void start() { permits_->waiters_.push_back(*this); }
    Permit take() {
      unlink();
      return Permit(*permits_);
    }
    void on_tear_down() override {
      const bool gives_back = linked() && completed();
      unlink();
      if (gives_back) permits_->release();
    }
    [[nodiscard]] const char* waits_for() const override { return Kind::kWaitsFor; }

   private:
    friend class Permits;

    Permits* permits_;
  };

  explicit Permits(std::size_t permits) : available_(permits) {}

  [[nodiscard]] std::optional<Permit> try_acquire() {
    if (available_ == 0) return std::nullopt;
    --available_;
    return Permit(*this);
  }

  // Waiters are served first.
  void release(std::size_t permits = 1) {
    for (; permits > 0; --permits) {
      Acquire* next = waiters_.pop_front();
      if (next == nullptr) break;
      granted_.push_back(*next);
      next->complete();
    }
    available_ += permits;
  }

  [[nodiscard]] std::size_t available() const { return available_; }

 private:
  WaitList<Acquire> waiters_;
  WaitList<Acquire> granted_;  // these have a permit, but their fiber has not run yet
  std::size_t available_;      // 0 while a fiber is waiting
};

}  // namespace coracle::runtime_detail
