// Counts the system calls that storage makes, and makes them fail: this program defines its own
// pwrite, fdatasync, fsync and rename, which call the system's unless a test plans a fault. Its own
// io_uring_submit counts each request as a write and a sync.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace coracle::raft {

// What happens at the nth of these calls, counted from 1 since the fault was planned.
struct DiskFault {
  enum class Kind {
    none,
    die_before,  // the process ends before the call
    die_within,  // a write is done in part, then the process ends; other calls: like die_before
    fail,        // the call reports EIO, and does nothing
    hold,        // the call waits for the next plan_fault(), and then proceeds
    refuse,      // io_uring takes the request, and ends it with EBADF; other calls proceed
  };
  Kind kind = Kind::none;
  int nth = 0;
};

// The exit status of a process that was ended by a fault.
inline constexpr int kDiedOfFault = 77;

// Restarts the count.
void plan_fault(DiskFault fault);

// Returns the calls since then: "write 4096 @8192", "sync", "sync directory", "rename".
std::vector<std::string> calls_made();

}  // namespace coracle::raft
