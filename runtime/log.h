// Structured log lines: a verb phrase, then key=value pairs. There is one logger per loop. It adds
// the time of day (UTC; in a simulation, virtual time), the running fiber's name, and its named
// task-local values (task_local.h) to each line.
//
//   log_info("became_leader term={} votes={}", term, votes);
//   2026-11-22T08:50:38.042317Z info task=node-2 became_leader term=7 votes=2
//
// A function in run_blocking() logs like the task that awaits it; the loop's thread calls the sink.
// There, only log_error() waits for the sink, up to a second: later lines may be lost at abort().
// Lines without a loop, as in main() or on a thread of yours, go to standard error. They wait up to
// a second for its reader; after that, they are dropped and counted until it reads again.
#pragma once

#include <exception>
#include <string>
#include <string_view>

#include <spdlog/fmt/fmt.h>

namespace coracle {

enum class LogLevel : unsigned char { trace, debug, info, warn, error, off };

// Internal: writes a text as a single line, cut after 4,000 bytes.
void write_log(LogLevel level, std::string_view line);
// Returns    whether a line of this level would be written.
[[nodiscard]] bool logs(LogLevel level);

// Sets the lowest level that the current loop logs. Without a loop, sets the level of the lines
// that are logged without a loop. Default: info.
void set_log_level(LogLevel level);

// Each writes one line from a fmt format string and its arguments, which are formatted only if the
// level is on. If a line cannot be written, it is lost; nothing is thrown.
template <class... Args>
void log_trace(fmt::format_string<Args...> format, Args&&... args) {
  if (logs(LogLevel::trace))
    write_log(LogLevel::trace, fmt::format(format, std::forward<Args>(args)...));
}
template <class... Args>
void log_debug(fmt::format_string<Args...> format, Args&&... args) {
  if (logs(LogLevel::debug))
    write_log(LogLevel::debug, fmt::format(format, std::forward<Args>(args)...));
}
template <class... Args>
void log_info(fmt::format_string<Args...> format, Args&&... args) {
  if (logs(LogLevel::info))
    write_log(LogLevel::info, fmt::format(format, std::forward<Args>(args)...));
}
template <class... Args>
void log_warn(fmt::format_string<Args...> format, Args&&... args) {
  if (logs(LogLevel::warn))
    write_log(LogLevel::warn, fmt::format(format, std::forward<Args>(args)...));
}
template <class... Args>
void log_error(fmt::format_string<Args...> format, Args&&... args) {
  if (logs(LogLevel::error))
    write_log(LogLevel::error, fmt::format(format, std::forward<Args>(args)...));
}

// The message of an exception.
[[nodiscard]] std::string describe_exception(const std::exception_ptr& exception);

}  // namespace coracle
