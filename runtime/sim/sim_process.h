// One process of a simulated host: a loop with the simulated back end. Internal.
#pragma once

#include <cstdint>
#include <exception>
#include <functional>
#include <memory>

#include <coracle/runtime/core/child.h>
#include <coracle/runtime/run/driver.h>
#include <coracle/runtime/sim/agenda.h>
#include <coracle/runtime/sim/sim_back_end.h>

namespace coracle::sim {

class Host;

// The same driver that run() uses makes the passes. The simulation schedules a pass as soon as the
// process has something to do or a deadline has passed, unless the process is paused.
class SimProcess final : private Happening {
 public:
  // Prepares the process; start() starts it.
  SimProcess(Host& host, int pid, const RunOptions& options);
  SimProcess(const SimProcess&) = delete;
  SimProcess& operator=(const SimProcess&) = delete;
  // If it is still running, tears it down, as in a crash.
  ~SimProcess();

  // Calls `main` inside this process, and runs the returned task as its main task.
  void start(const std::function<Task<>()>& main);

  [[nodiscard]] Host& host() const { return host_; }
  [[nodiscard]] int pid() const { return pid_; }
  [[nodiscard]] Loop& loop() { return driver_->loop(); }
  [[nodiscard]] SimBackEnd& back_end() { return *back_end_; }

  // Called when the process has something to do or its clock has changed: reschedules its next
  // pass.
  void look();

  // Stops the process, and lets it continue. Its kernel is not stopped.
  void pause();
  void resume();
  [[nodiscard]] bool paused() const { return paused_; }

  // Sends a signal. SIGKILL, SIGSTOP and SIGCONT take effect immediately, others in the next poll.
  void signal(int number);
  // Kills the process and its descendants, even those that outlive a parent.
  void kill_tree();
  [[nodiscard]] bool is_killed_with_its_tree() const { return killed_with_its_tree_; }
  // Performs the default action of a signal that the program does not watch.
  void take_default_action(int number);

  // Calls `act` as soon as none of the process's frames is running: immediately, or at the end of
  // the current pass, in which no other fiber is resumed. For actions that end the process.
  void when_suspended(std::function<void()> act);
  [[nodiscard]] bool in_pass() const { return in_pass_; }

  // Calls `observer` when the process has ended in any way. An empty function turns it off.
  void at_end(std::function<void(ExitStatus)> observer) { at_end_ = std::move(observer); }
  // For its host: reports that the process has ended.
  void tell_end(ExitStatus status);

  // Its standard streams, if it has any.
  void set_standard_input(std::unique_ptr<runtime_detail::PipeEnd> end) { input_ = std::move(end); }
  [[nodiscard]] std::unique_ptr<runtime_detail::PipeEnd> take_standard_input();
  // The program has it too, as ProgramStart::output; when it closes that, this has no effect.
  void set_standard_output(std::weak_ptr<runtime_detail::PipeEnd> end) { output_ = std::move(end); }
  [[nodiscard]] std::unique_ptr<runtime_detail::PipeEnd> standard_output() const;
  void set_standard_error(std::unique_ptr<runtime_detail::PipeEnd> end) { error_ = std::move(end); }

 private:
  void expired() override;  // makes one pass
  void count_resumptions();
  [[nodiscard]] TimePoint next_pass();
  void log(std::string_view line);

  Host& host_;
  const int pid_;
  std::unique_ptr<runtime_detail::PipeEnd> input_;
  std::weak_ptr<runtime_detail::PipeEnd> output_;
  std::unique_ptr<runtime_detail::PipeEnd> error_;
  SimBackEnd* back_end_ = nullptr;  // the driver's
  std::unique_ptr<LoopDriver> driver_;
  bool in_pass_ = false;
  bool paused_ = false;
  bool killed_with_its_tree_ = false;
  std::function<void()> when_suspended_;
  std::function<void(ExitStatus)> at_end_;
  TimePoint instant_{};  // the time of the last pass, and the number of resumptions before it
  std::uint64_t resumptions_before_ = 0;
};

}  // namespace coracle::sim
