#include <coracle/runtime/uv/worker_threads.h>

#include <algorithm>
#include <memory>
#include <system_error>
#include <utility>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/thread_name.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/uv/signal_stack.h>

namespace coracle::runtime_detail::uv {

WorkerThreads::WorkerThreads(BackEnd& back_end, void (*function)(Request&), const char* name,
                             std::size_t threads_max)
    : back_end_(back_end), function_(function), name_(name), threads_max_(threads_max) {
  if (const int code = uv_sem_init(&asked_, 0); code < 0) throw Error(code, "create a semaphore");
}

WorkerThreads::~WorkerThreads() {
  join();
  uv_sem_destroy(&asked_);
}

void WorkerThreads::join() {
  {
    const std::lock_guard lock(mutex_);
    CORACLE_CHECK(queued_.empty() && ended_.empty() && begun_.empty(),
                  "every request must end before its loop");
    closing_ = true;
  }
  for (std::size_t i = 0; i < threads_.size(); ++i) uv_sem_post(&asked_);
  for (std::thread& thread : std::exchange(threads_, {})) thread.join();
}

// Here and in work(), the other thread is woken after unlocking. It often takes over this core at
// once, and would then have to sleep again until the mutex is free.
void WorkerThreads::perform(Request& request) {
  request.ticket = this;
  enqueue(request);
  uv_sem_post(&asked_);
}

void WorkerThreads::enqueue(Request& request) {
  const std::lock_guard lock(mutex_);
  queued_.push_back(&request);
  if (forks() != forks_) return;  // forked() will start the threads of this process
  if (threads_.size() == threads_max_ || begun_.size() + queued_.size() <= threads_.size()) return;
  try {
    start_thread();
  } catch (const std::system_error& error) {
    if (!threads_.empty()) return;  // the existing threads will do it later
    queued_.pop_back();
    throw Error(error.code(), "start a thread");
  }
}

void WorkerThreads::start_thread() {
  threads_.emplace_back([this] { work(); });
}

void WorkerThreads::work() {
  name_this_thread(name_);
  const SignalStack stack;
  const unsigned born = forks();
  for (;;) {
    uv_sem_wait(&asked_);
    std::unique_lock<std::mutex> lock(mutex_);
    if (closing_) return;
    if (queued_.empty()) continue;  // it was canceled
    Request* const request = queued_.front();
    queued_.pop_front();
    begun_.push_back(request);
    lock.unlock();
    function_(*request);
    CORACLE_CHECK(forks() == born,
                  "a function of run_blocking() must not return in a new process, which does not "
                  "have the loop's thread: call daemon() or fork() in a task");
    lock.lock();
    std::erase(begun_, request);
    ended_.push_back({.request = request, .ran = true});
    lock.unlock();
    performed_.notify_all();
    back_end_.wake();
  }
}

void WorkerThreads::cancel(Request& request) {
  const std::lock_guard lock(mutex_);
  if (std::erase(queued_, &request) == 0) return;
  ended_.push_back({.request = &request, .ran = false});
  back_end_.wake();
}

bool WorkerThreads::abandon(Request& request) {
  std::unique_lock<std::mutex> lock(mutex_);
  if (std::erase(queued_, &request) > 0) return false;
  auto place = ended_.end();
  performed_.wait(lock, [&] {
    place = std::ranges::find(ended_, &request, &Ended::request);
    return place != ended_.end();
  });
  const bool ran = place->ran;
  ended_.erase(place);
  return ran;
}

void WorkerThreads::report_ended() {
  std::unique_lock lock(mutex_);
  while (!ended_.empty()) {
    const Ended next = ended_.front();
    ended_.pop_front();
    lock.unlock();
    next.request->ended(next.ran);
    lock.lock();
  }
}

// The thread objects, and those in which they waited, still refer to the threads of the other
// process. Their destructors would wait for these, so new objects replace them without that.
std::size_t WorkerThreads::forked() {
  for (std::thread& thread : threads_) std::construct_at(&thread);
  threads_.clear();
  forks_ = forks();
  std::construct_at(&performed_);
  const std::lock_guard lock(mutex_);
  CORACLE_CHECK(uv_sem_init(&asked_, static_cast<unsigned>(queued_.size())) == 0,
                "renewing a semaphore must succeed");
  try {
    while (threads_.size() < std::min(threads_max_, queued_.size())) start_thread();
  } catch (const std::system_error&) {
    if (threads_.empty()) begun_.insert(begun_.end(), queued_.begin(), queued_.end());
    if (threads_.empty()) queued_.clear();
  }
  for (Request* const request : begun_) {
    request->lost();
    ended_.push_back({.request = request, .ran = true});
  }
  return std::exchange(begun_, {}).size();
}

}  // namespace coracle::runtime_detail::uv
