// Gives a program its own actions for signals back. libuv knows only its handler and SIG_DFL.
#pragma once

#include <uv.h>

namespace coracle::runtime_detail::uv {

// When the last of these objects for a signal is destroyed, in any thread, the signal gets back the
// action that it had before the first. An action that the program has set meanwhile wins.
class EarlierAction {
 public:
  explicit EarlierAction(int number);
  EarlierAction(const EarlierAction&) = delete;
  EarlierAction& operator=(const EarlierAction&) = delete;
  ~EarlierAction();

  // As uv_signal_start(), for this signal.
  [[nodiscard]] int start(uv_signal_t& handle, uv_signal_cb callback) const;
  // Stops that handle, and ends what this object does. The signal cannot reach this thread in
  // between, where it has its default action.
  void stop_and_end(uv_signal_t& handle);

  // Says that this handler only passes signals on to libuv's, and so is not the program's own.
  static void count_as_ours(void (*handler)(int));

 private:
  int number_;  // 0 once it has ended, and if it is no signal
};

// Makes sure that SIGCHLD is not ignored, now or after a watch. A program that was started with
// `trap '' CHLD` ignores it, and then the system forgets how children have ended.
void keep_exit_statuses();

}  // namespace coracle::runtime_detail::uv
