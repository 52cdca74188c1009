#include <coracle/runtime/uv/output_pipe.h>

#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <string>
#include <system_error>
#include <thread>

#include <coracle/runtime/basics/json_log.h>
#include <coracle/runtime/core/forks.h>
#include <coracle/runtime/core/standard_streams.h>
#include <coracle/runtime/core/thread_name.h>
#include <coracle/runtime/wall_time.h>

namespace coracle::runtime_detail::uv {
namespace {

#if defined(__linux__)

// The process, by its number of forks, in which a thread watches the pipe, or has said that nobody
// reads it.
constexpr unsigned kNowhere = ~0U;
std::atomic<unsigned> watched_in = kNowhere;

int bytes_waiting() {
  int count = 0;
  return ::ioctl(STDOUT_FILENO, FIONREAD, &count) == 0 ? count : 0;
}

// A page of the pipe may hold a single short line, so it can be full with a fraction of its bytes.
bool much_is_waiting() { return bytes_waiting() > OutputPipe::kBytes / 16; }

bool is_full() {
  pollfd output{.fd = STDOUT_FILENO, .events = POLLOUT, .revents = 0};
  return ::poll(&output, 1, 0) == 0;
}

void say_that_nobody_reads() {
  const std::string time = log_detail::time_of_day();
  const std::string text =
      "printing_waits reason=\"standard output is a pipe that is full, and nobody reads "
      "it: the program stops when it prints more\"";
  const std::string line =
      log_detail::is_json ? log_detail::to_json({.time = time, .level = "warning", .text = text})
                          : time + " warning " + text;
  write_standard_error(line + '\n', Duration::zero());
}

void watch_reader() {
  name_this_thread("coracle-stdout");
  constexpr int kSeconds = 5;
  int before = 0;
  for (int unread = 0; unread < kSeconds;) {
    std::this_thread::sleep_for(std::chrono::seconds(1));
    if (!much_is_waiting()) {
      watched_in = kNowhere;
      return;
    }
    const int waiting = bytes_waiting();
    unread = is_full() && waiting == before ? unread + 1 : 0;
    before = waiting;
  }
  say_that_nobody_reads();
}

#endif

}  // namespace

#if defined(__linux__)

// The system refuses a larger pipe if this user has many of them.
OutputPipe::OutputPipe() {
  struct stat status{};
  is_pipe_ = ::fstat(STDOUT_FILENO, &status) == 0 && S_ISFIFO(status.st_mode);
  if (is_pipe_ && ::fcntl(STDOUT_FILENO, F_GETPIPE_SZ) < kBytes) {
    static_cast<void>(::fcntl(STDOUT_FILENO, F_SETPIPE_SZ, kBytes));
  }
}

void OutputPipe::look_at_pipe() {
  if (!much_is_waiting() || watched_in.exchange(forks()) == forks()) return;
  try {
    std::thread(watch_reader).detach();
  } catch (const std::system_error&) {
    watched_in = kNowhere;
  }
}

#else

OutputPipe::OutputPipe() : is_pipe_(false) {}
void OutputPipe::look_at_pipe() {}

#endif

}  // namespace coracle::runtime_detail::uv
