#include <coracle/runtime/run_on_threads.h>

#include <algorithm>
#include <csignal>
#include <exception>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <coracle/runtime/core/forks.h>
#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/core/standard_streams.h>
#include <coracle/runtime/core/thread_name.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/portal.h>
#include <coracle/runtime/post.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/run/driver.h>

namespace coracle {
namespace {

// Blocks signals on this thread, and so on the threads that it starts. Does not block signals that
// a thread causes itself, such as SIGSEGV, nor those of a profiler.
class SignalsBlocked {
 public:
  SignalsBlocked() {
    sigset_t blocked;
    sigfillset(&blocked);
    for (const int own : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGABRT, SIGSYS, SIGPROF}) {
      sigdelset(&blocked, own);
    }
    pthread_sigmask(SIG_SETMASK, &blocked, &before_);
  }
  SignalsBlocked(const SignalsBlocked&) = delete;
  SignalsBlocked& operator=(const SignalsBlocked&) = delete;
  ~SignalsBlocked() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }

 private:
  sigset_t before_{};
};

// A loop that fails closes its portal before it can report why.
bool is_closed_portal(const std::exception_ptr& failure) {
  try {
    std::rethrow_exception(failure);
  } catch (const Error& error) {
    return error.subject() == portal_detail::kClosed;
  } catch (...) {
    return false;
  }
}

// Runs on the calling thread: starts the other threads, and has its own loop, which receives their
// reports and watches signals. All its state belongs to that loop.
class Cores {
 public:
  Cores(std::size_t count, const CoreMain& make_main, const RunOptions& options);
  Cores(const Cores&) = delete;
  Cores& operator=(const Cores&) = delete;
  ~Cores() { join(); }

  // Starts the threads and waits for them. If it is canceled, cancels their loops.
  Task<> run();
  void join();
  [[nodiscard]] const std::exception_ptr& failure() const { return failure_; }
  [[nodiscard]] RunOptions own_options() const;

 private:
  class AllEnded;

  // The data that a thread may use until it has reported its end.
  struct Core {
    std::thread thread;
    std::optional<LoopRef> loop;  // set once it is running
    LoopDriver* driver = nullptr;
  };

  void start_threads();
  void run_core(std::size_t number, const LoopRef& home) noexcept;
  void drive_core(std::size_t number, const LoopRef& home);
  void tell_failure(std::size_t number, std::exception_ptr failure, const LoopRef& home);

  void core_began(std::size_t number, LoopRef loop, LoopDriver& driver);
  void core_failed(std::size_t number, std::exception_ptr failure);
  void core_ended();
  void cancel();
  void cancel(const Core& core);

  const CoreMain& make_main_;
  RunOptions options_;  // of each core
  bool watch_signals_;
  std::mutex log_turn_;
  std::mutex posting_cancels_;
  std::vector<Core> cores_;
  std::size_t running_ = 0;
  bool canceled_ = false;
  std::exception_ptr failure_;
  std::size_t failed_core_ = 0;
  AllEnded* waiter_ = nullptr;
};

// Waits until every thread has reported its end. A join: when canceled, it cancels the loops and
// keeps waiting.
class [[nodiscard]] Cores::AllEnded final : public runtime_detail::Leaf {
 public:
  static constexpr bool kJoin = true;

  explicit AllEnded(Cores& cores) : cores_(cores) {}

  [[nodiscard]] bool try_complete() const { return cores_.running_ == 0; }
  void start() {
    cores_.waiter_ = this;
    if (fiber()->scope().canceled()) cores_.cancel();  // it was canceled before it waited
  }
  void take() const {}
  void on_cancel() override { cores_.cancel(); }
  void on_tear_down() override { cores_.waiter_ = nullptr; }
  [[nodiscard]] const char* waits_for() const override { return "the loops of other threads"; }

  void ended() { complete(); }

 private:
  Cores& cores_;
};

Cores::Cores(std::size_t count, const CoreMain& make_main, const RunOptions& options)
    : make_main_(make_main),
      options_(options),
      watch_signals_(options.cancel_on_signals),
      cores_(count) {
  options_.cancel_on_signals = false;
  if (!options_.log_sink) return;
  options_.log_sink = [this, &sink = options.log_sink](std::string_view line) {
    const std::lock_guard lock(log_turn_);
    sink(line);
  };
}

RunOptions Cores::own_options() const {
  RunOptions own = options_;
  own.cancel_on_signals = watch_signals_;
  own.dump_tasks_on_sigquit = false;
  own.log_stalls_over = Duration::zero();  // it starts threads
  return own;
}

Task<> Cores::run() {
  start_threads();
  co_await AllEnded(*this);
}

void Cores::join() {
  for (Core& core : cores_) {
    if (core.thread.joinable()) core.thread.join();
  }
}

void Cores::start_threads() {
  const SignalsBlocked inherited;
  for (std::size_t number = 0; number < cores_.size(); ++number) {
    try {
      cores_[number].thread =
          std::thread([this, number, home = current_loop_ref()] { run_core(number, home); });
    } catch (const std::system_error& error) {
      core_failed(number, std::make_exception_ptr(Error(error.code(), "start a thread")));
      return;
    }
    ++running_;
  }
}

// ---- On the thread of each loop ----

void Cores::run_core(std::size_t number, const LoopRef& home) noexcept {
  name_this_thread("core-" + std::to_string(number));
  std::exception_ptr no_loop;
  try {
    drive_core(number, home);
  } catch (...) {
    no_loop = std::current_exception();
  }
  if (no_loop) tell_failure(number, std::move(no_loop), home);
  home.post([this] { core_ended(); });
}

void Cores::drive_core(std::size_t number, const LoopRef& home) {
  LoopDriver driver(options_);
  home.post(
      [this, number, &driver, loop = current_loop_ref()] { core_began(number, loop, driver); });
  driver.start(make_main_(number), "core-" + std::to_string(number));
  const unsigned born = forks();
  for (bool runs = true; runs;) {
    runs = driver.step();
    CORACLE_CHECK(forks() == born,
                  "a task of run_on_threads() must not go on in a new process, which does not have "
                  "the other threads: call daemon() before run_on_threads()");
    if (watch_signals_ && prints_to_nobody()) home.post([] {});  // wakes run(), which cancels all
  }
  // Report it now, because the end of the loop may have to wait for lingering connections.
  if (driver.failure()) tell_failure(number, driver.take_failure(), home);
}

// Moves the exception completely, so that this thread does not destroy it while another one uses
// it.
void Cores::tell_failure(std::size_t number, std::exception_ptr failure, const LoopRef& home) {
  home.post([this, number, moved = std::move(failure)] { core_failed(number, moved); });
}

// ---- On the calling thread, posted by the others ----

void Cores::core_began(std::size_t number, LoopRef loop, LoopDriver& driver) {
  Core& core = cores_[number];
  core.loop = std::move(loop);
  core.driver = &driver;
  if (canceled_) cancel(core);
}

void Cores::core_failed(std::size_t number, std::exception_ptr failure) {
  if (!failure_ || (is_closed_portal(failure_) && !is_closed_portal(failure))) {
    std::swap(failure_, failure);
    std::swap(failed_core_, number);
  }
  if (failure)
    log_warn("further_failure task=core-{} error={}", number, quote(describe_exception(failure)));
  cancel();
}

void Cores::core_ended() {
  --running_;
  if (running_ == 0 && waiter_ != nullptr) std::exchange(waiter_, nullptr)->ended();
}

// No loop begins to end before all have been told. Otherwise the calls through its portal would
// fail in loops that do not know yet that they are canceled.
void Cores::cancel() {
  if (std::exchange(canceled_, true)) return;
  const std::lock_guard lock(posting_cancels_);
  for (const Core& core : cores_) cancel(core);
}

// The core's driver exists as long as its loop accepts posted functions.
void Cores::cancel(const Core& core) {
  if (!core.loop) return;  // not running yet: core_began() will cancel it
  core.loop->post([this, driver = core.driver] {
    posting_cancels_.lock();
    posting_cancels_.unlock();
    driver->cancel_main();
  });
}

}  // namespace

void run_on_threads(std::size_t cores, const CoreMain& make_main, const RunOptions& options) {
  if (cores == 0) cores = available_processors();
  Cores all(cores, make_main, options);
  coracle::run(all.run(), all.own_options());
  all.join();
  if (all.failure()) std::rethrow_exception(all.failure());
}

}  // namespace coracle
