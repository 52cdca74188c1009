#include <coracle/runtime/run/log_output.h>

#include <chrono>
#include <utility>

#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/core/standard_streams.h>
#include <coracle/runtime/log.h>

namespace coracle {
namespace {

constexpr Duration kBetweenTries = std::chrono::milliseconds(10);
constexpr Duration kPatienceAtTheEnd = std::chrono::seconds(1);

}  // namespace

// While lines are buffered, only the timer writes. That keeps lines in order and saves system
// calls.
void LogOutput::write(std::string_view line) {
  const bool waits = !kept_.empty();
  if (waits && (dropped_ > 0 || kept_.size() + line.size() >= kKeptBytesMax)) {
    ++dropped_;
    return;
  }
  kept_.append(line).push_back('\n');
  if (!waits) write_kept(Duration::zero());
}

void LogOutput::finish() { write_kept(kPatienceAtTheEnd); }

void LogOutput::write_kept(Duration patience) {
  kept_.erase(0, write_standard_error(kept_, patience));
  if (!kept_.empty()) {
    runtime_detail::TimerHeap& timers = Loop::current().timers();
    if (!armed()) timers.arm(*this, deadline_after(now(), kBetweenTries));
  } else if (dropped_ > 0) {
    log_error(
        "dropped_log_lines count={} reason=\"nothing read standard error: check that its reader is "
        "running, or redirect it to a file\"",
        std::exchange(dropped_, 0));
  }
}

}  // namespace coracle
