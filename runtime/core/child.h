// The options of a child process, and the interface to it that a back end implements. Users include
// process.h.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <coracle/runtime/core/pipe_end.h>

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

  std::string program;
  std::vector<std::string> arguments;
  // Added to our own environment. Replaces variables of the same name. A PATH here is searched for
  // the program before our own.
  std::vector<std::pair<std::string, std::string>> environment;
  ChildStream input = ChildStream::inherit;
  ChildStream output = ChildStream::inherit;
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

// Our ends of the streams that are ChildStream::pipe.
struct ChildPipes {
  std::unique_ptr<PipeEnd> input;
  std::unique_ptr<PipeEnd> output;
  std::unique_ptr<PipeEnd> error;
};

// Notified when a child has ended.
class ChildSink {
 public:
  virtual void child_ended(ExitStatus status) = 0;

 protected:
  ChildSink() = default;
  ChildSink(const ChildSink&) = default;
  ChildSink& operator=(const ChildSink&) = default;
  ~ChildSink() = default;
};

// A child of this process. Destroying this object while the child is running kills the child and
// its descendants (SIGKILL); the loop does not end before the child is gone.
class Child {
 public:
  Child() = default;
  Child(const Child&) = delete;
  Child& operator=(const Child&) = delete;
  virtual ~Child() = default;

  [[nodiscard]] virtual int pid() const = 0;
  // Returns    false if it has ended.
  virtual bool kill(int signal) = 0;
};

}  // namespace coracle
