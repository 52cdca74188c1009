// run_on_threads(): runs a loop on each of several threads. The loops share nothing.
//
//   int main() {
//     coracle::run_on_threads(0, [](std::size_t core) { return serve_echo(core); });
//   }
//
// In a server, each loop listens on the same port (net/tcp.h, reuse_port), and the kernel
// distributes the connections. Loops communicate only through a Portal (portal.h), LoopRef::post
// (post.h) and Oneshot (oneshot.h). Not available in a simulation.
#pragma once

#include <cstddef>
#include <functional>

#include <coracle/runtime/run.h>
#include <coracle/runtime/task.h>

namespace coracle {

// Returns    on how many hardware threads this process may run: fewer than the machine has after
//            `taskset`, or in a container with a set of processors.
[[nodiscard]] std::size_t available_processors();

// Creates the main task of loop `core`: 0, 1, ... Called once on each thread, inside its loop, so
// it may call now() or current_loop_ref(). Several threads may call it at the same time.
using CoreMain = std::function<Task<>(std::size_t core)>;

// Runs `cores` loops, each on its own thread with its own random generator, and waits for them.
//   Returns    when all main tasks have returned, or have ended because a signal canceled them. By
//              then, all threads and loops have ended. A loop ends as soon as its main task has;
//              the others continue, and posting to the ended one returns false.
//   Throws     the first failure (of a main task, of `make_main`, or of creating a loop), after it
//              has canceled the other loops and all threads have ended; further failures are
//              logged. The Error of a closed Portal gives way to any other failure, which is
//              probably its cause. Error if the system cannot create a loop or a thread.
//   Borrows    `make_main`, and what it refers to.
//   Requires   a thread that runs no loop. `cores` is at most a few times the number of hardware
//              threads; 0 means available_processors().
//
// The options are those of run(), for each loop. The first SIGINT or SIGTERM cancels all loops; the
// second has its default action. The calling thread runs none of the loops: it watches for these
// signals. The other threads block the signals of the process, so that their system calls are not
// interrupted (except for signals such as SIGSEGV, which go to the thread that caused them).
// SIGQUIT prints the tasks of each loop, below `core-0`, `core-1`, ... Log lines of different loops
// are not mixed, and only one thread at a time calls `log_sink`. A task must not call daemon(), nor
// continue after fork() in the new process, which has only one of the threads (checked): call
// daemon() before run_on_threads().
void run_on_threads(std::size_t cores, const CoreMain& make_main, const RunOptions& options = {});

}  // namespace coracle
