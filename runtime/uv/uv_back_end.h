// The libuv back end. Included only by its factory (runtime/run/run.cc) and by net/uv.
#pragma once

#include <uv.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>

#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/uv/output_pipe.h>
#include <coracle/runtime/uv/poll.h>
#include <coracle/runtime/uv/wake_up.h>
#include <coracle/runtime/uv/worker_threads.h>
#include <coracle/runtime/uv/write_ring.h>

namespace coracle::runtime_detail::uv {

class UvBackEnd final : public BackEnd {
 public:
  // Creates a libuv loop and a timerfd on CLOCK_BOOTTIME (on other systems a libuv timer).
  //   Throws     Error if the system cannot create them.
  explicit UvBackEnd(std::size_t blocking_threads);
  // Closes all remaining handles and waits for them.
  ~UvBackEnd() override;

  [[nodiscard]] uv_loop_t* uv() { return &uv_loop_; }
  [[nodiscard]] Polls& polls() { return polls_; }

  // A seed from the system's random source.
  static std::uint64_t system_seed();

  void serve(Loop& loop) override {
    loop_ = &loop;
    polls_.serve(loop);
  }
  void poll(TimePoint earliest, bool may_wait) override;
  [[nodiscard]] std::uint64_t secret_seed(Random& /*own*/) override { return system_seed(); }
  [[nodiscard]] TimePoint now() override;
  [[nodiscard]] WallTime wall_time() override;
  [[nodiscard]] Duration coarse_now() override;
  [[nodiscard]] std::optional<ProcessUsage> process_usage() override;
  [[nodiscard]] std::optional<MemoryUse> memory_use() override;
  void wake() override;
  [[nodiscard]] std::unique_ptr<SignalWatch> watch_signal(int number, SignalSink& sink) override;
  void perform_blocking(BlockingRequest& request) override;
  void perform_file(FileRequest& request) override;
  [[nodiscard]] std::string prepare_direct_writes() override;
  void cancel(Request& request) override;
  bool abandon(Request& request) override;
  void close_file(int descriptor) noexcept override;
  [[nodiscard]] std::unique_ptr<Child> spawn_child(const ProcessOptions& options, ChildSink& sink,
                                                   ChildPipes& pipes) override;
  [[nodiscard]] std::unique_ptr<PipeEnd> standard_input() override;
  [[nodiscard]] std::unique_ptr<PipeEnd> standard_output() override;
  [[nodiscard]] std::unique_ptr<WatchedDescriptor> watch_descriptor(int number,
                                                                    DescriptorOwner owner) override;
  [[nodiscard]] std::string program_path() override;
  [[nodiscard]] std::string process_name() override;
  void check_failed(std::string_view message) override;

 private:
  // While fibers are ready, polls are at least this far apart: a poll takes 2 µs, and a pass of
  // short resumptions only a few times as long.
  static constexpr Duration kBusyInterval = std::chrono::microseconds(50);

  void check_that_nothing_survives();
  // Returns    0 unless this is the handle of a running process whose Child still exists.
  [[nodiscard]] static int pid_of_owned_child(const uv_handle_t& any);
  void woken();
  void open_timer();
  void renew_timer();
  void set_timer(TimePoint earliest);
  std::size_t renew_after_fork();
  void go_on_after_fork();

  Loop* loop_ = nullptr;
  OutputPipe output_pipe_;
  TimePoint polled_{};  // the end of the pass before the last poll
  WorkerThreads file_threads_;
  std::array<WorkerThreads, kWorkerPools> blocking_threads_;
  uv_loop_t uv_loop_{};
  Polls polls_{uv_loop_};
  std::unique_ptr<WriteRing> ring_;  // once it is needed
  std::string ring_obstacle_;
  WakeUp wake_up_;
  unsigned forks_ = forks();  // when this loop was created, or has gone on after one
#if defined(__linux__)
  uv_poll_t timer_{};
  int timer_descriptor_ = -1;
#else
  uv_timer_t timer_{};
#endif
  std::set<int> descriptors_;  // those that users watch
  TimePoint timer_set_to_ = kNever;
  bool timer_fired_ = false;
};

// Throws Error if a libuv call returned a negative code.
void throw_on_error(int code, std::string_view operation, std::string_view subject = {});

}  // namespace coracle::runtime_detail::uv
