// Ticker: regular ticks without drift.
//
//   Ticker ticker(100ms);
//   for (;;) {
//     co_await ticker.tick();
//     report();
//   }
#pragma once

#include <cstdint>

#include <coracle/runtime/core/timer_heap.h>
#include <coracle/runtime/core/wait_list.h>
#include <coracle/runtime/time.h>

namespace coracle {

// Ticks 1, 2, 3, ... intervals after its start. These times are fixed: they do not move if a tick
// is late or the work after it takes long.
//
// If you miss ticks, there is no burst of them later. The next call returns immediately and reports
// how many intervals have passed; the call after that waits for the next regular time. For example,
// after 3.5 intervals of work, or of a stopped process, tick() returns 3 immediately, and then 1
// half an interval later.
//
// Belongs to one loop. No fiber may be waiting for it when it is destroyed.
class Ticker {
 public:
  class Tick;

  // Starts now.
  //   Requires   a current loop; an interval above 0.
  explicit Ticker(TimeSpan interval) : Ticker(interval, now()) {}
  // Starts at a time in the past or the future. Tickers with the same start and interval tick
  // together.
  //   Requires   an interval above 0.
  Ticker(TimeSpan interval, TimePoint start);

  // Waits for the next tick. If that is overdue, first lets the loop handle input that has arrived
  // and run the other ready fibers.
  //   Returns    how many intervals have passed since the last tick: 1, unless the caller was late.
  //   Canceled   throws and loses nothing: the next call returns at the same time. If the tick came
  //              first, returns it.
  //   Borrows    this ticker.
  //   Requires   that no other task is waiting for it.
  [[nodiscard]] Tick tick();

  [[nodiscard]] Duration interval() const { return interval_; }
  // The time that the next tick() waits for.
  [[nodiscard]] TimePoint next() const { return next_; }

 private:
  std::int64_t pass();

  Duration interval_;
  TimePoint next_;
  runtime_detail::WaitList<Tick> waiting_;  // at most one, until its fiber has run
};

// What Ticker::tick() returns; await it.
class [[nodiscard]] Ticker::Tick final : public runtime_detail::Waiter,
                                         private runtime_detail::TimerNode {
 public:
  static constexpr const char* kObject = "a Ticker";
  static constexpr bool kSelectable = true;

  explicit Tick(Ticker& ticker) : ticker_(&ticker) {}
  Tick(Tick&& other) noexcept : Tick(*other.ticker_) {}
  Tick& operator=(Tick&&) = delete;

  static bool try_complete() { return false; }
  [[nodiscard]] bool is_due() const { return ticker_->next_ <= now(); }
  void start();
  std::int64_t take();
  void on_cancel() override;
  void on_tear_down() override;
  [[nodiscard]] const char* waits_for() const override { return "a tick"; }

 private:
  void expired() override { complete(); }

  Ticker* ticker_;
};

inline Ticker::Tick Ticker::tick() { return Tick(*this); }

}  // namespace coracle
