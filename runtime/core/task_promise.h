// The promises of tasks, and what they refuse at compile time. Internal to task.h.
#pragma once

#include <concepts>
#include <coroutine>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <memory>
#include <new>
#include <source_location>
#include <type_traits>
#include <utility>

#include <coracle/runtime/core/fiber.h>
#include <coracle/runtime/core/frame_handle.h>
#include <coracle/runtime/core/frame_pool.h>
#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/core/task_handle.h>

namespace coracle {

// GCC 12 destroys some temporaries twice inside a co_await expression: closures and aggregates that
// own something. With that compiler only, functions that take such arguments reject them.
#if defined(__GNUC__) && !defined(__clang__) && __GNUC__ < 13
inline constexpr bool kDestroysTwice = true;
#else
inline constexpr bool kDestroysTwice = false;
#endif

// True for a closure that is safe inside a co_await expression.
template <class Closure>
inline constexpr bool kSafeClosure = !kDestroysTwice || std::is_trivially_destructible_v<Closure>;

template <class T>
class Task;

// True for a coroutine parameter that would dangle or be miscompiled: an rvalue reference.
template <class... Parameters>
inline constexpr bool kTakesRvalueReference = (std::is_rvalue_reference_v<Parameters> || ...);

// For the end of a scope, which would throw a Canceled only to catch it. That takes microseconds.
//   const bool has_result = co_await EndOf(work);  // false: it was canceled
//   if (has_result) use(result_of(work));          // returns or throws, as `co_await work` would
// The scope must still catch Canceled: see Scope::is_canceled().
namespace task_detail {
template <class A>
struct EndOf {
  explicit EndOf(A& awaited) : work(&awaited) {}
  A* work;
};
}  // namespace task_detail

namespace runtime_detail {

template <class T>
struct TaskPromise;

// The common base of all task promises. Gets no promise from a handle (frame_handle.h says why), so
// the links between frames are made where the promise is `this`.
struct TaskPromiseBase : FrameLink {
  // How one frame awaits another: the pump continues with the child.
  template <class T>
  struct TaskAwaiter {
    Task<T>* task;
    FrameLink* parent;

    [[nodiscard]] bool await_ready() const noexcept { return false; }
    // Nothing is linked before this: in `a && co_await f()`, g++ 12 may make the awaiter, and then
    // not await it.
    void await_suspend(std::coroutine_handle<> /*caller: `parent`*/) const noexcept {
      FrameLink* child = task->promise();
      child->parent = parent;
      child->fiber = parent->fiber;
      parent->fiber->set_innermost(child);
    }
    // Inlined, because an exception costs for each function that it passes.
    [[gnu::always_inline]] T await_resume() const { return take_from(*task); }
  };

  template <class T>
  struct TaskEndAwaiter : TaskAwaiter<T> {
    [[nodiscard]] bool await_resume() const {
      TaskPromise<T>& ended = *this->task->promise();
      if (!ended.was_canceled()) return true;
      TaskHandle::destroy(ended);
      return false;
    }
  };
  template <class Op>
  struct LeafEndAwaiter : LeafAwaiter<Op> {
    using LeafAwaiter<Op>::LeafAwaiter;
    [[nodiscard]] bool await_resume() const { return !this->count_if_canceled(); }
  };

  // The child's frame is destroyed before its caller goes on. So a task that holds the task that it
  // awaits never destroys a whole chain recursively.
  template <class T>
  [[gnu::always_inline]] static T take_from(Task<T>& task) {
    struct Destroy {
      FrameLink& ended;
      ~Destroy() { TaskHandle::destroy(ended); }
    } const at_end{*task.promise()};
    return task.promise()->take();
  }

  // The pool aligns a frame as its size suggests. With g++, that size is a multiple of the
  // alignment of its locals. Always inlined, because a program may mix compilers.
  [[gnu::always_inline]] static std::size_t padded(std::size_t bytes) {
#if defined(__clang__)
    if constexpr (!frame_detail::FramePool::kPlain) return (bytes + 63) / 64 * 64;
#endif
    return bytes;
  }
  [[gnu::always_inline]] static void* operator new(std::size_t bytes) {
    return NewestFrame::remember<alignof(FrameLink)>(
        frame_detail::FramePool::allocate(padded(bytes)), bytes);
  }
  [[gnu::always_inline]] static void operator delete(void* frame, std::size_t bytes) {
    frame_detail::FramePool::release(frame, padded(bytes));
  }

  [[nodiscard]] std::suspend_always initial_suspend() const noexcept { return {}; }
  // The pump continues with the frame that awaits this one.
  [[nodiscard]] std::suspend_always final_suspend() const noexcept {
    fiber->set_innermost(parent);
    return {};
  }

  template <class T>
  TaskAwaiter<T> await_transform(Task<T>&& task,
                                 std::source_location location = std::source_location::current()) {
    awaiting = location;
    task.begin();
    return {&task, this};
  }

  template <LeafOperation Op>
  LeafAwaiter<Op> await_transform(Op&& operation,
                                  std::source_location location = std::source_location::current()) {
    awaiting = location;
    return {operation, *fiber};
  }

  template <class A>
  auto await_transform(task_detail::EndOf<A> end,
                       std::source_location location = std::source_location::current()) {
    if constexpr (LeafOperation<A>) {
      awaiting = location;
      return LeafEndAwaiter<A>(*end.work, *fiber);
    } else {
      return TaskEndAwaiter<typename A::value_type>{
          await_transform(std::move(*end.work), location)};
    }
  }

  template <class T>
  void await_transform(Task<T>& task) = delete;  // a task is awaited once: co_await std::move(task)
};

}  // namespace runtime_detail

namespace task_detail {
template <class T>
T result_of(Task<T>& ended) {
  return runtime_detail::TaskPromiseBase::take_from(ended);
}
template <runtime_detail::LeafOperation Op>
decltype(auto) result_of(Op& ended) {
  return ended.take();
}
}  // namespace task_detail

namespace runtime_detail {

template <class T>
struct TaskPromise : TaskPromiseBase {
  TaskPromise() {}  // NOLINT(modernize-use-equals-default): the union begins empty
  TaskPromise(const TaskPromise&) = delete;
  TaskPromise& operator=(const TaskPromise&) = delete;
  ~TaskPromise() {
    if (outcome == Outcome::value) std::destroy_at(std::addressof(value));
    if (outcome == Outcome::failure) std::destroy_at(std::addressof(failure));
  }

  [[gnu::always_inline]] static void* operator new(std::size_t bytes) {
    return NewestFrame::remember<alignof(TaskPromise)>(
        frame_detail::FramePool::allocate(padded(bytes)), bytes);
  }
  [[gnu::always_inline]] Task<T> get_return_object();

  template <class U = T>
    requires std::convertible_to<U&&, T>
  void return_value(U&& result) {
    std::construct_at(std::addressof(value), std::forward<U>(result));
    outcome = Outcome::value;
  }
  void unhandled_exception() {
    // The destructor of a local may throw after co_return.
    if (outcome == Outcome::value) std::destroy_at(std::addressof(value));
    std::construct_at(std::addressof(failure), std::current_exception());
    outcome = Outcome::failure;
  }
  [[nodiscard]] bool was_canceled() const {
    return outcome == Outcome::failure && Scope::is_canceled(failure);
  }
  [[gnu::always_inline]] T take() {
    if (outcome == Outcome::failure) [[unlikely]]
      std::rethrow_exception(std::move(failure));
    return std::move(value);
  }

  enum class Outcome : std::uint8_t { none, value, failure };
  Outcome outcome = Outcome::none;
  union {
    T value;
    std::exception_ptr failure;
  };
};

template <class T>
struct TaskPromise<T&> : TaskPromiseBase {
  [[gnu::always_inline]] Task<T&> get_return_object();
  void return_value(T& result) { value = std::addressof(result); }
  void unhandled_exception() { failure = std::current_exception(); }
  [[nodiscard]] bool was_canceled() const { return failure && Scope::is_canceled(failure); }
  [[gnu::always_inline]] T& take() {
    if (failure) [[unlikely]]
      std::rethrow_exception(std::move(failure));
    return *value;
  }

  T* value = nullptr;
  std::exception_ptr failure;
};

template <>
struct TaskPromise<void> : TaskPromiseBase {
  [[gnu::always_inline]] Task<void> get_return_object();
  void return_void() const {}
  void unhandled_exception() { failure = std::current_exception(); }
  [[nodiscard]] bool was_canceled() const { return failure && Scope::is_canceled(failure); }
  [[gnu::always_inline]] void take() {
    if (failure) [[unlikely]]
      std::rethrow_exception(std::move(failure));
  }

  std::exception_ptr failure;
};

}  // namespace runtime_detail
}  // namespace coracle
