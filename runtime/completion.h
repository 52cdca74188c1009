// Completion<T>: awaiting a result that another library delivers through a callback on this thread.
//
//   Completion<Reply> answered;
//   client.get(key, [&](Reply reply) { answered.complete(std::move(reply)); });
//   Reply reply = co_await answered.wait();
#pragma once

#include <exception>
#include <utility>

#include <coracle/runtime/core/outcome.h>
#include <coracle/runtime/core/wait_list.h>

namespace coracle {

// One side waits; the other delivers the result, exactly once, before or after the wait begins.
// Both run on the loop's thread, in a fiber or in a callback. (For other threads, see oneshot.h.)
// The Completion must live until the callback can no longer come. So after a Canceled, tell the
// library to stop; if it still calls back then, wait() again inside with_cleanup, or share the
// Completion with the callback by a std::shared_ptr.
template <class T = void>
class Completion {
 public:
  class Wait;

  Completion() = default;
  Completion(const Completion&) = delete;
  Completion& operator=(const Completion&) = delete;

  // Waits for the result.
  //   Returns    the value given to complete().
  //   Throws     the exception given to fail().
  //   Canceled   throws; you can call wait() again, because the result may still come. If the
  //              result came first, returns it.
  //   Borrows    this completion.
  //   Requires   that no other task is waiting, and that the result has not been taken.
  [[nodiscard]] Wait wait() { return Wait(*this); }

  // Delivers the result. The waiting task runs later, not inside this call.
  //   Requires   that neither complete() nor fail() was called before.
  template <class... Args>
    requires runtime_detail::Outcome<T>::template
  kCompletes<Args...> void complete(Args&&... value) {
    outcome_.complete(std::forward<Args>(value)...);
    wake();
  }

  // Delivers an exception instead, which wait() throws.
  //   Requires   a non-null exception; that neither complete() nor fail() was called before.
  void fail(std::exception_ptr failure) {
    outcome_.fail(std::move(failure));
    wake();
  }

  // True after complete() or fail().
  [[nodiscard]] bool decided() const { return outcome_.decided(); }

 private:
  void wake() {
    Wait* waiter = waiters_.pop_front();
    if (waiter == nullptr) return;
    taking_.push_back(*waiter);
    waiter->finish();
  }

  runtime_detail::Outcome<T> outcome_;
  runtime_detail::WaitList<Wait> waiters_;  // at most one
  runtime_detail::WaitList<Wait>
      taking_;  // woken, but its fiber has not run yet: it still needs the result
};

template <class T>
class [[nodiscard]] Completion<T>::Wait final : public runtime_detail::Waiter {
 public:
  static constexpr const char* kObject = "a Completion";
  static constexpr bool kSelectable = true;

  explicit Wait(Completion& completion) : completion_(&completion) {}

  bool try_complete() {
    if (!completion_->decided()) return false;
    completion_->taking_.push_back(*this);
    return true;
  }
  void start() {
    CORACLE_CHECK(completion_->waiters_.empty(),
                  "two tasks must not wait for a completion at the same time");
    completion_->waiters_.push_back(*this);
  }
  T take() {
    unlink();
    return completion_->outcome_.take();
  }
  [[nodiscard]] const char* waits_for() const override { return "a completion"; }

 private:
  friend class Completion;
  void finish() { complete(); }

  Completion* completion_;
};

}  // namespace coracle
