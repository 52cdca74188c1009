// One machine of a simulated world, with a clock, a disk and a process.
#pragma once

#include <cstdint>
#include <exception>
#include <functional>
#include <initializer_list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include <coracle/runtime/core/child.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sim/disk.h>
#include <coracle/runtime/sim/host_clock.h>
#include <coracle/runtime/sim/trace.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>
#include <coracle/runtime/wall_time.h>

namespace coracle::sim {

class SimProcess;
class Simulation;

// Created by Simulation::add_host(). If one of the host's own fibers triggers a fault (such as a
// crash at the nth disk operation), it takes effect once that fiber has suspended.
class Host {
 public:
  Host(Simulation& world, std::string_view name, std::uint32_t number);
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;
  ~Host();

  [[nodiscard]] const std::string& name() const { return name_; }
  // Returns    1 for the first host of the world, 2 for the second, ...
  [[nodiscard]] std::uint32_t number() const { return number_; }
  [[nodiscard]] Simulation& world() const { return world_; }

  // ---- Its process ----
  // Starts a process whose main task is `function(args...)`, as `run(function(args...))` does in
  // production. Keeps copies of both for restart(). The process starts when the world runs.
  //   Requires   that no process is running.
  template <class Function, class... Args>
  void start(Function function, Args... args) {
    main_ = [function = std::move(function), ... args = std::move(args)] {
      return std::invoke(function, static_cast<const std::unwrap_reference_t<Args>&>(args)...);
    };
    restart();
  }
  // Starts the last process again after it has ended or crashed. If the machine had crashed, boots
  // it first.
  //   Requires   that no process is running; an earlier start().
  void restart();

  // Returns    whether a process is running or paused.
  [[nodiscard]] bool running() const { return main_process_ != nullptr; }
  [[nodiscard]] bool paused() const;
  // Returns    false from crash_machine() to restart().
  [[nodiscard]] bool powered() const { return powered_; }
  // Returns    what the main task of the last process threw; nullptr if it is running, has
  //            returned, or was killed.
  [[nodiscard]] const std::exception_ptr& failure() const { return failure_; }

  // Options for processes that start from now on. Log lines go to the trace, and to the log sink if
  // there is one.
  [[nodiscard]] RunOptions& options() { return options_; }

  // ---- Faults ----
  // Kills the process, as SIGKILL does: none of its code runs any more. The kernel closes its
  // connections. Data that it wrote to files stays readable, but a power failure can still lose
  // unsynced data.
  void crash();
  // Cuts the power: the process ends, and no connection is closed. Unsynced data is lost, torn or
  // kept, as the seed determines. The machine does not answer until restart().
  void crash_machine();
  // Stops the process, as SIGSTOP does, and lets it continue. The kernel keeps running.
  void pause();
  void resume();
  // Sends a signal to the process. SIGINT and SIGTERM cancel its main task, as run() does in
  // production. Any other signal that the program does not watch has its default action: SIGKILL,
  // SIGINT, SIGTERM and most others end it, SIGSTOP and SIGCONT pause and resume it.
  void signal(int number);

  // Runs the clock at `millionths` of the true rate from now on; 0 stops it.
  void set_clock_rate(std::int64_t millionths);
  void jump_clock(Duration ahead);
  // Changes the time of day, forwards or (if `by` is negative) backwards. This does not affect
  // waiting tasks. Apart from that, the time of day follows the clock.
  void set_wall_time(Duration by);
  [[nodiscard]] WallTime wall_time() const;
  [[nodiscard]] const HostClock& clock() const { return clock_; }

  [[nodiscard]] Disk& disk() { return disk_; }

  // ---- For back ends ----
  // The process; nullptr if none is running.
  [[nodiscard]] SimProcess* process() const { return main_process_; }
  // Adds an event of this host to the trace.
  void trace(std::string_view event, std::initializer_list<Fact> facts = {});
  // Adds a child process of the main one.
  [[nodiscard]] SimProcess& add_process();
  // Ends a process as an unwatched signal does, as soon as the process is suspended.
  void kill(SimProcess& process, int signal);
  // Ends all processes, because the world is being destroyed.
  void end_all();
  // Called when the main task of a process has ended.
  void process_ended(SimProcess& process, const std::exception_ptr& failure);
  // Calls `observer` when the machine loses power (before its processes end), and when it boots
  // again.
  void at_power_change(std::function<void(bool powered)> observer);

 private:
  void end_process(SimProcess& process, ExitStatus status);
  void lose_power();

  Simulation& world_;
  const std::string name_;
  const std::uint32_t number_;
  HostClock clock_;
  Duration wall_ahead_{};  // the sum of all changes by set_wall_time()
  Disk disk_;
  RunOptions options_;
  std::function<Task<>()> main_;
  std::map<int, std::unique_ptr<SimProcess>> processes_;  // by pid
  SimProcess* main_process_ = nullptr;
  std::exception_ptr failure_;
  bool powered_ = true;
  int last_pid_ = 0;
  std::vector<std::function<void(bool)>> power_observers_;
};

}  // namespace coracle::sim
