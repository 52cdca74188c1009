// Log lines from run_blocking(). Also run under ThreadSanitizer.
#include <gtest/gtest.h>

#include <atomic>
#include <latch>
#include <string>
#include <thread>
#include <vector>

#include <coracle/runtime/log.h>
#include <coracle/runtime/oneshot.h>
#include <coracle/runtime/run_blocking.h>
#include <coracle/runtime/task_local.h>
#include "tests/runtime/run/logged_run.h"

namespace coracle {
namespace {

std::string without_time(const std::string& line) { return line.substr(line.find(' ') + 1); }

TEST(BlockingLog, HasTheLevelSinkAndTaskOfItsCaller) {
  static const TaskLocal<std::string> kOrder("order");
  const std::thread::id home = std::this_thread::get_id();
  std::vector<std::string> lines;
  RunOptions options{.log_level = LogLevel::warn};
  options.log_sink = [&](std::string_view line) {
    EXPECT_EQ(std::this_thread::get_id(), home);
    lines.push_back(without_time(std::string(line)));
  };
  const auto main = []() -> Task<> {
    kOrder.set("7");
    co_await run_blocking([] {
      log_info("hidden");
      log_warn("inside text={}", "a\nb");
    });
    log_warn("after");
  };
  run(main(), options);
  EXPECT_EQ(lines, (std::vector<std::string>{R"(warning task=main order="7" inside text=a\x0ab)",
                                             R"(warning task=main order="7" after)"}));
}

TEST(BlockingLog, ArrivesWhileTheCallStillRuns) {
  std::latch seen(1);
  RunOptions options;
  options.log_sink = [&seen](std::string_view) { seen.count_down(); };
  const auto main = [&seen]() -> Task<> {
    co_await run_blocking([&seen] {
      log_info("working");
      seen.wait();
    });
  };
  run(main(), options);
  EXPECT_TRUE(seen.try_wait());
}

TEST(BlockingLog, AnErrorIsWrittenBeforeTheCallGoesOn) {
  std::atomic<int> written = 0;
  RunOptions options;
  options.log_sink = [&written](std::string_view) { ++written; };
  const auto main = [&written]() -> Task<> {
    co_await run_blocking([&written] {
      for (int i = 1; i <= 10; ++i) {
        log_info("before");
        log_error("giving_up");
        EXPECT_EQ(written, 2 * i);
      }
    });
  };
  run(main(), options);
}

constexpr std::size_t kBlockingLines = 20'000;  // many times what may wait for the loop

void log_many_lines() {
  for (std::size_t i = 0; i < kBlockingLines; ++i) log_info("numbered n={}", i);
}

TEST(BlockingLog, ABurstLosesNothing) {
  const auto lines = logged_run([]() -> Task<> { co_await run_blocking(log_many_lines); }());
  ASSERT_EQ(lines.size(), kBlockingLines);
  for (std::size_t i = 0; i < lines.size(); ++i)
    ASSERT_EQ(without_time(lines[i]), "info task=main numbered n=" + std::to_string(i));
}

TEST(BlockingLog, DropsAndCountsLinesIfTheLoopIsBlocked) {
  std::latch logged(1);
  const auto lines = logged_run(task_group([&logged](TaskGroup& group) -> Task<> {
    group.spawn("blocker", [&logged]() -> Task<> {
      logged.wait();
      co_return;
    });
    co_await run_blocking([&logged] {
      log_many_lines();
      logged.count_down();
    });
  }));
  ASSERT_GT(lines.size(), 100U);
  const std::size_t dropped = kBlockingLines - (lines.size() - 1);
  EXPECT_TRUE(without_time(lines.back())
                  .starts_with("error dropped_log_lines count=" + std::to_string(dropped) + " "))
      << lines.back();
}

}  // namespace
}  // namespace coracle
