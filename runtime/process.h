// Child processes.
//
//   const ProcessOptions sort("sort", {"-n"});
//   const ProcessOutput sorted = co_await run_process(sort, "3\n1\n2\n");
//
// To talk to a program while it runs:
//
//   ProcessOptions options("bc");
//   options.input = options.output = ChildStream::pipe;
//   Process calculator = Process::spawn(options);
//   co_await calculator.input().write(bytes);
//   const std::size_t count = co_await calculator.output().read(buffer);
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include <coracle/runtime/core/child.h>
#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/pipe_reader.h>
#include <coracle/runtime/pipe_writer.h>
#include <coracle/runtime/process_options.h>
#include <coracle/runtime/task.h>

namespace coracle {

class WaitForExitOperation;

// One child process. Belongs to one loop. Linux only (it needs pidfd_open, Linux 5.3).
class Process {
 public:
  // Starts a process. All its signals have their default action, and it inherits no descriptors
  // except the three standard streams and `passed_descriptors`. Blocks the loop until the program
  // is loaded, which takes about a millisecond. If this program ignores SIGCHLD, gives that its
  // default action, because the system would otherwise discard how the process ends.
  //   Throws     Error `start PROGRAM: No such file or directory`; `Exec format error` for a
  //              program that is built for another machine; or if the system cannot create a
  //              process.
  //   Requires   a current loop.
  [[nodiscard]] static Process spawn(const ProcessOptions& options);

  Process(Process&& other) noexcept;
  Process& operator=(Process&& other) noexcept;
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;
  // If it is still running, kills it (SIGKILL) and its descendants: the programs that a shell
  // script has started, and those that they have started. A program that is meant to outlive them
  // must have a session of its own (`setsid program &`). A program whose parent has already ended
  // is killed only with ProcessOptions::own_group. run() does not return before all of them are
  // gone, so they leave no zombies.
  //   Requires   that no task is waiting for it.
  ~Process();

  [[nodiscard]] int pid() const;

  // Returns    how it ended; nothing while it runs, or until the loop notices that it has ended.
  [[nodiscard]] std::optional<ExitStatus> status() const;

  // Sends a signal to this process alone.
  //   Returns    false if the process has ended.
  //   Requires   a valid signal number.
  bool kill(int signal);

  // Waits for its end.
  //   Returns    how it ended; immediately if it has ended already, and on every later call too.
  //              ExitStatus::known() is false if other code in this program has waited for all
  //              children, and so has taken the status. Its output may still be in the pipes.
  //   Canceled   throws; the process keeps running.
  //   Borrows    this process until it returns; it may be moved.
  //   Requires   no other wait in progress.
  [[nodiscard]] WaitForExitOperation wait();

  // Our ends of its streams. You may move them out, and they may outlive the process.
  //   Requires   ChildStream::pipe for this stream.
  [[nodiscard]] PipeWriter& input();
  [[nodiscard]] PipeReader& output();
  [[nodiscard]] PipeReader& error();

 private:
  friend class WaitForExitOperation;
  class State;

  explicit Process(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
  std::optional<PipeWriter> input_;
  std::optional<PipeReader> output_;
  std::optional<PipeReader> error_;
};

// What Process::wait() returns; await it.
class [[nodiscard]] WaitForExitOperation final : public runtime_detail::Leaf {
 public:
  explicit WaitForExitOperation(Process::State& process) : process_(process) {}

  [[nodiscard]] bool try_complete() const;
  void start();
  [[nodiscard]] ExitStatus take() const;
  void on_cancel() override;
  void on_tear_down() override;
  [[nodiscard]] const char* waits_for() const override { return "the end of a process"; }

 private:
  friend class Process::State;

  Process::State& process_;
};

struct ProcessOutput {
  ExitStatus status;
  std::string output;
  std::string error;
};

// Runs a program to its end: gives it `input`, and collects what it writes to its output and error
// at the same time, so that neither can block it. Its streams are pipes, whatever `options` says.
//   Returns    when it has ended and its streams are closed. Processes that it leaves behind can
//              keep them open.
//   Throws     Error as Process::spawn() does; `File too large` if either output has more than
//              `bytes_max` bytes.
//   Canceled   kills it and its descendants, as ~Process() does.
[[nodiscard]] Task<ProcessOutput> run_process(ProcessOptions options, std::string input = {},
                                              std::size_t bytes_max = std::size_t{16} << 20);

// Returns    the path of the program that this process runs, for starting it again.
//   Throws     Error if the system cannot report it.
//   Requires   a current loop.
[[nodiscard]] std::string this_program();

}  // namespace coracle
