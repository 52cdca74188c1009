// Stalls the disk of any program: while the file FLAG exists, its calls of fsync and fdatasync do
// not return, and io_uring_enter takes no requests (EAGAIN). Everything else goes on, and nothing
// needs root.
//
//   hold_syncs FLAG PROGRAM [ARGUMENT...]
//
// This process becomes the program, and a child lets its syncs pass (seccomp_unotify(2); Linux
// 5.5). A preloaded library would not do: programs in Go call the kernel themselves.
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <utility>
#include <vector>

namespace {

[[noreturn]] void fail(const char* operation) {
  std::perror(operation);
  std::_Exit(1);
}

// Returns    the descriptor that reports the syncs of this process.
int intercept_syncs() {
  std::array<sock_filter, 6> rules{{
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_io_uring_enter, 3, 0),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
  }};
  const sock_fprog filter{.len = rules.size(), .filter = rules.data()};
  if (::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) fail("hold_syncs: prctl");
  const long syncs =
      ::syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER, &filter);
  if (syncs < 0) fail("hold_syncs: seccomp");
  return static_cast<int>(syncs);
}

// ENOENT means that a signal has interrupted the call: it comes again.
void answer(int syncs, const seccomp_notif& call, int error) {
  seccomp_notif_resp response{};
  response.id = call.id;
  response.error = -error;
  if (error == 0) response.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE;
  if (::ioctl(syncs, SECCOMP_IOCTL_NOTIF_SEND, &response) != 0 && errno != ENOENT) {
    fail("hold_syncs: answer a call");
  }
}

// io_uring_enter must not wait, because a stalled disk would not stop the event loop either.
[[noreturn]] void let_pass(int syncs, const char* flag) {
  for (std::vector<seccomp_notif> held;;) {
    pollfd calls{.fd = syncs, .events = POLLIN, .revents = 0};
    if (held.empty() || ::poll(&calls, 1, 1) > 0) {
      seccomp_notif call{};
      if (::ioctl(syncs, SECCOMP_IOCTL_NOTIF_RECV, &call) == 0) {
        held.push_back(call);
      } else if (errno != ENOENT && errno != EINTR) {
        fail("hold_syncs: receive a call");
      }
    }
    if (::access(flag, F_OK) != 0) {
      for (const seccomp_notif& call : std::exchange(held, {})) answer(syncs, call, 0);
    } else if (!held.empty() && held.back().data.nr == SYS_io_uring_enter) {
      answer(syncs, held.back(), EAGAIN);
      held.pop_back();
    }
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 3) {
    std::fputs("usage: hold_syncs FLAG PROGRAM [ARGUMENT...]\n", stderr);
    return 2;
  }
  const int syncs = intercept_syncs();
  const pid_t program = ::getpid();
  const pid_t child = ::fork();
  if (child < 0) fail("hold_syncs: fork");
  if (child == 0) {
    if (::prctl(PR_SET_PDEATHSIG, SIGKILL) != 0) fail("hold_syncs: prctl");
    if (::getppid() != program) return 0;  // it has ended already
    let_pass(syncs, argv[1]);
  }
  ::close(syncs);
  ::execvp(argv[2], argv + 2);
  fail(argv[2]);
}
