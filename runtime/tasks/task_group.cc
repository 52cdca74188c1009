#include <coracle/runtime/task_group.h>

#include <cstring>
#include <string>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/describe_fiber.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>

namespace coracle {

using runtime_detail::FrameLink;
using runtime_detail::Scope;

void TaskGroup::adopt(runtime_detail::SpawnedTask task) {
  Fiber& child = task.fiber();
  CORACLE_CHECK(&child.loop() == Loop::current_or_null(),
                "a group must spawn only on its own loop");
  add_child();
  child.wake();
}

void TaskGroup::child_ended(Fiber& child) {
  if (child.failure()) [[unlikely]]
    fail(std::move(child.failure()), child);
  child_canceled_ |= child.was_canceled();
  forget_child(child);
  end_join();
}

void TaskGroup::fail(std::exception_ptr failure, Fiber& who) {
  if (failure_ == nullptr) {
    failure_ = std::move(failure);
    thrower_ = fiber_detail::Thrower::take(who);
    scope().cancel();
  } else {
    log_warn("further_failure task={} error={}", task_label(who.name()),
             quote(describe_exception(failure)));
  }
}

void TaskGroup::body_failed() {
  try {
    throw;
  } catch (const Canceled&) {
    body_was_canceled();
  } catch (...) {
    fail(std::current_exception(), opener());
  }
}

void TaskGroup::rethrow_failure() {
  if (failure_ == nullptr) return;
  fiber_detail::Thrower::give(opener(), std::move(thrower_));
  std::rethrow_exception(std::move(failure_));
}

void TaskGroup::finish() {
  rethrow_failure();
  if (!body_canceled_ && !child_canceled_) return;
  if (scope().settle(/*deadline_fired=*/false) != Scope::Verdict::pass_on) return;
  if (body_canceled_) Scope::pass_on();
  Scope::throw_canceled(opener());  // the first one that this fiber sees
}

void TaskGroup::clear(std::byte* memory, std::size_t bytes) { std::memset(memory, 0, bytes); }

// Searches the stored values for the address of a local in any frame from the running one up to the
// one that opened this group, or up to the fiber's root if the running frame is not below the
// group.
void TaskGroup::scan(std::string_view name, const void* stored, std::size_t bytes) const {
  const Fiber* fiber = opener().loop().running_fiber();
  if (fiber == nullptr) return;  // a destructor, during a tear-down
  const FrameLink* end = fiber->innermost();
  while (end != nullptr && end != &frame()) end = waiting_for(*end);
  for (const FrameLink* frame = fiber->innermost(); frame != end;
       frame = end == nullptr ? frame->parent : waiting_for(*frame)) {
    if (refers_to(*frame, stored, bytes)) {
      const std::string message = "task `" + std::string(name) +
                                  "` must not refer to a local that may be destroyed while it "
                                  "runs: declare it before the group";
      fail_check("spawn() stores no address of a local inside the group", message);
    }
  }
}

bool TaskGroup::refers_to(const FrameLink& frame, const void* stored, std::size_t bytes) {
  const auto own = reinterpret_cast<std::uintptr_t>(stored);
  const void* start = runtime_detail::NewestFrame::begin_of(frame.handle);
  const auto begin = reinterpret_cast<std::uintptr_t>(start);
  const std::uintptr_t end = begin + frame_detail::FramePool::frame_bytes(start);
  for (std::size_t at = 0; at + sizeof(std::uintptr_t) <= bytes; at += sizeof(std::uintptr_t)) {
    std::uintptr_t word = 0;
    std::memcpy(&word, static_cast<const std::byte*>(stored) + at, sizeof(word));
    // A small string points into itself, and spawn() may have been inlined into the frame.
    if (word >= own && word < own + bytes) continue;
    if (word >= begin && word < end) return true;
  }
  return false;
}

}  // namespace coracle
