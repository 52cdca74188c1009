// Stalls the disk of any program: while the file FLAG exists, its calls of fsync and fdatasync do
// not return. Everything else goes on, and nothing needs root.
//
//   hold_syncs FLAG PROGRAM [ARGUMENT...]
//
// This process becomes the program, and a child lets its syncs pass (seccomp_unotify(2); Linux
// 5.5). A preloaded library would not do: programs in Go call the kernel themselves.
#include <linux/filter.h>
#include <linux/seccomp.h>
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

namespace {

[[noreturn]] void fail(const char* operation) {
  std::perror(operation);
  std::_Exit(1);
}

// Returns    the descriptor that reports the syncs of this process.
int intercept_syncs() {
  std::array<sock_filter, 5> rules{{
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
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
[[noreturn]] void let_pass(int syncs, const char* flag) {
  for (;;) {
    seccomp_notif call{};
    if (::ioctl(syncs, SECCOMP_IOCTL_NOTIF_RECV, &call) != 0) {
      if (errno == ENOENT || errno == EINTR) continue;
      fail("hold_syncs: receive a call");
    }
    while (::access(flag, F_OK) == 0) ::usleep(1000);
    seccomp_notif_resp answer{};
    answer.id = call.id;
    answer.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE;
    if (::ioctl(syncs, SECCOMP_IOCTL_NOTIF_SEND, &answer) != 0 && errno != ENOENT) {
      fail("hold_syncs: let a call pass");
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
