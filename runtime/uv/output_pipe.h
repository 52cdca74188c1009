// Standard output, when it is a pipe: keeps a loop going while the reader of that pipe is slow.
#pragma once

#include <chrono>

#include <coracle/runtime/time.h>

namespace coracle::runtime_detail::uv {

// Printing to a full pipe blocks the loop. This makes the pipe larger, so that it happens later and
// everything still arrives, in order. If nobody reads a full pipe for some seconds, a line on
// standard error says so. That line comes from a thread, because the loop may be blocked by then;
// the thread exists only while much text waits in the pipe.
class OutputPipe {
 public:
  static constexpr int kBytes = 512 * 1024;

  OutputPipe();

  // Called in each pass of a loop. Looking costs a system call, so it is done only now and then.
  // But while the loop is busy, passes may print much: then it is done whenever there was time for
  // that.
  void look(bool is_busy, TimePoint now) {
    constexpr unsigned kPasses = 16;
    constexpr Duration kInterval = std::chrono::microseconds(100);
    if (!is_pipe_ || (!is_busy && ++passes_ % kPasses != 0) || now - looked_ < kInterval) return;
    looked_ = now;
    look_at_pipe();
  }

 private:
  static void look_at_pipe();

  bool is_pipe_;
  unsigned passes_ = 0;
  TimePoint looked_{};
};

}  // namespace coracle::runtime_detail::uv
