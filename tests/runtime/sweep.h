// Sweeps run a scenario again and again, and stop it at its first suspension, then at its second,
// and so on, until a run ends before that point. So every place where it can be stopped is tested,
// not only those that we thought of.
//
//   TEST(Read, CanBeCanceledAnywhere) { sweep::cancel_everywhere(read_scenario); }
//   TEST(Read, CanCrashAnywhere) { sweep::crash_everywhere(read_scenario); }
//
// A suspension is counted as one resumption of one fiber. The loop resumes at most one fiber per
// iteration, and iterations that resume none do not count. So real sockets and files work as well;
// the number of suspensions may then differ from run to run.
//
// After each run these must be as before: live frames (counted in debug builds), live fibers, and
// open descriptors; the loop itself checks libuv's handles at its end. The scenario, or
// `check_run`, which is called after each run, checks anything else, e.g. that no received data is
// lost.
#pragma once

#include <gtest/gtest.h>

#include <cstdlib>
#include <exception>
#include <filesystem>
#include <functional>
#include <iostream>
#include <set>
#include <string>
#include <system_error>

#include <coracle/runtime/core/frame_pool.h>
#include <coracle/runtime/core/timer_heap.h>
#include <coracle/runtime/dump_tasks.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/run/driver.h>

namespace coracle::sweep {

// Makes the main task of one run. Called inside a loop, once for each run, so all state of a run
// must be created or reset here.
using Scenario = std::function<Task<>()>;
using CheckRun = std::function<void()>;

// Waits for threads that outlive a run by design, if the tested code has any: while they work, they
// may have files open.
inline std::function<void()> wait_for_other_threads = [] {};

// The state that every run must restore.
struct Resources {
  std::size_t frames;
  std::set<std::string> descriptors;

  static Resources now() {
    wait_for_other_threads();
    return {frame_detail::FramePool::live_frames(), open_descriptors()};
  }

  // Each open descriptor and its kind, such as `7 socket:[1234]`.
  static std::set<std::string> open_descriptors() {
    std::set<std::string> open;
    for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
      std::error_code closed;  // for the descriptor of the directory itself
      const auto target = std::filesystem::read_symlink(entry.path(), closed);
      if (closed || target.string().find("/proc/") == 0) continue;
      open.insert(entry.path().filename().string() + " " + target.string());
    }
    return open;
  }
};

inline void expect_same(const Resources& before, const Resources& after) {
  EXPECT_EQ(before.frames, after.frames) << "frames were leaked";
  EXPECT_EQ(before.descriptors, after.descriptors) << "descriptors were leaked";
}

// Ends the process and prints the tree of tasks if a run does not finish.
class Watchdog final : private runtime_detail::TimerNode {
 public:
  explicit Watchdog(Loop& loop) : loop_(loop) {
    loop_.timers().arm(*this, deadline_after(coracle::now(), std::chrono::seconds(20)));
  }
  Watchdog(const Watchdog&) = delete;
  Watchdog& operator=(const Watchdog&) = delete;
  ~Watchdog() { loop_.timers().disarm(*this); }

 private:
  void expired() override {
    std::cerr << "this run hangs:\n";
    dump_tasks(std::cerr);
    std::abort();
  }

  Loop& loop_;
};

// Runs one loop from resumption to resumption.
class SteppedRun {
 public:
  explicit SteppedRun(const Scenario& scenario) : driver_(quiet()), watchdog_(driver_.loop()) {
    driver_.loop().set_resumptions_per_pass(1);
    driver_.start(scenario());
  }

  // Runs until `count` more resumptions have happened.
  //   Returns    false if the scenario ended before, or with the last of them.
  bool resume(int count) {
    while (count > 0) {
      const bool goes_on = driver_.step();
      if (driver_.loop().pass_is_spent()) --count;
      if (!goes_on) return false;
    }
    return true;
  }

  // The number of armed deadlines, without the watchdog's.
  [[nodiscard]] std::size_t armed_timers() { return driver_.loop().timers().size() - 1; }

  void cancel() { driver_.cancel_main(); }
  void crash() { driver_.tear_down(); }

  // Runs to the end of the scenario, which must not throw.
  void finish() {
    while (driver_.loop().main_runs()) driver_.step();
    EXPECT_LE(driver_.loop().live_fibers(), 1U) << "fibers outlive the main fiber";
    try {
      driver_.finish();
    } catch (...) {
      ADD_FAILURE() << "the run threw: " << describe_exception(std::current_exception());
    }
  }

 private:
  static RunOptions quiet() {
    RunOptions options;
    options.cancel_on_signals = false;
    options.dump_tasks_on_sigquit = false;
    options.log_sink = [](std::string_view) {};
    return options;
  }

  LoopDriver driver_;
  Watchdog watchdog_;
};

// Calls `run(k)` for k = 0, 1, ... until it returns false, and compares the resources.
//   Returns    how many runs were stopped.
template <class Run>
int for_each_suspension(const char* what, const Run& run, const CheckRun& check_run) {
  SteppedRun([]() -> Task<> { co_return; }).finish();  // libuv opens a pipe for good
  for (int k = 0;; ++k) {
    SCOPED_TRACE(std::string(what) + " after resumption " + std::to_string(k));
    const Resources before = Resources::now();
    const bool stopped = run(k);
    expect_same(before, Resources::now());
    if (check_run) check_run();
    if (!stopped || testing::Test::HasFailure()) return k;
  }
}

// Cancels the main scope (as SIGINT does) before the scenario's first resumption, after its first,
// after its second, and so on. Each run must finish without an exception.
//   Returns    how many runs were canceled.
inline int cancel_everywhere(const Scenario& scenario, const CheckRun& check_run = {}) {
  return for_each_suspension(
      "canceled",
      [&](int k) {
        SteppedRun run(scenario);
        const bool reached = run.resume(k);
        if (reached) run.cancel();
        run.finish();
        return reached;
      },
      check_run);
}

// Destroys all fibers, leaf first, without resuming any: before the first resumption, after the
// first, after the second, and so on.
//   Returns    how many runs crashed.
inline int crash_everywhere(const Scenario& scenario, const CheckRun& check_run = {}) {
  return for_each_suspension(
      "crashed",
      [&](int k) {
        SteppedRun run(scenario);
        const bool reached = run.resume(k);
        reached ? run.crash() : run.finish();
        return reached;
      },
      check_run);
}

// Cancels at every point, and crashes each of these runs at every point until its end.
//   Returns    how many runs crashed.
inline int crash_while_canceling_everywhere(const Scenario& scenario,
                                            const CheckRun& check_run = {}) {
  int crashes = 0;
  bool reached = true;
  for (int canceled_at = 0; reached && !testing::Test::HasFailure(); ++canceled_at) {
    SCOPED_TRACE("canceled after resumption " + std::to_string(canceled_at));
    crashes += for_each_suspension(
        "crashed",
        [&](int k) {
          SteppedRun run(scenario);
          reached = run.resume(canceled_at);
          if (reached) run.cancel();
          const bool crashed = reached && run.resume(k);
          crashed ? run.crash() : run.finish();
          return crashed;
        },
        check_run);
  }
  return crashes;
}

}  // namespace coracle::sweep
