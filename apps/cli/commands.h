// The commands of `coracle`. To add one, write NAME_command.cc with a function add_NAME(). Declare
// that function here, call it in program.cc, or in coracle.cc if it needs the simulator, and list
// the file in apps/CMakeLists.txt. If it asks a cluster for something, add it to
// tests/apps/interrupted_test.cc, too.
#pragma once

#include <memory>
#include <type_traits>
#include <utility>

#include <coracle/runtime/run.h>
#include <coracle/runtime/task.h>
#include "apps/flags.h"

namespace coracle::app {

// Runs the task of a command, and logs only warnings. Only a task that runs until Ctrl-C, such as a
// server, is for run(): the end of any other one is either its result, an exception, or the end of
// the process (run_to_end()). So no command can mistake an interrupt for success.
//   Returns    the task's result.
template <class T>
T run_command(Task<T> task) {
  RunOptions options;
  options.log_level = LogLevel::warn;
  return run_to_end(std::move(task), options);
}

// Runs `act(*flags)` once the command is chosen. Its result, if it has one, is the exit code.
template <class FlagsOfCommand, class Result>
void run_when_chosen(Flags& command, const std::shared_ptr<FlagsOfCommand>& flags,
                     Task<Result> (*act)(const FlagsOfCommand&)) {
  command.on_chosen([flags, act] {
    if constexpr (std::is_void_v<Result>) {
      run_command(act(*flags));
      return 0;
    } else {
      return run_command(act(*flags));
    }
  });
}

// The main function of `coracle`. `add_simulations` adds the commands that need the simulator.
//   Returns    the exit code.
int run_program(int argc, char** argv, void (*add_simulations)(Flags& program));

// Each adds one command to `program`: its flags, its help, and what it does.
void add_serve(Flags& program);
void add_demo(Flags& program);
void add_get(Flags& program);
void add_set(Flags& program);
void add_delete(Flags& program);
void add_dump(Flags& program);
void add_watch(Flags& program);
void add_members(Flags& program);
void add_add(Flags& program);
void add_remove(Flags& program);
void add_replace(Flags& program);
void add_transfer(Flags& program);
void add_status(Flags& program);
void add_scenario(Flags& program);
void add_simulate(Flags& program);
void add_backup(Flags& program);
void add_restore(Flags& program);
void add_check(Flags& program);
void add_certificates(Flags& program);
void add_log(Flags& program);
void add_ten_steps(Flags& program);

}  // namespace coracle::app
