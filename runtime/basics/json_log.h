// The log as JSON lines (docs/reference/log-events.md). Internal.
#pragma once

#include <atomic>
#include <span>
#include <string>
#include <string_view>

namespace coracle::log_detail {

// For the whole process, like standard error: threads without a loop and signal handlers log, too.
extern std::atomic<bool> is_json;

struct Line {
  std::string_view time;
  std::string_view level;
  std::string_view context{};  // key=value pairs: the task, and its local values
  std::string_view text{};     // as log_info() gets it
  std::string_view message{};  // free text, which is never split into fields
};

// Returns    one JSON object, without a newline. All values are strings, and no key is repeated. A
//            text that is more than an event and key=value pairs is also kept whole, as `message`.
[[nodiscard]] std::string to_json(const Line& line);

// The same without allocating memory. What does not fit is left out.
//   Requires   room for at least 64 bytes.
[[nodiscard]] std::string_view to_json(const Line& line, std::span<char> room);

}  // namespace coracle::log_detail
