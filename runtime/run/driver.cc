#include <coracle/runtime/run/driver.h>

#include <spdlog/logger.h>
#include <spdlog/sinks/base_sink.h>

#include <chrono>
#include <csignal>
#include <optional>
#include <source_location>
#include <sstream>
#include <stdexcept>
#include <utility>

#include <coracle/runtime/core/describe_fiber.h>
#include <coracle/runtime/core/frame_pool.h>
#include <coracle/runtime/core/standard_streams.h>
#include <coracle/runtime/dump_tasks.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/run/log_output.h>
#include <coracle/runtime/tasks/spawned.h>

namespace coracle {

using runtime_detail::CurrentLoop;
using runtime_detail::LoopExtension;
using runtime_detail::SignalWatch;
using runtime_detail::SpawnedTask;
using runtime_detail::TimerNode;

namespace {

class FunctionSink final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 public:
  explicit FunctionSink(std::function<void(std::string_view)> function)
      : function_(std::move(function)) {}

 private:
  // spdlog reports a std::exception on standard error, but passes on any other.
  void sink_it_(const spdlog::details::log_msg& message) override {
    try {
      function_(std::string_view(message.payload.data(), message.payload.size()));
    } catch (const std::exception&) {
      throw;
    } catch (...) {
      throw std::runtime_error("RunOptions::log_sink threw something other than a std::exception");
    }
  }
  void flush_() override {}

  std::function<void(std::string_view)> function_;
};

std::shared_ptr<spdlog::logger> make_logger(const RunOptions& options, LogOutput& output) {
  std::function<void(std::string_view)> write = options.log_sink;
  if (!write) write = [&output](std::string_view line) { output.write(line); };
  return std::make_shared<spdlog::logger>("coracle", std::make_shared<FunctionSink>(write));
}

SpawnedTask main_root(const runtime_detail::SpawnPlace& /*place: for the promise*/, Task<> task) {
  co_await std::move(task);
}

void log_stall(const Fiber& fiber, Duration ran, const std::source_location& place) {
  const std::string since =
      place.line() == 0 ? "its_start" : fmt::format("{}:{}", place.file_name(), place.line());
  const std::string at = fiber.ended() ? "its_end" : await_chain(fiber);
  log_warn("stalled task={} ran={}ms since={} at={}", task_label(fiber.name()),
           std::chrono::duration_cast<std::chrono::milliseconds>(ran).count(), since, at);
}

// An Error says what has failed. Any other exception is a bug, whose stack is gone by now.
void log_thrower(Fiber& main) {
  const auto thrower = fiber_detail::Thrower::take(main);
  if (thrower == nullptr || thrower->task == main.name() || main.failure() == nullptr) return;
  try {
    std::rethrow_exception(main.failure());
  } catch (const Error&) {
    return;
  } catch (...) {
    log_error("ended_by_exception task={} error={}", task_label(thrower->task),
              quote(describe_exception(main.failure())));
  }
}

// Not under `nohup`, nor if the program has a handler.
bool ends_process(int signal) {
  struct sigaction action{};
  return ::sigaction(signal, nullptr, &action) == 0 && action.sa_handler == SIG_DFL;
}

// If a loop takes long to end, logs the reason once.
class LateNotice final : private TimerNode {
 public:
  LateNotice(Loop& loop, const LoopExtension& extension) : loop_(loop), extension_(extension) {
    constexpr Duration kPatience = std::chrono::seconds(1);
    const CurrentLoop current(loop_);
    loop_.timers().arm(*this, deadline_after(now(), kPatience));
  }
  LateNotice(const LateNotice&) = delete;
  LateNotice& operator=(const LateNotice&) = delete;
  ~LateNotice() { loop_.timers().disarm(*this); }

 private:
  void expired() override { log_info("loop_waits_at_its_end for=\"{}\"", extension_.busy_with()); }

  Loop& loop_;
  const LoopExtension& extension_;
};

}  // namespace

// The first SIGINT or SIGTERM cancels main; SIGQUIT prints the tasks.
class driver_detail::ProcessSignals final : public runtime_detail::SignalSink, private TimerNode {
 public:
  ProcessSignals(runtime_detail::BackEnd& back_end, const RunOptions& options, LoopDriver& driver,
                 LogOutput& output)
      : driver_(driver), output_(output) {
    if (options.cancel_on_signals) {
      interrupt_ = back_end.watch_signal(SIGINT, *this);
      terminate_ = back_end.watch_signal(SIGTERM, *this);
      if (options.cancel_on_hangup && ends_process(SIGHUP))
        hangup_ = back_end.watch_signal(SIGHUP, *this);
    }
    if (options.dump_tasks_on_sigquit) quit_ = back_end.watch_signal(SIGQUIT, *this);
  }
  ProcessSignals(const ProcessSignals&) = delete;
  ProcessSignals& operator=(const ProcessSignals&) = delete;
  ~ProcessSignals() { Loop::current().timers().disarm(*this); }

  void ignore_repeated_signal() { ignores_repeated_ = true; }

  void signaled(int number) override {
    if (number == SIGQUIT) {
      std::ostringstream tree;
      dump_tasks(tree);
      const std::string lines = in_log_format("info", "task_dump", tree.view());
      output_.write(lines.substr(0, lines.size() - 1));  // which adds the last newline
      return;
    }
    if (canceled_by_ != 0) return;
    if (ignores_repeated_) {
      constexpr Duration kRepeatedWithin = std::chrono::milliseconds(500);
      Loop::current().timers().arm(*this, deadline_after(now(), kRepeatedWithin));
    } else {
      expired();
    }
    log_info("canceled_by_signal signal={}", number);
    canceled_by_ = number;
    driver_.cancel_main();
  }

  [[nodiscard]] int canceled_by() const { return canceled_by_; }

 private:
  // From now on, another signal ends the process.
  void expired() override {
    interrupt_ = interrupt_->keep_default_action();
    terminate_ = terminate_->keep_default_action();
    if (hangup_ != nullptr) hangup_ = hangup_->keep_default_action();
  }

  LoopDriver& driver_;
  LogOutput& output_;
  std::unique_ptr<SignalWatch> interrupt_;
  std::unique_ptr<SignalWatch> terminate_;
  std::unique_ptr<SignalWatch> quit_;
  std::unique_ptr<SignalWatch> hangup_;
  bool ignores_repeated_ = false;
  int canceled_by_ = 0;
};

struct LoopDriver::Parts {
  Parts(std::unique_ptr<runtime_detail::BackEnd> made, std::uint64_t seed,
        const RunOptions& options, LoopDriver& driver)
      : back_end(std::move(made)), loop(*back_end, seed, make_logger(options, log_output)) {
    CORACLE_CHECK(options.blocking_threads > 0, "RunOptions::blocking_threads must be at least 1");
    const CurrentLoop current(loop);
    set_log_level(options.log_level);
    loop.report_stalls_over(options.log_stalls_over, log_stall);
    back_end->serve(loop);
    signals.emplace(*back_end, options, driver, log_output);
  }
  ~Parts() {
    const CurrentLoop current(loop);
    signals.reset();
    log_output.finish();
  }
  Parts(const Parts&) = delete;
  Parts& operator=(const Parts&) = delete;

  LogOutput log_output;
  std::unique_ptr<runtime_detail::BackEnd> back_end;
  Loop loop;
  std::optional<CurrentLoop> current_always;
  std::optional<driver_detail::ProcessSignals> signals;
  Fiber* main = nullptr;
  runtime_detail::FrameLink* main_root = nullptr;
};

static thread_local int drivers_of_thread = 0;  // a simulation has many

LoopDriver::LoopDriver(std::unique_ptr<runtime_detail::BackEnd> back_end, std::uint64_t seed,
                       const RunOptions& options)
    : parts_(std::make_unique<Parts>(std::move(back_end), seed, options, *this)) {
  ++drivers_of_thread;
}

LoopDriver::~LoopDriver() {
  drain();
  if (parts_->main_root != nullptr) {
    CORACLE_CHECK(parts_->main->ended(), "a loop must end after its main task");
    const CurrentLoop current(parts_->loop);
    SpawnedTask::destroy(*parts_->main_root);
    parts_->main = nullptr;  // the loop may take further steps
  }
  {
    const CurrentLoop current(parts_->loop);
    parts_->loop.mailbox()->close();  // functions that were not called may own sockets
  }
  drain();
  parts_.reset();
  if (--drivers_of_thread <= 0) frame_detail::FramePool::trim();
}

void LoopDriver::stay_current() { parts_->current_always.emplace(parts_->loop); }

Loop& LoopDriver::loop() { return parts_->loop; }

void LoopDriver::start(Task<> main, std::string_view name) {
  CORACLE_CHECK(parts_->main == nullptr, "a loop must run only one main task");
  const CurrentLoop current(parts_->loop);
  SpawnedTask root = main_root({parts_->loop, name}, std::move(main));
  parts_->main = &root.fiber();
  parts_->main_root = root.fiber().innermost();
  parts_->loop.start_main(root.fiber());
}

bool LoopDriver::step() {
  Loop& loop = parts_->loop;
  const CurrentLoop current(loop);
  loop.begin_pass();
  const TimePoint earliest = loop.timers().earliest();
  const bool may_wait = !loop.has_ready() && earliest > loop.pass_ended();
  parts_->back_end->poll(may_wait ? earliest : kNever, may_wait);  // kNever needs no timer
  if (loop.timers().size() > 0) loop.expire_timers(parts_->back_end->now());
  loop.run_ready(/*has_polled=*/true);
  loop.run_deferred();
  loop.end_pass();
  if (loop.main_runs()) return true;
  if (parts_->main != nullptr) log_thrower(*parts_->main);
  return false;
}

void LoopDriver::cancel_main() {
  const CurrentLoop current(parts_->loop);
  if (parts_->loop.main_runs()) parts_->main->root_scope().cancel();
  parts_->loop.run_ready(/*has_polled=*/true);
}

void LoopDriver::ignore_repeated_signal() { parts_->signals->ignore_repeated_signal(); }

int LoopDriver::canceled_by() const { return parts_->signals->canceled_by(); }

const std::exception_ptr& LoopDriver::failure() const { return parts_->main->failure(); }

std::exception_ptr LoopDriver::take_failure() {
  return std::exchange(parts_->main->failure(), nullptr);
}

bool LoopDriver::busy() const {
  const LoopExtension* extension = parts_->loop.extension();
  return extension != nullptr && extension->busy();
}

void LoopDriver::tear_down() { parts_->loop.tear_down(); }

void LoopDriver::drain() {
  if (!busy()) return;
  const LateNotice notice(parts_->loop, *parts_->loop.extension());
  while (busy()) step();
}

void LoopDriver::finish() {
  drain();
  if (failure()) std::rethrow_exception(failure());
}

}  // namespace coracle
