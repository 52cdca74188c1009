// The rules of portals, on virtual time. portal_threads_test.cc has real threads.
#include <coracle/runtime/portal.h>

#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include <coracle/runtime/channel.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/dump_tasks.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/sim/simulation.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>
#include "tests/runtime/failures.h"
#include "tests/runtime/sweep.h"

namespace coracle {

using runtime_detail::ScopeGuard;

namespace {

using namespace std::chrono_literals;

const std::string kRefusedCall = "begin a call through a closed portal: Owner died";
const std::string kInterruptedCall = "finish a call through a closed portal: Owner died";

// Two loops: one has a portal for ten seconds, and the other makes calls.
class TwoLoops : public testing::Test {
 protected:
  template <class Calls>
  void call_with(Calls calls) {
    owner_.start([this]() -> Task<> {
      co_await with_portal([this](Portal portal) -> Task<> {
        portal_ = portal;
        co_await sleep_for(10s);
      });
      closed_at_ = world_.now();
    });
    world_.run_for(1s);
    caller_.start(std::ref(calls));
    world_.run();
    if (caller_.failure() != nullptr) std::rethrow_exception(caller_.failure());
    EXPECT_EQ(owner_.failure(), nullptr);
  }
  [[nodiscard]] Duration time() const { return world_.now().time_since_epoch(); }

  Portal portal_;
  TimePoint closed_at_;
  sim::Simulation world_{/*seed=*/1};
  sim::Host& owner_ = world_.add_host("owner");
  sim::Host& caller_ = world_.add_host("caller");
};

Task<> linger_at_cancel() {
  return with_cleanup(sleep_for(1h), [] { return sleep_for(2s); });
}

TEST_F(TwoLoops, ACallReturnsWhatItsTaskOperationOrFunctionDoes) {
  call_with([this]() -> Task<> {
    const Loop* const own = &Loop::current();
    EXPECT_NE(co_await portal_.call([] { return &Loop::current(); }), own);
    const auto make = []() -> Task<std::unique_ptr<int>> {
      co_await sleep_for(1s);
      co_return std::make_unique<int>(7);
    };
    EXPECT_EQ(*co_await portal_.call(make), 7);
    co_await portal_.call([] { return sleep_for(1s); });
    EXPECT_EQ(time(), 3s);
    std::string word = "kept";
    EXPECT_EQ(co_await portal_.call([&]() -> std::string& { return word; }), "kept");
    co_await portal_.call([&] { word += " there"; });
    EXPECT_EQ(word, "kept there");
  });
}

TEST_F(TwoLoops, AFailureGoesOnlyToItsCaller) {
  call_with([this]() -> Task<> {
    EXPECT_EQ(co_await error_of(portal_.call([] { return fail_after(1, "late"); })), "late");
    EXPECT_EQ(co_await error_of(portal_.call([] { throw std::runtime_error("early"); })), "early");
    EXPECT_EQ(co_await portal_.call([] { return 1; }), 1);
  });
}

TEST_F(TwoLoops, CallsBeginInOrderAndAreChildrenOfThePortal) {
  call_with([this]() -> Task<> {
    std::string order;
    std::ostringstream tree;
    const auto note = [&](char letter) {
      return portal_.call([&order, letter] {
        order += letter;
        return sleep_for(1s);
      });
    };
    co_await when_all(note('a'), note('b'), note('c'), portal_.call([&] { dump_tasks(tree); }));
    EXPECT_EQ(order, "abc");
    EXPECT_EQ(time(), 2s);
    EXPECT_NE(tree.str().find("\n  portal-call (waits for a timer)"), std::string::npos)
        << tree.str();
  });
}

TEST_F(TwoLoops, ACanceledCallerWaitsUntilTheTaskHasEnded) {
  call_with([this]() -> Task<> {
    const auto first = co_await when_any(portal_.call(linger_at_cancel), sleep_for(1s));
    EXPECT_EQ(first.index, 1U);
    EXPECT_EQ(time(), 4s);
  });
}

TEST_F(TwoLoops, ATimeoutCrossesOver) {
  call_with([this]() -> Task<> {
    EXPECT_EQ(co_await with_timeout(3s, portal_.call(current_deadline)), now() + 3s);
    EXPECT_EQ(co_await error_of(with_timeout(1s, portal_.call(linger_at_cancel))),
              "wait for a call through a portal: Connection timed out");
    EXPECT_EQ(time(), 4s);
  });
}

TEST_F(TwoLoops, TheCallerTimesOutEvenIfTheTaskMeetsTheDeadlineFirst) {
  call_with([this]() -> Task<> {
    world_.at(TimePoint(2s), [this] { owner_.jump_clock(1s); });
    EXPECT_FALSE(co_await try_for(3s, portal_.call([] { return sleep_for(1h); })));
    EXPECT_EQ(time(), 4s);
  });
}

TEST_F(TwoLoops, ATimeoutDoesNotDependOnTheOtherLoopsClock) {
  call_with([this]() -> Task<> {
    owner_.jump_clock(5s);
    EXPECT_TRUE(co_await try_for(2s, portal_.call([] { return sleep_for(1s); })));
  });
}

TEST_F(TwoLoops, AResultIsNotLostToACancellation) {
  call_with([this]() -> Task<> {
    const auto stubborn = []() -> Task<int> {
      co_await shielded(1h, sleep_for(2s));
      co_return 7;
    };
    EXPECT_EQ(co_await try_for(1s, portal_.call(stubborn)), 7);
  });
}

TEST_F(TwoLoops, ACallThatHasNotBegunEndsAtOnceAndNeverBegins) {
  bool has_begun = false;
  call_with([&]() -> Task<> {
    owner_.pause();
    EXPECT_FALSE(co_await try_for(1s, portal_.call([&] { has_begun = true; })));
    EXPECT_EQ(time(), 2s);
    owner_.resume();
  });
  EXPECT_FALSE(has_begun);
}

TEST_F(TwoLoops, ClosingEndsTheCallsBeforeItReturns) {
  call_with([this]() -> Task<> {
    EXPECT_EQ(co_await error_of(portal_.call(linger_at_cancel)), kInterruptedCall);
    EXPECT_EQ(time(), 12s);
    co_await sleep_for(1s);
    EXPECT_EQ(co_await error_of(portal_.call([] {})), kRefusedCall);
    EXPECT_EQ(co_await error_of(Portal().call([] {})), kRefusedCall);
  });
  EXPECT_EQ(closed_at_.time_since_epoch(), 12s);
}

TEST_F(TwoLoops, ACrashOfThePortalsProcessFailsItsCalls) {
  world_.at(TimePoint(2s), [this] { owner_.crash(); });
  call_with([this]() -> Task<> {
    EXPECT_EQ(co_await error_of(portal_.call(linger_at_cancel)), kInterruptedCall);
    EXPECT_EQ(co_await error_of(portal_.call([] {})), kRefusedCall);
  });
}

TEST(Portal, ASimulationMayEndInTheMiddleOfACall) {
  for (const bool caller_is_first : {false, true}) {
    Portal portal;
    bool has_begun = false;
    sim::Simulation world(/*seed=*/1);
    const std::array hosts{&world.add_host("a"), &world.add_host("b")};
    hosts[caller_is_first ? 1 : 0]->start([&portal] {
      return with_portal([&portal](Portal opened) { return portal = opened, linger_at_cancel(); });
    });
    world.run_for(1s);
    hosts[caller_is_first ? 0 : 1]->start(
        [&] { return portal.call([&has_begun] { return has_begun = true, linger_at_cancel(); }); });
    world.run_for(1s);
    EXPECT_TRUE(has_begun);
  }
}

TEST(Portal, ACrashDestroysATaskBeforeTheCallerFromWhichItBorrows) {
  std::string order;
  Portal portal;
  const auto keep_open = [&portal](Portal opened) { return portal = opened, linger_at_cancel(); };
  const auto work = [&order]() -> Task<> {
    const ScopeGuard at_end([&order] { order += "task "; });
    co_await sleep_for(1h);
  };
  const auto call = [&]() -> Task<> {
    const ScopeGuard at_end([&order] { order += "caller"; });
    co_await portal.call(work);
  };
  sim::Simulation world(/*seed=*/1);
  sim::Host& host = world.add_host("a");
  host.start([&]() -> Task<> { co_await when_all(with_portal(keep_open), call()); });
  world.run_for(1s);
  host.crash();
  EXPECT_EQ(order, "task caller");
}

TEST(Portal, RefusesToBlockItsOwnLoop) {
  std::string said;
  run(with_portal([&said](Portal portal) -> Task<> {
    try {
      portal.call_blocking([] {});
    } catch (const Error& error) {
      EXPECT_EQ(error.code(), std::errc::resource_deadlock_would_occur);
      said = error.what();
    }
    co_return;
  }));
  EXPECT_EQ(said,
            "block the portal's own loop in call_blocking() (use co_await portal.call() there): "
            "Resource deadlock avoided");
}

Task<> call_the_own_loop() {
  Channel<std::string> words(0);
  const std::string word(100, 'x');
  co_await with_portal([&](Portal portal) -> Task<> {
    co_await when_all(portal.call([&] { return words.receive(); }),
                      portal.call([&] { return words.send(word); }));
  });
}

TEST(Portal, CanBeCanceledAndCrashAnywhere) {
  EXPECT_GT(sweep::cancel_everywhere(call_the_own_loop), 5);
  EXPECT_GT(sweep::crash_everywhere(call_the_own_loop), 5);
  sweep::crash_while_canceling_everywhere(call_the_own_loop);
}

}  // namespace
}  // namespace coracle
