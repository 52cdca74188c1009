// Runs the commands of a program (flags.h) that are tasks.
#pragma once

#include <memory>
#include <type_traits>
#include <utility>

#include <coracle/runtime/flags.h>
#include <coracle/runtime/run.h>

namespace coracle {

// Runs the task of a command, which SIGHUP cancels, too, and logs only warnings. Only a task that
// runs until Ctrl-C, such as a server, is for run(): the end of any other one is either its result,
// an exception, or the end of the process (run_to_end()). So no command can mistake an interrupt
// for success.
//   Returns    the task's result.
template <class T>
T run_command(Task<T> task) {
  RunOptions options;
  options.log_level = LogLevel::warn;
  options.cancel_on_hangup = true;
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

}  // namespace coracle
