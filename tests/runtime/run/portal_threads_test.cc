// Portals between real threads. Also run under ThreadSanitizer.
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <chrono>
#include <csignal>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include <coracle/runtime/channel.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/portal.h>
#include <coracle/runtime/run_blocking.h>
#include <coracle/runtime/run_on_threads.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>
#include "tests/runtime/failures.h"

namespace coracle {

using runtime_detail::ScopeGuard;

namespace {

using namespace std::chrono_literals;

const RunOptions kGuestLoop{.cancel_on_signals = false, .dump_tasks_on_sigquit = false};

TEST(PortalThreads, APlainThreadGetsResultsAndExceptions) {
  std::vector<std::string> got;
  run([](std::vector<std::string>& results) -> Task<> {
    Event done;
    std::jthread thread;
    co_await with_portal([&](Portal portal) -> Task<> {
      thread = std::jthread([portal, &results, &done] {
        results.push_back(
            portal.call_blocking([word = std::string(50, 'x')]() -> Task<std::string> {
              co_await yield();
              co_return word;
            }));
        try {
          portal.call_blocking([] { return with_timeout(1ms, sleep_for(1h)); });
        } catch (const TimedOut& error) {
          results.emplace_back(error.what());
        }
        portal.call_blocking([&done] { done.set(); });
      });
      co_await done.wait();
    });
  }(got));
  EXPECT_EQ(got, (std::vector<std::string>{std::string(50, 'x'),
                                           "wait for a timer: Connection timed out"}));
}

TEST(PortalThreads, ABlockingCallMayCallBackIntoItsLoop) {
  run(with_portal([](Portal portal) -> Task<> {
    const auto ask = [&portal] { return portal.call_blocking(std::this_thread::get_id); };
    EXPECT_EQ(co_await run_blocking(ask), std::this_thread::get_id());
  }));
}

// The threads are joined on the loop's thread, which runs nothing meanwhile.
Task<> close_under_plain_threads(int wanted) {
  Channel<int> numbers(2);
  std::atomic<std::size_t> accepted = 0;
  std::vector<std::jthread> threads;
  co_await with_portal([&](Portal portal) -> Task<> {
    for (int i = 0; i < 3; ++i) {
      threads.emplace_back([portal, &numbers, &accepted] {
        try {
          while (portal.call_blocking([&numbers] { return numbers.send(1); })) ++accepted;
        } catch (const Error& error) {
          EXPECT_EQ(error.code(), std::errc::owner_dead);
        }
      });
    }
    for (int i = 0; i < wanted; ++i) co_await numbers.receive();
  });
  threads.clear();
  EXPECT_EQ(accepted, static_cast<std::size_t>(wanted) + numbers.size());
}

TEST(PortalThreads, ClosingReleasesEveryThreadAndLosesNoResult) {
  for (int round = 0; round < 200; ++round) run(close_under_plain_threads(round % 20));
}

// The task writes to the caller's frame up to its very end.
Task<> call_until_closed(Portal portal, Duration patience) {
  try {
    for (;;) {
      int entered = 0;
      int left = 0;
      const auto work = [&]() -> Task<> {
        ++entered;
        const ScopeGuard at_end([&left] { ++left; });
        co_await sleep_for(100us);
      };
      co_await try_for(patience, portal.call(work));
      EXPECT_EQ(entered, left);
    }
  } catch (const Error& error) {
    EXPECT_EQ(error.code(), std::errc::owner_dead);
  }
}

TEST(PortalThreads, CallsTimeOutWhileTheLoopShutsDown) {
  for (int round = 0; round < 100; ++round) {
    std::promise<Portal> opened;
    const std::jthread owner([&opened, round] {
      const auto body = [&opened, round](Portal portal) -> Task<> {
        opened.set_value(portal);
        co_await sleep_for(round * 50us);
      };
      run(with_portal(body), kGuestLoop);
    });
    const Portal portal = opened.get_future().get();
    run(when_any(call_until_closed(portal, 0us), call_until_closed(portal, 100us),
                 call_until_closed(portal, 1h)));
  }
}

TEST(PortalThreads, RunOnThreadsThrowsTheCauseAndNotItsEffect) {
  std::promise<Portal> opened;
  std::future<Portal> portal = opened.get_future();
  const auto open_briefly = [&opened](Portal own) -> Task<> { co_return opened.set_value(own); };
  const auto core_main = [&](std::size_t core) -> Task<> {
    if (core == 0) {
      co_await with_portal(open_briefly);
      co_await fail_when_canceled();  // so, after the other loop
    }
    const Portal other = portal.get();
    for (;;) co_await other.call([] {});
  };
  try {
    run_on_threads(2, core_main, {.log_level = LogLevel::error});
    ADD_FAILURE();
  } catch (const std::runtime_error& error) {
    EXPECT_STREQ(error.what(), "while stopping");
  }
}

// Each loop is canceled before it notices that the other one has closed its portal.
TEST(PortalThreads, CtrlCEndsLoopsThatCallEachOtherWithoutAnError) {
  for (int round = 0; round < 100; ++round) {
    std::array<std::promise<Portal>, 2> opened;
    std::array portals{opened[0].get_future(), opened[1].get_future()};
    std::atomic<int> calls = 0;
    const auto core_main = [&](std::size_t core) {
      return with_portal([&, core](Portal own) -> Task<> {
        std::array<char, 16> name{};
        pthread_getname_np(pthread_self(), name.data(), name.size());
        EXPECT_EQ(name.data(), "core-" + std::to_string(core));
        opened[core].set_value(own);
        const Portal other = portals[1 - core].get();
        for (;;) {
          co_await other.call(yield);
          if (++calls == 20) kill(getpid(), SIGINT);
        }
      });
    };
    EXPECT_NO_THROW(run_on_threads(2, core_main, {.log_level = LogLevel::warn}));
  }
}

}  // namespace
}  // namespace coracle
