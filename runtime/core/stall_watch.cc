#include <coracle/runtime/core/stall_watch.h>

#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/fiber.h>

namespace coracle::runtime_detail {

void StallWatch::batch_begins() { began_ = back_end_.coarse_now(); }

void StallWatch::goes_on(const Fiber& fiber) { since_ = fiber.innermost()->awaiting; }

void StallWatch::has_suspended(const Fiber& fiber) {
  const Duration now = back_end_.coarse_now();
  const Duration ran = now - began_;
  began_ = now;
  if (ran < limit_) [[likely]]
    return;
  report_(fiber, ran, since_);
  began_ = back_end_.coarse_now();
}

}  // namespace coracle::runtime_detail
