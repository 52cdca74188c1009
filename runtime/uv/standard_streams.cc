#include <coracle/runtime/core/standard_streams.h>

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <climits>
#include <cstdio>
#include <iostream>
#include <string>

#include <coracle/runtime/basics/json_log.h>
#include <coracle/runtime/wall_time.h>

namespace coracle {
namespace {

// Waits until a stream is writable, at most until `deadline`.
void await_room(int stream, std::chrono::steady_clock::time_point deadline) {
  const auto left =
      std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
  pollfd output{.fd = stream, .events = POLLOUT, .revents = 0};
  if (left.count() > 0) ::poll(&output, 1, static_cast<int>(left.count()));
}

}  // namespace

void fill_closed_standard_streams() {
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (::fcntl(stream, F_GETFD) != -1) continue;
    const int opened = ::open("/dev/null", stream == STDIN_FILENO ? O_WRONLY : O_RDONLY);
    if (opened > STDERR_FILENO) ::close(opened);  // another thread was faster
  }
}

void make_blocking(int stream) {
  const int flags = ::fcntl(stream, F_GETFL);
  if (flags != -1 && (flags & O_NONBLOCK) != 0) ::fcntl(stream, F_SETFL, flags & ~O_NONBLOCK);
}

// Asks for the flags without a lock, which a thread that is blocked in printing would hold.
bool prints_to_nobody() {
  if (::ferror_unlocked(stdout) == 0 && !std::cout.bad()) return false;
  pollfd output{.fd = STDOUT_FILENO, .events = 0, .revents = 0};
  return ::poll(&output, 1, 0) > 0 && (output.revents & (POLLERR | POLLHUP)) != 0;
}

void flush_prints() {
  std::cout.flush();
  std::fflush(stdout);  // the same buffer, unless the program has separated them
}

// If poll() reports a pipe as writable, it has a free page. A terminal may have room for a single
// character, so it is opened once more, for an open file of our own that may be non-blocking. The
// system refuses that if the terminal belongs to another user, as after `su`.
std::ptrdiff_t write_without_waiting(int stream, std::string_view text) {
  pollfd output{.fd = stream, .events = POLLOUT, .revents = 0};
  const int ready = ::poll(&output, 1, 0);
  if (ready == 0) errno = EAGAIN;
  if (ready <= 0) return -1;
  if (::isatty(stream) == 0) {
    return ::write(stream, text.data(), std::min<std::size_t>(text.size(), PIPE_BUF));
  }
  const std::string path = "/proc/self/fd/" + std::to_string(stream);
  const int own = ::open(path.c_str(), O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
  if (own < 0) return ::write(stream, text.data(), 1);
  const ssize_t count = ::write(own, text.data(), text.size());
  const int error = errno;
  ::close(own);
  errno = error;
  return count;
}

std::string log_detail::time_of_day() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return print_wall_time(WallTime(std::chrono::duration_cast<Duration>(now)));
}

std::string in_log_format(std::string_view level, std::string_view event, std::string_view text) {
  if (text.ends_with('\n')) text.remove_suffix(1);
  if (!log_detail::is_json) return std::string(text) + '\n';
  const std::string time = log_detail::time_of_day();
  return log_detail::to_json({.time = time, .level = level, .text = event, .message = text}) + '\n';
}

std::size_t write_standard_error(std::string_view text, Duration patience) {
  const auto deadline = std::chrono::steady_clock::now() + patience;
  std::size_t written = 0;
  while (written < text.size()) {
    const std::ptrdiff_t count = write_without_waiting(STDERR_FILENO, text.substr(written));
    if (count >= 0) {
      written += static_cast<std::size_t>(count);
    } else if (errno == EAGAIN && std::chrono::steady_clock::now() < deadline) {
      await_room(STDERR_FILENO, deadline);
    } else if (errno == EAGAIN || errno == ENOSPC || errno == EDQUOT || errno == EFBIG) {
      break;
    } else if (errno != EINTR) {
      return text.size();
    }
  }
  return written;
}

}  // namespace coracle
