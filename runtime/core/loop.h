// The core of a loop: ready fibers, deadlines, and functions posted by other threads. It is
// passive: a driver (run(), or a simulation) calls its functions and polls the back end in between.
#pragma once

#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/fair_order.h>
#include <coracle/runtime/core/fiber.h>
#include <coracle/runtime/core/forks.h>
#include <coracle/runtime/core/loop_statistics.h>
#include <coracle/runtime/core/ring_buffer.h>
#include <coracle/runtime/core/stall_watch.h>
#include <coracle/runtime/core/time_slice.h>
#include <coracle/runtime/core/timer_heap.h>
#include <coracle/runtime/random.h>

namespace spdlog {
class logger;
}

namespace coracle {

namespace runtime_detail {

class BackEnd;
class CurrentLoop;

// Per-loop state of a layer above the runtime, such as net's back end.
class LoopExtension {
 public:
  LoopExtension() = default;
  LoopExtension(const LoopExtension&) = delete;
  LoopExtension& operator=(const LoopExtension&) = delete;
  virtual ~LoopExtension() = default;

  // True while there is background work that no fiber waits for. The driver keeps polling until it
  // is false.
  [[nodiscard]] virtual bool busy() const = 0;
  // A description of that work, for the log line that explains why a loop does not end.
  [[nodiscard]] virtual std::string busy_with() const = 0;
  // Called after a fork(), in the new process, which has no other threads.
  virtual void forked() {}
};

// Functions that other threads have posted to a loop. Outlives the loop; after that, posting has no
// effect.
class Mailbox {
 public:
  explicit Mailbox(BackEnd& back_end) : back_end_(&back_end) {}

  // Calls `function` on the loop's thread, in the order of posting. May be called on any thread.
  //   Returns    false if the loop has ended: the function is not called.
  bool post(std::function<void()> function);

  // For the loop: takes the posted functions; closes the mailbox.
  std::vector<std::function<void()>> take();
  void close();

 private:
  ForkSafeMutex mutex_;
  BackEnd* back_end_;
  std::vector<std::function<void()>> posted_;
};

}  // namespace runtime_detail

class Loop {
 public:
  // How many resumptions there may be in a pass, if its time lasts. Tests can change it.
  static constexpr int kResumptionsPerPass = 256;

  Loop(runtime_detail::BackEnd& back_end, std::uint64_t seed,
       std::shared_ptr<spdlog::logger> logger);
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;
  ~Loop();

  // The loop of this thread's running fiber, callback or tear-down.
  //   Requires   that there is one.
  static Loop& current();
  // The same, nullptr outside a loop.
  static Loop* current_or_null();

  [[nodiscard]] runtime_detail::BackEnd& back_end() const { return back_end_; }
  [[nodiscard]] Random& random() { return random_; }
  [[nodiscard]] runtime_detail::TimerHeap& timers() { return timers_; }
  [[nodiscard]] spdlog::logger& logger() const { return *logger_; }
  [[nodiscard]] const std::shared_ptr<runtime_detail::Mailbox>& mailbox() const { return mailbox_; }
  [[nodiscard]] Fiber* running_fiber() const { return running_; }
  // Counts the polls of the back end. Only for comparisons: begins again after 2^32.
  [[nodiscard]] std::uint32_t pass() const { return pass_; }
  // The time at which this pass began to work, after it had waited. Reads the clock at most once
  // per pass, so it is a cheap time of arrival for input.
  [[nodiscard]] TimePoint work_began();
  [[nodiscard]] runtime_detail::LoopStatistics& statistics() const { return *statistics_; }
  // The same, for readers that may outlive the loop.
  [[nodiscard]] std::shared_ptr<const runtime_detail::LoopStatistics> shared_statistics() const {
    return statistics_;
  }
  // How many bytes of input this pass has read so far.
  [[nodiscard]] std::size_t input_of_pass() const { return input_of_pass_; }
  void add_input(std::size_t bytes) { input_of_pass_ += bytes; }
  // The running fiber has read input, so it does not count as one that only computes.
  void took_input() { order_.took_input(running_->place_); }
  // True while frames are destroyed instead of resumed: waking, spawning and I/O do nothing then.
  [[nodiscard]] bool tearing_down() const { return tearing_down_; }

  // Installs `extension` (only once), for extension().
  void extend(std::unique_ptr<runtime_detail::LoopExtension> extension);
  [[nodiscard]] runtime_detail::LoopExtension* extension() const { return extension_.get(); }
  // For a crash: destroys the extension before the loop, without waiting for it.
  void end_extension();

  // --- for the driver -------------------------------------------------------------------------
  // Begins a pass: a new budget of resumptions.
  void begin_pass();
  // Ends it, and measures how long it worked.
  void end_pass();
  // The time at which the last pass that had work ended.
  [[nodiscard]] TimePoint pass_ended() const { return pass_ended_; }
  // For tests: allows exactly `count` resumptions in a pass, whatever the back end completes, and
  // however long they take.
  void set_resumptions_per_pass(int count) {
    resumptions_per_pass_ = count;
    exact_budget_ = true;
    ignore_time();
  }
  // For tests that count passes: no pass ends because it has taken long.
  void ignore_time() { ignores_time_ = true; }
  // True once the pass has used up its resumptions, or its time.
  [[nodiscard]] bool pass_is_spent() const { return budget_ <= 0; }
  // True if the last pass has left fibers ready, other than those that give way to input.
  [[nodiscard]] bool is_behind() const { return is_behind_; }
  // The number of resumptions since the loop was created.
  [[nodiscard]] std::uint64_t resumptions() const { return resumptions_; }
  // Resumes ready fibers until there is none, or the pass's budget is spent. Every back-end
  // callback ends by calling it, and may resume one fiber even if the budget is spent. Otherwise, a
  // thousand connections would all be read before most of them are served, and their buffers would
  // have left the cache by then. Has no effect inside a fiber, or inside another call of it.
  // Fibers left from an earlier slice of time wait until the driver calls it, with `has_polled`,
  // unless something new is behind them.
  void run_ready(bool has_polled = false);
  // The last part of a pass: resumes fibers that have given way to input, with a budget of their
  // own.
  void run_deferred();
  [[nodiscard]] bool has_ready() const { return !ready_.empty() || has_deferred(); }
  // The running fiber has worked for long: the others run after the back end was asked for news.
  void spend_pass() { budget_ = 0; }
  // Makes the loop resume no more fibers once the running one has suspended, because it is about to
  // be torn down.
  void stop_resuming();
  [[nodiscard]] bool stopped() const { return stopped_; }
  // Expires the deadlines up to `now`. Called after the poll, so that I/O comes first.
  void expire_timers(TimePoint now) {
    if (work_began_ == kNever) slice_.begin(work_began_ = now);
    timers_.expire(now);
  }
  // Reports fibers that run longer than `limit` without suspending; 0 turns it off.
  void report_stalls_over(Duration limit, runtime_detail::StallWatch::Report report) {
    stalls_.set_limit(limit, report);
  }
  // Calls the functions that other threads have posted.
  void run_posted();
  // Makes `main` the main fiber, the root of all others, and makes it ready.
  void start_main(Fiber& main);
  // True until the main fiber has ended.
  [[nodiscard]] bool main_runs() const { return main_ != nullptr; }
  [[nodiscard]] Fiber* main_fiber() const { return main_; }
  // For a crash: destroys all fibers, leaf first, without resuming any.
  void tear_down();

  // --- for fibers -----------------------------------------------------------------------------
  void make_ready(Fiber& fiber);
  [[nodiscard]] std::size_t live_fibers() const { return live_fibers_; }

 private:
  friend class Fiber;
  friend class runtime_detail::CurrentLoop;

  // Always inlined, because g++ 12 drops the call of a function that only prefetches.
  [[gnu::always_inline]] void load_ahead();
  [[gnu::always_inline]] void resume(Fiber& fiber);
  // Decides whether input comes first from now on.
  //   Returns    true if the loop is late, and no news has arrived.
  [[nodiscard]] bool look_at_backlog();
  [[nodiscard]] bool has_deferred() const { return !busy_.empty() || !slow_.empty(); }
  [[nodiscard]] bool has_news() const { return resumptions_ < news_until_; }
  // Counts a step of the running fiber.
  //   Returns    true if it has had a whole slice of time for itself.
  [[nodiscard]] bool has_run_long(Fiber& fiber);
  // Ends the pass. The running fiber keeps its place, unless it has to give way.
  void interrupt(Fiber& fiber);

  runtime_detail::BackEnd& back_end_;
  Random random_;
  runtime_detail::TimerHeap timers_;
  runtime_detail::StallWatch stalls_;
  runtime_detail::TimeSlice slice_;
  runtime_detail::FairOrder order_;
  runtime_detail::RingBuffer<Fiber*> ready_;  // has room for all fibers
  runtime_detail::RingBuffer<Fiber*> busy_;   // both were ready, but have given way (fair_order.h)
  runtime_detail::RingBuffer<Fiber*> slow_;
  Fiber* running_ = nullptr;
  Fiber* main_ = nullptr;
  std::uint32_t pass_ = 0;
  TimePoint work_began_ = kNever;  // in this pass; kNever until it has
  TimePoint pass_ended_;
  TimePoint resumed_at_;              // the running fiber, as exactly as `slice_` knows
  TimePoint backlog_since_ = kNever;  // fibers have been ready all the time
  std::size_t left_ready_ = 0;        // when fibers last ran; any more are news: input or timers
  std::uint64_t news_until_ = 0;      // after so many resumptions, all news has been taken
  std::size_t input_of_pass_ = 0;
  std::size_t live_fibers_ = 0;
  int resumptions_per_pass_ = kResumptionsPerPass;
  int budget_ = 0;
  std::uint64_t resumptions_ = 0;
  bool exact_budget_ = false;
  bool ignores_time_ = false;
  bool is_resumed_at_exact_ = false;
  bool is_behind_ = false;
  bool input_comes_first_ = false;
  bool slow_is_next_ = true;
  bool stopped_ = false;
  bool resuming_ = false;
  bool tearing_down_ = false;
  const std::shared_ptr<runtime_detail::LoopStatistics> statistics_ =
      std::make_shared<runtime_detail::LoopStatistics>();
  std::shared_ptr<runtime_detail::Mailbox> mailbox_;
  std::shared_ptr<spdlog::logger> logger_;
  std::unique_ptr<runtime_detail::LoopExtension> extension_;
};

namespace runtime_detail {

// Makes a loop this thread's current loop while this object exists.
class CurrentLoop {
 public:
  explicit CurrentLoop(Loop& loop);
  CurrentLoop(const CurrentLoop&) = delete;
  CurrentLoop& operator=(const CurrentLoop&) = delete;
  ~CurrentLoop();

 private:
  Loop* previous_;
};

// Hides the current loop while this object exists. For simulated work that has its own thread in
// production.
class NoCurrentLoop {
 public:
  NoCurrentLoop();
  NoCurrentLoop(const NoCurrentLoop&) = delete;
  NoCurrentLoop& operator=(const NoCurrentLoop&) = delete;
  ~NoCurrentLoop();

 private:
  Loop* hidden_;
};

}  // namespace runtime_detail

// Internal: the current loop of this thread, for the inline fast paths.
extern constinit thread_local Loop* current_loop_of_thread;

inline Loop* Loop::current_or_null() { return current_loop_of_thread; }

inline Loop& Loop::current() {
  CORACLE_CHECK(current_loop_of_thread != nullptr, "this must be called inside a loop");
  return *current_loop_of_thread;
}

inline Fiber& Fiber::running() {
  Fiber* fiber = Loop::current().running_fiber();
  CORACLE_CHECK(fiber != nullptr, "this must be called inside a fiber");
  return *fiber;
}

inline void Loop::make_ready(Fiber& fiber) {
  if (tearing_down_) [[unlikely]]
    return;
  order_.wake(fiber.place_);
  ready_.push_back_reserved(&fiber);
}

inline void Fiber::give_way() { loop_.order_.give_way(); }

inline void Fiber::wake() {
  loop_.make_ready(*this);
  __builtin_prefetch(innermost_);  // it runs soon, and its frame may not be in the cache
}

inline bool Fiber::budget_exhausted() { return ++streak_ >= kTurn || loop_.has_run_long(*this); }

}  // namespace coracle
