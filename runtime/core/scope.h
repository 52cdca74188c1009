// Cancellation scopes. Internal to task_group.h, timeout.h and shielded.h, which document their
// use. The rules are in docs/guide/cancellation.md.
#pragma once

#include <cstdint>
#include <exception>

#include <coracle/runtime/canceled.h>
#include <coracle/runtime/core/timer_heap.h>
#include <coracle/runtime/time.h>

namespace coracle {

class Fiber;

namespace runtime_detail {

// A part of a fiber's execution that can be canceled. Scopes of a fiber are nested, and the scopes
// of a child fiber lie below the scope of its group.
class Scope {
 public:
  // Determines what happens when a Canceled reaches the end of the scope.
  enum class Kind : std::uint8_t { fiber, group, deadline, shield };

  // What the end of a scope does with a Canceled that has reached it.
  enum class Verdict : std::uint8_t {
    pass_on,    // rule 1: an enclosing scope is canceled
    timed_out,  // rule 2: this scope's own deadline fired
    quiet,      // rule 3: cancel() was called on this group
  };

  // Opens a scope below the innermost one of `fiber`, and makes it the innermost.
  Scope(Fiber& fiber, Kind kind);
  // The outermost scope of a new fiber, below the scope of its group (nullptr for the main fiber).
  Scope(Fiber& fiber, Scope* parent);
  Scope(const Scope&) = delete;
  Scope& operator=(const Scope&) = delete;
  // Closes it. Scopes of one fiber are closed innermost first.
  ~Scope();

  // Cancels everything in this scope: waiting leaf operations throw Canceled, and so does every
  // later one that would suspend. Calling it again has no effect.
  void cancel();

  // True once this scope, or an enclosing one up to the next shield, was canceled.
  [[nodiscard]] bool canceled() const { return canceled_; }

  // True once cancel() was called on this scope itself.
  [[nodiscard]] bool requested() const { return requested_; }

  [[nodiscard]] const Fiber& fiber() const { return fiber_; }

  // The tasks below this scope serve clients from the network, which can be told to come back.
  void mark_as_serving() { serves_ = true; }
  // True if this scope, or any enclosing one, has that mark.
  [[nodiscard]] bool is_serving() const {
    const Scope* scope = this;
    while (scope != nullptr && !scope->serves_) scope = scope->parent_;
    return scope != nullptr;
  }

  // Applies the rules for a Canceled that has reached the end of this scope. `deadline_fired` says
  // whether this scope's own deadline has passed. Fails a check if nothing was canceled (rule 4).
  [[nodiscard]] Verdict settle(bool deadline_fired) const;

  // Fails a check if a fiber gets Canceled 1,000 times without leaving the canceled scope, because
  // it is swallowing cancellation.
  static void count_canceled(Fiber& fiber);
  // Counts, and throws Canceled in the running fiber.
  [[noreturn]] static void throw_canceled(Fiber& fiber);

  // Throws Canceled again from the end of a scope.
  [[noreturn]] static void pass_on();

  // Returns    whether this is a Canceled; always false if only throwing it could tell.
  [[nodiscard]] static bool is_canceled(const std::exception_ptr& failure);

 private:
  friend class DeadlineScope;
  friend class FiberGroup;

  void enter();
  void mark();
  [[nodiscard]] Scope* next_after(const Scope* root, bool skip_children) const;

  Kind kind_;
  bool requested_ = false;
  bool canceled_ = false;
  bool serves_ = false;
  std::uint16_t thrown_ = 0;  // counts Canceled, if this is the fiber's outermost canceled scope
  Fiber& fiber_;
  Scope* parent_;
  Scope* outer_;  // of the same fiber: the innermost scope again when this one closes
  Scope* first_child_ = nullptr;
  Scope* last_child_ = nullptr;
  Scope* previous_sibling_ = nullptr;
  Scope* next_sibling_ = nullptr;
};

// A scope that is canceled at a deadline.
class DeadlineScope final : private TimerNode, private Scope {
 public:
  DeadlineScope(TimePoint deadline, Scope::Kind kind);
  DeadlineScope(const DeadlineScope&) = delete;
  DeadlineScope& operator=(const DeadlineScope&) = delete;
  ~DeadlineScope();

  // The verdict on a Canceled that has reached the end of this scope.
  [[nodiscard]] Scope::Verdict settle() const { return Scope::settle(fired_); }
  // See current_deadline() in timeout.h.
  [[nodiscard]] static TimePoint earliest();
  // Returns    what the fiber was waiting for when the deadline passed: "bytes to read".
  [[nodiscard]] const char* waited_for() const { return waited_for_; }

 private:
  void expired() override;

  bool fired_ = false;
  const char* waited_for_ = "";
};

}  // namespace runtime_detail
}  // namespace coracle
