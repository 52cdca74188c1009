// when_all and race: several awaits at once, and no result is lost.
#include <coracle/runtime/combinators.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <tuple>
#include <variant>
#include <vector>

#include <coracle/runtime/channel.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/retry.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/timeout.h>
#include "tests/runtime/failures.h"
#include "tests/runtime/in_simulation.h"
#include "tests/runtime/run/logged_run.h"
#include "tests/runtime/sweep.h"

namespace coracle {
namespace {

using namespace std::chrono_literals;

Task<int> give_after(int turns, int value) {
  for (int turn = 0; turn < turns; ++turn) co_await yield();
  co_return value;
}
Task<std::unique_ptr<int>> own_after(int turns, int value) {
  for (int turn = 0; turn < turns; ++turn) co_await yield();
  co_return std::make_unique<int>(value);
}
Task<int> count_cancel(int& canceled) {
  try {
    co_await sleep_for(1h);
  } catch (const Canceled&) {
    ++canceled;
    throw;
  }
  co_return -1;
}
Task<> nothing_after(int turns) {
  for (int turn = 0; turn < turns; ++turn) co_await yield();
}
// Continues although it is canceled, and returns a result.
Task<int> finish_in_spite_of_cancel(int value) {
  try {
    co_await sleep_for(1h);
  } catch (const Canceled&) {
  }
  co_return value;
}

TEST(WhenAll, GivesAllResultsInOrder) {
  const auto main = []() -> Task<> {
    const auto results = co_await when_all(give_after(5, 1), own_after(1, 2), nothing_after(3),
                                           sleep_for(1ms), give_after(0, 3));
    EXPECT_EQ(std::get<0>(results), 1);
    EXPECT_EQ(*std::get<1>(results), 2);
    static_assert(std::is_same_v<std::monostate, std::decay_t<decltype(std::get<2>(results))>>);
    static_assert(std::is_same_v<std::monostate, std::decay_t<decltype(std::get<3>(results))>>);
    EXPECT_EQ(std::get<4>(results), 3);
    const std::tuple<> none = co_await when_all();
    static_cast<void>(none);
  };
  run(main());
}

TEST(WhenAll, RunsItsBranchesAtOnce) {
  const auto main = []() -> Task<> {
    Event left;
    Event right;
    const auto meet = [](Event& mine, Event& theirs) -> Task<> {
      mine.set();
      co_await theirs.wait();
    };
    co_await when_all(meet(left, right), meet(right, left));
  };
  run(main());
}

TEST(WhenAll, AFailureCancelsTheOthersAndPasses) {
  const auto main = []() -> Task<> {
    int canceled = 0;
    const std::string error = co_await error_of(
        when_all(count_cancel(canceled), fail_after<int>(2, "branch"), count_cancel(canceled)));
    EXPECT_EQ(error, "branch");
    EXPECT_EQ(canceled, 2);
  };
  EXPECT_TRUE(logged_run(main()).empty());
}

TEST(WhenAll, ASecondFailureIsLogged) {
  const auto main = []() -> Task<> {
    const std::string error =
        co_await error_of(when_all(fail_after<int>(1, "one"), fail_after<int>(1, "two")));
    EXPECT_EQ(error, "one");
  };
  EXPECT_EQ(logged_run(main()).size(), 1U);
}

TEST(WhenAll, CanceledIsHandedDownAndThenThrown) {
  const auto main = []() -> Task<> {
    int canceled = 0;
    const auto both =
        co_await try_for(1ms, when_all(count_cancel(canceled), count_cancel(canceled)));
    EXPECT_FALSE(both.has_value());
    EXPECT_EQ(canceled, 2);
  };
  run(main());
}

TEST(WhenAll, ResultsThatAreCompleteBeatACancellation) {
  const auto main = []() -> Task<> {
    const auto both =
        co_await try_for(1ms, when_all(finish_in_spite_of_cancel(1), finish_in_spite_of_cancel(2)));
    EXPECT_EQ(both, std::optional(std::tuple(1, 2)));
  };
  run(main());
}

TEST(WhenAll, TakesAVector) {
  const auto main = []() -> Task<> {
    std::vector<Task<std::unique_ptr<int>>> tasks;
    for (int i = 0; i < 5; ++i) tasks.push_back(own_after(5 - i, i));
    const auto results = co_await when_all(std::move(tasks));
    EXPECT_EQ(results.size(), 5U);
    for (std::size_t i = 0; i < results.size(); ++i) EXPECT_EQ(*results[i], static_cast<int>(i));
    std::vector<Task<>> none;
    const auto nothing = co_await when_all(std::move(none));
    EXPECT_TRUE(nothing.empty());
  };
  run(main());
}

Task<int> count_running(int& running, int& most, int value) {
  most = std::max(most, ++running);
  for (int turn = 0; turn <= value % 3; ++turn) co_await yield();
  --running;
  co_return value;
}

TEST(WhenAll, RunsNoMoreAtOnceThanAllowed) {
  const auto main = []() -> Task<> {
    for (const int at_once : {1, 3, 100}) {
      int running = 0;
      int most = 0;
      std::vector<Task<int>> tasks;
      for (int i = 0; i < 20; ++i) tasks.push_back(count_running(running, most, i));
      const auto results = co_await when_all(std::move(tasks), static_cast<std::size_t>(at_once));
      EXPECT_EQ(most, std::min(at_once, 20));
      EXPECT_EQ(results.size(), 20U);
      for (int i = 0; i < 20; ++i) EXPECT_EQ(results[static_cast<std::size_t>(i)], i);
    }
  };
  run(main());
}

TEST(WhenAll, AFailureKeepsTheRestFromStarting) {
  const auto main = []() -> Task<> {
    int running = 0;
    int most = 0;
    std::vector<Task<int>> tasks;
    tasks.push_back(give_after(1, 1));
    tasks.push_back(fail_after<int>(2, "branch"));
    for (int i = 0; i < 5; ++i) tasks.push_back(count_running(running, most, i));
    const std::string error = co_await error_of(when_all(std::move(tasks), 1));
    EXPECT_EQ(error, "branch");
    EXPECT_EQ(most, 0);
  };
  run(main());
}

TEST(Race, TakesAVector) {
  const auto main = []() -> Task<> {
    int canceled = 0;
    std::vector<Task<int>> tasks;
    tasks.push_back(count_cancel(canceled));
    tasks.push_back(give_after(3, 7));
    tasks.push_back(count_cancel(canceled));
    const auto result = co_await when_any(std::move(tasks));
    EXPECT_EQ(result.index, 1U);
    EXPECT_EQ(result.results[1], 7);
    EXPECT_FALSE(result.results[0].has_value());
    EXPECT_EQ(canceled, 2);
  };
  run(main());
}

TEST(Retry, TriesAgainAfterAnErrorOnly) {
  const auto main = []() -> Task<> {
    int attempts = 0;
    const auto third_time_lucky = [&]() -> Task<int> {
      if (++attempts < 3) throw Error(ECONNREFUSED, "connect", "somewhere");
      co_return attempts;
    };
    const int result = co_await retry(5, 1ms, third_time_lucky);
    EXPECT_EQ(result, 3);

    attempts = -10;
    const std::string error = co_await error_of(retry(4, 1ms, third_time_lucky));
    EXPECT_EQ(error, "connect somewhere: Connection refused");
    EXPECT_EQ(attempts, -6);

    const auto bug = [&]() -> Task<> {
      ++attempts;
      throw std::runtime_error("a bug");
      co_return;
    };
    const std::string passed_on = co_await error_of(retry(4, 1ms, bug));
    EXPECT_EQ(passed_on, "a bug");
    EXPECT_EQ(attempts, -5);
  };
  run(main());
}

TEST(Retry, PausesBetweenItsAttemptsAndNotAfterTheLast) {
  in_simulation([]() -> Task<> {
    const TimePoint begin = now();
    const auto refused = []() -> Task<> {
      throw Error(ECONNREFUSED, "connect", "somewhere");
      co_return;
    };
    const std::string error = co_await error_of(retry(3, 10s, refused));
    EXPECT_EQ(error, "connect somewhere: Connection refused");
    EXPECT_EQ(now() - begin, 20s);
  });
}

TEST(Race, GivesTheFirstAndCancelsTheOthers) {
  const auto main = []() -> Task<> {
    int canceled = 0;
    const auto first =
        co_await when_any(count_cancel(canceled), give_after(3, 7), count_cancel(canceled));
    EXPECT_EQ(first.index, 1U);
    EXPECT_EQ(std::get<1>(first.results), std::optional(7));
    EXPECT_FALSE(std::get<0>(first.results).has_value());
    EXPECT_FALSE(std::get<2>(first.results).has_value());
    EXPECT_EQ(canceled, 2);
  };
  run(main());
}

TEST(Race, TakesOperationsAndTasksWithoutAResult) {
  const auto main = []() -> Task<> {
    const auto first = co_await when_any(sleep_for(1h), nothing_after(2), sleep_for(2h));
    EXPECT_EQ(first.index, 1U);
    EXPECT_TRUE(std::get<1>(first.results).has_value());
  };
  run(main());
}

TEST(Race, MoveOnlyResults) {
  const auto main = []() -> Task<> {
    const auto first = co_await when_any(own_after(9, 1), own_after(1, 2));
    EXPECT_EQ(first.index, 1U);
    EXPECT_EQ(**std::get<1>(first.results), 2);
  };
  run(main());
}

// Both events are set at once: neither result may be lost.
TEST(Race, TwoThatFinishInOnePassAreBothGiven) {
  const auto main = []() -> Task<> {
    Event event;
    const auto wait_and_give = [](Event& awaited, int value) -> Task<int> {
      co_await awaited.wait();
      co_return value;
    };
    co_await task_group([&](TaskGroup& group) -> Task<> {
      const auto set_later = [](Event& set) -> Task<> {
        co_await yield();
        co_await yield();
        set.set();
      };
      group.spawn("setter", set_later, std::ref(event));
      const auto both = co_await when_any(wait_and_give(event, 1), wait_and_give(event, 2));
      EXPECT_EQ(both.index, 0U);
      EXPECT_EQ(both.results, std::tuple(std::optional(1), std::optional(2)));
    });
  };
  run(main());
}

TEST(Race, ALoserThatFinishesAllTheSameIsGiven) {
  const auto main = []() -> Task<> {
    const auto both = co_await when_any(finish_in_spite_of_cancel(1), give_after(1, 2));
    EXPECT_EQ(both.index, 1U);
    EXPECT_EQ(both.results, std::tuple(std::optional(1), std::optional(2)));
  };
  run(main());
}

TEST(Race, AFailureBeforeAnyResultPasses) {
  const auto main = []() -> Task<> {
    int canceled = 0;
    const std::string error =
        co_await error_of(when_any(count_cancel(canceled), fail_after<int>(1, "branch")));
    EXPECT_EQ(error, "branch");
    EXPECT_EQ(canceled, 1);
  };
  run(main());
}

// The value has left the channel: to throw now would lose it. It does not matter which came first.
TEST(Race, AValueIsNotLostToAFailureInTheSameTurn) {
  const auto fail_after_event = [](Event& awaited) -> Task<> {
    co_await awaited.wait();
    throw Error(ECONNRESET, "read", "a peer");
  };
  for (const bool value_first : {true, false}) {
    const auto main = [&]() -> Task<> {
      Channel<int> values(1);
      Event failing;
      co_await task_group([&](TaskGroup& group) -> Task<> {
        group.spawn("both", [&]() -> Task<> {
          co_await yield();
          if (!value_first) failing.set();
          EXPECT_TRUE(values.try_send(5));
          if (value_first) failing.set();
        });
        const auto first = co_await when_any(values.receive(), fail_after_event(failing));
        EXPECT_EQ(first.index, 0U);
        EXPECT_EQ(std::get<0>(first.results), std::optional(std::optional(5)));
      });
    };
    const std::vector<std::string> logged = logged_run(main());
    EXPECT_EQ(logged.size(), 1U);
    EXPECT_NE(logged.at(0).find("branch_failed"), std::string::npos) << logged.at(0);
  }
}

TEST(Race, OfChannelsTakesOnlyOneValue) {
  run([]() -> Task<> {
    Channel<int> orders(50);
    Channel<int> refunds(50);
    std::size_t handled = 0;
    const auto fill = [&] { EXPECT_TRUE(orders.try_send(1) && refunds.try_send(2)); };
    const auto take_all = [&]() -> Task<> {
      while (handled < 100) {
        const auto next = co_await when_any(orders.receive(), refunds.receive(), sleep_for(1h));
        EXPECT_NE(std::get<0>(next.results).has_value(), std::get<1>(next.results).has_value());
        std::vector<decltype(orders.receive())> both;
        both.push_back(orders.receive());
        both.push_back(refunds.receive());
        const auto other = co_await when_any(std::move(both));
        EXPECT_EQ(other.results[other.index].value(), static_cast<int>(other.index) + 1);
        EXPECT_FALSE(other.results[1 - other.index].has_value());
        handled += 2;
      }
    };
    const auto fill_later = [&]() -> Task<> {
      for (int round = 0; round < 25; ++round) {
        co_await sleep_for(1us);
        fill();
      }
    };
    for (int round = 0; round < 25; ++round) fill();
    co_await when_all(take_all(), fill_later());
    EXPECT_EQ(orders.size() + refunds.size(), 0U);
  }());
}

// It does what g++ does with an operand that is not needed: see tests/compiler/evaluation_test.cc.
TEST(NeedlessOperandDeathTest, IsNotAwaitedUnnoticed) {
  const auto main = []() -> Task<> {
    Channel<int> jobs(1);
    auto send = jobs.send(1);
    static_cast<void>(runtime_detail::LeafAwaiter(send, Fiber::running()).await_ready());
    co_return;
  };
  EXPECT_DEATH(run(main()), "not needed must not be awaited");
}

TEST(NeedlessOperand, IsNotSuspectedWhenAnotherOperandThrows) {
  run([]() -> Task<> {
    Channel<int> jobs(1);
    const auto add = [](bool a, int b, int c) { return int{a} + b + c; };
    const auto sum = [&]() -> Task<int> {
      co_return add(co_await jobs.send(1), co_await give_after(1, 1),
                    co_await fail_after<int>(1, "operand"));
    };
    const std::string error = co_await error_of(sum());
    EXPECT_NE(error.find("operand"), std::string::npos);
  }());
}

TEST(Race, ABugPassesInSpiteOfAResult) {
  const auto main = []() -> Task<> {
    const auto fail_when_stopped = []() -> Task<int> {
      co_await fail_when_canceled();
      co_return 0;
    };
    const std::string error = co_await error_of(when_any(give_after(1, 1), fail_when_stopped()));
    EXPECT_EQ(error, "while stopping");
  };
  run(main());
}

TEST(Race, CanceledIsHandedDownAndThenThrown) {
  const auto main = []() -> Task<> {
    int canceled = 0;
    const auto none =
        co_await try_for(1ms, when_any(count_cancel(canceled), count_cancel(canceled)));
    EXPECT_FALSE(none.has_value());
    EXPECT_EQ(canceled, 2);
  };
  run(main());
}

// The winner finished before the cancellation took effect, so its result is not lost.
TEST(Race, AResultBeatsACancellationThatComesLater) {
  const auto main = []() -> Task<> {
    int canceled = 0;
    const auto late =
        co_await try_for(1ms, when_any(finish_in_spite_of_cancel(1), count_cancel(canceled)));
    EXPECT_TRUE(late.has_value());
    EXPECT_EQ(late->index, 0U);
    EXPECT_EQ(canceled, 1);
  };
  run(main());
}

// --- Everywhere ---------------------------------------------------------------------------------

Task<> combine() {
  const auto all = co_await when_all(give_after(2, 1), own_after(1, 2), sleep_for(1ms));
  EXPECT_EQ(*std::get<1>(all), 2);
  std::vector<Task<int>> tasks;
  for (int i = 0; i < 4; ++i) tasks.push_back(give_after(1, i));
  const auto two_at_once = co_await when_all(std::move(tasks), 2);
  EXPECT_EQ(two_at_once.back(), 3);
  int canceled = 0;
  const auto first = co_await when_any(count_cancel(canceled), give_after(2, 1),
                                       when_all(count_cancel(canceled), sleep_for(1h)));
  EXPECT_EQ(first.index, 1U);
}

TEST(Combinators, SurviveCancellationAndCrashAnywhere) {
  sweep::cancel_everywhere(combine);
  sweep::crash_everywhere(combine);
  sweep::crash_while_canceling_everywhere(combine);
}

}  // namespace
}  // namespace coracle
