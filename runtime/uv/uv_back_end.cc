#include <coracle/runtime/uv/uv_back_end.h>

#include <ctime>

#include <fcntl.h>
#include <unistd.h>

#if defined(__linux__)
#include <sys/timerfd.h>
#endif

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/boot_clock.h>
#include <coracle/runtime/core/file_request.h>
#include <coracle/runtime/core/outlived.h>
#include <coracle/runtime/core/standard_streams.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/run_on_threads.h>
#include <coracle/runtime/uv/descriptor_limit.h>
#include <coracle/runtime/uv/failed_writes.h>
#include <coracle/runtime/uv/perform_file.h>

namespace coracle::runtime_detail::uv {
namespace {

#if defined(__linux__)
constexpr clockid_t kClock = CLOCK_BOOTTIME;
constexpr clockid_t kRoughClock = CLOCK_MONOTONIC_COARSE;  // steps with the kernel's ticks
#else
constexpr clockid_t kClock = CLOCK_MONOTONIC;
constexpr clockid_t kRoughClock = CLOCK_MONOTONIC;
#endif
constexpr std::int64_t kNanosecondsPerSecond = 1'000'000'000;

Duration read_clock(clockid_t clock) {
  timespec time{};
  clock_gettime(clock, &time);
  return Duration(time.tv_sec * kNanosecondsPerSecond + time.tv_nsec);
}

void perform_file_request(Request& request) {
  auto& file_request = static_cast<FileRequest&>(request);
  do {
    const Duration began = read_clock(kClock);
    file_request.result = uv::perform_file(file_request.call);
    file_request.result.took = read_clock(kClock) - began;
  } while (file_request.goes_on());
}

void perform_blocking_request(Request& request) {
  static_cast<BlockingRequest&>(request).perform();
}

// No exception may pass through libuv.
void run_posted(Loop& loop) {
  try {
    loop.run_posted();
  } catch (...) {
    fail_check("no posted function throws",
               "a function of LoopRef::post() must not throw, but one has thrown: " +
                   describe_exception(std::current_exception()));
  }
}

}  // namespace

void throw_on_error(int code, std::string_view operation, std::string_view subject) {
  if (code < 0) throw Error(code, operation, subject);
}

UvBackEnd::UvBackEnd(std::size_t blocking_threads)
    : file_threads_(*this, perform_file_request, "coracle-file"),
      blocking_threads_{{{*this, perform_blocking_request, "coracle-block", blocking_threads},
                         {*this, perform_blocking_request, "coracle-encode"},
                         {*this, perform_blocking_request, "coracle-state"}}} {
  let_writes_fail();
  fill_closed_standard_streams();
  make_blocking(STDOUT_FILENO);
  make_blocking(STDERR_FILENO);
  raise_descriptor_limit();
  throw_on_error(uv_loop_init(&uv_loop_), "create a loop");
  wake_up_.open(uv_loop_, [this] { woken(); });
  open_timer();
}

UvBackEnd::~UvBackEnd() {
  if (forks() != forks_) renew_after_fork();
  ring_.reset();
  check_that_nothing_survives();
  file_threads_.join();
  for (WorkerThreads& pool : blocking_threads_) pool.join();
  wake_up_.close();
  uv_close(reinterpret_cast<uv_handle_t*>(&timer_), nullptr);
  polls_.report_closed();
  uv_run(&uv_loop_, UV_RUN_DEFAULT);  // until all is closed, and each child is gone
  polls_.close_kept();
  uv_run(&uv_loop_, UV_RUN_DEFAULT);
#if defined(__linux__)
  close(timer_descriptor_);
#endif
  CORACLE_CHECK(uv_loop_close(&uv_loop_) == 0, "every handle must be closed before its loop");
}

void UvBackEnd::check_that_nothing_survives() {
  const auto check = [](uv_handle_t* handle, void* polls) {
    if (uv_is_closing(handle) != 0) return;
    if (const PollSink* sink = static_cast<Polls*>(polls)->sink_of(*handle))
      fail_outlived(sink->describe());
    if (const int pid = pid_of_owned_child(*handle); pid != 0)
      fail_outlived("the Process " + std::to_string(pid));
    if (handle->type != UV_SIGNAL) return;
    const int number = reinterpret_cast<uv_signal_t*>(handle)->signum;
    fail_outlived("the Signals object for signal " + std::to_string(number));
  };
  uv_walk(&uv_loop_, check, &polls_);
}

void UvBackEnd::woken() {
  run_posted(*loop_);
  file_threads_.report_ended();
  for (WorkerThreads& pool : blocking_threads_) pool.report_ended();
  loop_->run_ready();
}

// Replaces what this process still shares with its parent, and what refers to threads.
//   Returns    how many requests are lost.
std::size_t UvBackEnd::renew_after_fork() {
  forks_ = forks();
  renew_timer();
  wake_up_.renew();
  std::size_t lost = file_threads_.forked();
  for (WorkerThreads& pool : blocking_threads_) lost += pool.forked();
  if (ring_ != nullptr) lost += std::exchange(ring_, nullptr)->lose_all();
  return lost;
}

void UvBackEnd::go_on_after_fork() {
  CORACLE_CHECK(fork_detail::calls_with_other_threads == 0,
                "a loop must not go on in a new process while it has a call through a portal in "
                "progress with another thread: call fork() or daemon() before such calls");
  const std::size_t lost = renew_after_fork();
  if (loop_->extension() != nullptr) loop_->extension()->forked();
  polls_.report_fork();
  if (lost > 0) {
    log_error("lost_calls count={} reason=\"fork() or daemon() was called while they ran\"", lost);
  }
  wake();  // for what was posted before
}

void UvBackEnd::poll(TimePoint earliest, bool may_wait) {
  if (forks() != forks_) [[unlikely]]
    go_on_after_fork();
  if (!may_wait && loop_->pass_ended() - polled_ < kBusyInterval) return;
  polled_ = loop_->pass_ended();
  output_pipe_.look(/*is_busy=*/!may_wait, loop_->pass_ended());
  if (ring_ != nullptr && ring_->report()) may_wait = false;
  set_timer(earliest);
  const bool has_news = polls_.report_closed();
  uv_run(&uv_loop_, may_wait && !has_news ? UV_RUN_ONCE : UV_RUN_NOWAIT);
}

TimePoint UvBackEnd::now() { return TimePoint(read_clock(kClock)); }

WallTime UvBackEnd::wall_time() { return WallTime(read_clock(CLOCK_REALTIME)); }

Duration UvBackEnd::coarse_now() { return read_clock(kRoughClock); }

void UvBackEnd::wake() { wake_up_.send(); }

void UvBackEnd::perform_file(FileRequest& request) {
  const bool is_direct =
      request.call.action == FileAction::write && request.call.way == FileWay::direct;
  if (is_direct && prepare_direct_writes().empty() && ring_ != nullptr)
    return ring_->perform(request);
  file_threads_.perform(request);
}

std::string UvBackEnd::prepare_direct_writes() {
  if (ring_ == nullptr && forks() == forks_ && ring_obstacle_.empty())
    ring_ = WriteRing::open(polls_, file_threads_, ring_obstacle_);
  return ring_obstacle_;
}

void UvBackEnd::perform_blocking(BlockingRequest& request) {
  blocking_threads_[static_cast<std::size_t>(request.pool)].perform(request);
}

void UvBackEnd::cancel(Request& request) {
  if (request.ticket == ring_.get()) return;
  static_cast<WorkerThreads*>(request.ticket)->cancel(request);
}

bool UvBackEnd::abandon(Request& request) {
  if (request.ticket == ring_.get()) return ring_->abandon(request);
  return static_cast<WorkerThreads*>(request.ticket)->abandon(request);
}

void UvBackEnd::close_file(int descriptor) noexcept { ::close(descriptor); }

void UvBackEnd::check_failed(std::string_view /*message*/) {}

std::uint64_t UvBackEnd::system_seed() {
  std::uint64_t seed = 0;
  throw_on_error(uv_random(nullptr, nullptr, &seed, sizeof(seed), 0, nullptr), "get a random seed");
  return seed;
}

#if defined(__linux__)

void UvBackEnd::open_timer() {
  timer_descriptor_ = timerfd_create(kClock, TFD_NONBLOCK | TFD_CLOEXEC);
  if (timer_descriptor_ < 0) throw Error(errno, "create a timer");
  timer_.data = this;
  throw_on_error(uv_poll_init(&uv_loop_, &timer_, timer_descriptor_), "poll a timer");
  // It only sets a flag: deadlines expire after all I/O of the pass.
  throw_on_error(uv_poll_start(&timer_, UV_READABLE,
                               [](uv_poll_t* timer, int, int) {
                                 static_cast<UvBackEnd*>(timer->data)->timer_fired_ = true;
                               }),
                 "poll a timer");
}

// After a fork(), both processes have the same timer. The new one keeps its number, which libuv
// knows.
void UvBackEnd::renew_timer() {
  const int own = timerfd_create(kClock, TFD_NONBLOCK | TFD_CLOEXEC);
  if (own < 0) throw Error(errno, "create a timer");
  ::dup3(own, timer_descriptor_, O_CLOEXEC);
  ::close(own);
  timer_set_to_ = kNever;
}

// Makes at most one system call per pass, and none if the timer is already set early enough.
// Setting a timerfd also clears its readiness, so it never has to be read.
void UvBackEnd::set_timer(TimePoint earliest) {
  if (!timer_fired_ && earliest >= timer_set_to_) return;
  timer_fired_ = false;
  timer_set_to_ = earliest;
  itimerspec when{};
  if (earliest != kNever) {
    const std::int64_t nanoseconds = std::max<std::int64_t>(earliest.time_since_epoch().count(), 1);
    when.it_value.tv_sec = nanoseconds / kNanosecondsPerSecond;
    when.it_value.tv_nsec = nanoseconds % kNanosecondsPerSecond;
  }
  CORACLE_CHECK(timerfd_settime(timer_descriptor_, TFD_TIMER_ABSTIME, &when, nullptr) == 0,
                "setting a timerfd must succeed");
}

#else

void UvBackEnd::open_timer() {
  timer_.data = this;
  throw_on_error(uv_timer_init(&uv_loop_, &timer_), "create a timer");
}

void UvBackEnd::renew_timer() {}

// libuv's timers count milliseconds: rounded up, so that no deadline expires early.
void UvBackEnd::set_timer(TimePoint earliest) {
  if (!timer_fired_ && earliest >= timer_set_to_) return;
  timer_fired_ = false;
  timer_set_to_ = earliest;
  if (earliest == kNever) {
    uv_timer_stop(&timer_);
    return;
  }
  const auto span = std::max(earliest - now(), Duration::zero());
  uv_update_time(&uv_loop_);
  uv_timer_start(
      &timer_, [](uv_timer_t* timer) { static_cast<UvBackEnd*>(timer->data)->timer_fired_ = true; },
      static_cast<std::uint64_t>(std::chrono::ceil<std::chrono::milliseconds>(span).count()) + 1,
      0);
}

#endif

}  // namespace coracle::runtime_detail::uv

std::size_t coracle::available_processors() { return uv_available_parallelism(); }

coracle::TimePoint coracle::runtime_detail::read_boot_clock() {
  return TimePoint(uv::read_clock(uv::kClock));
}
