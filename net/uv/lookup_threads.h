// Threads for looking up names.
#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include <coracle/net/address.h>
#include <coracle/runtime/core/forks.h>
#include <coracle/runtime/post.h>

namespace coracle::net::uv {

struct LookupAnswer {
  std::error_code error;
  std::vector<Address> addresses;  // with port 0, in the order in which to try them
};

// Receives the answer to a lookup. Belongs to a loop.
class LookupWaiter {
 public:
  LookupWaiter() = default;
  LookupWaiter(const LookupWaiter&) = delete;
  LookupWaiter& operator=(const LookupWaiter&) = delete;
  virtual ~LookupWaiter() = default;

  // Called once, on the loop's thread.
  virtual void answered(const LookupAnswer& answer) = 0;
};

// The system's resolver cannot be interrupted, and blocks for half a minute if a name server does
// not answer. So nothing waits for these threads: not their callers, not a loop at its end, not the
// process. Simultaneous requests for the same name share one lookup, so a name that gets no answer
// occupies only one thread, however often it is requested.
class LookupThreads {
 public:
  // Returns the threads of this process.
  static LookupThreads& of_process();

  // Looks up `host`, and calls `waiter` on the current loop if it still exists then. A lookup that
  // has no waiters left before it begins is dropped.
  //   Throws     std::system_error when no thread can be created.
  void look_up(const std::string& host, std::weak_ptr<LookupWaiter> waiter);

  // After a fork(), the new process has none of the threads: asks all unanswered questions again.
  // Does nothing if there was no fork() since the last call.
  void forked();

 private:
  struct Waiting {
    LoopRef loop;
    std::weak_ptr<LookupWaiter> waiter;
  };
  struct Question {
    std::string host;
    std::vector<Waiting> waiting{};
    bool begun = false;

    // Returns    whether anybody still waits.
    bool forget_who_left();
  };

  void sweep();
  void start_thread();
  void work();

  runtime_detail::ForkSafeMutex mutex_;
  std::list<Question> questions_;  // unanswered ones, oldest first
  std::size_t threads_ = 0;
  unsigned forks_ = forks();  // of the process that has these threads
  std::size_t asked_ = 0;     // since the last sweep
  std::size_t sweep_after_ = 0;
};

}  // namespace coracle::net::uv
