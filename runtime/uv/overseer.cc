#include <coracle/runtime/core/overseer.h>

#include <unistd.h>

#include <array>
#include <atomic>
#include <condition_variable>
#include <csignal>
#include <mutex>
#include <thread>

#include <coracle/runtime/core/thread_name.h>
#include <coracle/runtime/uv/signal_actions.h>

namespace coracle {
namespace {

std::atomic<bool> has_stop_signal = false;

struct sigaction& earlier_action_for(int number) {
  static std::array<struct sigaction, 2> actions{};
  return actions[number == SIGTERM ? 0 : 1];
}

void on_stop_signal(int number) {
  has_stop_signal = true;
  earlier_action_for(number).sa_handler(number);
}

}  // namespace

struct Overseer::Thread {
  const pid_t process = getpid();
  std::mutex mutex;
  std::condition_variable changed;
  bool ends = false;
  std::thread thread;
};

Overseer::Overseer(std::function<void(bool)> look) : thread_(std::make_unique<Thread>()) {
  has_stop_signal = false;
  thread_->thread = std::thread([&own = *thread_, look = std::move(look)] {
    name_this_thread("coracle-watch");
    std::unique_lock lock(own.mutex);
    while (!own.changed.wait_for(lock, std::chrono::seconds(1), [&own] { return own.ends; }))
      look(has_stop_signal);
  });
  runtime_detail::uv::EarlierAction::count_as_ours(on_stop_signal);
  for (const int number : {SIGTERM, SIGINT}) {
    struct sigaction action{};
    sigaction(number, nullptr, &action);
    const bool is_handled = action.sa_handler != SIG_DFL && action.sa_handler != SIG_IGN;
    if (!is_handled || (action.sa_flags & SA_SIGINFO) != 0) continue;
    earlier_action_for(number) = action;
    action.sa_handler = on_stop_signal;
    sigaction(number, &action, nullptr);
  }
}

Overseer::~Overseer() {
  for (const int number : {SIGTERM, SIGINT}) {
    struct sigaction action{};
    sigaction(number, nullptr, &action);
    if (action.sa_handler == on_stop_signal)
      sigaction(number, &earlier_action_for(number), nullptr);
  }
  if (thread_->process != getpid()) {  // the thread has stayed behind at a fork
    [[maybe_unused]] static const Thread* const kept = thread_.release();
    return;
  }
  {
    const std::scoped_lock lock(thread_->mutex);
    thread_->ends = true;
  }
  thread_->changed.notify_one();
  thread_->thread.join();
}

}  // namespace coracle
