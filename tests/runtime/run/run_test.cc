// run(): signals cancel the main task, and run() returns normally, whatever that task is doing.
#include <coracle/runtime/run.h>

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include <coracle/runtime/allocator.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/run_on_threads.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/timeout.h>
#include "tests/runtime/failures.h"
#include "tests/runtime/far_away.h"
#include "tests/runtime/run/logged_run.h"
#include "tests/runtime/run/standard_stream.h"
#include "tests/runtime/temporary_directory.h"

#if defined(__GLIBC__)
#include <malloc.h>
#endif

namespace coracle {
namespace {

using namespace std::chrono_literals;

Task<> raise_after_turns(int number) {
  for (int turn = 0; turn < 3; ++turn) co_await yield();
  std::raise(number);
  co_await long_sleep();
}
Task<> interrupt_beside(Task<> task) {
  co_await when_all(raise_after_turns(SIGINT), std::move(task));
}

Task<> raise_and_go_on() {
  std::raise(SIGINT);
  for (int turn = 0; turn < 3; ++turn) co_await yield();
}

// --- What main may be doing when the signal arrives ---------------------------------------------

Task<> a_group_whose_body_has_returned() {
  co_await task_group([](TaskGroup& group) -> Task<> {
    group.spawn("child", long_sleep);
    co_return;
  });
}
Task<> a_group_with_children() {
  co_await task_group([](TaskGroup& group) -> Task<> {
    group.spawn("a", long_sleep);
    group.spawn("b", a_group_whose_body_has_returned);
    co_await long_sleep();
  });
}
Task<> a_canceled_group_that_is_canceled_again() {
  co_await task_group([](TaskGroup& group) -> Task<> {
    group.cancel();
    co_await shielded(1h, sleep_for(5ms));
    co_await long_sleep();
  });
}
Task<> a_timeout_inside_a_timeout() { co_await with_timeout(1h, with_timeout(2h, long_sleep())); }
Task<> a_timeout_around_a_shield() {
  const auto shield_and_sleep = []() -> Task<> {
    co_await shielded(1h, sleep_for(5ms));
    co_await long_sleep();
  };
  co_await with_timeout(1h, shield_and_sleep());
}
Task<> a_within() {
  const bool in_time = co_await try_for(1h, long_sleep());
  ADD_FAILURE() << "rule 1: the enclosing scope was canceled, so there must be no result; got "
                << in_time;
}
Task<> a_cleanup() { co_await with_cleanup(long_sleep(), sleep_for(1ms)); }
Task<> a_race() { co_await when_any(long_sleep(), sleep_for(1h)); }
Task<> a_group_that_failed_once() {
  const auto fail = []() -> Task<> {
    co_await yield();
    throw std::runtime_error("first");
  };
  try {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("fails", fail);
      co_await long_sleep();
    });
  } catch (const std::runtime_error&) {
  }
  co_await long_sleep();
}

TEST(RunWithSigint, ReturnsNormallyWhateverMainIsIn) {
  for (auto* scenario :
       {long_sleep, a_group_with_children, a_group_whose_body_has_returned,
        a_canceled_group_that_is_canceled_again, a_timeout_inside_a_timeout,
        a_timeout_around_a_shield, a_within, a_cleanup, a_race, a_group_that_failed_once}) {
    const std::vector<std::string> log = logged_run(interrupt_beside(scenario()));
    ASSERT_EQ(log.size(), 1U);
    EXPECT_NE(log[0].find("canceled_by_signal signal=2"), std::string::npos) << log[0];
  }
}

TEST(RunWithSigint, ThrowsWhatFailsWhileItStops) {
  EXPECT_THROW(logged_run(interrupt_beside(fail_when_canceled())), std::runtime_error);
}

TEST(RunWithSigint, SigtermDoesTheSame) {
  const std::vector<std::string> log = logged_run(raise_after_turns(SIGTERM));
  EXPECT_EQ(log.size(), 1U);
}

TEST(RunWithSigint, ArrivesAlsoWhenItCameBeforeMainBegan) {
  const auto main = []() -> Task<> { co_await long_sleep(); };
  const auto raising = [](Task<> task) -> Task<> {
    std::raise(SIGINT);
    co_await std::move(task);
  };
  logged_run(raising(main()));
}

// run() watches only for the first signal: the second has its default action.
TEST(RunWithSigintDeathTest, TheSecondOneKills) {
  std::signal(SIGINT, SIG_DFL);  // a background job of a script inherits SIG_IGN
  const auto stubborn = []() -> Task<> {
    std::raise(SIGINT);
    co_await shielded(1h, sleep_for(20ms));
    std::raise(SIGINT);
    co_await shielded(1h, sleep_for(1h));
  };
  EXPECT_EXIT(logged_run(stubborn()), testing::KilledBySignal(SIGINT), "");
}

TEST(RunWithSigintDeathTest, IsLeftAloneIfAsked) {
  std::signal(SIGINT, SIG_DFL);  // a background job of a script inherits SIG_IGN
  const auto main = []() -> Task<> {
    std::raise(SIGINT);
    co_await sleep_for(1h);
  };
  RunOptions options;
  options.cancel_on_signals = false;
  EXPECT_EXIT(run(main(), options), testing::KilledBySignal(SIGINT), "");
}

// After run() the signals have their default action again.
TEST(RunWithSigintDeathTest, IsRestoredAfterRun) {
  const auto main = []() -> Task<> { co_return; };
  EXPECT_EXIT(
      {
        run(main());
        std::raise(SIGTERM);
      },
      testing::KilledBySignal(SIGTERM), "");
}

TEST(Run, ReturnsWhatMainReturns) {
  const auto give = []() -> Task<std::unique_ptr<int>> {
    co_await yield();
    co_return std::make_unique<int>(3);
  };
  const std::optional<std::unique_ptr<int>> result = run(give());
  ASSERT_TRUE(result.has_value());
  EXPECT_EQ(**result, 3);
  const auto interrupted = []() -> Task<int> {
    co_await raise_after_turns(SIGINT);
    co_return 3;
  };
  EXPECT_EQ(run(interrupted()), std::nullopt);
}

Task<> print_forever(std::size_t /*core*/) {
  for (;;) {
    std::cout << "line" << std::endl;
    co_await sleep_for(1ms);
  }
}

// As `program | head -0`.
void print_to_nobody(bool on_threads) {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return;
  close(ends[0]);
  const StandardStream output(STDOUT_FILENO, ends[1]);
  if (on_threads) {
    run_on_threads(2, print_forever);
  } else {
    run(print_forever(0));
  }
  std::_Exit(0);
}

TEST(RunDeathTest, EndsWhenNobodyReadsWhatItPrints) {
  const auto reason = "canceled reason=\"nobody reads standard output\"";
  EXPECT_EXIT(print_to_nobody(/*on_threads=*/false), testing::ExitedWithCode(0), reason);
  EXPECT_EXIT(print_to_nobody(/*on_threads=*/true), testing::ExitedWithCode(0), reason);
}

// ---- run_to_end() ----

Task<> clean_up_after(int number) {
  const auto clean_up = []() -> Task<> {
    co_await yield();
    std::cerr << "cleaned up\n";
  };
  co_await with_cleanup(raise_after_turns(number), clean_up());
}

TEST(RunToEnd, ReturnsWhatMainReturns) {
  bool ended = false;
  run_to_end([](bool& end) -> Task<> {
    co_await yield();
    end = true;
  }(ended));
  EXPECT_TRUE(ended);
  const auto give = []() -> Task<std::unique_ptr<int>> {
    co_await yield();
    co_return std::make_unique<int>(3);
  };
  EXPECT_EQ(*run_to_end(give()), 3);
  EXPECT_THROW(run_to_end(interrupt_beside(fail_when_canceled())), std::runtime_error);
}

TEST(RunToEnd, IsNotInterruptedOnceMainHasReturned) {
  const auto almost = []() -> Task<int> {
    co_await shielded(1h, raise_and_go_on());
    co_return 3;
  };
  EXPECT_EQ(run_to_end(almost()), 3);
}

TEST(RunToEndDeathTest, EndsTheProcessByTheSignalThatCanceledMain) {
  for (const int number : {SIGINT, SIGTERM}) {
    EXPECT_EXIT(run_to_end(clean_up_after(number)), testing::KilledBySignal(number), "cleaned up");
  }
}

// Writes to a file, which standard output buffers.
TEST(RunToEndDeathTest, LosesNoOutput) {
  const TemporaryDirectory directory;
  const std::string path = directory / "output";
  const auto print = []() -> Task<> {
    std::cout << "half of it";
    co_await raise_after_turns(SIGTERM);
  };
  const auto print_to_file = [&] {
    const StandardStream output(STDOUT_FILENO, open(path.c_str(), O_CREAT | O_WRONLY, 0600));
    run_to_end(print());
  };
  EXPECT_EXIT(print_to_file(), testing::KilledBySignal(SIGTERM), "");
  EXPECT_EQ(contents_of(path), "half of it");
}

TEST(RunToEndDeathTest, FailsWhenNobodyReadsWhatItPrints) {
  const auto print = [] {
    std::array<int, 2> ends{};
    if (pipe2(ends.data(), O_CLOEXEC) != 0) return;
    close(ends[0]);
    const StandardStream output(STDOUT_FILENO, ends[1]);
    try {
      run_to_end(print_forever(0));
    } catch (const Error& error) {
      std::cerr << error.what();
      std::_Exit(3);
    }
  };
  EXPECT_EXIT(print(), testing::ExitedWithCode(3), "write standard output: Broken pipe");
}

TEST(Run, MayBeCalledAgain) {
  const auto main = []() -> Task<> { co_await sleep_for(1ms); };
  for (int again = 0; again < 3; ++again) run(main());
}

#if defined(__GLIBC__) && !defined(CORACLE_SANITIZED)
#if __GLIBC_PREREQ(2, 33)
// By default glibc takes large blocks from its heap once a larger one was freed.
bool maps_large_blocks() {
  void* volatile larger = std::malloc(30 << 20);
  std::free(larger);
  // The first blocks may fit into gaps of the heap, so go on until one needs new memory.
  std::vector<std::unique_ptr<std::byte[]>> blocks;
  blocks.reserve(200);  // so that only blocks make the heap grow
  const auto before = ::mallinfo2();
  while (blocks.size() < blocks.capacity() && ::mallinfo2().arena <= before.arena &&
         ::mallinfo2().hblks == before.hblks)
    blocks.push_back(std::make_unique_for_overwrite<std::byte[]>(25 << 20));
  return ::mallinfo2().hblks > before.hblks;
}

TEST(AllocatorDeathTest, IsTunedOnlyOnDemandAndNotAgainstTheEnvironment) {
  const auto count_steps = [] {
    ::mallopt(M_MMAP_THRESHOLD, 32 << 20);
    run([]() -> Task<> { co_return; }());
    if (maps_large_blocks()) return 0;
    ::setenv("GLIBC_TUNABLES", "glibc.malloc.mmap_threshold=33554432", 1);
    tune_allocator();
    if (maps_large_blocks()) return 1;
    ::setenv("GLIBC_TUNABLES", "glibc.malloc.hugetlb=1", 1);
    tune_allocator();
    return maps_large_blocks() ? 3 : 2;
  };
  EXPECT_EXIT(std::_Exit(count_steps()), testing::ExitedWithCode(3), "");
}
#endif
#endif

}  // namespace
}  // namespace coracle
