#include <coracle/runtime/timeout.h>

#include <string>

namespace coracle::timeout_detail {

void throw_timed_out(const runtime_detail::DeadlineScope& scope) {
  const std::string what = scope.waited_for();
  throw TimedOut("wait", what.empty() ? "" : "for " + what);
}

}  // namespace coracle::timeout_detail
