// Task<T>: a coroutine that produces a T. Lazy, move-only, awaited once.
#pragma once

#include <coroutine>
#include <optional>
#include <utility>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/frame_handle.h>
#include <coracle/runtime/core/task_handle.h>
#include <coracle/runtime/core/task_promise.h>

namespace coracle {

// A coroutine that has not started. It starts when it is awaited, spawned or passed to run(), and
// runs in the fiber of its caller. A task that is never awaited may be destroyed, which also
// destroys its parameters. The contract of awaiting a task:
//   Returns    what the coroutine returned with co_return.
//   Throws     what the coroutine threw.
//   Canceled   only the leaf operation in which the coroutine waits is canceled.
//   Requires   to be awaited at most once.
template <class T = void>
class [[nodiscard]] Task : public runtime_detail::TaskHandle {
 public:
  using value_type = T;
  using promise_type = runtime_detail::TaskPromise<T>;

  Task() = default;

 private:
  friend struct runtime_detail::TaskPromise<T>;
  friend struct runtime_detail::TaskPromiseBase;

  explicit Task(promise_type& promise) : runtime_detail::TaskHandle(&promise) {}

  [[nodiscard]] promise_type* promise() const { return static_cast<promise_type*>(frame()); }
  void begin() {
    CORACLE_CHECK(frame() != nullptr,
                  "a task must be awaited only once, and not after it was moved from");
    CORACLE_CHECK(frame()->parent == nullptr, "a task must be awaited by only one caller");
    frame()->owner = this;
  }
};

// ---- Mechanism ----

template <class T>
inline Task<T> runtime_detail::TaskPromise<T>::get_return_object() {
  handle = runtime_detail::NewestFrame::handle_of(*this);
  return Task<T>(*this);
}
template <class T>
inline Task<T&> runtime_detail::TaskPromise<T&>::get_return_object() {
  handle = runtime_detail::NewestFrame::handle_of(*this);
  return Task<T&>(*this);
}
inline Task<void> runtime_detail::TaskPromise<void>::get_return_object() {
  handle = runtime_detail::NewestFrame::handle_of(*this);
  return Task<void>(*this);
}

}  // namespace coracle

// Coroutines must not have `T&&` parameters: the frame would keep a reference to a temporary.
template <class T, class... Parameters>
struct std::coroutine_traits<coracle::Task<T>, Parameters...> {
  static_assert(!coracle::kTakesRvalueReference<Parameters...>,
                "a coroutine takes its parameters by value or by lvalue reference: an rvalue "
                "reference would dangle (and a coroutine must not be a && member)");
  using promise_type = typename coracle::Task<T>::promise_type;
};
