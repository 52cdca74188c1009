// Runs a loop step by step. run() is a LoopDriver and a while loop. Tests use it to stop between
// steps, and the simulator uses it to run many loops in turn. Internal.
#pragma once

#include <cstdint>
#include <exception>
#include <memory>
#include <string_view>

#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/run.h>

namespace coracle {

class LoopDriver {
 public:
  // Creates a loop with the real back end. It is this thread's current loop until the driver is
  // destroyed.
  //   Throws     Error if the system cannot create one.
  //   Requires   a thread that runs no other loop.
  explicit LoopDriver(const RunOptions& options);
  // Creates a loop with any back end. It is the current loop only while a function of the driver
  // runs.
  LoopDriver(std::unique_ptr<runtime_detail::BackEnd> back_end, std::uint64_t seed,
             const RunOptions& options);
  LoopDriver(const LoopDriver&) = delete;
  LoopDriver& operator=(const LoopDriver&) = delete;
  // Waits for background work (see busy()), and closes everything.
  //   Requires   that main has ended or was torn down.
  ~LoopDriver();

  [[nodiscard]] Loop& loop();

  // Makes `main` the main fiber.
  void start(Task<> main, std::string_view name = "main");
  // One pass: a poll (waiting only if nothing is ready), then deadlines, then ready fibers.
  //   Returns    false once main has ended.
  bool step();
  // Cancels the main task, as SIGINT does.
  void cancel_main();
  // Has it ignore a signal that comes right after the one that cancels main.
  void ignore_repeated_signal();
  // Returns    the signal that has canceled it; 0 if none has.
  [[nodiscard]] int canceled_by() const;
  // Returns    what main threw; nullptr if it did not.
  [[nodiscard]] const std::exception_ptr& failure() const;
  // The same, but moves it out.
  [[nodiscard]] std::exception_ptr take_failure();
  // True while there is background work without a fiber: lingering streams, abandoned lookups.
  [[nodiscard]] bool busy() const;
  // A crash: destroys all fibers, leaf first.
  void tear_down();
  // Waits for background work, and throws what main threw.
  void finish();

 private:
  void stay_current();
  void drain();

  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace coracle
