// run(): runs a loop on this thread until its main task has ended. run_to_end(): the same for a
// command, whose work is done only if its main task returns.
//
//   int main() { coracle::run(serve_echo()); }
//   int main() { coracle::run_to_end(make_backup()); }
//
// It changes these things for the whole process, from then on:
// - Writing to a connection or pipe that the other side has closed fails and does not end the
//   program, and neither does writing more to a file than `ulimit -f` allows. For that, SIGPIPE and
//   SIGXFSZ get a handler that does nothing, unless they have one. Programs that this one starts,
//   with system() for example, have the default actions.
// - The soft limit of open files becomes the hard limit. Child processes get the original limit.
// - Standard output and standard error become blocking, also for the processes that share them.
// - If standard input, output or error is closed, /dev/null takes its number; using it still fails.
// - libuv keeps a pipe open. Both libuv and Coracle have handlers for fork() (pthread_atfork).
// - Once a task starts a child process, SIGCHLD is no longer ignored, and has no SA_NOCLDWAIT.
// - Once a task uses the network, the sockets of a service manager are duplicated, and get
//   FD_CLOEXEC.
// - A thread may outlive run() while it waits for a name server or for PostgreSQL, or while
//   standard output is a pipe with many unread bytes.
// - If standard output is a pipe, it holds 512 KiB, if the system allows that. std::cout and printf
//   wait for its reader, and the loop with them, but only when it is full. If nobody reads it for
//   five seconds then, a line `printing_waits` on standard error says so. Writing to
//   PipeWriter::standard_output() never stops the loop.
//
// Only while it runs, it also catches SIGINT, SIGTERM and SIGQUIT (see RunOptions), even if they
// are ignored. When the last loop stops watching a signal, that signal has its earlier action
// again, unless the program has set another meanwhile. In between, libuv sets the default action:
// for some microseconds, a signal that reaches another thread has that action.
//
// A task may call fork() and daemon(): the loop continues in the new process, and after fork() in
// the old one too. Three things are different in the new process:
// - It does not have the other threads. Calls that they were performing fail with ECANCELED. Their
//   portals are closed. No call through a portal may be in progress between this loop and another
//   thread (checked).
// - The connections of HTTP and RPC stay with the old process, unless the new one begins a
//   session at once, as daemon() does: then the old one must end. Otherwise, also after a second
//   fork(), raft::Client connects again, and an RpcClient is closed. HttpClient always connects
//   again.
// - Child processes that were started before are not its own. It can wait for them and signal them,
//   but does not learn how they end, and does not kill them. The old process, which daemon() ends,
//   takes those with it that have ProcessOptions::dies_with_parent.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>

#include <coracle/runtime/log.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>

namespace coracle {

struct RunOptions {
  // SIGINT and SIGTERM cancel the main task. A second signal has its default action. The main task
  // is also canceled when the program prints to a standard output that nobody reads any more, as in
  // `program | head -1`, where SIGPIPE ends other programs.
  bool cancel_on_signals = true;
  // SIGQUIT prints the tree of tasks to standard error, and the program continues.
  bool dump_tasks_on_sigquit = true;
  // Logs each fiber that runs this long without suspending, which keeps all others and all input
  // waiting. 20ms is a good value; 0 turns it off.
  //   stalled task=index ran=36ms since=serve.cc:40 at=serve.cc:71>index.cc:12
  // `since` is the await after which the fiber resumed (its_start: it had just started). `at` is
  // the chain of awaits that it is in now, from the outermost to the innermost (its_end: it has
  // ended). `ran` is accurate to a tick of the kernel's clock (10 ms at most), and includes time
  // that the machine gave to other processes. Costs a few nanoseconds for each resumption. In a
  // simulation, running takes no time, so there is nothing to log.
  TimeSpan log_stalls_over = Duration::zero();
  // The lowest level that is logged.
  LogLevel log_level = LogLevel::info;
  // Receives each log line, without a newline; if it throws, that line is lost. The default writes
  // to standard error and never blocks on a slow reader: it buffers 1 MiB of lines, then drops and
  // counts further ones. At its end, run() tries for up to a second to write the buffered lines.
  std::function<void(std::string_view)> log_sink{};
  // How many calls of run_blocking() run at a time, at least 1; further ones wait. Each thread
  // starts when it is first needed, and ends with the loop.
  std::size_t blocking_threads = 4;
  // With `cancel_on_signals`, SIGHUP cancels the main task, too, unless it is ignored or has a
  // handler when the loop begins.
  bool cancel_on_hangup = false;
};

// Creates a loop on this thread and runs `main`, and everything it starts, until all have ended.
//   Returns    when main has returned, or has ended because a signal canceled it. By then, every
//              socket, file watch and handle of the loop is closed, and connections that still had
//              bytes to send have sent them or given up (net/tcp.h, linger).
//   Throws     the exception that main threw; Error if the system cannot create a loop. If that
//              exception comes from a spawned task, and is no Error, the log names that task.
//   Requires   a thread that runs no other loop. No socket, pipe, File, Process, Signals or
//              Descriptor may outlive the loop, also not as the result, or inside a client.
void run(Task<> main, const RunOptions& options = {});

// The same for a main task with a result, such as an exit code.
//   Returns    its result; nothing if a signal canceled it before it had one.
template <class T>
  requires(!std::is_void_v<T>)
std::optional<T> run(Task<T> main, const RunOptions& options = {}) {
  std::optional<T> result;
  const auto keep = [](Task<T> task, std::optional<T>& into) -> Task<> {
    into.emplace(co_await std::move(task));
  };
  run(keep(std::move(main), result), options);
  return result;
}

// The same as run() for a program that does one thing and ends, such as `backup` in
// `backup new && rm old`. If it returns, the work is done. So that main can clean up, a second
// signal is ignored for half a second: `timeout` sends two.
//   Returns    when main has returned, even if a signal came shortly before.
//   Throws     as run() does; also Error (`write standard output: Broken pipe`) if main was
//              canceled because nobody reads what the program prints.
//   Ends the process if a signal has canceled main: by that signal, as if the program had
//              never caught it. So a shell stops its loop or its `&&` list, and reports 130 or 143.
//              By then, everything that main started has ended, and standard output is flushed.
//              Only main's own destructors and clean-ups have run: keep what must be removed, such
//              as a temporary directory, in main.
//   Requires   as run() does.
void run_to_end(Task<> main, const RunOptions& options = {});

// The same for a main task with a result, such as an exit code, which it returns.
template <class T>
  requires(!std::is_void_v<T>)
T run_to_end(Task<T> main, const RunOptions& options = {}) {
  std::optional<T> result;
  const auto keep = [](Task<T> task, std::optional<T>& into) -> Task<> {
    into.emplace(co_await std::move(task));
  };
  run_to_end(keep(std::move(main), result), options);
  return *std::move(result);
}

}  // namespace coracle
