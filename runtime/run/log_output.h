// Writes the log lines of a loop to standard error, unless RunOptions::log_sink is set. Internal to
// run().
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <coracle/runtime/core/timer_heap.h>

namespace coracle {

// Writes each line immediately if standard error accepts it. If nothing reads standard error, it
// buffers further lines; when the buffer is full, it drops and counts them. Once there is room
// again, it continues and logs how many lines are missing. So the loop never waits.
class LogOutput final : private runtime_detail::TimerNode {
 public:
  static constexpr std::size_t kKeptBytesMax = std::size_t{1} << 20;

  LogOutput() = default;

  // Writes `line` and a newline, now or later.
  //   Requires   a current loop, always the same.
  void write(std::string_view line);

  // Called when the loop ends: writes the buffered lines, if that is possible within a second.
  void finish();

 private:
  void write_kept(Duration patience);
  void expired() override { write_kept(Duration::zero()); }

  std::string kept_;
  std::uint64_t dropped_ = 0;  // lines, since `kept_` was full
};

}  // namespace coracle
