#include <coracle/net/core/unix_core.h>

#include <algorithm>
#include <cerrno>

#include <coracle/net/core/back_end.h>
#include <coracle/net/unix.h>
#include <coracle/runtime/backoff.h>
#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/error.h>

namespace coracle::net {

std::string name_of_accepted(const std::string& path, int pid) {
  return path + " pid=" + std::to_string(pid);
}

// Returns whether there is a result.
bool UnixConnectOperation::try_complete() {
  error_ = unix_path_error(path_);
  Statistics& statistics = BackEnd::current().statistics();
  if (error_ == 0) core_ = BackEnd::current().connect_unix(path_, error_);
  if (core_ == nullptr && error_ == EAGAIN) return false;
  (core_ != nullptr ? statistics.connected : statistics.connect_failures).add();
  return true;
}

// The kernel does not report when the listener's queue has room, so this tries again after 1 ms,
// 2 ms, ... at most 20 ms.
void UnixConnectOperation::start() {
  constexpr Backoff kPauses{std::chrono::milliseconds(1), std::chrono::milliseconds(20)};
  pause_ = kPauses.after(pause_);
  Loop& loop = Loop::current();
  loop.timers().arm(*this, deadline_after(loop.back_end().now(), pause_));
}

void UnixConnectOperation::expired() { try_complete() ? complete() : start(); }

UnixStream UnixConnectOperation::take() {
  if (core_ == nullptr) throw Error(error_, "connect", path_);
  return UnixStream(*std::exchange(core_, nullptr));
}

void UnixConnectOperation::on_cancel() {
  BackEnd::current().statistics().connect_failures.add();
  Loop::current().timers().disarm(*this);
  finish_canceled();
}

void UnixConnectOperation::on_tear_down() {
  Loop::current().timers().disarm(*this);
  if (core_ != nullptr) std::exchange(core_, nullptr)->release();
}

}  // namespace coracle::net
