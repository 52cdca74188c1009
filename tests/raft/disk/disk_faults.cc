#include "tests/raft/disk/disk_faults.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <unistd.h>
#include <cerrno>
#include <condition_variable>
#include <mutex>
#include <utility>

#if __has_include(<liburing.h>)
#include <liburing.h>
#endif

namespace coracle::raft {
namespace {

std::mutex plan_mutex;  // calls come from the threads of the pool
std::condition_variable planned_anew;
int plan_number = 0;
DiskFault planned_fault;
std::vector<std::string> calls_since_plan;

// Records a call, and returns the fault that is planned for it. A planned hold waits here.
DiskFault::Kind note(std::string call) {
  std::unique_lock lock(plan_mutex);
  calls_since_plan.push_back(std::move(call));
  if (static_cast<int>(calls_since_plan.size()) != planned_fault.nth) return DiskFault::Kind::none;
  if (planned_fault.kind != DiskFault::Kind::hold) return planned_fault.kind;
  planned_anew.wait(lock, [plan = plan_number] { return plan_number != plan; });
  return DiskFault::Kind::none;
}

[[maybe_unused]] bool holds_one_of_next(int calls) {
  const std::lock_guard lock(plan_mutex);
  const int ahead = planned_fault.nth - static_cast<int>(calls_since_plan.size());
  return planned_fault.kind == DiskFault::Kind::hold && ahead > 0 && ahead <= calls;
}

// Carries out a fault, except for the part that only a write can do.
//   Returns    whether the call must report EIO.
bool fails(DiskFault::Kind kind) {
  if (kind == DiskFault::Kind::die_before || kind == DiskFault::Kind::die_within) {
    ::_exit(kDiedOfFault);
  }
  if (kind == DiskFault::Kind::fail) errno = EIO;
  return kind == DiskFault::Kind::fail;
}

}  // namespace

void plan_fault(DiskFault fault) {
  const std::lock_guard lock(plan_mutex);
  planned_fault = fault;
  calls_since_plan.clear();
  ++plan_number;
  planned_anew.notify_all();
}

std::vector<std::string> calls_made() {
  const std::lock_guard lock(plan_mutex);
  return calls_since_plan;
}

}  // namespace coracle::raft

extern "C" {

ssize_t pwrite(int descriptor, const void* bytes, std::size_t size, off_t offset) {
  const coracle::raft::DiskFault::Kind fault =
      coracle::raft::note("write " + std::to_string(size) + " @" + std::to_string(offset));
  if (fault == coracle::raft::DiskFault::Kind::die_within) {
    (void)::syscall(SYS_pwrite64, descriptor, bytes, size / 2 + 16, offset);
  }
  if (coracle::raft::fails(fault)) return -1;
  return ::syscall(SYS_pwrite64, descriptor, bytes, size, offset);
}

int fdatasync(int descriptor) {
  if (coracle::raft::fails(coracle::raft::note("sync"))) return -1;
  return static_cast<int>(::syscall(SYS_fdatasync, descriptor));
}

#if __has_include(<liburing.h>)
// The loop calls it, and must not wait. So a request on hold is refused, and goes to a thread.
int io_uring_submit(io_uring* ring) {
  using namespace coracle::raft;
  if (holds_one_of_next(2)) return -EAGAIN;
  io_uring_sqe& request = ring->sq.sqes[ring->sq.sqe_head & *ring->sq.kring_mask];
  DiskFault::Kind fault =
      note("write " + std::to_string(request.len) + " @" + std::to_string(request.off));
  if (fault == DiskFault::Kind::none && (request.rw_flags & RWF_DSYNC) != 0) fault = note("sync");
  if (fails(fault)) request.len = 0;
  if (fault == DiskFault::Kind::refuse) request.fd = -1;
  static void* const real = ::dlsym(::dlopen("liburing.so.2", RTLD_NOW), "io_uring_submit");
  return reinterpret_cast<int (*)(io_uring*)>(real)(ring);
}
#endif

int fsync(int descriptor) {
  if (coracle::raft::fails(coracle::raft::note("sync directory"))) return -1;
  return static_cast<int>(::syscall(SYS_fsync, descriptor));
}

int rename(const char* from, const char* to) noexcept {
  if (coracle::raft::fails(coracle::raft::note("rename"))) return -1;
  return static_cast<int>(::syscall(SYS_renameat, AT_FDCWD, from, AT_FDCWD, to));
}

}  // extern "C"
