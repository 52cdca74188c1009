// What all rules need of the runtime, without a loop: a failed check, on which the real one
// reports, is a crash here, and no thread has a loop.
#include <cstdio>
#include <cstdlib>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/core/loop.h>

namespace coracle {

constinit thread_local Loop* current_loop_of_thread = nullptr;

void fail_check(const char* condition, std::string_view message, std::source_location location) {
  std::fprintf(stderr, "check failed: %.*s\n  %s\n  at %s:%u\n", static_cast<int>(message.size()),
               message.data(), condition, location.file_name(), location.line());
  std::abort();
}

void runtime_detail::Leaf::complete_as_branch() {
  CORACLE_CHECK(waiting(), "without a loop, no operation waits");
}

}  // namespace coracle
