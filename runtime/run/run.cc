#include <coracle/runtime/run.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>

#include <coracle/runtime/core/standard_streams.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/post.h>
#include <coracle/runtime/run/driver.h>
#include <coracle/runtime/uv/uv_back_end.h>

namespace coracle {
namespace {

// Created before the loop, and destroyed after it.
std::unique_ptr<runtime_detail::BackEnd> make_real_back_end(const RunOptions& options) {
  CORACLE_CHECK(Loop::current_or_null() == nullptr, "run() must not be called inside a loop");
  return std::make_unique<runtime_detail::uv::UvBackEnd>(options.blocking_threads);
}

}  // namespace

LoopDriver::LoopDriver(const RunOptions& options)
    : LoopDriver(make_real_back_end(options), runtime_detail::uv::UvBackEnd::system_seed(),
                 options) {
  stay_current();
}

namespace {

// Returns    the signal that canceled main; 0 if none did.
int drive(Task<> main, const RunOptions& options, bool is_command) {
  LoopDriver driver(options);
  if (is_command) driver.ignore_repeated_signal();
  driver.start(std::move(main));
  bool heeds_output = options.cancel_on_signals;
  while (driver.step()) {
    if (!heeds_output || !prints_to_nobody()) continue;
    heeds_output = false;
    log_info("canceled reason=\"nobody reads standard output\"");
    current_loop_ref().post([&driver] { driver.cancel_main(); });  // wakes the next step
  }
  driver.finish();
  return driver.canceled_by();
}

[[noreturn]] void end_by_signal(int number) {
  flush_prints();
  std::signal(number, SIG_DFL);
  sigset_t only;
  sigemptyset(&only);
  sigaddset(&only, number);
  pthread_sigmask(SIG_UNBLOCK, &only, nullptr);
  std::raise(number);
  std::_Exit(128 + number);  // the first process of a container does not die of its own signals
}

}  // namespace

void run(Task<> main, const RunOptions& options) {
  drive(std::move(main), options, /*is_command=*/false);
}

void run_to_end(Task<> main, const RunOptions& options) {
  bool is_done = false;
  const auto note_end = [](Task<> task, bool& ended) -> Task<> {
    co_await std::move(task);
    ended = true;
  };
  const int signal = drive(note_end(std::move(main), is_done), options, /*is_command=*/true);
  if (is_done) return;
  if (signal != 0) end_by_signal(signal);
  throw Error(EPIPE, "write", "standard output");
}

}  // namespace coracle
