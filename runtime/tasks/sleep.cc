#include <coracle/runtime/sleep.h>

#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/loop.h>

namespace coracle {

void SleepOperation::start() {
  Loop& loop = fiber()->loop();
  if (deadline() <= loop.back_end().now()) {
    fiber()->give_way();
    complete();
  } else {
    loop.timers().arm(*this, deadline());
  }
}

void SleepOperation::on_cancel() {
  fiber()->loop().timers().disarm(*this);
  finish_canceled();
}

void SleepOperation::on_tear_down() { fiber()->loop().timers().disarm(*this); }

}  // namespace coracle
