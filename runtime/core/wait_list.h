// The intrusive list of waiting fibers that every primitive uses. The links are part of the waiting
// operations, so waiting allocates no memory and leaving takes constant time. Internal.
#pragma once

#include <type_traits>

#include <coracle/runtime/core/home.h>
#include <coracle/runtime/core/leaf.h>

namespace coracle::runtime_detail {

// The link of an operation in a wait list. It points only to its neighbors, so leaving does not
// need the list itself.
class WaitLink {
 public:
  WaitLink() = default;
  WaitLink(const WaitLink& /*other*/) noexcept {}  // operations are moved only before they wait
  WaitLink& operator=(const WaitLink&) = delete;

  // True while it is in a wait list. The primitive that owns the list still exists then.
  [[nodiscard]] bool linked() const { return next_ != nullptr; }
  // Leaves the list. Has no effect if it is not in one.
  void unlink() {
    if (!linked()) return;
    previous_->next_ = next_;
    next_->previous_ = previous_;
    next_ = previous_ = nullptr;
  }

 protected:
  ~WaitLink() = default;

 private:
  friend class WaitListBase;

  WaitLink* previous_ = nullptr;
  WaitLink* next_ = nullptr;
};

// A leaf operation that waits in a list until the primitive completes it. If it is canceled or torn
// down, it only leaves the list; derived classes override this if they must do more.
class Waiter : public Leaf, public WaitLink {
 public:
  void on_cancel() override {
    unlink();
    finish_canceled();
  }
  void on_tear_down() override { unlink(); }

 protected:
  Waiter() = default;
  Waiter(const Waiter&) = default;
  Waiter& operator=(const Waiter&) = delete;
  ~Waiter() = default;

 private:
  friend class WaitListBase;
};

class WaitListBase {
 public:
  WaitListBase() { head_.next_ = head_.previous_ = &head_; }
  WaitListBase(const WaitListBase&) = delete;
  WaitListBase& operator=(const WaitListBase&) = delete;

  [[nodiscard]] bool empty() const { return head_.next_ == &head_; }

 protected:
  [[nodiscard]] WaitLink* first() const { return head_.next_; }
  void append(WaitLink& link) {
    link.next_ = &head_;
    link.previous_ = head_.previous_;
    head_.previous_->next_ = &link;
    head_.previous_ = &link;
  }
  // Fails a check that names the fiber `waiting`. While a loop is torn down, removes all operations
  // from the list instead.
  void abandon(const Fiber* waiting);

  [[nodiscard]] static const Fiber* fiber_of(const Waiter& waiter) { return waiter.fiber(); }

  ~WaitListBase() = default;

 private:
  struct Head final : WaitLink {};

  Head head_;
};

// A list of waiting operations of one kind, first come, first served. `Op::kObject` says what they
// wait in, such as "a Mutex". Changing the list on another thread than before fails a check.
template <class Op>
class WaitList : public WaitListBase {
 public:
  // Fails a check if a fiber is waiting; see abandon().
  ~WaitList() {
    if (!empty()) [[unlikely]]
      abandon(first_fiber());
  }

  void push_back(Op& op) {
    home_.check(Op::kObject);
    append(op);
  }

  // Removes the first operation and returns it.
  //   Returns    nullptr if the list is empty.
  Op* pop_front() {
    home_.check(Op::kObject);
    if (empty()) return nullptr;
    WaitLink* link = first();
    link->unlink();
    return static_cast<Op*>(link);
  }

 private:
  // The fiber of the first operation; nullptr if that is not a leaf operation.
  [[nodiscard]] const Fiber* first_fiber() const {
    if constexpr (std::is_base_of_v<Waiter, Op>) return fiber_of(*static_cast<const Op*>(first()));
    return nullptr;
  }

  Home home_;
};

}  // namespace coracle::runtime_detail
