#include <coracle/runtime/uv/failed_writes.h>

#include <csignal>
#include <initializer_list>

namespace coracle::runtime_detail::uv {

// A handler that does nothing, because exec() restores the default action only of signals that are
// caught, not of ignored ones.
void let_writes_fail() {
  for (const int number : {SIGPIPE, SIGXFSZ}) {
    struct sigaction action{};
    ::sigaction(number, nullptr, &action);
    const bool is_caught = action.sa_handler != SIG_DFL && action.sa_handler != SIG_IGN;
    if (is_caught) continue;
    action = {};
    action.sa_handler = [](int) {};
    action.sa_flags = SA_RESTART;
    ::sigaction(number, &action, nullptr);
  }
}

}  // namespace coracle::runtime_detail::uv
