#include <coracle/runtime/portal.h>

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <exception>
#include <mutex>
#include <system_error>
#include <thread>
#include <vector>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/forks.h>
#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/post.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/timeout.h>

namespace coracle::portal_detail {

using runtime_detail::Scope;
using runtime_detail::ScopeGuard;

class Answer;

// Counts a call while it exists, if its other side is another thread. After a fork(), that side
// would never answer, or its stack, with the function of the call, would go to a new thread.
class Unforkable {
 public:
  explicit Unforkable(std::thread::id other)
      : count_(other == fork_detail::current_thread() ? 0 : 1) {
    fork_detail::calls_with_other_threads += count_;
  }
  Unforkable(const Unforkable&) = delete;
  Unforkable& operator=(const Unforkable&) = delete;
  ~Unforkable() { fork_detail::calls_with_other_threads -= count_; }

 private:
  const int count_;
};

// Returns    whether `thread`, which ran when forks() was `forks_then`, is missing in this process.
static bool is_lost(std::thread::id thread, unsigned forks_then) {
  return forks() != forks_then && fork_detail::last_forking_thread() != thread;
}

// What both threads know of one call.
struct Visit {
  enum class Ending : std::uint8_t {
    finished,     // with a result, or with `failure`
    canceled,     // by the caller, or at its deadline
    refused,      // the portal was closed before it began
    interrupted,  // the portal was closed while it ran
  };

  explicit Visit(const MakeTask& maker) : make(maker) {}

  // The first to call this decides: the portal begins or refuses the call, or the caller withdraws.
  [[nodiscard]] bool claim() { return !is_claimed.exchange(true); }
  // Called once after the portal has claimed the call.
  static void end(const std::shared_ptr<Visit>& visit);
  // For the caller, after the end.
  void throw_unless_returned();

  const MakeTask& make;  // the caller's
  const std::thread::id thread = fork_detail::current_thread();
  const unsigned forks_before = forks();
  Duration time_left = Duration::max();  // not a deadline, because simulated clocks differ
  std::atomic<bool> is_claimed = false;

  // These belong to the portal's loop; the last two to the caller after end().
  Fiber* fiber = nullptr;  // while the task runs
  bool is_canceled = false;
  Ending ending = Ending::refused;
  std::exception_ptr failure;

  // For a caller on a loop.
  std::optional<LoopRef> home;
  Answer* answer = nullptr;  // belongs to that loop

  // For a caller that blocks.
  std::mutex mutex;
  std::condition_variable changed;
  bool has_ended = false;
};

// Tells the caller how a call has ended, also if a simulated crash destroys its task.
class Reply {
 public:
  explicit Reply(std::shared_ptr<Visit> visit) : visit_(std::move(visit)) {}
  Reply(Reply&&) = default;
  Reply& operator=(Reply&&) = delete;
  ~Reply() {
    if (visit_ == nullptr) return;
    visit_->fiber = nullptr;
    Visit::end(visit_);
  }

  [[nodiscard]] Visit& visit() const { return *visit_; }

 private:
  std::shared_ptr<Visit> visit_;
};

// The portal itself. Calls wait here and not in the loop's mailbox, so that closing can refuse
// them: the loop may next block until their threads have ended.
class Door : public std::enable_shared_from_this<Door> {
 public:
  explicit Door(TaskGroup& group) : group_(&group) {}

  [[nodiscard]] Portal portal() { return Portal(shared_from_this()); }

  // These may be called on any thread. A null door is closed.
  [[nodiscard]] std::thread::id thread() const { return thread_; }
  [[nodiscard]] const LoopRef& loop() const { return loop_; }
  [[nodiscard]] bool is_lost() const { return portal_detail::is_lost(thread_, forks_); }
  static void submit(Door* door, const std::shared_ptr<Visit>& visit);
  void cancel(std::shared_ptr<Visit> visit) const;
  [[nodiscard]] bool is_open_on_this_thread();

  void close();

 private:
  [[nodiscard]] bool enqueue(const std::shared_ptr<Visit>& visit);
  void begin_waiting();
  static Task<> host(Reply reply);

  const LoopRef loop_ = current_loop_ref();
  const std::thread::id thread_ = fork_detail::current_thread();
  const unsigned forks_ = forks();

  runtime_detail::ForkSafeMutex mutex_;
  TaskGroup* group_;  // null once it is closed
  std::vector<std::shared_ptr<Visit>> waiting_;
};

// Waits on the caller's loop until a call has ended. Every ending arrives through that loop's
// mailbox, so a cancellation that was posted earlier comes first.
class [[nodiscard]] Answer final : public runtime_detail::Leaf {
 public:
  Answer(Door* door, std::shared_ptr<Visit> visit) : door_(door), visit_(std::move(visit)) {}

  static bool try_complete() { return false; }
  void start() {
    visit_->answer = this;
    Door::submit(door_, visit_);
  }
  void take() const { visit_->throw_unless_returned(); }
  void on_cancel() override {
    if (has_arrived_ || visit_->claim()) return finish_canceled();
    if (door_ != nullptr) door_->cancel(visit_);
  }
  void on_tear_down() override {
    visit_->answer = nullptr;
    if (!waiting() || visit_->claim()) return;
    visit_->is_canceled = true;
    Fiber* const task = visit_->fiber;
    if (task == nullptr) return;
    if (task->loop().tearing_down()) return task->tear_down();  // before what it has borrowed
    door_->loop().post([] {  // not called if the whole simulation ends
      fail_check("a task ends before what it has borrowed",
                 "a simulated process must not crash while it calls the portal of another one");
    });
  }
  [[nodiscard]] const char* waits_for() const override { return "a call through a portal"; }

  // If the task has met the caller's deadline first, this waits on until the caller meets it, too.
  void arrived() {
    has_arrived_ = true;
    if (visit_->ending == Visit::Ending::finished) return complete();
    if (fiber()->scope().canceled()) return finish_canceled();
    if (visit_->ending != Visit::Ending::canceled) complete();
  }

 private:
  Door* door_;
  std::shared_ptr<Visit> visit_;
  bool has_arrived_ = false;
};

void Visit::end(const std::shared_ptr<Visit>& visit) {
  if (is_lost(visit->thread, visit->forks_before)) return;
  if (visit->home) {
    visit->home->post([visit] {
      if (visit->answer != nullptr) visit->answer->arrived();
    });
    return;
  }
  {
    const std::lock_guard lock(visit->mutex);
    visit->has_ended = true;
  }
  visit->changed.notify_one();
}

void Visit::throw_unless_returned() {
  if (failure != nullptr) std::rethrow_exception(std::exchange(failure, nullptr));
  if (ending == Ending::finished) return;
  throw Error(std::make_error_code(std::errc::owner_dead),
              ending == Ending::refused ? "begin" : "finish", kClosed);
}

void Door::submit(Door* door, const std::shared_ptr<Visit>& visit) {
  if (door != nullptr && door->enqueue(visit)) return;
  if (visit->claim()) Visit::end(visit);
}

bool Door::enqueue(const std::shared_ptr<Visit>& visit) {
  if (is_lost()) return false;
  const std::lock_guard lock(mutex_);  // also for posting, so that no fork() comes between
  if (group_ == nullptr) return false;
  waiting_.push_back(visit);
  if (waiting_.size() == 1) loop_.post([door = shared_from_this()] { door->begin_waiting(); });
  return true;
}

void Door::cancel(std::shared_ptr<Visit> visit) const {
  loop_.post([visit = std::move(visit)] {
    visit->is_canceled = true;
    if (visit->fiber != nullptr) visit->fiber->root_scope().cancel();
  });
}

bool Door::is_open_on_this_thread() {
  const std::lock_guard lock(mutex_);
  return group_ != nullptr && !is_lost() && thread_ == fork_detail::current_thread();
}

void Door::begin_waiting() {
  std::vector<std::shared_ptr<Visit>> visits;
  {
    const std::lock_guard lock(mutex_);
    visits.swap(waiting_);
  }
  for (const std::shared_ptr<Visit>& visit : visits) {
    if (visit->claim()) group_->spawn("portal-call", host, Reply(visit));
  }
}

void Door::close() {
  std::vector<std::shared_ptr<Visit>> visits;
  {
    const std::lock_guard lock(mutex_);
    group_ = nullptr;
    visits.swap(waiting_);
  }
  for (const std::shared_ptr<Visit>& visit : visits) {
    if (visit->claim()) Visit::end(visit);
  }
}

Task<> Door::host(Reply reply) {
  Visit& visit = reply.visit();
  Fiber& fiber = Fiber::running();
  const Scope& portal = fiber.group()->scope();
  if (visit.is_canceled || portal.canceled()) co_return;
  if (portal_detail::is_lost(visit.thread, visit.forks_before)) co_return;
  const Unforkable counted(visit.thread);
  visit.fiber = &fiber;
  visit.ending = Visit::Ending::interrupted;
  const runtime_detail::DeadlineScope deadline(deadline_after(now(), visit.time_left),
                                               Scope::Kind::deadline);
  try {
    co_await visit.make();
    visit.ending = Visit::Ending::finished;
  } catch (const Canceled&) {
    static_cast<void>(deadline.settle());  // fails a check if nothing was canceled
    if (!portal.canceled()) visit.ending = Visit::Ending::canceled;
  } catch (...) {
    visit.failure = std::current_exception();
    visit.ending = Visit::Ending::finished;
  }
}

Task<> open(const std::function<Task<>(Portal)>& body) {
  co_await task_group([&body](TaskGroup& group) -> Task<> {
    const auto door = std::make_shared<Door>(group);
    const ScopeGuard at_end([&door] { door->close(); });
    Task<> task = body(door->portal());
    co_await std::move(task);
    group.cancel();
  });
}

Task<> await_call(const std::shared_ptr<Door>& door, const MakeTask& make) {
  const auto visit = std::make_shared<Visit>(make);
  if (const TimePoint deadline = current_deadline(); deadline != kNever)
    visit->time_left = deadline - now();
  visit->home = current_loop_ref();
  const Unforkable counted(door == nullptr || door->is_lost() ? visit->thread : door->thread());
  Answer answer(door.get(), visit);
  co_await std::move(answer);
}

void block_for_call(const std::shared_ptr<Door>& door, const MakeTask& make) {
  if (door != nullptr && door->is_open_on_this_thread()) {
    throw Error(std::make_error_code(std::errc::resource_deadlock_would_occur), "block",
                "the portal's own loop in call_blocking() (use co_await portal.call() there)");
  }
  const auto visit = std::make_shared<Visit>(make);
  Door::submit(door.get(), visit);
  std::unique_lock lock(visit->mutex);
  visit->changed.wait(lock, [&visit] { return visit->has_ended; });
  visit->throw_unless_returned();
}

}  // namespace coracle::portal_detail
