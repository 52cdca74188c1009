// Brings the log lines of a blocking call to its loop, so that only the loop's thread calls the
// sink. Internal to run_blocking.h and log.h.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/log.h>

namespace coracle::log_detail {

// Costs nothing but its members until the call logs a line.
class BlockingLog {
 public:
  // While this exists, the lines of this thread belong to the call of `log`.
  class Current {
   public:
    explicit Current(BlockingLog& log);
    Current(const Current&) = delete;
    Current& operator=(const Current&) = delete;
    ~Current();

   private:
    BlockingLog* earlier_;
  };

  // On the loop's thread: `caller` waits for the call from now on.
  void begin(const Fiber& caller) {
    caller_ = &caller;
    thread_of_loop_ = &current_loop_of_thread;
  }
  // On the loop's thread, after the call: writes the remaining lines, so that they come before the
  // caller's next one.
  void end() {
    if (lines_ != nullptr) write_last_lines();
  }

  // Returns    that of the call on this thread; nullptr if there is none.
  [[nodiscard]] static BlockingLog* current();
  [[nodiscard]] Loop& loop() const { return caller_->loop(); }
  // Waits if the loop is far behind with writing, but drops and counts lines if it stands still.
  void write(LogLevel level, std::string_view text);

 private:
  class Lines;

  void write_last_lines();

  const Fiber* caller_ = nullptr;
  Loop* const* thread_of_loop_ = nullptr;
  std::shared_ptr<Lines> lines_;
};

// Gives a line to the sink of `loop`, as a line of `task`, if that is not null.
//   Requires   that `loop` is the current one.
void write_to_sink(Loop& loop, std::string_view time, LogLevel level, const Fiber* task,
                   std::string_view text);

}  // namespace coracle::log_detail
