#include <coracle/runtime/log.h>

#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <sstream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <coracle/runtime/dump_tasks.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/run_blocking.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/wall_time.h>
#include "tests/runtime/run/logged_run.h"

namespace coracle {
namespace {

using Lines = std::vector<std::string>;

// Runs a task and returns its log lines without their times.
Lines logged_by(Task<> task, LogLevel level = LogLevel::info) {
  Lines lines;
  RunOptions options;
  options.log_level = level;
  options.log_sink = [&](std::string_view line) {
    const std::size_t end_of_time = line.find(' ');
    EXPECT_TRUE(parse_wall_time(line.substr(0, end_of_time))) << line;
    lines.emplace_back(line.substr(end_of_time + 1));
  };
  run(std::move(task), options);
  return lines;
}

Task<> say_each() {
  log_trace("traced");
  log_debug("debugged n={}", 1);
  log_info("became_leader term={} votes={}", 7, 2);
  log_warn("late");
  log_error("failed error=\"{}\"", "no space");
  co_return;
}

TEST(Log, WritesLevelTaskAndLine) {
  EXPECT_EQ(logged_by(say_each()),
            Lines({"info task=main became_leader term=7 votes=2", "warning task=main late",
                   "error task=main failed error=\"no space\""}));
}

TEST(Log, WritesWhatTheLevelAllows) {
  EXPECT_EQ(logged_by(say_each(), LogLevel::trace).size(), 5U);
  EXPECT_EQ(logged_by(say_each(), LogLevel::debug).size(), 4U);
  EXPECT_EQ(logged_by(say_each(), LogLevel::error).size(), 1U);
  EXPECT_EQ(logged_by(say_each(), LogLevel::off).size(), 0U);
}

Task<> change_level() {
  EXPECT_FALSE(logs(LogLevel::debug));
  set_log_level(LogLevel::debug);
  EXPECT_TRUE(logs(LogLevel::debug));
  log_debug("now");
  co_return;
}

TEST(Log, TheLevelCanBeChanged) {
  EXPECT_EQ(logged_by(change_level()), Lines({"debug task=main now"}));
}

struct Formatted {
  int* times;
};

}  // namespace
}  // namespace coracle

template <>
struct fmt::formatter<coracle::Formatted> : fmt::formatter<int> {
  auto format(const coracle::Formatted& value, fmt::format_context& context) const {
    return fmt::formatter<int>::format(++*value.times, context);
  }
};

namespace coracle {
namespace {

Task<> say_unheard(int& times) {
  log_debug("{}", Formatted{&times});
  EXPECT_EQ(times, 0);
  log_info("{}", Formatted{&times});
  EXPECT_EQ(times, 1);
  co_return;
}

TEST(Log, ArgumentsAreFormattedOnlyWhenTheyAreWritten) {
  int times = 0;
  EXPECT_EQ(logged_by(say_unheard(times)), Lines({"info task=main 1"}));
}

Task<> say_hello() {
  log_info("hello");
  co_return;
}

TEST(Log, NamesTheFiberThatRuns) {
  const Lines lines = logged_by([]() -> Task<> {
    co_await task_group([](TaskGroup& group) -> Task<> {
      group.spawn("greeter", say_hello);
      co_return;
    });
    log_info("bye");
  }());
  EXPECT_EQ(lines, Lines({"info task=greeter hello", "info task=main bye"}));
}

Task<> fail_with(std::string message) {
  throw std::runtime_error(message);
  co_return;
}

// No failure is lost: the first one is thrown, and further ones are logged.
TEST(Log, FurtherFailuresOfAGroupAreLogged) {
  const Lines lines = logged_by([]() -> Task<> {
    try {
      co_await task_group([](TaskGroup& group) -> Task<> {
        group.spawn("one", fail_with, std::string("first"));
        group.spawn("two", fail_with, std::string("second"));
        co_return;
      });
    } catch (const std::runtime_error& error) {
      EXPECT_STREQ(error.what(), "first");
    }
  }());
  ASSERT_EQ(lines.size(), 1U);
  EXPECT_EQ(lines[0], "warning further_failure task=two error=\"second\"");
}

// Otherwise a stranger whose text is logged could forge lines, or fill the disk.
TEST(Log, WritesOneShortLineWhateverTheTextHolds) {
  const Lines lines = logged_by([]() -> Task<> {
    log_info("said text=\"{}\"", "a\n12.3 error \x1b[2J");
    log_info("said text={}", std::string(5000, 'x'));
    co_return;
  }());
  ASSERT_EQ(lines.size(), 2U);
  EXPECT_EQ(lines[0], "info task=main said text=\"a\\x0a12.3 error \\x1b[2J\"");
  EXPECT_LT(lines[1].size(), 4010U);
  EXPECT_TRUE(lines[1].ends_with("xxx..."));
}

TEST(Log, ALineIsLostIfItsSinkThrows) {
  int lines = 0;
  RunOptions options;
  options.log_sink = [&](std::string_view) {
    if (++lines == 1) throw std::runtime_error("the disk is full");
    throw 7;
  };
  run(
      []() -> Task<> {
        log_info("one");
        log_info("two");
        co_return;
      }(),
      options);
  EXPECT_EQ(lines, 2);
}

TEST(Log, WithoutALoopGoesToStandardErrorAtALevelOfItsOwn) {
  testing::internal::CaptureStderr();
  log_debug("hidden");
  std::thread([] { log_info("on_a_thread n={}", 1); }).join();
  set_log_level(LogLevel::error);
  log_warn("hidden");
  const std::vector<std::string> in_loop = logged_run([]() -> Task<> {
    log_info("in_a_loop");
    co_return;
  }());
  set_log_level(LogLevel::info);
  const std::string printed = testing::internal::GetCapturedStderr();
  EXPECT_EQ(printed.substr(printed.find("Z ")), "Z info on_a_thread n=1\n");
  EXPECT_EQ(in_loop.size(), 1U);
}

TEST(Log, OfAProcessThatABlockingCallHasForkedGoesToStandardError) {
  testing::internal::CaptureStderr();
  logged_run([]() -> Task<> {
    co_await run_blocking([] {
      const pid_t child = fork();
      if (child == 0) {
        log_warn("exec_failed");
        _exit(1);
      }
      waitpid(child, nullptr, 0);
    });
  }());
  EXPECT_TRUE(testing::internal::GetCapturedStderr().ends_with(" warning exec_failed\n"));
}

TEST(Log, DescribesExceptions) {
  const Error error(2, "open", "a file");
  EXPECT_EQ(describe_exception(std::make_exception_ptr(error)), error.what());
  EXPECT_EQ(describe_exception(std::make_exception_ptr(7)),
            "an exception that is not a std::exception");
}

TEST(Log, KeepsTheNameOfATaskInItsField) {
  std::ostringstream tree;
  const auto main = [&]() -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (const char* name : {"accept here", "ann\nerror", "ann admin=yes"}) {
        group.spawn(name, []() -> Task<> { co_return log_info("joined"); });
      }
      dump_tasks(tree);
      co_return;
    });
  };
  const std::vector<std::string> lines = logged_run(main());
  ASSERT_EQ(lines.size(), 3U);
  EXPECT_TRUE(lines[0].ends_with(" task=accept here joined")) << lines[0];
  EXPECT_TRUE(lines[1].ends_with(R"( task="ann\x0aerror" joined)")) << lines[1];
  EXPECT_TRUE(lines[2].ends_with(R"( task="ann admin=yes" joined)")) << lines[2];
  EXPECT_NE(tree.str().find(R"("ann\x0aerror")"), std::string::npos) << tree.str();
}

}  // namespace
}  // namespace coracle
