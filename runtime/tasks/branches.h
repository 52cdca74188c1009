// Runs the branches of when_all() and when_any(). Internal to combinators.h.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include <coracle/runtime/check.h>
#include <coracle/runtime/select.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/tasks/awaited.h>

namespace coracle {

template <class T>
struct WhenAnyOfManyResult;
template <class... T>
struct WhenAnyResult;

namespace combinator_detail {

// Throws the first failure of a branch; Canceled if the outcome is not complete without those
// that were canceled.
void finish_branches(TaskGroup& group, bool complete);
// The same for when_any(). If there is a winner, an Error of another branch is logged.
void finish_race(TaskGroup& group, bool has_winner);

// The root of a branch's fiber. It is compiled once for each pair of types, so `AtEnd` is one of
// the structs below: a lambda would be another type in each call of when_all() or when_any().
template <Awaitable A, class AtEnd>
struct Branch {
  static runtime_detail::SpawnedTask run(
      const runtime_detail::SpawnPlace& /*place: for the promise*/, A* awaitable,
      std::optional<AwaitedValue<A>>* result, AtEnd at_end) {
    const bool has_result = co_await task_detail::EndOf(*awaitable);
    if (!has_result) co_return Fiber::running().end_canceled();
    if constexpr (std::is_void_v<Awaited<A>>) {
      task_detail::result_of(*awaitable);
      result->emplace();
    } else {
      result->emplace(task_detail::result_of(*awaitable));
    }
    at_end();
  }
};

template <Awaitable A, class AtEnd>
void adopt_branch(TaskGroup& group, A& awaitable, std::optional<AwaitedValue<A>>& result,
                  AtEnd at_end) {
  group.adopt(Branch<A, AtEnd>::run({group, group.opener().name()}, &awaitable, &result, at_end));
}

struct DoNothing {
  void operator()() const {}
};

// The first branch that finishes wins, and cancels the others.
struct ClaimWin {
  TaskGroup& group;
  std::optional<std::size_t>& winner;
  std::size_t index;

  void operator()() const {
    if (winner) return;
    winner = index;
    group.cancel();
  }
};

// Starts the next branch of a vector; when that has finished, the one after it, and so on.
template <Awaitable A>
struct StartNext {
  TaskGroup& group;
  std::vector<A>& awaitables;
  std::vector<std::optional<AwaitedValue<A>>>& results;
  std::size_t& next;

  void operator()() const {
    if (next == awaitables.size()) return;
    const std::size_t i = next++;
    adopt_branch(group, awaitables[i], results[i], *this);
  }
};

template <class Results, std::size_t... I, class... A>
bool adopt_all(std::index_sequence<I...>, TaskGroup& group, Results& results, A&... awaitables) {
  (adopt_branch(group, awaitables, std::get<I>(results), DoNothing()), ...);
  return true;
}

template <class Result, std::size_t... I, class... A>
void adopt_racers(std::index_sequence<I...>, TaskGroup& group, Result& result,
                  std::optional<std::size_t>& winner, A&... awaitables) {
  (adopt_branch(group, awaitables, std::get<I>(result.results), ClaimWin{group, winner, I}), ...);
}

template <class Result, std::size_t... I, class... A>
void take_chosen(std::index_sequence<I...>, Result& result, A&... operations) {
  const auto take = [](auto& place, auto branch) { place.emplace(branch.take()); };
  ((I == result.index ? take(std::get<I>(result.results), select_detail::Branch<A&>(operations))
                      : void()),
   ...);
}

// Awaitables of any types.
template <Awaitable... A>
struct Several {
  static Task<std::tuple<AwaitedValue<A>...>> finish_all(A... awaitables) {
    std::tuple<std::optional<AwaitedValue<A>>...> results;
    TaskGroup group;
    adopt_all(std::index_sequence_for<A...>(), group, results, awaitables...);
    co_await group.join();
    const bool complete =
        std::apply([](const auto&... result) { return (result.has_value() && ...); }, results);
    finish_branches(group, complete);
    co_return std::apply(
        [](auto&... result) { return std::tuple<AwaitedValue<A>...>(std::move(*result)...); },
        results);
  }

  static Task<WhenAnyResult<AwaitedValue<A>...>> race(A... awaitables) {
    WhenAnyResult<AwaitedValue<A>...> result;
    std::optional<std::size_t> winner;
    TaskGroup group;
    adopt_racers(std::index_sequence_for<A...>(), group, result, winner, awaitables...);
    co_await group.join();
    finish_race(group, winner.has_value());
    result.index = *winner;
    co_return result;
  }

  static Task<WhenAnyResult<AwaitedValue<A>...>> choose(A... operations) {
    std::size_t index = 0;
    std::array<select_detail::Slot, sizeof...(A)> slots{
        select_detail::Branch<A&>(operations).slot(index++)...};
    WhenAnyResult<AwaitedValue<A>...> result;
    result.index = co_await select_detail::ChoiceOfSlots(slots);
    take_chosen(std::index_sequence_for<A...>(), result, operations...);
    co_return result;
  }
};

// Any number of awaitables of one type.
template <Awaitable A>
struct Many {
  static Task<std::vector<AwaitedValue<A>>> finish_all(std::vector<A> awaitables,
                                                       std::size_t at_once) {
    CORACLE_CHECK(at_once > 0, "when_all() must be allowed to run something");
    std::vector<std::optional<AwaitedValue<A>>> results(awaitables.size());
    std::size_t next = 0;
    TaskGroup group;
    const StartNext<A> start_next{group, awaitables, results, next};
    for (std::size_t i = 0; i < std::min(at_once, awaitables.size()); ++i) start_next();
    co_await group.join();
    const bool complete =
        std::ranges::all_of(results, [](const auto& result) { return result.has_value(); });
    finish_branches(group, complete);
    std::vector<AwaitedValue<A>> values;
    values.reserve(results.size());
    for (std::optional<AwaitedValue<A>>& result : results) values.push_back(*std::move(result));
    co_return values;
  }

  static Task<WhenAnyOfManyResult<AwaitedValue<A>>> race(std::vector<A> awaitables) {
    WhenAnyOfManyResult<AwaitedValue<A>> result;
    result.results.resize(awaitables.size());
    std::optional<std::size_t> winner;
    TaskGroup group;
    for (std::size_t i = 0; i < awaitables.size(); ++i) {
      adopt_branch(group, awaitables[i], result.results[i], ClaimWin{group, winner, i});
    }
    co_await group.join();
    finish_race(group, winner.has_value());
    result.index = *winner;
    co_return result;
  }

  static Task<WhenAnyOfManyResult<AwaitedValue<A>>> choose(std::vector<A> operations) {
    using Chosen = select_detail::Branch<A&>;
    std::vector<select_detail::Slot> slots;
    slots.reserve(operations.size());
    for (A& operation : operations) slots.push_back(Chosen(operation).slot(slots.size()));
    WhenAnyOfManyResult<AwaitedValue<A>> result;
    result.results.resize(operations.size());
    result.index = co_await select_detail::ChoiceOfSlots(slots);
    result.results[result.index].emplace(Chosen(operations[result.index]).take());
    co_return result;
  }
};

}  // namespace combinator_detail

}  // namespace coracle
