#include <coracle/runtime/uv/signal_actions.h>

#include <pthread.h>

#include <array>
#include <csignal>
#include <mutex>
#include <utility>

#include <coracle/runtime/core/forks.h>

namespace coracle::runtime_detail::uv {
namespace {

using Action = struct sigaction;

Action action_of(int number) {
  Action action{};
  ::sigaction(number, nullptr, &action);
  return action;
}

// For the whole process. Use it only with `mutex`.
struct Actions {
  struct Kept {
    int users = 0;
    Action earlier{};
  };

  [[nodiscard]] Kept& of(int number) { return kept[static_cast<std::size_t>(number)]; }
  [[nodiscard]] bool is_ours(const Action& action) const {
    return action.sa_handler != SIG_DFL &&
           (action.sa_handler == of_libuv || action.sa_handler == passes_on);
  }

  // libuv's handler stays if the program watches the signal with libuv itself. If the program did
  // so only before, that handler would now swallow the signal.
  void release(int number) {
    if (--of(number).users > 0 || action_of(number).sa_handler != SIG_DFL) return;
    const Action& earlier = of(number).earlier;
    if (earlier.sa_handler != of_libuv) ::sigaction(number, &earlier, nullptr);
  }

  ForkSafeMutex mutex;
  std::array<Kept, NSIG> kept;
  void (*of_libuv)(int) = SIG_DFL;
  void (*passes_on)(int) = SIG_DFL;
};

// Never destroyed, because a loop may end after the static objects.
Actions& actions() {
  static auto* all = new Actions();
  return *all;
}

}  // namespace

EarlierAction::EarlierAction(int number) : number_(number > 0 && number < NSIG ? number : 0) {
  if (number_ == 0) return;
  const std::lock_guard lock(actions().mutex);
  Actions::Kept& kept = actions().of(number);
  if (kept.users++ == 0) kept.earlier = action_of(number);
}

EarlierAction::~EarlierAction() {
  if (number_ == 0) return;
  const std::lock_guard lock(actions().mutex);
  actions().release(number_);
}

int EarlierAction::start(uv_signal_t& handle, uv_signal_cb callback) const {
  if (number_ == 0) return UV_EINVAL;
  const std::lock_guard lock(actions().mutex);
  const Action before = action_of(number_);
  const int code = uv_signal_start(&handle, callback, number_);
  const Action after = action_of(number_);
  if (code == 0 && actions().of_libuv == SIG_DFL) actions().of_libuv = after.sa_handler;
  const bool has_replaced = before.sa_handler != SIG_DFL && before.sa_handler != after.sa_handler;
  if (has_replaced) actions().of(number_).earlier = before;
  return code;
}

void EarlierAction::stop_and_end(uv_signal_t& handle) {
  const int number = std::exchange(number_, 0);
  if (number == 0) return;
  sigset_t only;
  sigset_t blocked_before;
  ::sigemptyset(&only);
  ::sigaddset(&only, number);
  ::pthread_sigmask(SIG_BLOCK, &only, &blocked_before);
  {
    const std::lock_guard lock(actions().mutex);
    const Action present = action_of(number);
    uv_signal_stop(&handle);
    const bool was_last = action_of(number).sa_handler == SIG_DFL;
    if (was_last && !actions().is_ours(present)) {
      actions().of(number).earlier = present;
      ::sigaction(number, &present, nullptr);
    }
    actions().release(number);
  }
  ::pthread_sigmask(SIG_SETMASK, &blocked_before, nullptr);
}

void EarlierAction::count_as_ours(void (*handler)(int)) {
  const std::lock_guard lock(actions().mutex);
  actions().passes_on = handler;
}

void keep_exit_statuses() {
  const auto mend = [](Action& action) {
    const bool is_ignored = action.sa_handler == SIG_IGN;
    if (!is_ignored && (action.sa_flags & SA_NOCLDWAIT) == 0) return false;
    if (is_ignored) action.sa_handler = SIG_DFL;
    action.sa_flags &= ~SA_NOCLDWAIT;
    return true;
  };
  const std::lock_guard lock(actions().mutex);
  mend(actions().of(SIGCHLD).earlier);
  if (Action present = action_of(SIGCHLD); mend(present)) ::sigaction(SIGCHLD, &present, nullptr);
}

}  // namespace coracle::runtime_detail::uv
