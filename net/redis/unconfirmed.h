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
  // Its ancestors count, too, as after a when_all() of several commands.
  void add_command() {
    for (const Fiber* task = Loop::current().running_fiber(); task != nullptr;
         task = parent_of(task))
      senders_.insert(task);
  }
  void confirm_own() { senders_.erase(Loop::current().running_fiber()); }

  void lose_connection() {
    has_news_ = has_news_ || !senders_.empty();
    uninformed_.merge(senders_);
    senders_.clear();
  }
  // Returns    whether the running task has yet to hear of such a loss; or `maker`, which has made
  //            this command, perhaps for a when_any(). The first to ask always hears of it.
  [[nodiscard]] bool take_loss(const Fiber* maker) {
    const bool is_own =
        uninformed_.erase(Loop::current().running_fiber()) + uninformed_.erase(maker) > 0;
    return std::exchange(has_news_, false) || is_own;
  }

 private:
  static const Fiber* parent_of(const Fiber* task) {
    return task->group() == nullptr ? nullptr : &task->group()->opener();
  }

  std::unordered_set<const Fiber*> senders_;
  std::unordered_set<const Fiber*> uninformed_;
  bool has_news_ = false;
};

}  // namespace coracle::net::redis_detail
