// The children of a fiber: what the scheduler knows of a TaskGroup. Internal to task_group.h.
#pragma once

#include <cstddef>

#include <coracle/runtime/core/fiber.h>
#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/core/scope.h>

namespace coracle::runtime_detail {

class FiberGroup {
 public:
  // Waits until all children have ended. Never throws.
  class Join final : public Leaf {
   public:
    static constexpr bool kJoin = true;
    explicit Join(FiberGroup& group) : group_(group) {}
    bool try_complete() const { return group_.size_ == 0; }
    void start() { group_.join_ = this; }
    void take() const {}
    void on_cancel() override {}  // the children have been canceled already
    void on_tear_down() override { group_.join_ = nullptr; }
    [[nodiscard]] const char* waits_for() const override { return "its children to end"; }

   private:
    friend class FiberGroup;
    FiberGroup& group_;
  };

  FiberGroup(const FiberGroup&) = delete;
  FiberGroup& operator=(const FiberGroup&) = delete;

  [[nodiscard]] Join join() { return Join(*this); }
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] Scope& scope() { return scope_; }
  [[nodiscard]] const Scope& scope() const { return scope_; }

  // Called by the loop when the pump has finished with a child that has ended.
  virtual void child_ended(Fiber& child) = 0;
  // Destroys a child that has ended, or was torn down.
  void forget_child(Fiber& child);

  [[nodiscard]] Fiber& opener() const { return opener_; }
  [[nodiscard]] bool opened_by(const FrameLink& frame) const { return &frame_ == &frame; }
  [[nodiscard]] Fiber* first_child() const;
  [[nodiscard]] Fiber* last_child() const { return newest_until(scope_.last_child_); }
  [[nodiscard]] FiberGroup* outer() const { return outer_; }
  [[nodiscard]] static Fiber* previous_sibling(const Fiber& child) {
    return newest_until(child.root_scope_.previous_sibling_);
  }
  // Returns    the frame that waits for this one. For the root of a child, that is the frame that
  //            opened its group.
  [[nodiscard]] static const FrameLink* waiting_for(const FrameLink& frame);

 protected:
  // Opens a group in the running frame.
  FiberGroup();
  ~FiberGroup();

  void add_child() { ++size_; }
  // Wakes the opener if all children have ended.
  void end_join();
  [[nodiscard]] const FrameLink& frame() const { return frame_; }

 private:
  // The children have no list of their own: their outermost scopes are in the list of scope_, in
  // the order of spawning. It may also contain a scope that the opener has opened.
  [[nodiscard]] static Fiber* newest_until(const Scope* scope);

  Fiber& opener_;
  FrameLink& frame_;
  FiberGroup* outer_;
  std::size_t size_ = 0;
  Join* join_ = nullptr;
  Scope scope_;
};

}  // namespace coracle::runtime_detail
