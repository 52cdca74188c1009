#include <coracle/runtime/run/blocking_log.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/forks.h>
#include <coracle/runtime/core/standard_streams.h>

namespace coracle::log_detail {

using runtime_detail::ForkSafeMutex;

namespace {

constinit thread_local BlockingLog* log_of_thread = nullptr;
constinit thread_local unsigned forks_before_call = 0;

}  // namespace

// Shared with the function that is posted to the loop, which may come after the end of the call.
class BlockingLog::Lines {
 public:
  // Returns    whether the loop must be told.
  bool add(LogLevel level, std::string_view text) {
    std::string time = time_of_day();
    std::unique_lock lock(mutex_);
    wait_for_loop(lock, [this] { return !is_full(); });
    if (is_full()) {
      ++dropped_;
      return false;
    }
    lines_.push_back({std::move(time), level, std::string(text)});
    bytes_ += sizeof(Line) + text.size();
    return lines_.size() == 1;
  }

  void wait_until_written() {
    std::unique_lock lock(mutex_);
    wait_for_loop(lock, [this] { return lines_.empty() && !is_writing_; });
  }

  // Does not use `caller` if there are no lines, as after the end of the call.
  void write_all(const Fiber* caller) {
    std::unique_lock lock(mutex_);
    const std::vector<Line> lines = std::exchange(lines_, {});
    const std::uint64_t dropped = std::exchange(dropped_, 0);
    bytes_ = 0;
    is_writing_ = true;
    lock.unlock();
    for (const Line& line : lines)
      write_to_sink(Loop::current(), line.time, line.level, caller, line.text);
    lock.lock();
    is_writing_ = loop_stands_ = false;
    lock.unlock();
    if (dropped == 0) return;
    log_error(
        "dropped_log_lines count={} reason=\"the loop was blocked while run_blocking() logged\"",
        dropped);
  }

 private:
  // So few that writing them holds up the loop for milliseconds only.
  static constexpr std::size_t kBytesMax = std::size_t{128} << 10;
  static constexpr auto kNap = std::chrono::microseconds(200);

  struct Line {
    std::string time;
    LogLevel level;
    std::string text;
  };

  [[nodiscard]] bool is_full() const { return bytes_ >= kBytesMax; }

  // Waits only once for a loop that stands still: it may be waiting for this thread. Without a
  // condition variable, which a fork() could leave with a waiter that does not exist.
  void wait_for_loop(std::unique_lock<ForkSafeMutex>& lock, const auto& is_done) {
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(1);
    while (!is_done() && !loop_stands_) {
      lock.unlock();
      std::this_thread::sleep_for(kNap);
      lock.lock();
      loop_stands_ = std::chrono::steady_clock::now() >= end;
    }
  }

  ForkSafeMutex mutex_;
  std::vector<Line> lines_;
  std::size_t bytes_ = 0;
  std::uint64_t dropped_ = 0;
  bool is_writing_ = false;
  bool loop_stands_ = false;
};

BlockingLog::Current::Current(BlockingLog& log) : earlier_(std::exchange(log_of_thread, &log)) {
  forks_before_call = forks();
}

BlockingLog::Current::~Current() { log_of_thread = earlier_; }

// If the call has forked, the new process has no loop.
BlockingLog* BlockingLog::current() {
  return forks() == forks_before_call ? log_of_thread : nullptr;
}

void BlockingLog::write(LogLevel level, std::string_view text) {
  if (thread_of_loop_ == &current_loop_of_thread) {  // in a simulation
    const runtime_detail::CurrentLoop current(loop());
    return write_to_sink(loop(), loop().back_end().time_for_log(), level, caller_, text);
  }
  if (lines_ == nullptr) lines_ = std::make_shared<Lines>();
  if (lines_->add(level, text))
    loop().mailbox()->post([lines = lines_, caller = caller_] { lines->write_all(caller); });
  if (level >= LogLevel::error) lines_->wait_until_written();  // abort() or exit() may follow
}

void BlockingLog::write_last_lines() { lines_->write_all(caller_); }

}  // namespace coracle::log_detail
