// Runs a part of a test in a process that a task has forked.
#pragma once

#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <coracle/runtime/task.h>

namespace coracle {

// For the rest of this process. The limit would not hold for root.
inline void forbid_new_threads() {
  const rlimit none{};
  if (getuid() == 0 && setuid(65534) != 0) _exit(3);
  setrlimit(RLIMIT_NPROC, &none);
}

// False in a user namespace whose only user is root outside of it.
inline bool can_forbid_new_threads() {
  const pid_t child = fork();
  if (child == 0) {
    forbid_new_threads();
    _exit(fork() < 0 ? 0 : 1);  // the limit counts processes and threads alike
  }
  int status = -1;
  waitpid(child, &status, 0);
  return status == 0;
}

// Runs `in_child` in a new process, and returns its result. This loop stands still meanwhile.
template <class Check>
Task<bool> passes_after_fork(Check in_child) {
  const pid_t child = fork();
  if (child == 0) {
    bool is_good = false;
    try {
      is_good = co_await in_child();
    } catch (...) {
      _exit(2);
    }
    _exit(is_good ? 0 : 1);
  }
  int status = -1;
  waitpid(child, &status, 0);
  co_return status == 0;
}

}  // namespace coracle
