// The type that awaiting something returns. Used by the scopes and combinators, which take any
// awaitable.
#pragma once

#include <concepts>
#include <type_traits>
#include <utility>
#include <variant>

#include <coracle/runtime/task.h>

namespace coracle {

// A task, or an operation such as a read: anything that a Task can co_await.
template <class T>
inline constexpr bool kIsTask = false;
template <class T>
inline constexpr bool kIsTask<Task<T>> = true;
template <class A>
concept Awaitable = kIsTask<A> || runtime_detail::LeafOperation<A>;

// An awaitable, or a function that makes one: what with_timeout() and similar functions take.
template <class W>
concept Work = Awaitable<W> || (std::invocable<W&> && Awaitable<std::invoke_result_t<W&>>);

namespace runtime_detail {

template <class A>
struct AwaitedResult {
  using type = decltype(std::declval<A&>().take());
};

}  // namespace runtime_detail
template <class Make>
  requires std::invocable<Make&>
struct runtime_detail::AwaitedResult<Make>
    : runtime_detail::AwaitedResult<std::invoke_result_t<Make&>> {};

namespace runtime_detail {
template <class T>
struct AwaitedResult<Task<T>> {
  using type = T;
};

}  // namespace runtime_detail

// The type of `co_await a`, or of `co_await a()`.
template <Work A>
using Awaited = typename runtime_detail::AwaitedResult<A>::type;

// The same, but with a value type instead of void, so that a tuple or an optional can hold it.
template <Work A>
using AwaitedValue =
    std::conditional_t<std::is_void_v<Awaited<A>>, std::monostate, std::decay_t<Awaited<A>>>;

// Returns    what to await for `work`, which must live until then.
template <Awaitable A>
A&& begin_work(A& work) {
  return std::move(work);
}
template <std::invocable Make>
auto begin_work(Make& work) {
  static_assert(kSafeClosure<Make>,
                "a function that is written inside a co_await must not own anything (GCC 12 would "
                "destroy it twice): declare the value before, and capture it by reference");
  return work();
}

}  // namespace coracle
