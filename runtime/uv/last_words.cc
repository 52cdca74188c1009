#include <coracle/runtime/core/last_words.h>

#include <fcntl.h>
#include <poll.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <mutex>
#include <optional>
#include <utility>

#include <coracle/runtime/basics/format_into.h>
#include <coracle/runtime/basics/json_log.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/uv/hang_up.h>
#include <coracle/runtime/uv/signal_stack.h>

namespace coracle {

namespace uv = runtime_detail::uv;

namespace {

constexpr int kTick = SIGURG;  // does nothing if it arrives late
constexpr int kIdleTicksMax = 10;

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
    const Watch* const watch = of_process.exchange(nullptr);
    if (watch != nullptr && watch->process == getpid()) watch->speak(ending);
  }

  // A fault happens again when this returns, with its own address for the earlier handler.
  static void on_fatal_signal(int number, siginfo_t* info, void* /*context*/) {
    const auto& fatal = *std::ranges::find(handled_signals, number, &HandledSignal::number);
    struct sigaction latest{};
    sigaction(number, &fatal.earlier, &latest);
    speak_once(fatal.ending);
    const bool happens_again = info->si_code > 0 && number != SIGTRAP;
    // Another handler may recover, and a container's first process ignores what is only raised.
    const bool is_certain = latest.sa_sigaction == on_fatal_signal &&
                            fatal.earlier.sa_handler == SIG_DFL && (happens_again || getpid() != 1);
    if (is_certain && hangs_up != nullptr) {
      // Even if the fault is gone by then.
      syscall(SYS_rt_tgsigqueueinfo, getpid(), gettid(), number, info);
      is_dying = true;
      const Watch* const watch = hangs_up;
      if (watch != nullptr && watch->process == getpid()) watch->hang_up->carry_out();
    }
    if (!happens_again) raise(number);
  }

  static void on_tick(int /*number*/) {
    if (of_thread == nullptr || waits_for_reader()) return;
    if (++of_thread->idle_ticks <= kIdleTicksMax) return;
    speak_once(kHangs);
    std::abort();
  }

  static void on_exit() {
    const bool fails = of_thread != nullptr;
    speak_once("has called exit()");
    if (fails) _exit(1);
  }

  static constinit thread_local Watch* of_thread;
  static std::atomic<Watch*> of_process;
  static std::atomic<Watch*> hangs_up;
  static std::atomic<bool> is_dying;

  std::function<void(std::string_view)> speak;
  const pid_t process = getpid();
  std::unique_ptr<uv::HangUp> hang_up;
  const SignalStack stack;
  std::optional<timer_t> ticks;
  std::atomic<int> idle_ticks = 0;
};

constinit thread_local LastWords::Watch* LastWords::Watch::of_thread = nullptr;
std::atomic<LastWords::Watch*> LastWords::Watch::of_process = nullptr;
std::atomic<LastWords::Watch*> LastWords::Watch::hangs_up = nullptr;
std::atomic<bool> LastWords::Watch::is_dying = false;

LastWords::LastWords(std::function<void(std::string_view)> speak, Of whom)
    : watch_(std::make_unique<Watch>()) {
  CORACLE_CHECK(Watch::of_thread == nullptr, "a thread must have only one LastWords");
  watch_->speak = std::move(speak);
  if (whom == Of::process) {
    Watch::of_process = watch_.get();
  } else {
    Watch::of_thread = watch_.get();
    watch_->ticks = start_ticks();
  }
  [[maybe_unused]] static const int registered = std::atexit(Watch::on_exit);
  const std::scoped_lock lock(handlers_mutex);
  if (watched_threads++ > 0) return;
  for (HandledSignal& each : handled_signals) {
    struct sigaction action{};
    action.sa_flags = SA_ONSTACK | (each.number == kTick ? SA_RESTART : SA_SIGINFO);
    action.sa_sigaction = Watch::on_fatal_signal;
    if (each.number == kTick) action.sa_handler = Watch::on_tick;
    const bool is_needed = each.number != kTick || whom == Of::thread;
    sigaction(each.number, is_needed ? &action : nullptr, &each.earlier);
  }
}

LastWords::~LastWords() {
  Watch::of_thread = nullptr;
  if (Watch::of_process == watch_.get()) Watch::of_process = nullptr;
  // A hang-up on another thread makes the server fail, and its exit would hide the crash.
  if (Watch::hangs_up == watch_.get()) Watch::hangs_up = nullptr;
  while (Watch::is_dying) pause();
  stop_ticks();
  const std::scoped_lock lock(handlers_mutex);
  if (--watched_threads > 0) return;
  for (const HandledSignal& each : handled_signals) sigaction(each.number, &each.earlier, nullptr);
}

void LastWords::stop_ticks() {
  if (watch_->ticks) timer_delete(*std::exchange(watch_->ticks, std::nullopt));
}

void LastWords::hang_up_at_death(std::vector<std::uint16_t> ports, const std::vector<int>& shared) {
  watch_->hang_up = std::make_unique<uv::HangUp>(std::move(ports), shared);
  Watch::hangs_up = watch_.get();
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

void LastWords::log(std::string_view level, std::string_view text) {
  const auto time = std::chrono::floor<std::chrono::microseconds>(std::chrono::system_clock::now());
  const auto day = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date(day);
  const std::chrono::hh_mm_ss clock(time - day);
  std::array<char, 32> digits{};
  const std::string_view stamp = format_into(
      digits, "{}-{:02}-{:02}T{:02}:{:02}:{:02}.{:06}Z", static_cast<int>(date.year()),
      static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()), clock.hours().count(),
      clock.minutes().count(), clock.seconds().count(), clock.subseconds().count());
  std::array<char, 2048> line{};
  const std::span<char> room(line.data(), line.size() - 1);
  const std::string_view written =
      log_detail::is_json ? log_detail::to_json({.time = stamp, .level = level, .text = text}, room)
                          : format_into(room, "{} {} {}", stamp, level, text);
  line[written.size()] = '\n';
  const std::string_view whole(line.data(), written.size() + 1);
  pollfd output{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
  if (poll(&output, 1, 1000) > 0) put(STDERR_FILENO, {whole});
}

}  // namespace coracle
