#include <coracle/runtime/core/fiber_group.h>

#include <utility>

#include <coracle/runtime/check.h>

namespace coracle::runtime_detail {

FiberGroup::FiberGroup()
    : opener_(Fiber::running()),
      frame_(*opener_.innermost()),
      outer_(opener_.opened_group_),
      scope_(opener_, Scope::Kind::group) {
  opener_.opened_group_ = this;
}

FiberGroup::~FiberGroup() {
  CORACLE_CHECK(size_ == 0, "a group must end after its children");
  opener_.opened_group_ = outer_;
}

void FiberGroup::forget_child(Fiber& child) {
  --size_;
  child.root_->handle.destroy();
}

void FiberGroup::end_join() {
  if (size_ == 0 && join_ != nullptr) std::exchange(join_, nullptr)->complete();
}

Fiber* FiberGroup::first_child() const {
  const Scope* scope = scope_.first_child_;
  while (scope != nullptr && scope->kind_ != Scope::Kind::fiber) scope = scope->next_sibling_;
  return scope == nullptr ? nullptr : &scope->fiber_;
}

Fiber* FiberGroup::newest_until(const Scope* scope) {
  while (scope != nullptr && scope->kind_ != Scope::Kind::fiber) scope = scope->previous_sibling_;
  return scope == nullptr ? nullptr : &scope->fiber_;
}

const FrameLink* FiberGroup::waiting_for(const FrameLink& frame) {
  if (frame.parent != nullptr || frame.fiber->group_ == nullptr) return frame.parent;
  return &frame.fiber->group_->frame_;
}

}  // namespace coracle::runtime_detail
