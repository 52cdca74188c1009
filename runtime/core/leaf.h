// Leaf operations: the places where a fiber actually waits. Every other awaitable is a task, which
// in the end waits in a leaf of its own. Derive from Leaf to write a new awaitable; ordinary users
// do not need this header.
#pragma once

#include <concepts>
#include <coroutine>
#include <cstdint>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/fiber.h>
#include <coracle/runtime/core/loop.h>

namespace coracle {

namespace select_detail {
class Choice;
}

namespace runtime_detail {

// To be called when an await has ended, and its result is destroyed unseen. Fails a check unless an
// exception or a simulated crash is the reason.
[[gnu::cold]] void check_may_drop_result() noexcept;

// One leaf operation. A derived class `Op` implements:
//   bool try_complete()        completes immediately if it need not wait. Called at most once.
//   void start()               begins to wait: links its node, arms its timer, calls the back end.
//                              Must not throw: it stores a failure for take().
//   T take()                   returns the result or throws. Called once, after completion.
//   void on_cancel()           called when it is canceled while it waits: unlinks, then calls
//                              finish_canceled(); or passes the request down and keeps waiting.
//   void on_tear_down()        called when the fiber is torn down (a simulated crash): unlinks if
//                              it is linked, and gives back anything that it was granted. Must not
//                              run a fiber. Also called after on_cancel() if the fiber has not run
//                              since.
//   void canceled_at_once()    optional: called instead of on_cancel() if the scope was canceled
//                              before the await. try_complete() may have been called, but not
//                              start().
//   const char* waits_for()    a few words for dump_tasks, such as "a timer".
// The runtime does the rest: cancellation, budget, the ready queue. The operation may be moved
// until it is awaited. The code that wakes it stores the result in the operation, then calls
// complete(). A join, which never throws Canceled, declares `static constexpr bool kJoin = true`.
// An operation may declare `kSelectable` in the same way, for select(), if it takes effect only by
// completing, and can begin again after an on_tear_down() while it waits. It also declares
// `kIsPolled` if try_complete() finds only what has arrived since a start().
class Leaf {
 public:
  virtual void on_cancel() = 0;
  virtual void on_tear_down() = 0;
  [[nodiscard]] virtual const char* waits_for() const = 0;
  // Whether those words tell a user more than a WaitingFor around it (waiting_for.h).
  [[nodiscard]] virtual bool is_step() const { return false; }

  // True from the suspension until complete() or finish_canceled().
  [[nodiscard]] bool waiting() const { return phase_ >= Phase::waiting; }
  // True once complete() was called: a granted result that the fiber has not taken yet.
  [[nodiscard]] bool completed() const { return phase_ == Phase::completed; }

 protected:
  Leaf() = default;
  Leaf(const Leaf&) = default;
  Leaf& operator=(const Leaf&) = default;
  ~Leaf() {
    if (is_untaken_) [[unlikely]]
      check_may_drop_result();
  }

  // Makes the waiting fiber ready; its await returns take(). A later cancellation has no effect.
  void complete() { wake(Phase::completed); }
  // The same for an operation of the current loop. Does not read the fiber, whose memory may not be
  // in the cache.
  void complete_here() {
    if (phase_ != Phase::waiting) [[unlikely]]
      return complete_as_branch();
    phase_ = Phase::completed;
    Loop::current().make_ready(*fiber_);
  }
  // Makes the waiting fiber ready; its await throws Canceled.
  void finish_canceled() { wake(Phase::canceled); }
  // The fiber that awaits it. Null before that.
  [[nodiscard]] Fiber* fiber() const { return fiber_; }

 private:
  template <class Op>
  friend struct LeafAwaiter;
  friend class select_detail::Choice;
  friend class coracle::Fiber;

  // `branch`: it waits as a branch of the select() in which its fiber is suspended.
  // `polled`: select() has started it only for a moment, and its fiber still runs.
  enum class Phase : std::uint8_t { idle, completed, canceled, waiting, branch, polled };

  void wake(Phase phase) {
    if (phase_ != Phase::waiting) [[unlikely]]
      return complete_as_branch();
    phase_ = phase;
    fiber_->wake();
  }
  // Fails a check unless it is one.
  [[gnu::cold]] void complete_as_branch();

  Fiber* fiber_ = nullptr;
  Phase phase_ = Phase::idle;
  bool is_untaken_ = false;  // it has been awaited, and the caller has not asked for the result
};

// For an operation that is a Task, and has found its buffer ready: counts as a ready result, so
// that a loop of them yields and notices its cancellation. A fiber that has run long also lets the
// other ready ones go first, because one of them empties or fills that buffer.
class [[nodiscard]] YieldPoint final : public Leaf {
 public:
  static bool try_complete() { return true; }
  void start() {}
  void take() const {}
  void on_cancel() override {}
  void on_tear_down() override {}
  [[nodiscard]] const char* waits_for() const override { return "its next turn"; }
};

template <class T>
concept LeafOperation = std::derived_from<T, Leaf>;

template <class Op>
inline constexpr bool kIsJoin = requires { requires Op::kJoin; };

// The awaiter of a leaf operation. The operation itself stays in the caller's expression or
// variable.
template <class Op>
struct LeafAwaiter {
  // A single pointer, because the compiler keeps an awaiter in the frame for each await.
  Op* op;

  LeafAwaiter(Op& operation, Fiber& caller) : op(&operation) { op->fiber_ = &caller; }

  bool await_ready() {
    Fiber* const fiber = op->fiber_;
    if constexpr (!kIsJoin<Op>) {
      if (fiber->must_check_cancellation()) [[unlikely]]
        return cancel_at_once();
    }
    if (op->try_complete()) {
      op->phase_ = Leaf::Phase::completed;
      op->is_untaken_ = true;
      return !fiber->budget_exhausted();
    }
    if constexpr (!kIsJoin<Op>) {
      if (fiber->scope().canceled()) [[unlikely]]
        return cancel_at_once();
    }
    return false;
  }

  void await_suspend(std::coroutine_handle<> /*caller: the fiber knows it*/) noexcept {
    op->fiber_->suspend_in(*op);
    if (op->completed()) {  // completed immediately, but the fiber has used up its turn
      op->fiber_->yield_turn(/*gives_way=*/std::same_as<Op, YieldPoint>);
    } else {
      op->phase_ = Leaf::Phase::waiting;
      op->is_untaken_ = true;
      op->start();
    }
  }

  decltype(auto) await_resume() {
    op->is_untaken_ = false;
    if (op->phase_ == Leaf::Phase::canceled) [[unlikely]]
      Scope::throw_canceled(*op->fiber_);
    return op->take();
  }

 protected:
  [[nodiscard]] bool count_if_canceled() const {
    op->is_untaken_ = false;
    if (op->phase_ != Leaf::Phase::canceled) return false;
    Scope::count_canceled(*op->fiber_);
    return true;
  }

 private:
  bool cancel_at_once() {
    if constexpr (requires { op->canceled_at_once(); }) op->canceled_at_once();
    op->phase_ = Leaf::Phase::canceled;
    return true;
  }
};

}  // namespace runtime_detail
}  // namespace coracle
