#include <coracle/runtime/core/last_words.h>

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <mutex>
#include <optional>
#include <utility>

#include <coracle/runtime/check.h>

namespace coracle {
namespace {

constexpr int kTick = SIGURG;  // does nothing if it arrives late
constexpr int kIdleTicksMax = 10;
constexpr std::size_t kHandlerStackBytes = std::size_t{256} << 10;

struct HandledSignal {
  int number;
  std::string_view ending;
  struct sigaction earlier{};
};

std::array<HandledSignal, 7> handled_signals = {{{SIGSEGV, "has crashed (SIGSEGV)"},
                                                 {SIGBUS, "has crashed (SIGBUS)"},
                                                 {SIGFPE, "has crashed (SIGFPE)"},
                                                 {SIGILL, "has crashed (SIGILL)"},
                                                 {SIGTRAP, "has crashed (SIGTRAP)"},
                                                 {SIGABRT, LastWords::kAborted},
                                                 {kTick, ""}}};
std::mutex handlers_mutex;
int watched_threads = 0;

bool is_debugged() {
  std::ifstream status("/proc/self/status");
  std::string word;
  while (status >> word && word != "TracerPid:") continue;
  return status >> word && word != "0";
}

// As in `scenario --explain | less`.
bool waits_for_reader() {
  std::array<pollfd, 2> outputs = {{{STDOUT_FILENO, POLLOUT, 0}, {STDERR_FILENO, POLLOUT, 0}}};
  const int error = errno;
  const int ready = poll(outputs.data(), outputs.size(), 0);
  errno = error;
  return ready < 2;
}

// Ticks are counted instead of time, so that a process that was stopped does not seem to hang.
std::optional<timer_t> start_ticks() {
  sigevent event{};
  event.sigev_notify = SIGEV_THREAD_ID;
  event.sigev_signo = kTick;
  event._sigev_un._tid = gettid();
  timer_t timer{};
  if (is_debugged() || timer_create(CLOCK_MONOTONIC, &event, &timer) != 0) return std::nullopt;
  const itimerspec each_second{.it_interval = {1, 0}, .it_value = {1, 0}};
  timer_settime(timer, 0, &each_second, nullptr);
  return timer;
}

}  // namespace

struct LastWords::Watch {
  static void speak_once(std::string_view ending) {
    if (of_thread != nullptr) std::exchange(of_thread, nullptr)->speak(ending);
  }

  // A fault happens again when this returns, with its own address for the earlier handler.
  static void on_fatal_signal(int number, siginfo_t* info, void* /*context*/) {
    const auto& fatal = *std::ranges::find(handled_signals, number, &HandledSignal::number);
    sigaction(number, &fatal.earlier, nullptr);
    speak_once(fatal.ending);
    if (info->si_code <= 0 || number == SIGTRAP) raise(number);
  }

  static void on_tick(int /*number*/) {
    if (of_thread == nullptr || waits_for_reader()) return;
    if (++of_thread->idle_ticks <= kIdleTicksMax) return;
    speak_once(kHangs);
    std::abort();
  }

  static void on_exit() {
    if (of_thread == nullptr) return;
    speak_once("has called exit()");
    _exit(1);
  }

  static inline thread_local Watch* of_thread = nullptr;

  std::function<void(std::string_view)> speak;
  std::array<std::byte, kHandlerStackBytes> stack{};  // the thread's own may have overflowed
  stack_t earlier_stack{};
  std::optional<timer_t> ticks = start_ticks();
  std::atomic<int> idle_ticks = 0;
};

LastWords::LastWords(std::function<void(std::string_view)> speak)
    : watch_(std::make_unique<Watch>()) {
  CORACLE_CHECK(Watch::of_thread == nullptr, "a thread must have only one LastWords");
  watch_->speak = std::move(speak);
  Watch::of_thread = watch_.get();
  const stack_t own{.ss_sp = watch_->stack.data(), .ss_flags = 0, .ss_size = watch_->stack.size()};
  sigaltstack(&own, &watch_->earlier_stack);
  [[maybe_unused]] static const int registered = std::atexit(Watch::on_exit);
  const std::scoped_lock lock(handlers_mutex);
  if (watched_threads++ > 0) return;
  for (HandledSignal& each : handled_signals) {
    struct sigaction action{};
    action.sa_flags = SA_ONSTACK | (each.number == kTick ? SA_RESTART : SA_SIGINFO);
    action.sa_sigaction = Watch::on_fatal_signal;
    if (each.number == kTick) action.sa_handler = Watch::on_tick;
    sigaction(each.number, &action, &each.earlier);
  }
}

LastWords::~LastWords() {
  Watch::of_thread = nullptr;
  stop_ticks();
  sigaltstack(&watch_->earlier_stack, nullptr);
  const std::scoped_lock lock(handlers_mutex);
  if (--watched_threads > 0) return;
  for (const HandledSignal& each : handled_signals) sigaction(each.number, &each.earlier, nullptr);
}

void LastWords::stop_ticks() {
  if (watch_->ticks) timer_delete(*std::exchange(watch_->ticks, std::nullopt));
}

void LastWords::made_progress() { watch_->idle_ticks.store(0, std::memory_order_relaxed); }

int LastWords::create(const char* path) {
  return ::open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666);
}

void LastWords::put(int file, std::initializer_list<std::string_view> texts) {
  for (std::string_view rest : texts) {
    while (!rest.empty()) {
      const ssize_t count = ::write(file, rest.data(), rest.size());
      if (count <= 0) return;
      rest.remove_prefix(static_cast<std::size_t>(count));
    }
  }
}

}  // namespace coracle
