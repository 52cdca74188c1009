// Portal: lets other threads, with or without a loop, run tasks on this loop.
//
//   Store store;                                     // before the portal: calls refer to it
//   co_await with_portal([&](Portal portal) -> Task<> {
//     hand_to_other_threads(portal);
//     co_await stopping.wait();
//   });                                              // all calls have ended here
//
//   co_await portal.call([&] { return store.get(key); });      // on another loop
//   portal.call_blocking([&] { return store.get(key); });      // on a plain thread
#pragma once

#include <concepts>
#include <functional>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

#include <coracle/runtime/task.h>
#include <coracle/runtime/tasks/awaited.h>

namespace coracle {

class Portal;

namespace portal_detail {
class Door;
template <class F>
struct Call;
template <class Body>
struct Opening;
}  // namespace portal_detail

// Opens a portal into the current loop, and awaits `body(portal)`. Each call through the portal is
// a child of this task. When the body ends, the portal closes: it cancels the calls, and waits for
// them. So calls may use whatever is declared before with_portal(), and afterwards you can join the
// threads that make calls: none of them waits for this loop any more.
//   Throws     what the body throws. What a call throws goes only to its caller.
//   Canceled   cancels the body and all calls, and waits for them.
//   Requires   with GCC 12, a body that owns nothing, as for task_group().
template <class Body>
[[nodiscard]] Task<> with_portal(Body body) {
  return portal_detail::Opening<Body>::run(std::move(body));
}

// Copyable; may be used on any thread, and may outlive its loop.
class Portal {
 public:
  // A portal that is closed.
  Portal() = default;

  // Calls `function()` in a new task on the portal's loop, and awaits the task or operation that it
  // returns; it may also return a plain value, or nothing. The calls of one thread begin in their
  // order, and then run concurrently. The task's current_deadline() leaves it as much time as
  // the caller had. It has no task-local values.
  //   Returns    the result. For a reference, that is a copy, made on the portal's loop.
  //   Throws     what the function or the task throws. Error (std::errc::owner_dead) if the portal
  //              is closed, or closes before there is a result; its operation() is `begin` if the
  //              function was never called, and `finish` otherwise.
  //   Canceled   cancels the task, waits until it has ended, and throws; if the task has a result
  //              nevertheless, returns that. A call that has not begun ends at once.
  //   Borrows    what `function` refers to, until it returns. The function runs on another thread,
  //              so it must not use the objects of the caller's loop.
  //   Requires   with GCC 12, a function that owns nothing (captures by reference). In a
  //              simulation, a caller that does not crash without the portal's process. For fork(),
  //              see run.h.
  template <std::invocable F>
  [[nodiscard]] Task<typename portal_detail::Call<F>::Result> call(F function) const {
    static_assert(kSafeClosure<F>,
                  "the function of a Portal::call() must not own anything (GCC 12 would destroy it "
                  "twice): declare the value before the call and capture it by reference");
    return portal_detail::Call<F>::await(door_, std::move(function));
  }

  // The same for code that is not a task: blocks this thread until the task has ended. Nothing can
  // cancel it but the closing of the portal: to limit the time, use with_timeout() in the function.
  //   Throws     also Error (std::errc::resource_deadlock_would_occur) on the thread of the
  //              portal's own loop; so always in a simulation, which has only one thread.
  //   Requires   that neither the task nor the body of with_portal() waits for this thread: with
  //              join(), with a call_blocking() of its own, or by awaiting run_blocking().
  template <std::invocable F>
  typename portal_detail::Call<F>::Result call_blocking(F function) const {
    return portal_detail::Call<F>::block(door_, function);
  }

 private:
  friend class portal_detail::Door;

  explicit Portal(std::shared_ptr<portal_detail::Door> door) : door_(std::move(door)) {}

  std::shared_ptr<portal_detail::Door> door_;
};

// ---- Mechanism ----

namespace portal_detail {

// The subject of the Error.
inline constexpr const char* kClosed = "a call through a closed portal";

// Makes the task of a call, on the portal's loop.
using MakeTask = std::function<Task<>()>;

[[nodiscard]] Task<> open(const std::function<Task<>(Portal)>& body);
[[nodiscard]] Task<> await_call(const std::shared_ptr<Door>& door, const MakeTask& make);
void block_for_call(const std::shared_ptr<Door>& door, const MakeTask& make);

template <class Body>
struct Opening {
  static_assert(kSafeClosure<Body>,
                "the body of with_portal() must not own anything (GCC 12 would destroy it twice): "
                "declare the value before and capture it by reference");

  static Task<> run(Body body) {
    const std::function<Task<>(Portal)> erased = std::ref(body);
    co_await portal_detail::open(erased);
  }
};

template <class Returned>
struct ResultOf {
  using type = Returned;
};
template <Awaitable Returned>
struct ResultOf<Returned> {
  using type = Awaited<Returned>;
};

// The function and its result stay with the caller, who never leaves before the task has ended.
template <class F>
struct Call {
  using Returned = std::invoke_result_t<F&>;
  using Result = std::decay_t<typename ResultOf<Returned>::type>;
  using Kept = std::optional<std::conditional_t<std::is_void_v<Result>, bool, Result>>;

  static Task<> perform(F& function, Kept& result) {
    if constexpr (Awaitable<Returned> && std::is_void_v<Result>) {
      co_await function();
    } else if constexpr (Awaitable<Returned>) {
      result.emplace(co_await function());
    } else if constexpr (std::is_void_v<Result>) {
      function();
    } else {
      result.emplace(function());
    }
    co_return;
  }

  static MakeTask maker(F& function, Kept& result) {
    return [&function, &result] { return perform(function, result); };
  }

  static Task<Result> await(std::shared_ptr<Door> door, F function) {
    Kept result;
    const MakeTask make = maker(function, result);
    co_await await_call(door, make);
    if constexpr (!std::is_void_v<Result>) co_return *std::move(result);
  }

  static Result block(const std::shared_ptr<Door>& door, F& function) {
    Kept result;
    block_for_call(door, maker(function, result));
    if constexpr (!std::is_void_v<Result>) return *std::move(result);
  }
};

}  // namespace portal_detail
}  // namespace coracle
