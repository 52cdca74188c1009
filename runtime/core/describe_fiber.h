// A fiber in words: for the tree of tasks, failed checks and log lines.
#pragma once

#include <string>
#include <string_view>

#include <coracle/runtime/time.h>

namespace coracle {

class Fiber;

// The name of a task as the value of a field in a log line. Names may contain users' text: one that
// could pass for another field or line is quoted.
[[nodiscard]] std::string task_label(std::string_view name);

// The chain of awaits of a suspended fiber, for a log line: `main.cc:20>serve.cc:7`, from the
// outermost to the innermost. A long chain is cut to its innermost awaits. Empty for a fiber that
// has ended.
[[nodiscard]] std::string await_chain(const Fiber& fiber);

// The lines that dump_tasks() prints for one fiber. They say for how long it has been waiting, if
// that is at least `waited_min`.
[[nodiscard]] std::string describe_fiber(const Fiber& fiber, Duration waited_min = Duration::max());

}  // namespace coracle
