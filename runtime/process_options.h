// How to start a child process (process.h), and how it ended.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coracle/runtime/core/build_mode.h>

namespace coracle {

// What a child's standard input, output or error is connected to.
enum class ChildStream : std::uint8_t {
  inherit,  // the same as ours; what we have printed comes first
  null,     // nothing: reads return the end of the data, and written data is lost
  pipe,     // we have the other end
};

// How to start a child process.
struct ProcessOptions {
  // A `program_path` without a slash is looked up in PATH. `program_arguments` do not include the
  // program itself.
  explicit ProcessOptions(std::string program_path, std::vector<std::string> program_arguments = {})
      : program(std::move(program_path)), arguments(std::move(program_arguments)) {}

  // The program to run. A name without a slash is looked up in PATH.
  std::string program;
  // The program's arguments, without its own name.
  std::vector<std::string> arguments;
  // Variables that are added to our own environment, and replace those of the same name. A PATH
  // here is searched for the program before our own.
  std::vector<std::pair<std::string, std::string>> environment;
  // What the child's standard input is connected to.
  ChildStream input = ChildStream::inherit;
  // What the child's standard output is connected to.
  ChildStream output = ChildStream::inherit;
  // What the child's standard error is connected to.
  ChildStream error = ChildStream::inherit;
  // The kernel kills the child when the thread that started it ends, even if SIGKILL ended it. (It
  // does not kill what the child has started.)
  bool dies_with_parent = true;
  // The child gets its own process group, so Ctrl-C in a terminal does not reach it. It must not
  // read from the terminal, which would stop it (SIGTTIN): ssh and sudo ask for passwords there.
  bool own_group = false;
  // The child gets these descriptors, with the same numbers: a listener's, for example. It gets no
  // others, apart from its three streams.
  std::vector<int> passed_descriptors;
};

// How a process ended: with an exit code, or by a signal.
struct ExitStatus {
  // The code of a process of which nobody knows how it ended, because other code in this program
  // has taken its status, as `waitpid(-1, ...)` does.
  static constexpr int kUnknown = -1;

  int code = 0;
  int signal = 0;  // 0 unless a signal ended it

  [[nodiscard]] bool known() const { return code != kUnknown; }
  [[nodiscard]] bool success() const { return code == 0 && signal == 0; }
  friend bool operator==(const ExitStatus&, const ExitStatus&) = default;
};

}  // namespace coracle
