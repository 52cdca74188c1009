// Log lines to standard error when that is full, unread or closed.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <filesystem>
#include <string>

#include <coracle/runtime/log.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/run_blocking.h>
#include "tests/runtime/run/standard_stream.h"

namespace coracle {
namespace {

constexpr int kLines = 30'000;  // more than a pipe and the loop's buffer hold

Task<> log_much() {
  for (int i = 0; i < kLines; ++i) log_info("numbered n={} {}", i, std::string(80, 'x'));
  co_return;
}

// Reads until `text` contains `awaited`, or to the end.
void read_until(int pipe, const std::string& awaited, std::string& text) {
  std::array<char, 65'536> buffer{};
  while (text.find(awaited) == std::string::npos) {
    const ssize_t count = read(pipe, buffer.data(), buffer.size());
    if (count <= 0) return;
    text.append(buffer.data(), static_cast<std::size_t>(count));
  }
}

// Returns    how many lines arrived; they must be the first ones, in order.
int count_numbered(const std::string& text) {
  int count = 0;
  for (std::size_t at = 0;; ++count) {
    at = text.find(" numbered n=" + std::to_string(count) + " ", at);
    if (at == std::string::npos) return count;
  }
}

TEST(LogOutput, CountsTheLinesThatNobodyReads) {
  int ends[2];
  ASSERT_EQ(pipe2(ends, O_CLOEXEC), 0);
  std::string text;
  {
    const StandardStream unread(STDERR_FILENO, ends[1]);
    run([](int reader, std::string& seen) -> Task<> {
      co_await log_much();
      co_await run_blocking([&] { read_until(reader, "dropped_log_lines", seen); });
      log_info("goes_on");
    }(ends[0], text));
  }
  read_until(ends[0], "nothing: to the end", text);
  close(ends[0]);
  const int written = count_numbered(text);
  EXPECT_GT(written, 0);
  EXPECT_LT(written, kLines);
  const std::size_t dropped =
      text.find("dropped_log_lines count=" + std::to_string(kLines - written));
  ASSERT_NE(dropped, std::string::npos);
  EXPECT_NE(text.find("goes_on\n", dropped), std::string::npos);
}

TEST(LogOutput, WithoutALoopAlsoCountsTheLinesThatNobodyReads) {
  int ends[2];
  ASSERT_EQ(pipe2(ends, O_CLOEXEC | O_NONBLOCK), 0);
  std::string text;
  {
    const StandardStream unread(STDERR_FILENO, ends[1]);
    for (int i = 0; i < kLines; ++i) log_info("numbered n={} x", i);
    read_until(ends[0], "nothing: until it is empty", text);
    log_info("goes_on");
  }
  read_until(ends[0], "nothing: to the end", text);
  close(ends[0]);
  const std::size_t dropped =
      text.find("dropped_log_lines count=" + std::to_string(kLines - count_numbered(text)) + " ");
  ASSERT_NE(dropped, std::string::npos);
  EXPECT_NE(text.find("goes_on\n", dropped), std::string::npos);
}

TEST(LogOutput, KeepsNoProgramFromEnding) {
  int ends[2];
  ASSERT_EQ(pipe2(ends, O_CLOEXEC), 0);
  const StandardStream unread(STDERR_FILENO, ends[1]);
  run(log_much());  // would not return if it waited for a reader
  close(ends[0]);
  run(log_much());  // the pipe has no reader
}

// As if it was paused with Ctrl-S. poll() reports it as writable although a long line does not fit.
TEST(LogOutput, NeverWaitsForATerminal) {
  const int master = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC);
  ASSERT_GE(master, 0);
  ASSERT_EQ(grantpt(master), 0);
  ASSERT_EQ(unlockpt(master), 0);
  {
    const StandardStream unread(STDERR_FILENO,
                                open(ptsname(master), O_RDWR | O_NOCTTY | O_CLOEXEC));
    run(log_much());  // would not return
  }
  close(master);
}

// Otherwise a file or a socket could get the descriptor number of standard error, and the log
// lines.
TEST(LogOutput, GoesIntoNoFileWhereStandardErrorIsClosed) {
  const StandardStream closed(STDERR_FILENO, -1);
  run([]() -> Task<> {
    log_info("nobody hears this");
    EXPECT_EQ(std::filesystem::read_symlink("/proc/self/fd/2"), "/dev/null");
    co_return;
  }());
}

}  // namespace
}  // namespace coracle
