// Lets any thread wake a loop. It replaces uv_async_t, whose loop, before libuv 1.45, spins until
// the waking thread has run again. Included only within uv/ folders.
#pragma once

#include <uv.h>

#include <atomic>
#include <functional>

#include <coracle/runtime/core/forks.h>

namespace coracle::runtime_detail::uv {

class WakeUp {
 public:
  // `woken` runs on the loop's thread, at least once after each send().
  //   Throws     Error if the system has no descriptor for it.
  void open(uv_loop_t& loop, std::function<void()> woken);
  // May be called on any thread. What that thread has done before is visible to `woken`.
  void send();
  // After a fork(), replaces the descriptor that this process shares with its parent. Wake-ups that
  // were on their way are lost.
  void renew();
  // libuv must run once more afterwards.
  //   Requires   that no thread calls send() any more.
  void close();

 private:
  void receive();

  uv_poll_t poll_{};
  int descriptor_ = -1;
  unsigned forks_ = forks();  // when the descriptor was made
  std::atomic<bool> is_pending_ = false;
  std::function<void()> woken_;
};

}  // namespace coracle::runtime_detail::uv
