// Awaiting several tasks or operations at once. Each task runs in a child fiber of the caller.
#pragma once

#include <cstddef>
#include <limits>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include <coracle/runtime/task_group.h>
#include <coracle/runtime/tasks/awaited.h>
#include <coracle/runtime/tasks/branches.h>

namespace coracle {

// What when_any() returns for a vector.
template <class T>
struct WhenAnyOfManyResult {
  // The branch that finished first, counted from 0.
  std::size_t index = 0;
  // The results of all branches that finished before they were canceled: at least that of `index`.
  std::vector<std::optional<T>> results;
};

// What when_any() returns.
template <class... T>
struct WhenAnyResult {
  WhenAnyResult() = default;

  // The branch that finished first, counted from 0.
  std::size_t index = 0;
  // The results of all branches that finished before they were canceled: at least that of `index`.
  // So no received value is lost.
  std::tuple<std::optional<T>...> results;
};

// Runs all of them at the same time and waits until all have finished.
//   Returns    their results in order, in a tuple; std::monostate for one without a result.
//   Throws     the first exception, after the other branches were canceled and have ended.
//   Canceled   cancels all branches, waits for them, and throws. The results of branches that had
//              finished are lost.
template <Awaitable... A>
[[nodiscard]] Task<std::tuple<AwaitedValue<A>...>> when_all(A... awaitables) {
  return combinator_detail::Several<A...>::finish_all(std::move(awaitables)...);
}

// Runs all of them at the same time until the first has finished, then cancels the others and waits
// for them. If select() (select.h) takes all of them, as it does the operations of channels, this
// works like select(): exactly one takes effect. Otherwise several may finish, so look at all
// `results` that matter, and not only at `index`.
//   Returns    which one was first, and the results of all that finished before they were canceled.
//   Throws     the first exception, if no branch has finished. If one has, an Error of another one
//              is logged instead, so that no result is lost; any other exception is still thrown.
//   Canceled   cancels all branches, waits for them, and throws if none had finished.
template <Awaitable... A>
  requires(sizeof...(A) > 0)
[[nodiscard]] Task<WhenAnyResult<AwaitedValue<A>...>> when_any(A... awaitables) {
  if constexpr ((Selectable<A> && ...)) {
    return combinator_detail::Several<A...>::choose(std::move(awaitables)...);
  } else {
    return combinator_detail::Several<A...>::race(std::move(awaitables)...);
  }
}

// The same for any number of awaitables of one type: `std::vector<Task<int>>`. At most `at_once` of
// them run at a time; the next one starts when one has finished.
//   Returns    their results in order; std::monostate for each without a result.
//   Throws, Canceled   as above.
//   Requires   that `at_once` is not 0.
template <Awaitable A>
[[nodiscard]] Task<std::vector<AwaitedValue<A>>> when_all(
    std::vector<A> awaitables, std::size_t at_once = std::numeric_limits<std::size_t>::max()) {
  return combinator_detail::Many<A>::finish_all(std::move(awaitables), at_once);
}

//   Requires   one awaitable or more.
template <Awaitable A>
[[nodiscard]] Task<WhenAnyOfManyResult<AwaitedValue<A>>> when_any(std::vector<A> awaitables) {
  CORACLE_CHECK(!awaitables.empty(), "a race must have a participant");
  if constexpr (Selectable<A>) {
    return combinator_detail::Many<A>::choose(std::move(awaitables));
  } else {
    return combinator_detail::Many<A>::race(std::move(awaitables));
  }
}

}  // namespace coracle
