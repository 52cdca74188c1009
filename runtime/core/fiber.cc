#include <coracle/runtime/core/fiber.h>

#include <functional>
#include <new>
#include <utility>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/fiber_group.h>
#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/core/task_handle.h>

namespace coracle {

using runtime_detail::FiberGroup;
using runtime_detail::FrameLink;

Fiber::Fiber(Loop& loop, FiberGroup* group, runtime_detail::Scope* parent_scope,
             std::string_view name, FrameLink& root)
    : loop_(loop),
      innermost_(&root),
      root_scope_(*this, parent_scope),
      group_(group),
      root_(&root),
      name_(name) {
  if (const Fiber* const spawner = loop_.running_fiber()) {
    locals_ = spawner->locals_;
    works_for_client_ = spawner->works_for_client_;
  }
  loop_.ready_.reserve(loop_.live_fibers_ + 1);
  ++loop_.live_fibers_;
}

Fiber::~Fiber() { --loop_.live_fibers_; }

[[gnu::hot]] void Fiber::pump() {
  if (std::exchange(is_interrupted_, false)) [[unlikely]] {
    looks_first_ = looks_first_ && scope_->canceled();
  } else {
    streak_ = 0;
  }
  pending_ = nullptr;
  const FrameLink* resumed = nullptr;
  do {
    resumed = innermost_;
    resumed->handle.resume();
  } while (innermost_ != resumed && innermost_ != nullptr);
}

// An interruption depends on the speed of the machine. So by itself it changes nothing that the
// program can see: neither the order of the fibers, nor when a cancellation is noticed, unless that
// arrives meanwhile.
void Fiber::yield_turn(bool gives_way) {
  if (streak_ >= kTurn || (gives_way && !scope_->canceled())) {
    looks_first_ = true;
    give_way();
    wake();
  } else {
    looks_first_ = !scope_->canceled();
    is_interrupted_ = true;
    loop_.interrupt(*this);
  }
}

void Fiber::fail_with_current_exception() {
  try {
    throw;
  } catch (const Canceled&) {
    end_canceled();
  } catch (const std::exception& thrown) {
    failure_ = std::current_exception();
    note_thrower(&thrown, thrown.what());
  } catch (...) {
    failure_ = std::current_exception();
    note_thrower(nullptr, {});
  }
}

// The group was canceled (otherwise a check fails): the fiber ends without an error.
void Fiber::end_canceled() {
  static_cast<void>(root_scope_.settle(/*deadline_fired=*/false));
  was_canceled_ = true;
}

void Fiber::note_thrower(const void* address, std::string_view text) noexcept {
  using fiber_detail::Thrower;
  const std::size_t hash = std::hash<std::string_view>()(text);
  std::unique_ptr<Thrower> thrower = Thrower::take(*this);
  if (thrower == nullptr || thrower->address != address || thrower->text_hash != hash) {
    try {
      thrower = std::make_unique<Thrower>(Thrower{name_, address, hash});
    } catch (const std::bad_alloc&) {
      return;  // the exception, which may be a bad_alloc, goes on without a name
    }
  }
  Thrower::give(*this, std::move(thrower));
}

std::unique_ptr<fiber_detail::Thrower> fiber_detail::Thrower::take(Fiber& fiber) {
  if (fiber.thrower_ != nullptr && fiber.thrower_->resumption != fiber.loop_.resumptions())
    fiber.thrower_.reset();
  return std::move(fiber.thrower_);
}

void fiber_detail::Thrower::give(Fiber& fiber, std::unique_ptr<Thrower> thrower) {
  if (thrower != nullptr) thrower->resumption = fiber.loop_.resumptions();
  fiber.thrower_ = std::move(thrower);
}

void Fiber::destroy_innermost() {
  FrameLink* frame = innermost_;
  innermost_ = frame->parent;
  if (frame->owner != nullptr)
    runtime_detail::TaskHandle::destroy(*frame);  // the root goes with the fiber
}

// Without recursion, because programs may nest groups to any depth.
void Fiber::tear_down() {
  CORACLE_CHECK(loop_.tearing_down(), "a fiber must be torn down only by its loop");
  Fiber* fiber = this;
  for (;;) {
    while (!fiber->ended() && fiber->opened_group_ != nullptr &&
           fiber->opened_group_->last_child() != nullptr &&
           fiber->opened_group_->opened_by(*fiber->innermost_)) {
      fiber = fiber->opened_group_->last_child();
    }
    if (runtime_detail::Leaf* const pending = std::exchange(fiber->pending_, nullptr)) {
      pending->is_untaken_ = false;
      pending->on_tear_down();
    }
    if (!fiber->ended()) {
      fiber->destroy_innermost();
      continue;
    }
    if (fiber == this) return;
    FiberGroup* group = fiber->group_;
    group->forget_child(*fiber);
    fiber = &group->opener();
  }
}

}  // namespace coracle
