#include <coracle/runtime/core/forks.h>

#include <pthread.h>
#include <unistd.h>

#include <csignal>
#include <thread>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/uv/start_process.h>
#include <coracle/runtime/uv/uv_back_end.h>

namespace coracle {

namespace uv = runtime_detail::uv;

using runtime_detail::ForkSafeMutex;

constinit std::atomic<unsigned> fork_count = 0;
constinit thread_local int fork_detail::calls_with_other_threads = 0;

// A list, because they are created and destroyed with loops.
class runtime_detail::AllForkSafeMutexes {
 public:
  void add(ForkSafeMutex& mutex) {
    const std::lock_guard lock(list_);
    mutex.next_ = first_;
    if (first_ != nullptr) first_->previous_ = &mutex;
    first_ = &mutex;
  }

  void remove(ForkSafeMutex& mutex) {
    const std::lock_guard lock(list_);
    (mutex.previous_ == nullptr ? first_ : mutex.previous_->next_) = mutex.next_;
    if (mutex.next_ != nullptr) mutex.next_->previous_ = mutex.previous_;
  }

  void lock() {
    while (!try_lock()) std::this_thread::yield();
  }
  void unlock() { unlock_until(nullptr); }

 private:
  // Does not wait for a mutex while it holds others: their owners may be waiting for `list_`.
  bool try_lock() {
    list_.lock();
    for (ForkSafeMutex* mutex = first_; mutex != nullptr; mutex = mutex->next_) {
      if (mutex->try_lock()) continue;
      unlock_until(mutex);
      return false;
    }
    return true;
  }

  void unlock_until(const ForkSafeMutex* end) {
    for (ForkSafeMutex* mutex = first_; mutex != end; mutex = mutex->next_) mutex->unlock();
    list_.unlock();
  }

  std::mutex list_;
  ForkSafeMutex* first_ = nullptr;
};

namespace {

constinit runtime_detail::AllForkSafeMutexes all_mutexes;
thread_local sigset_t signals_before;
thread_local pid_t session_before = 0;
constinit std::atomic<unsigned> lineage_count = 0;
constinit std::atomic<pid_t> session_of_parent = -1;  // from a fork until lineage() is called

std::thread::id forking_thread;  // written while the process has one thread

void before_fork() {
  static_cast<void>(lineage());
  session_before = ::getsid(0);
  sigset_t all;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &signals_before);
  all_mutexes.lock();
}

void in_parent() {
  all_mutexes.unlock();
  ::pthread_sigmask(SIG_SETMASK, &signals_before, nullptr);
}

// Signals that have arrived, but were not reported yet, are in the parent's pipe, and so are the
// parent's. libuv would wait for them before it closes their handle.
void forget_signals(uv_handle_t* handle, void* /*unused*/) {
  if (handle->type != UV_SIGNAL) return;
  auto* signal = reinterpret_cast<uv_signal_t*>(handle);
  signal->dispatched_signals = signal->caught_signals;
}

// Until then, the new process shares an epoll instance and a pipe for signals with its parent: if
// it closed a socket, the parent would no longer watch its own copy, and its signals would reach
// the parent. The back end does the rest when the loop goes on, because most new processes only
// call exec().
void leave_parent() {
  Loop* loop = Loop::current_or_null();
  auto* back_end = loop == nullptr ? nullptr : dynamic_cast<uv::UvBackEnd*>(&loop->back_end());
  if (back_end == nullptr) return;
  session_of_parent = session_before;
  uv_walk(back_end->uv(), forget_signals, nullptr);
  CORACLE_CHECK(uv_loop_fork(back_end->uv()) == 0, "a loop must be able to go on after fork()");
  loop->random() = Random(uv::UvBackEnd::system_seed());  // not the same numbers in both processes
}

void in_child() {
  fork_count.fetch_add(1, std::memory_order_relaxed);
  forking_thread = std::this_thread::get_id();
  all_mutexes.unlock();
  if (!uv::becomes_program()) leave_parent();
  ::pthread_sigmask(SIG_SETMASK, &signals_before, nullptr);
}

}  // namespace

[[gnu::hot]] unsigned lineage() {
  if (session_of_parent.load(std::memory_order_relaxed) >= 0) [[unlikely]] {
    if (session_of_parent.exchange(-1) == ::getsid(0)) ++lineage_count;
  }
  return lineage_count.load(std::memory_order_relaxed);
}

std::thread::id fork_detail::current_thread() { return std::this_thread::get_id(); }

std::thread::id fork_detail::last_forking_thread() { return forking_thread; }

ForkSafeMutex::ForkSafeMutex() {
  static const int handlers = ::pthread_atfork(before_fork, in_parent, in_child);
  static_cast<void>(handlers);
  all_mutexes.add(*this);
}

ForkSafeMutex::~ForkSafeMutex() { all_mutexes.remove(*this); }

}  // namespace coracle
