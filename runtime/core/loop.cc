#include <coracle/runtime/core/loop.h>

#include <spdlog/logger.h>

#include <algorithm>
#include <limits>
#include <utility>

#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/fiber_group.h>
#include <coracle/runtime/core/frame_pool.h>
#include <coracle/runtime/core/home.h>

namespace coracle {

using runtime_detail::CurrentLoop;
using runtime_detail::FairOrder;
using runtime_detail::Home;
using runtime_detail::Mailbox;
using runtime_detail::NoCurrentLoop;
using runtime_detail::RingBuffer;
using runtime_detail::TimeSlice;

constinit thread_local Loop* current_loop_of_thread = nullptr;

TimePoint Clock::now() { return Loop::current().back_end().now(); }

Random& rng() { return Loop::current().random(); }

CurrentLoop::CurrentLoop(Loop& loop) : previous_(std::exchange(current_loop_of_thread, &loop)) {}

CurrentLoop::~CurrentLoop() { current_loop_of_thread = previous_; }

NoCurrentLoop::NoCurrentLoop() : hidden_(std::exchange(current_loop_of_thread, nullptr)) {}

NoCurrentLoop::~NoCurrentLoop() { current_loop_of_thread = hidden_; }

bool Mailbox::post(std::function<void()> function) {
  const std::lock_guard lock(mutex_);
  if (back_end_ == nullptr) return false;
  posted_.push_back(std::move(function));
  if (posted_.size() == 1) back_end_->wake();
  return true;
}

std::vector<std::function<void()>> Mailbox::take() {
  const std::lock_guard lock(mutex_);
  return std::exchange(posted_, {});
}

void Mailbox::close() {
  std::vector<std::function<void()>> dropped;  // destroyed outside the lock
  const std::lock_guard lock(mutex_);
  back_end_ = nullptr;
  dropped.swap(posted_);
}

Loop::Loop(runtime_detail::BackEnd& back_end, std::uint64_t seed,
           std::shared_ptr<spdlog::logger> logger)
    : back_end_(back_end),
      random_(seed),
      stalls_(back_end),
      slice_(back_end),
      mailbox_(std::make_shared<Mailbox>(back_end)),
      logger_(std::move(logger)) {
  statistics_->runs.set(1);
  Home::loop_begins(*this);
}

Loop::~Loop() {
  CORACLE_CHECK(live_fibers_ == 0, "a loop must end after its fibers");
  mailbox_->close();
  end_extension();
  Home::loop_ends(*this);
  statistics_->runs.set(0);
}

void Loop::end_extension() {
  const CurrentLoop current(*this);
  extension_.reset();
}

void Loop::extend(std::unique_ptr<runtime_detail::LoopExtension> extension) {
  CORACLE_CHECK(extension_ == nullptr, "a loop must be extended only once");
  extension_ = std::move(extension);
}

void Loop::begin_pass() {
  ++pass_;
  input_of_pass_ = 0;
  work_began_ = kNever;
  budget_ = resumptions_per_pass_;
}

void Loop::end_pass() {
  if (work_began_ == kNever) return;
  pass_ended_ = back_end_.now();
  statistics_->iteration_seconds.observe(pass_ended_ - work_began_);
  statistics_->resumptions.set(resumptions_);
  statistics_->tasks.set(live_fibers_);
  statistics_->timers.set(timers_.size());
}

TimePoint Loop::work_began() {
  if (work_began_ == kNever) slice_.begin(work_began_ = back_end_.now());
  return work_began_;
}

// If many fibers are ready, most of their memory has left the cache by the time they run. This
// loads what the next ones need, first the fiber, and later what it points to.
inline void Loop::load_ahead() {
  constexpr std::size_t kNear = 3;
  constexpr std::size_t kFar = 6;
  if (ready_.size() <= kFar) return;
  __builtin_prefetch(ready_[kFar]);
  const Fiber& next = *ready_[kNear];
  __builtin_prefetch(next.innermost_);
  __builtin_prefetch(next.pending_);
}

[[gnu::hot]] bool Loop::has_run_long(Fiber& fiber) {
  const bool is_last = running_ == nullptr && !has_ready();
  if (!slice_.count_step(is_last) || ignores_time_ || !slice_.is_over()) [[likely]]
    return false;
  budget_ = 0;
  if (slice_.time() - resumed_at_ < TimeSlice::kLength) return false;
  if (is_resumed_at_exact_) FairOrder::ran_long(fiber.place_, pass_);
  return true;
}

void Loop::interrupt(Fiber& fiber) {
  FairOrder::interrupt(fiber.place_);
  if (has_news()) ++news_until_;
  ready_.push_front_reserved(&fiber);
}

inline void Loop::resume(Fiber& fiber) {
  --budget_;
  ++resumptions_;
  if (stalls_.on()) [[unlikely]]
    stalls_.goes_on(fiber);
  running_ = &fiber;
  resumed_at_ = slice_.time();
  is_resumed_at_exact_ = slice_.is_exact();
  order_.begin_turn(fiber.place_, fiber.is_interrupted_);
  fiber.pump();
  running_ = nullptr;
  static_cast<void>(has_run_long(fiber));
  if (stalls_.on()) [[unlikely]]
    stalls_.has_suspended(fiber);
  if (!fiber.ended()) {
    fiber.waits_since_ = work_began_;
    order_.suspend(fiber.place_);
    CORACLE_CHECK(fiber.pending() != nullptr,
                  "a task must go on until it ends or waits: the compiler has skipped its code");
  } else if (&fiber == main_) {
    main_ = nullptr;
  } else {
    fiber.group()->child_ended(fiber);
  }
  order_.end_turn();
}

// As long as the loop keeps up, or nothing new arrives, fibers run strictly in order.
[[gnu::hot]] bool Loop::look_at_backlog() {
  const TimePoint began = work_began();
  if (ready_.size() > left_ready_) news_until_ = resumptions_ + ready_.size();
  const bool is_late = slice_.is_over() ||
                       (backlog_since_ != kNever && began - backlog_since_ >= TimeSlice::kLength);
  if (!is_late || ignores_time_) return false;
  if (has_news()) input_comes_first_ = true;
  return !has_news();
}

[[gnu::hot]] void Loop::run_ready(bool has_polled) {
  if (resuming_ || stopped_ || ready_.empty()) return;
  const bool can_wait = look_at_backlog();
  if (has_polled && input_comes_first_) [[unlikely]] {
    // Reading may have taken all the time. Then each step of a request would wait for a whole pass.
    slice_.begin(back_end_.now());
    budget_ = resumptions_per_pass_;
  }
  if (can_wait && (!has_polled || budget_ == 0)) return;
  resuming_ = true;
  if (budget_ == 0 && !exact_budget_) budget_ = 1;
  if (stalls_.on()) stalls_.batch_begins();
  while (!ready_.empty() && budget_ > 0) {
    Fiber& fiber = *ready_.front();
    ready_.pop_front();
    load_ahead();
    if (input_comes_first_ && FairOrder::is_busy(fiber.place_)) [[unlikely]] {
      busy_.push_back(&fiber);
    } else if (input_comes_first_ && FairOrder::is_slow(fiber.place_, pass_)) [[unlikely]] {
      slow_.push_back(&fiber);
    } else {
      resume(fiber);
    }
  }
  resuming_ = false;
  left_ready_ = ready_.size();
  backlog_since_ = has_ready() ? std::min(backlog_since_, work_began_) : kNever;
}

void Loop::run_deferred() {
  is_behind_ = !ready_.empty();
  if (!input_comes_first_ || stopped_) return;
  if (has_deferred()) {
    const TimePoint began = work_began();
    const TimePoint time = back_end_.now();
    slice_.begin(time, std::max(TimeSlice::kLength, time - began));  // as long as the others had
    budget_ = std::numeric_limits<int>::max();  // time alone counts; the queues only shrink
    resuming_ = true;
    if (stalls_.on()) stalls_.batch_begins();
    while (has_deferred() && budget_ > 0) {
      RingBuffer<Fiber*>& queue =
          busy_.empty() || (slow_is_next_ && !slow_.empty()) ? slow_ : busy_;
      slow_is_next_ = &queue == &busy_;
      Fiber& fiber = *queue.front();
      queue.pop_front();
      resume(fiber);
    }
    resuming_ = false;
    left_ready_ = ready_.size();
    if (!has_ready()) backlog_since_ = kNever;
  }
  if (!is_behind_ && !has_deferred()) {
    input_comes_first_ = false;
    news_until_ = 0;
  }
}

void Loop::stop_resuming() {
  stopped_ = true;
  budget_ = 0;
}

void Loop::run_posted() {
  for (const std::function<void()>& function : mailbox_->take()) function();
}

void Loop::start_main(Fiber& main) {
  CORACLE_CHECK(main_ == nullptr, "a loop must have only one main fiber");
  main_ = &main;
  make_ready(main);
}

void Loop::tear_down() {
  CORACLE_CHECK(!resuming_, "a running frame must not be destroyed");
  const CurrentLoop current(*this);
  tearing_down_ = true;
  for (RingBuffer<Fiber*>* queue : {&ready_, &busy_, &slow_}) {
    while (!queue->empty()) queue->pop_front();
  }
  if (main_ != nullptr) std::exchange(main_, nullptr)->tear_down();
  mailbox_->close();
  timers_.clear();
}

}  // namespace coracle
