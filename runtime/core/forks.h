// What a loop needs to go on in a new process after fork() or daemon(), which copies the memory,
// but only the thread that has called it. Internal.
#pragma once

#include <atomic>
#include <mutex>
#include <thread>

namespace coracle {

// How many fork()s there were between the first process and this one.
extern constinit std::atomic<unsigned> fork_count;
[[nodiscard]] inline unsigned forks() { return fork_count.load(std::memory_order_relaxed); }

// Returns    a number that tells whose connections are whose. It changes in a process that a task
//            has forked, unless that has begun a session by now, as in daemon(): such a process
//            takes the place of the old one.
[[nodiscard]] unsigned lineage();

namespace fork_detail {
[[nodiscard]] std::thread::id current_thread();
// Returns    the only thread that the last fork() has left to this process.
[[nodiscard]] std::thread::id last_forking_thread();
// How many calls through portals this thread's loop has in progress with other threads.
extern constinit thread_local int calls_with_other_threads;
}  // namespace fork_detail

namespace runtime_detail {

class AllForkSafeMutexes;  // uv/forks.cc

// A mutex that fork() locks too, so that in the new process it is unlocked, and what it protects is
// consistent. For short critical sections that do not call fork().
class ForkSafeMutex : public std::mutex {
 public:
  ForkSafeMutex();
  ForkSafeMutex(const ForkSafeMutex&) = delete;
  ForkSafeMutex& operator=(const ForkSafeMutex&) = delete;
  ~ForkSafeMutex();

 private:
  friend class AllForkSafeMutexes;

  ForkSafeMutex* previous_ = nullptr;
  ForkSafeMutex* next_ = nullptr;
};

}  // namespace runtime_detail
}  // namespace coracle
