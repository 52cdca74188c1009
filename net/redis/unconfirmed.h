// WAIT counts the replicas that have the writes of its own connection. So after a connection is
// lost, WAIT would confirm writes that it knows nothing of. Mechanism of redis.h.
#pragma once

#include <unordered_set>
#include <utility>

#include <coracle/runtime/core/fiber_group.h>
#include <coracle/runtime/core/loop.h>

namespace coracle::net::redis_detail {

// Which tasks have sent commands that no WAIT has confirmed. Any command may be a write. A task is
// known by its address, which a later task may get: that can only cause a needless error.
class Unconfirmed {
 public:
  // The parent counts, too, as after a when_all() of several commands.
  void add_command() {
    const Fiber* const task = Loop::current().running_fiber();
    senders_.insert(task);
    if (task->group() != nullptr) senders_.insert(&task->group()->opener());
  }
  void confirm_own() { senders_.erase(Loop::current().running_fiber()); }

  void lose_connection() {
    has_news_ = has_news_ || !senders_.empty();
    uninformed_.merge(senders_);
    senders_.clear();
  }
  // Returns    whether the running task has yet to hear of such a loss. The first to ask always
  //            does, because its grandchildren may have sent the commands.
  [[nodiscard]] bool take_loss() {
    const bool is_own = uninformed_.erase(Loop::current().running_fiber()) > 0;
    return std::exchange(has_news_, false) || is_own;
  }

 private:
  std::unordered_set<const Fiber*> senders_;
  std::unordered_set<const Fiber*> uninformed_;
  bool has_news_ = false;
};

}  // namespace coracle::net::redis_detail
