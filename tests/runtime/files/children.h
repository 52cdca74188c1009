// Child processes of a test.
#pragma once

#include <gtest/gtest.h>
#include <sys/wait.h>

#include <cerrno>
#include <string>

#include <coracle/runtime/process.h>
#include <coracle/runtime/task.h>

namespace coracle {

// Runs a program.
//   Returns    its output.
inline Task<std::string> output_of(ProcessOptions options) {
  options.output = ChildStream::pipe;
  Process process = Process::spawn(options);
  std::string text = co_await process.output().read_to_end();
  const ExitStatus status = co_await process.wait();
  EXPECT_TRUE(status.success());
  co_return text;
}

inline bool has_children() { return waitpid(-1, nullptr, WNOHANG) >= 0 || errno != ECHILD; }

}  // namespace coracle
