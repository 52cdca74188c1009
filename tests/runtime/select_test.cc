#include <coracle/runtime/select.h>

#include <gtest/gtest.h>
#include <sys/select.h>

#include <array>
#include <chrono>
#include <csignal>
#include <memory>
#include <stdexcept>
#include <string>

#include <coracle/runtime/channel.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/completion.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/oneshot.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/signals.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/ticker.h>
#include <coracle/runtime/timeout.h>
#include "tests/runtime/failures.h"
#include "tests/runtime/in_simulation.h"
#include "tests/runtime/sweep.h"

namespace coracle {
namespace {

using namespace std::chrono_literals;

Task<> send_hundred(Channel<int>& channel, Duration pause) {
  for (int i = 0; i < 100; ++i) {
    if (pause > 0ms) co_await sleep_for(pause);
    co_await channel.send(i);
  }
  channel.close();
}

TEST(Select, GetsEveryValueOfTwoChannelsInOrder) {
  for (const Duration pause : {0ms, 1ms}) {
    in_simulation([pause]() -> Task<> {
      Channel<int> orders(100);
      Channel<int> refunds(0);
      std::array<int, 2> handled{};
      co_await task_group([&](TaskGroup& group) -> Task<> {
        group.spawn("orders", send_hundred, std::ref(orders), pause);
        group.spawn("refunds", send_hundred, std::ref(refunds), pause);
        for (std::array is_open{true, true}; is_open[0] || is_open[1];) {
          const auto next = co_await select(only_if(is_open[0], orders.receive()),
                                            only_if(is_open[1], refunds.receive()));
          const std::optional<int> value = std::visit(std::identity(), next);
          is_open[next.index()] = value.has_value();
          if (!value) continue;
          EXPECT_EQ(*value, handled[next.index()]++);
        }
      });
      EXPECT_EQ(handled, (std::array{100, 100}));
    });
  }
}

// A branch that is not ready must not pass its chance on to its neighbor.
TEST(Select, GivesAllReadyBranchesTheSameChance) {
  in_simulation([]() -> Task<> {
    Channel<int> silent(0);
    Channel<int> closed(0);
    closed.close();
    Channel<int> roomy(3000);
    std::array<int, 5> chosen{};
    for (int i = 0; i < 3000; ++i) {
      const auto next = co_await select(silent.receive(), silent.receive(), closed.receive(),
                                        roomy.send(i), sleep_for(0s));
      ++chosen[next.index()];
    }
    for (const std::size_t ready : {2U, 3U, 4U}) EXPECT_NEAR(chosen[ready], 1000, 100) << ready;
    EXPECT_EQ(roomy.size(), static_cast<std::size_t>(chosen[3]));
  });
}

TEST(Select, ABusyChannelDoesNotStarveATicker) {
  in_simulation([]() -> Task<> {
    Channel<int> busy(0);
    busy.close();
    Ticker ticker(1s);
    co_await sleep_for(2500ms);
    std::int64_t intervals = 0;
    for (int i = 0; i < 50; ++i) {
      const auto next = co_await select(busy.receive(), ticker.tick());
      if (next.index() == 1) intervals += std::get<1>(next);
    }
    EXPECT_EQ(intervals, 2);
  });
}

TEST(Select, ASendThatLosesKeepsItsValueForTheNextTime) {
  in_simulation([]() -> Task<> {
    Channel<std::unique_ptr<int>> out(0);
    auto sending = out.send(std::make_unique<int>(7));
    EXPECT_EQ((co_await select(sending, sleep_for(1s))).index(), 1U);
    EXPECT_FALSE(co_await try_for(1s, select(sending)));
    EXPECT_EQ(*sending.unsent(), 7);
    EXPECT_FALSE(out.try_receive());
    const auto both = co_await when_all(select(sending, sleep_for(1s)), out.receive());
    EXPECT_TRUE(std::get<0>(std::get<0>(both)));
    EXPECT_EQ(**std::get<1>(both), 7);
  });
}

TEST(Select, ADeadlineInAVariableHoldsForAWholeLoop) {
  in_simulation([]() -> Task<> {
    const TimePoint began = now();
    Ticker ticker(1s);
    auto end = sleep_for(3500ms);
    int ticks = 0;
    while ((co_await select(ticker.tick(), end)).index() == 0) ++ticks;
    EXPECT_EQ(ticks, 3);
    EXPECT_EQ(now() - began, 3500ms);
  });
}

TEST(Select, ATimeoutAroundItComesLast) {
  in_simulation([]() -> Task<> {
    Channel<int> numbers(50);
    for (int i = 0; i < 50; ++i) co_await numbers.send(i);
    int received = 0;
    while (co_await try_for(0s, select(numbers.receive(), only_if(false, sleep_for(0s)))))
      ++received;
    EXPECT_EQ(received, 50);
  });
}

// All three happen before the task runs again, and none is lost.
TEST(Select, TakesOneOfSeveralKindsOfOperationsAtATime) {
  in_simulation([]() -> Task<> {
    Event event;
    Completion<std::string> completion;
    Oneshot<int> oneshot;
    Signals signals({SIGUSR1});
    const auto any = [&] {
      return select(event.wait(), completion.wait(), oneshot.receive(), signals.next());
    };
    const auto happen = [&]() -> Task<> {
      co_await sleep_for(1s);
      event.set();
      event.reset();
      completion.complete("done");
      oneshot.sender().fail(std::make_exception_ptr(std::runtime_error("failed")));
    };
    EXPECT_EQ(std::get<0>(co_await when_all(any(), happen())).index(), 0U);
    EXPECT_EQ(std::get<1>(co_await select(signals.next(), completion.wait())), "done");
    EXPECT_EQ(co_await error_of(select(event.wait(), oneshot.receive())), "failed");
  });
}

TEST(Select, WaitsForASignal) {
  run([]() -> Task<> {
    Signals signals({SIGUSR1});
    std::raise(SIGUSR1);
    EXPECT_EQ(std::get<1>(co_await select(sleep_for(1h), signals.next())), SIGUSR1);
  }());
}

TEST(Select, ALoopOfReadyBranchesNoticesItsCancellation) {
  in_simulation([]() -> Task<> {
    Channel<int> closed(0);
    closed.close();
    int rounds = 0;
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.cancel();
      for (; rounds < 1000; ++rounds) co_await select(closed.receive(), sleep_for(1s));
    });
    EXPECT_LT(rounds, 1000);
  });
}

Task<> choose_on_both_sides() {
  Channel<std::string> left(0);
  Channel<std::string> right(1);
  Ticker ticker(1h);
  const std::string word(100, 'x');
  const auto send = [&]() -> Task<> {
    for (int i = 0; i < 4; ++i) co_await select(left.send(word), right.send(word), sleep_for(1h));
  };
  const auto receive = [&]() -> Task<> {
    for (int i = 0; i < 4; ++i) co_await select(left.receive(), right.receive(), ticker.tick());
  };
  co_await when_all(receive(), send());
}

TEST(Select, CanBeCanceledAndCrashAnywhere) {
  EXPECT_GT(sweep::cancel_everywhere(choose_on_both_sides), 3);
  EXPECT_GT(sweep::crash_everywhere(choose_on_both_sides), 3);
  sweep::crash_while_canceling_everywhere(choose_on_both_sides);
}

TEST(Select, LeavesTheFunctionOfPosixAlone) {
  using ::select;
  using coracle::select;
  timeval no_time{};
  EXPECT_EQ(select(0, nullptr, nullptr, nullptr, &no_time), 0);
}

TEST(SelectDeathTest, RefusesASendThatWasChosenBefore) {
  const auto twice = []() -> Task<> {
    Channel<std::string> out(2);
    auto sending = out.send("once");
    for (int i = 0; i < 2; ++i) co_await select(sending);
  };
  EXPECT_DEATH(in_simulation(twice), "must not have been chosen before");
}

}  // namespace
}  // namespace coracle
