#include <coracle/runtime/log.h>

#include <spdlog/logger.h>

#include <atomic>
#include <chrono>
#include <cstdint>

#include <coracle/runtime/basics/json_log.h>
#include <coracle/runtime/canceled.h>
#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/describe_fiber.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/core/standard_streams.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/run/blocking_log.h>

namespace coracle {
namespace {

constexpr std::size_t kLineBytesMax = 4000;

spdlog::level::level_enum to_spdlog(LogLevel level) {
  switch (level) {
    case LogLevel::trace: return spdlog::level::trace;
    case LogLevel::debug: return spdlog::level::debug;
    case LogLevel::info: return spdlog::level::info;
    case LogLevel::warn: return spdlog::level::warn;
    case LogLevel::error: return spdlog::level::err;
    case LogLevel::off: break;
  }
  return spdlog::level::off;
}

void append_task(std::string& text, const Fiber& fiber) {
  constexpr std::size_t kValueBytesMax = 128;
  std::string label = task_label(fiber.name());
  if (log_detail::is_json && !label.starts_with('"')) label = quote(label);  // it may have blanks
  text.append("task=").append(label).append(" ");
  if (fiber.locals() == nullptr) return;
  for (const auto& [key, value] : *fiber.locals()) {
    if (key->shown_as == nullptr) continue;
    text.append(key->shown_as).append("=");
    text.append(quote(key->print(value.get()), kValueBytesMax)).append(" ");
  }
}

std::string format_line(std::string_view time, LogLevel level, const Fiber* task,
                        std::string_view line) {
  const spdlog::string_view_t spdlog_name = spdlog::level::to_string_view(to_spdlog(level));
  const std::string_view name(spdlog_name.data(), spdlog_name.size());
  std::string text;
  if (log_detail::is_json) {
    std::string context;
    if (task != nullptr) append_task(context, *task);
    text = line.substr(0, kLineBytesMax + 1);
    shorten(text, kLineBytesMax);
    return log_detail::to_json({time, name, context, text});
  }
  text.append(time).append(" ").append(name).append(" ");
  if (task != nullptr) append_task(text, *task);
  append_printable(text, line, kLineBytesMax);
  shorten(text, kLineBytesMax);
  return text;
}

constinit std::atomic<LogLevel> level_without_loop = LogLevel::info;
constinit std::atomic<std::uint64_t> dropped_without_loop = 0;

bool write_whole(LogLevel level, std::string_view line, Duration patience) {
  const std::string text = format_line(log_detail::time_of_day(), level, nullptr, line) + '\n';
  return write_standard_error(text, patience) == text.size();
}

// No timer could write a buffer later. So this waits for a slow reader, but only once for one that
// has stopped.
void write_without_loop(LogLevel level, std::string_view line) {
  if (const std::uint64_t dropped = dropped_without_loop.exchange(0); dropped > 0) {
    const std::string notice =
        fmt::format("dropped_log_lines count={} reason=\"nothing read standard error\"", dropped);
    if (!write_whole(LogLevel::error, notice, Duration::zero())) {
      dropped_without_loop += dropped + 1;
      return;
    }
  }
  if (!write_whole(level, line, std::chrono::seconds(1))) ++dropped_without_loop;
}

// Returns    the loop whose level applies to this thread now; nullptr if there is none.
Loop* loop_of_log() {
  if (Loop* loop = Loop::current_or_null()) return loop;
  const log_detail::BlockingLog* call = log_detail::BlockingLog::current();
  return call == nullptr ? nullptr : &call->loop();
}

}  // namespace

bool logs(LogLevel level) {
  const Loop* loop = loop_of_log();
  return loop != nullptr ? loop->logger().should_log(to_spdlog(level))
                         : level >= level_without_loop;
}

void set_log_level(LogLevel level) {
  if (const Loop* loop = loop_of_log()) return loop->logger().set_level(to_spdlog(level));
  level_without_loop = level;
}

void write_log(LogLevel level, std::string_view line) {
  if (!logs(level)) return;
  if (Loop* loop = Loop::current_or_null()) {
    const std::string time = loop->back_end().time_for_log();
    log_detail::write_to_sink(*loop, time, level, loop->running_fiber(), line);
  } else if (log_detail::BlockingLog* call = log_detail::BlockingLog::current()) {
    call->write(level, line.substr(0, kLineBytesMax + 1));
  } else {
    write_without_loop(level, line);
  }
}

void log_detail::write_to_sink(Loop& loop, std::string_view time, LogLevel level, const Fiber* task,
                               std::string_view text) {
  const std::string line = format_line(time, level, task, text);
  loop.logger().log(to_spdlog(level), spdlog::string_view_t(line));
}

std::string describe_exception(const std::exception_ptr& exception) {
  try {
    std::rethrow_exception(exception);
  } catch (const std::exception& error) {
    return error.what();
  } catch (const Canceled&) {
    return "canceled";
  } catch (...) {
    return "an exception that is not a std::exception";
  }
}

}  // namespace coracle
