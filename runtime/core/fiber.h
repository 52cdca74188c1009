// Fibers: a spawned task together with the chain of tasks that it awaits. At any moment, a fiber is
// running, ready, or suspended in exactly one leaf operation. Internal; users spawn (task_group.h)
// and await (task.h).
#pragma once

#include <concepts>
#include <coroutine>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <memory>
#include <source_location>
#include <string>
#include <string_view>

#include <coracle/runtime/core/fair_order.h>
#include <coracle/runtime/core/local_values.h>
#include <coracle/runtime/core/scope.h>
#include <coracle/runtime/time.h>

namespace coracle {

class Fiber;
class Loop;

namespace runtime_detail {
class Leaf;
class FiberGroup;
class TaskHandle;
class WaitingFor;
}  // namespace runtime_detail

namespace fiber_detail {
// Names the task that has thrown an exception. It travels up through the groups beside the
// exception, but does not keep that alive. So it recognizes the exception by its address and text,
// and counts only until the fiber suspends: by then a catch block may have ended the exception.
struct Thrower {
  // Code that keeps an exception across a suspension takes its thrower from the fiber, and gives
  // that back when it rethrows. Either may be null.
  [[nodiscard]] static std::unique_ptr<Thrower> take(Fiber& fiber);
  static void give(Fiber& fiber, std::unique_ptr<Thrower> thrower);

  std::string task;
  const void* address;
  std::size_t text_hash;
  std::uint64_t resumption = 0;  // of the loop, in which it was given
};
}  // namespace fiber_detail

namespace runtime_detail {

// The part of every coroutine frame that links it into its fiber's chain of awaits.
struct FrameLink {
  std::coroutine_handle<> handle;
  Fiber* fiber = nullptr;
  FrameLink* parent = nullptr;    // the frame that awaits this one; null at the fiber's root
  TaskHandle* owner = nullptr;    // the Task that destroys this frame; null at the fiber's root
  std::source_location awaiting;  // of this frame's current or last await
};

}  // namespace runtime_detail

// Lives in the frame at the fiber's root. The group (or, for the main fiber, the loop) destroys
// that frame when the pump has finished with it.
class Fiber {
 public:
  Fiber(Loop& loop, runtime_detail::FiberGroup* group, runtime_detail::Scope* parent_scope,
        std::string_view name, runtime_detail::FrameLink& root);
  Fiber(const Fiber&) = delete;
  Fiber& operator=(const Fiber&) = delete;
  ~Fiber();

  // The fiber that is running on this thread.
  //   Requires   that there is one: the caller is a coroutine, or was called by one.
  static Fiber& running();

  [[nodiscard]] Loop& loop() const { return loop_; }
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] runtime_detail::FiberGroup* group() const { return group_; }
  [[nodiscard]] local_detail::Values& locals() { return locals_; }
  [[nodiscard]] const local_detail::Values& locals() const { return locals_; }
  // Whether it serves a connection, or descends by spawn() from a fiber that does.
  [[nodiscard]] bool works_for_client() const { return works_for_client_; }
  void set_works_for_client() { works_for_client_ = true; }
  // The innermost scope.
  [[nodiscard]] runtime_detail::Scope& scope() const { return *scope_; }
  // The outermost scope: that of the whole fiber.
  [[nodiscard]] runtime_detail::Scope& root_scope() { return root_scope_; }
  // The innermost frame: the one that runs, or that awaits the pending operation.
  [[nodiscard]] runtime_detail::FrameLink* innermost() const { return innermost_; }
  void set_innermost(runtime_detail::FrameLink* frame) { innermost_ = frame; }
  // The operation in which it is suspended, or whose result it has not taken yet.
  [[nodiscard]] runtime_detail::Leaf* pending() const { return pending_; }
  // What the innermost WaitingFor says; nullptr without one.
  [[nodiscard]] const char* step() const { return step_; }
  // When it began to wait, to within the time that the loop worked then.
  [[nodiscard]] TimePoint waits_since() const { return waits_since_; }
  // The innermost group that this fiber has opened and not closed.
  [[nodiscard]] runtime_detail::FiberGroup* opened_group() const { return opened_group_; }
  // The exception that ended it, unless that was an expected Canceled.
  [[nodiscard]] std::exception_ptr& failure() { return failure_; }
  // True if an expected Canceled ended it.
  [[nodiscard]] bool was_canceled() const { return was_canceled_; }
  // True once its root frame has ended (or was torn down).
  [[nodiscard]] bool ended() const { return innermost_ == nullptr; }

  // The pump: resumes the innermost frame, again and again, until the fiber suspends in a leaf
  // operation or ends.
  void pump();
  // Puts it at the end of the loop's ready queue.
  void wake();
  // Stores the exception that ended the root frame. Called while it is being handled.
  void fail_with_current_exception();
  // Called instead if the work of the root frame was canceled.
  void end_canceled();

  // For LeafAwaiter (leaf.h), which calls it for each operation that completed without suspending.
  // Returns true for the 128th in a row, and if the fiber has run long; yield_turn() follows.
  [[nodiscard]] inline bool budget_exhausted();
  // True if this fiber has just yielded and is canceled: it throws before it takes another result.
  [[nodiscard]] bool must_check_cancellation() {
    if (!looks_first_) [[likely]]
      return false;
    looks_first_ = false;
    return scope_->canceled();
  }
  void suspend_in(runtime_detail::Leaf& leaf) { pending_ = &leaf; }
  // `gives_way`: one that has run long lets the other ready fibers go first, unless it is canceled.
  void yield_turn(bool gives_way);
  // Called by the running fiber before it wakes itself: if the loop is busy, input and timers come
  // first.
  inline void give_way();

  // For a crash: destroys the frames of this fiber and of all fibers below it, leaf first, without
  // resuming any. The caller then destroys the root.
  void tear_down();

 private:
  friend class Loop;
  friend class runtime_detail::Scope;
  friend class runtime_detail::FiberGroup;
  friend class runtime_detail::WaitingFor;
  friend struct fiber_detail::Thrower;

  static constexpr std::uint8_t kTurn = 128;

  // Destroys the innermost frame, unless that is the root, which it only leaves.
  void destroy_innermost();
  // For the exception that ends this fiber. `address` is null unless it is a std::exception.
  void note_thrower(const void* address, std::string_view text) noexcept;

  // The members that each resumption uses come first, close together.
  Loop& loop_;
  runtime_detail::FrameLink* innermost_;
  runtime_detail::Leaf* pending_ = nullptr;
  runtime_detail::Scope* scope_ = nullptr;
  TimePoint waits_since_{};
  runtime_detail::FairOrder::Place place_;
  std::uint8_t streak_ = 0;
  bool is_interrupted_ = false;  // its turn goes on when it is resumed
  bool looks_first_ = false;
  bool was_canceled_ = false;
  bool works_for_client_ = false;
  runtime_detail::Scope root_scope_;  // begins with `canceled_`
  runtime_detail::FiberGroup* group_;
  runtime_detail::FrameLink* root_;
  runtime_detail::FiberGroup* opened_group_ = nullptr;
  std::exception_ptr failure_;
  std::unique_ptr<fiber_detail::Thrower> thrower_;  // of the exception on its way up
  std::string name_;
  const char* step_ = nullptr;
  local_detail::Values locals_;
};

}  // namespace coracle
