// For how long one place in the log has been behind another one, which moves on, too: the applied
// index behind the commit index, for example.
#pragma once

#include <algorithm>

#include <coracle/raft/types.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

// Sets a goal, times how long it takes to reach it, and sets the next one. So whoever keeps up with
// a stream of entries has a short lag, although it never has all of them.
class Lag {
 public:
  // Returns    a lag that is very long until the first goal is reached.
  [[nodiscard]] static Lag unknown() {
    Lag lag;
    lag.took_ = Duration::max();
    return lag;
  }

  void update(LogIndex done, LogIndex wanted, TimePoint now) {
    if (done >= wanted) {
      *this = Lag();
    } else if (since_ == kNever || done >= goal_) {
      if (since_ != kNever) took_ = now - since_;
      goal_ = wanted;
      since_ = now;
    }
  }

  // Returns    how long the last goal took, or the current one has taken, whichever is longer.
  [[nodiscard]] Duration at(TimePoint now) const {
    return since_ == kNever ? took_ : std::max(took_, now - since_);
  }

 private:
  LogIndex goal_ = 0;
  TimePoint since_ = kNever;
  Duration took_{};
};

}  // namespace coracle::raft
