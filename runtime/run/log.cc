#include <coracle/runtime/log.h>

#include <spdlog/logger.h>

#include <coracle/runtime/basics/json_log.h>
#include <coracle/runtime/canceled.h>
#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/describe_fiber.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/quote.h>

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

std::string line_as_text(Loop& loop, std::string_view level, std::string_view line) {
  std::string text = loop.back_end().time_for_log();
  text.append(" ").append(level).append(" ");
  if (const Fiber* fiber = loop.running_fiber()) append_task(text, *fiber);
  append_printable(text, line, kLineBytesMax);
  shorten(text, kLineBytesMax);
  return text;
}

std::string line_as_json(Loop& loop, std::string_view level, std::string_view line) {
  std::string context;
  if (const Fiber* fiber = loop.running_fiber()) append_task(context, *fiber);
  std::string text(line.substr(0, kLineBytesMax + 1));
  shorten(text, kLineBytesMax);
  return log_detail::to_json({loop.back_end().time_for_log(), level, context, text});
}

}  // namespace

bool logs(LogLevel level) {
  const Loop* loop = Loop::current_or_null();
  return loop != nullptr && loop->logger().should_log(to_spdlog(level));
}

void set_log_level(LogLevel level) { Loop::current().logger().set_level(to_spdlog(level)); }

void write_log(LogLevel level, std::string_view line) {
  Loop* loop = Loop::current_or_null();
  if (loop == nullptr) return;
  const spdlog::level::level_enum spdlog_level = to_spdlog(level);
  const spdlog::string_view_t name = spdlog::level::to_string_view(spdlog_level);
  const auto format = log_detail::is_json ? line_as_json : line_as_text;
  const std::string text = format(*loop, {name.data(), name.size()}, line);
  loop->logger().log(spdlog_level, spdlog::string_view_t(text));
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
