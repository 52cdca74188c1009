// How long input and timers wait for tasks that compute, on a clock that only their work moves.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <coracle/runtime/channel.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/run/driver.h>
#include <coracle/runtime/semaphore.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/timeout.h>
#include "tests/runtime/standing_clock.h"

namespace coracle {

using runtime_detail::TimeSlice;
using runtime_detail::YieldPoint;

namespace {

using namespace std::chrono_literals;

// A loop in which computing takes time, and input arrives at `input_at`.
struct ComputingLoop {
  void run(Task<> main) {
    auto clock = std::make_unique<StandingClock>(time);
    clock->tick = 4ms;
    clock->on_poll = [this](TimePoint earliest, bool may_wait) {
      if (may_wait) time = std::max(time, std::min(earliest, input_at).time_since_epoch());
      for (int i = 0; i < idle_callbacks; ++i) Loop::current().run_ready();
      if (TimePoint(time) < input_at) return;
      input_at = kNever;
      if (work_of_reading > 0ms) static_cast<void>(Loop::current().work_began());
      time += work_of_reading;
      input.set();
      Loop::current().run_ready();
    };
    LoopDriver driver(std::move(clock), /*seed=*/1, {});
    driver.start(std::move(main));
    while (driver.step()) {
    }
    driver.finish();
  }

  // Like a server of RPC, it needs several tasks for each request.
  Task<Duration> longest_wait_of_input(Duration pause) {
    Duration longest{};
    for (int i = 0; i < 50; ++i) {
      const TimePoint arrives = input_at = now() + pause + i * 37us;
      co_await input.wait();
      input.reset();
      time += work_of_request;
      co_await task_group([](TaskGroup& group) -> Task<> {
        group.spawn("call", []() -> Task<> { co_return; });
        co_return;
      });
      longest = std::max(longest, now() - arrives);
    }
    co_return longest;
  }

  static Task<Duration> longest_wait_of_timer(Duration pause) {
    Duration longest{};
    for (int i = 0; i < 50; ++i) {
      const TimePoint due = now() + pause + i * 37us;
      co_await sleep_until(due);
      longest = std::max(longest, now() - due);
    }
    co_return longest;
  }

  // Returns    the longest wait of input or of a timer, while `count` tasks run `work`.
  Duration longest_wait_beside(int count, const std::function<Task<>()>& work) {
    Duration longest{};
    const auto main = [&]() -> Task<> {
      co_await task_group([&](TaskGroup& group) -> Task<> {
        group.spawn("start", [&]() -> Task<> {
          for (int i = 0; i < count; ++i) group.spawn("work", work);
          co_return;
        });
        co_await sleep_for(1s);  // each has had its first turn
        const Duration of_input = co_await longest_wait_of_input(3ms);
        const Duration of_timer = co_await longest_wait_of_timer(3ms);
        longest = std::max(of_input, of_timer);
        is_measured = true;
        group.cancel();
      });
    };
    run(main());
    return longest;
  }

  Duration time = 1h;
  TimePoint input_at = kNever;
  Event input;
  bool is_measured = false;
  Duration work_of_request{};
  Duration work_of_reading{};
  int idle_callbacks = 0;  // in each poll; they wake nobody
};

TEST(TimeSlice, BoundsTheWaitBesideTasksThatYield) {
  for (const Duration step : {5000us, 700us, 200us, 20us, 1us}) {
    for (const int count : {1, 3, 50}) {
      ComputingLoop loop;
      const Duration longest = loop.longest_wait_beside(count, [&]() -> Task<> {
        for (;;) {
          loop.time += step;
          co_await yield();
        }
      });
      EXPECT_LE(longest, 1300us + step) << count << " tasks, steps of " << step / 1us << " us";
    }
  }
}

TEST(TimeSlice, AProducerThatComputesLetsItsWriterRun) {
  ComputingLoop loop;
  int produced = 0;
  int when_written = 0;
  const auto main = [&]() -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("write", [&]() -> Task<> {
        when_written = produced;
        co_return;
      });
      while (++produced < 200) {
        loop.time += 5ms;
        co_await YieldPoint();
      }
    });
  };
  loop.run(main());
  EXPECT_EQ(when_written, 1);
}

TEST(TimeSlice, AYieldPointNoticesCancellationAsOtherReadyResultsDo) {
  for (const bool is_canceled_before : {false, true}) {
    ComputingLoop loop;
    int steps = 0;
    const auto main = [&]() -> Task<> {
      co_await task_group([&](TaskGroup& group) -> Task<> {
        if (is_canceled_before) group.cancel();
        co_await try_for(12ms, [&]() -> Task<> {
          for (; steps < 1000; ++steps) {
            loop.time += 5ms;
            co_await YieldPoint();
          }
        });
      });
    };
    loop.run(main());
    EXPECT_EQ(steps, is_canceled_before ? 128 : 3);
  }
}

TEST(TimeSlice, BoundsTheWaitBesideTasksWhoseAwaitsNeverSuspend) {
  for (const Duration step : {5000us, 200us, 20us}) {
    for (const int count : {1, 20}) {
      ComputingLoop loop;
      Semaphore plenty(1000);
      const Duration longest = loop.longest_wait_beside(count, [&]() -> Task<> {
        for (;;) {
          const Semaphore::Permit permit = co_await plenty.acquire();
          loop.time += step;
        }
      });
      EXPECT_LE(longest, 1300us + step) << count << " tasks, steps of " << step / 1us << " us";
    }
  }
}

TEST(TimeSlice, DoesNotPutSlowRequestsBehindAllBusyTasks) {
  for (const bool yields : {true, false}) {
    ComputingLoop loop;
    Semaphore plenty(1000);
    loop.work_of_request = 700us;
    const Duration longest = loop.longest_wait_beside(50, [&]() -> Task<> {
      for (;;) {
        const Semaphore::Permit permit = co_await plenty.acquire();
        loop.time += 2ms;
        if (yields) co_await yield();
      }
    });
    EXPECT_LE(longest, 10ms);
  }
}

// The next request is always there before the task of the connection asks for it.
TEST(TimeSlice, DoesNotTakeAReaderThatNeverWaitsForABusyTask) {
  ComputingLoop loop;
  Semaphore plenty(1);
  Duration longest{};
  bool is_first = true;
  const auto serve = [&]() -> Task<> {
    co_await sleep_for(1s);
    for (int i = 0; i < 40; ++i) {
      const TimePoint began = now();
      Loop::current().took_input();
      loop.time += 700us;
      const Semaphore::Permit permit = co_await plenty.acquire();
      longest = std::max(longest, now() - began);
    }
  };
  loop.longest_wait_beside(50, [&]() -> Task<> {
    if (std::exchange(is_first, false)) co_await serve();
    for (;;) {
      loop.time += 2ms;
      co_await yield();
    }
  });
  EXPECT_GT(longest, 0ms);
  EXPECT_LE(longest, 10ms);
}

TEST(TimeSlice, BoundsTheWaitBesideCallbacksThatWakeNobody) {
  ComputingLoop loop;
  loop.idle_callbacks = 20;
  const Duration longest = loop.longest_wait_beside(1, [&]() -> Task<> {
    for (;;) {
      loop.time += 5ms;
      co_await yield();
    }
  });
  EXPECT_LE(longest, 6300us);
}

TEST(TimeSlice, BoundsTheWaitBesideTasksThatWakeEachOther) {
  for (const Duration step : {400us, 20us}) {
    ComputingLoop loop;
    const Duration longest = loop.longest_wait_beside(40, [&]() -> Task<> {
      while (!loop.is_measured) {  // nothing here notices a cancellation
        co_await task_group([&](TaskGroup& group) -> Task<> {
          group.spawn("step", [&]() -> Task<> { co_return static_cast<void>(loop.time += step); });
          co_return;
        });
      }
    });
    EXPECT_LE(longest, 1300us + step);
  }
}

TEST(TimeSlice, BoundsTheWaitBesideManyNewTasks) {
  ComputingLoop loop;
  const Duration longest = loop.longest_wait_beside(1, [&]() -> Task<> {
    co_await sleep_for(1s);
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (int i = 0; i < 1000; ++i) {
        group.spawn("step", [&]() -> Task<> { co_return static_cast<void>(loop.time += 1ms); });
      }
      co_return;
    });
  });
  EXPECT_LE(longest, 10ms) << "the first eight do not give way";
}

Task<> hand_on(int times) {
  for (int i = 0; i < times; ++i) {
    co_await task_group([](TaskGroup& group) -> Task<> {
      group.spawn("step", []() -> Task<> { co_return; });
      co_return;
    });
  }
}

// Returns how many passes `act` takes, if its input arrives together with megabytes of others.
std::uint32_t passes_while_reading_takes_long(const std::function<Task<>()>& act) {
  ComputingLoop loop;
  std::uint32_t passes = 0;
  const auto main = [&]() -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("work", [&]() -> Task<> {
        for (;; loop.time += 1ms) co_await yield();
      });
      group.spawn("upload", [&]() -> Task<> { co_await loop.input.wait(); });
      co_await sleep_for(10ms);
      loop.work_of_reading = 2ms;
      loop.input_at = now() + 10ms;
      co_await loop.input.wait();
      const std::uint32_t first = Loop::current().pass();
      co_await act();
      passes = Loop::current().pass() - first + 1;
      group.cancel();
    });
  };
  loop.run(main());
  return passes;
}

TEST(TimeSlice, LeavesTimeForRequestsAfterLongReads) {
  EXPECT_EQ(passes_while_reading_takes_long([] { return hand_on(5); }), 1U);
}

TEST(TimeSlice, LimitsTheTimeOfTasksThatGiveWayAndNotTheirNumber) {
  const auto many_short_ones = []() -> Task<> {
    co_await task_group([](TaskGroup& group) -> Task<> {
      for (int i = 0; i < 3000; ++i) group.spawn("short", []() -> Task<> { co_return; });
      co_return;
    });
  };
  EXPECT_LE(passes_while_reading_takes_long(many_short_ones), 4U);
}

// As the reader of an RPC connection does.
TEST(TimeSlice, StartsTheChildrenOfATaskInOrder) {
  ComputingLoop loop;
  std::vector<int> started;
  const auto call = [&](int number) -> Task<> {
    started.push_back(number);
    loop.time += 1ms;
    co_return;
  };
  const auto main = [&]() -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (int number = 0; number < 300; ++number) {
        group.spawn("call", call, number);
        if (number % 30 == 29) co_await sleep_for(15ms);
      }
    });
  };
  loop.run(main());
  EXPECT_TRUE(std::ranges::is_sorted(started));
}

// The exact clock is read rarely by then.
TEST(TimeSlice, NoticesALongStepAfterManyShortOnes) {
  ComputingLoop loop;
  const Duration longest = loop.longest_wait_beside(1, [&]() -> Task<> {
    for (int i = 0;; ++i) {
      loop.time += i % 10'000 < 20 ? 5ms : 10ns;
      co_await yield();
    }
  });
  EXPECT_LE(longest, 6300us);
}

TEST(TimeSlice, LeavesTimeForTasksThatGiveWay) {
  ComputingLoop loop;
  Duration computed{};
  const auto main = [&]() -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (int i = 0; i < 100; ++i) {
        group.spawn("timers without end", [&]() -> Task<> {
          for (;;) {
            loop.time += 50us;
            co_await sleep_for(1us);
          }
        });
      }
      for (const TimePoint end = now() + 1s; now() < end; computed += 10us) {
        loop.time += 10us;
        co_await yield();
      }
      group.cancel();
    });
  };
  loop.run(main());
  EXPECT_GE(computed, 1ms) << "at least one turn in each round, as without giving way";
}

TEST(TimeSlice, LetsATimeoutEndWorkThatNeverSuspends) {
  ComputingLoop loop;
  Semaphore plenty(1);
  const auto main = [&]() -> Task<> {
    const TimePoint began = now();
    static_cast<void>(co_await try_for(50ms, [&]() -> Task<> {
      for (;;) {
        const Semaphore::Permit permit = co_await plenty.acquire();
        loop.time += 5ms;
      }
    }));
    EXPECT_LE(now() - began, 65ms);
  };
  loop.run(main());
}

// A slow machine must not change what a program without input does.
TEST(TimeSlice, DoesNotChangeTheOrderWithoutInput) {
  const auto order_with = [](Duration step) {
    ComputingLoop loop;
    Channel<int> numbers(200);
    std::string order;
    const auto note = [&](char name) {
      order += name;
      loop.time += step;
    };
    const auto main = [&]() -> Task<> {
      co_await task_group([&](TaskGroup& group) -> Task<> {
        group.spawn("receive", [&]() -> Task<> {
          for (int i = 0; i < 300; ++i, note('r')) static_cast<void>(co_await numbers.receive());
        });
        group.spawn("yield", [&]() -> Task<> {
          for (int i = 0; i < 10; ++i, note('y')) co_await yield();
        });
        for (int i = 0; i < 300; ++i, note('s')) static_cast<void>(co_await numbers.send(i));
      });
    };
    loop.run(main());
    return order;
  };
  EXPECT_EQ(order_with(5ms), order_with(0ms));
}

}  // namespace
}  // namespace coracle
