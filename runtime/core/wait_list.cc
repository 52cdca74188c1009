#include <coracle/runtime/core/wait_list.h>

#include <string>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/describe_fiber.h>
#include <coracle/runtime/core/loop.h>

namespace coracle::runtime_detail {

void WaitListBase::abandon(const Fiber* waiting) {
  const Loop* loop = Loop::current_or_null();
  if (loop == nullptr || !loop->tearing_down()) {
    std::string who = waiting == nullptr ? std::string("(unknown)\n") : describe_fiber(*waiting);
    who.pop_back();  // its newline
    fail_check("no task is waiting for an object that is destroyed",
               "an object must not be destroyed while this task waits for it: " + who);
  }
  while (!empty()) head_.next_->unlink();
}

}  // namespace coracle::runtime_detail
