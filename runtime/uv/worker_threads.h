// The threads on which a loop runs blocking work.
#pragma once

#include <uv.h>

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <thread>
#include <vector>

#include <coracle/runtime/core/forks.h>
#include <coracle/runtime/core/request.h>

namespace coracle::runtime_detail {
class BackEnd;
}

namespace coracle::runtime_detail::uv {

// Threads that perform the requests of one loop, first come, first served. Each starts when it is
// first needed. A loop has separate threads for files, and for each WorkerPool.
// Call the functions of this class on the loop's thread.
class WorkerThreads {
 public:
  // The threads call `function` with each request. When a request has ended, they wake `back_end`,
  // which then calls report_ended().
  WorkerThreads(BackEnd& back_end, void (*function)(Request&), const char* name,
                std::size_t threads_max = 4);
  WorkerThreads(const WorkerThreads&) = delete;
  WorkerThreads& operator=(const WorkerThreads&) = delete;
  ~WorkerThreads();

  // Waits until the threads have ended. Until then, they may still wake the back end.
  //   Requires   that every request has ended or was abandoned.
  void join();

  // These three are documented in BackEnd.
  void perform(Request& request);
  void cancel(Request& request);
  bool abandon(Request& request);

  // Calls ended() on each request that has ended since the last call.
  void report_ended();

  // Called after a fork(), in the new process, which has none of the threads: starts new ones for
  // the requests that had not begun.
  //   Returns    how many requests had begun, and are lost.
  std::size_t forked();

 private:
  struct Ended {
    Request* request;
    bool ran;
  };

  void enqueue(Request& request);
  void start_thread();
  void work();

  BackEnd& back_end_;
  void (*const function_)(Request&);
  const char* const name_;
  const std::size_t threads_max_;
  std::vector<std::thread> threads_;
  unsigned forks_ = forks();  // of the process that has these threads

  // A request is first in `queued_`, then on a thread, then in `ended_` until it is reported.
  ForkSafeMutex mutex_;
  uv_sem_t asked_{};                   // posted for each request, and for each thread that must end
  std::condition_variable performed_;  // another request is in `ended_`
  std::deque<Request*> queued_;
  std::vector<Request*> begun_;
  std::deque<Ended> ended_;
  bool closing_ = false;
};

}  // namespace coracle::runtime_detail::uv
