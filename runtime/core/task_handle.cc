#include <coracle/runtime/core/task_handle.h>

#include <exception>
#include <utility>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/leaf.h>

namespace coracle::runtime_detail {
namespace {

// A task may be a parameter of a task, and so on. Destroying them recursively would use stack space
// in proportion to the depth. Beyond this depth, destruction is postponed until the stack has
// unwound.
constexpr int kNestedDrops = 100;

struct Drops {
  int depth;
  FrameLink* postponed;  // linked by `parent`, which is unused in a frame that has not started
};

constinit thread_local Drops drops = {};

}  // namespace

// g++ awaits all operands of an expression first, and takes their results where it needs them. But
// it takes a result of class type at once, as a temporary: then nothing shows that it was not
// needed.
void check_may_drop_result() noexcept {
  CORACLE_CHECK(std::uncaught_exceptions() > 0 || Loop::current().tearing_down(),
                "an operand of &&, || or ?: that is not needed must not be awaited, but g++ does "
                "it: use an `if` instead (docs/guide/cancellation.md)");
}

void TaskHandle::drop_unbegun() noexcept {
  FrameLink* frame = std::exchange(frame_, nullptr);
  if (frame->parent != nullptr) [[unlikely]] {
    CORACLE_CHECK(frame->handle.done(), "a task that has started must end before it is destroyed");
    check_may_drop_result();
  }
  if (drops.depth == kNestedDrops) {
    frame->parent = std::exchange(drops.postponed, frame);
    return;
  }
  ++drops.depth;
  frame->handle.destroy();
  while (drops.depth == 1 && drops.postponed != nullptr) {
    FrameLink* next = drops.postponed;
    drops.postponed = next->parent;
    next->handle.destroy();
  }
  --drops.depth;
}

}  // namespace coracle::runtime_detail
