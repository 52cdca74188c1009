// Signals: awaiting Unix signals.
//
//   Signals signals({SIGHUP, SIGUSR1});
//   for (;;) reload(co_await signals.next());
#pragma once

#include <deque>
#include <initializer_list>
#include <memory>
#include <vector>

#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/home.h>
#include <coracle/runtime/core/leaf.h>

namespace coracle {

class NextSignalOperation;

// Catches signals until it is destroyed. After that, they have their earlier action again, unless
// something else in the process watches them, or the program has set another action meanwhile. If
// several objects watch a signal, all of them get it (run() watches SIGINT, SIGTERM and SIGQUIT,
// see RunOptions). Belongs to one loop, and must be destroyed before that loop ends.
class Signals final : private runtime_detail::SignalSink {
 public:
  // A constructor, not an awaitable: GCC 12 rejects a braced list inside a co_await expression.
  //   Throws     Error for a signal that cannot be caught (SIGKILL).
  //   Requires   a current loop.
  Signals(std::initializer_list<int> numbers);
  Signals(const Signals&) = delete;
  Signals& operator=(const Signals&) = delete;
  //   Requires   that no task is waiting for it.
  ~Signals();

  // Waits for the next signal.
  //   Returns    its number. If the same signal arrives several times before you call next(), it
  //              counts once, as usual for Unix signals.
  //   Canceled   loses nothing.
  //   Borrows    this object until it returns.
  //   Requires   no other wait in progress.
  [[nodiscard]] NextSignalOperation next();

 private:
  friend class NextSignalOperation;

  void signaled(int number) override;

  const runtime_detail::Home home_ = runtime_detail::Home(Loop::current_or_null());
  std::deque<int> arrived_;  // in order, each number at most once
  NextSignalOperation* waiter_ = nullptr;
  std::vector<std::unique_ptr<runtime_detail::SignalWatch>> watches_;
};

// What Signals::next() returns; await it.
class [[nodiscard]] NextSignalOperation final : public runtime_detail::Leaf {
 public:
  static constexpr bool kSelectable = true;

  explicit NextSignalOperation(Signals& signals) : signals_(signals) {}

  bool try_complete();
  void start();
  [[nodiscard]] int take() const { return number_; }
  void on_cancel() override;
  void on_tear_down() override;
  [[nodiscard]] const char* waits_for() const override { return "a signal"; }

 private:
  friend class Signals;

  Signals& signals_;
  int number_ = 0;
};

}  // namespace coracle
