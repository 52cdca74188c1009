// What a loop measures, on clocks that the tests control.
#include <coracle/runtime/core/loop_statistics.h>

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/run/driver.h>
#include <coracle/runtime/run_blocking.h>
#include <coracle/runtime/sim/simulation.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include "tests/runtime/standing_clock.h"

namespace coracle {

using runtime_detail::LoopStatistics;

namespace {

using namespace std::chrono_literals;

Task<> work_for(Duration& time, std::vector<Duration> spans) {
  for (const Duration span : spans) {
    time += span;
    co_await sleep_for(1h);  // until the next poll, which takes an hour
  }
}

TEST(LoopStatistics, MeasureIterationsWithoutTheTimeInWhichTheLoopWaited) {
  Duration time{};
  RunOptions options;
  options.cancel_on_signals = false;
  options.dump_tasks_on_sigquit = false;
  LoopDriver driver(std::make_unique<StandingClock>(time), 1, options);
  driver.start(work_for(time, {20ms, 300us, 3s}));
  while (driver.step()) {
  }
  const LoopStatistics& measured = driver.loop().statistics();
  EXPECT_EQ(measured.iteration_seconds.count(), 4U);  // the last one only ends the task
  EXPECT_NEAR(measured.iteration_seconds.sum(), 3.0203, 1e-9);
  EXPECT_EQ(measured.iteration_seconds.count_in(0), 1U);
  EXPECT_EQ(measured.resumptions.value(), 4U);
}

// Runs `body` on a simulated host whose disk takes 1 ms for a write and 5 ms for a sync.
void run_simulated(std::function<Task<>(const LoopStatistics& measured)> body) {
  sim::Simulation world(/*seed=*/1);
  sim::Host& host = world.add_host("a");
  host.disk().set_delays({.write = sim::exactly(1ms), .sync = sim::exactly(5ms)});
  host.start([&body]() -> Task<> { return body(Loop::current().statistics()); });
  world.run();
  EXPECT_EQ(host.failure(), nullptr);
}

std::uint64_t ended(const LoopStatistics& measured, FileAction action) {
  return measured.files_ended[static_cast<std::size_t>(action)].value();
}

TEST(LoopStatistics, MeasureHowLongTheDiskTakesToSync) {
  run_simulated([](const LoopStatistics& measured) -> Task<> {
    File file = co_await File::open("data", OpenMode::create);
    co_await file.write_durably_at(std::as_bytes(std::span(std::string_view("abc"))), 0);
    co_await file.datasync();
    co_await sync_directory("/");
    EXPECT_EQ(measured.sync_seconds.count(), 3U);
    EXPECT_NEAR(measured.sync_seconds.sum(), 0.015, 1e-9);
    EXPECT_EQ(ended(measured, FileAction::open), 1U);
    EXPECT_EQ(ended(measured, FileAction::write), 1U);
    EXPECT_EQ(ended(measured, FileAction::datasync), 2U);
    EXPECT_EQ(measured.file_operations.value(), 0U);
  });
}

TEST(LoopStatistics, CountFailuresOfFiles) {
  run_simulated([](const LoopStatistics& measured) -> Task<> {
    bool failed = false;
    try {
      co_await File::open("none", OpenMode::read);
    } catch (const Error&) {
      failed = true;
    }
    EXPECT_TRUE(failed);
    const auto open = static_cast<std::size_t>(FileAction::open);
    EXPECT_EQ(measured.files_failed[open].value(), 1U);
    EXPECT_EQ(measured.files_ended[open].value(), 1U);
  });
}

Task<> call_blocking() {
  co_await run_blocking([] {});
}

Task<> look_for_a_file() { static_cast<void>(co_await file_exists("none")); }

TEST(LoopStatistics, CountWhatIsInProgress) {
  run_simulated([](const LoopStatistics& measured) -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (int i = 0; i < 6; ++i) group.spawn("call", call_blocking);  // on four threads
      group.spawn("file", look_for_a_file);
      co_await yield();
      EXPECT_EQ(measured.blocking_calls.value(), 6U);
      EXPECT_EQ(measured.file_operations.value(), 1U);
      group.cancel();
    });
    EXPECT_EQ(measured.blocking_calls.value(), 0U);
    EXPECT_EQ(measured.file_operations.value(), 0U);
    EXPECT_EQ(measured.runs.value(), 1U);
  });
}

}  // namespace
}  // namespace coracle
