#include <coracle/runtime/check.h>

#include <chrono>
#include <cstdlib>
#include <string>

#include <spdlog/fmt/fmt.h>

#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/describe_fiber.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/core/standard_streams.h>

namespace coracle {

namespace {

// Never blocks: the program must be able to abort even if nothing reads standard error.
void say(std::string_view text) {
  const std::string lines = in_log_format("error", "check_failed", text);
  static_cast<void>(write_standard_error(lines, std::chrono::seconds(1)));
}

}  // namespace

void fail_check(const char* condition, std::string_view message, std::source_location location) {
  say(fmt::format("check failed: {}\n  {}\n  at {}:{}\n", message, condition, location.file_name(),
                  location.line()));
  if (const Loop* loop = Loop::current_or_null()) {
    loop->back_end().check_failed(message);
    if (const Fiber* fiber = loop->running_fiber()) {
      say(fmt::format("  in {}", describe_fiber(*fiber)));
    }
  }
  std::abort();
}

}  // namespace coracle
