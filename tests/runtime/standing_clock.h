// A back end that consists only of a clock, which the test moves.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/child.h>
#include <coracle/runtime/core/pipe_end.h>
#include <coracle/runtime/core/watched_descriptor.h>
#include <coracle/runtime/process.h>

namespace coracle {

// Each poll takes an hour, unless `on_poll` says what it does.
class StandingClock final : public runtime_detail::BackEnd {
 public:
  explicit StandingClock(Duration& time) : time_(time) {}

  void serve(Loop& /*loop*/) override {}
  void poll(TimePoint earliest, bool may_wait) override {
    if (on_poll) return on_poll(earliest, may_wait);
    time_ += std::chrono::hours(1);
  }
  [[nodiscard]] TimePoint now() override { return TimePoint(time_); }
  [[nodiscard]] WallTime wall_time() override { return {}; }
  [[nodiscard]] Duration coarse_now() override { return time_ - time_ % tick; }
  void wake() override {}
  [[nodiscard]] std::unique_ptr<runtime_detail::SignalWatch> watch_signal(
      int /*number*/, runtime_detail::SignalSink& /*sink*/) override {
    return nullptr;
  }
  void perform_blocking(runtime_detail::BlockingRequest& /*request*/) override {}
  void perform_file(runtime_detail::FileRequest& /*request*/) override {}
  void cancel(runtime_detail::Request& /*request*/) override {}
  bool abandon(runtime_detail::Request& /*request*/) override { return false; }
  void close_file(int /*descriptor*/) noexcept override {}
  [[nodiscard]] std::unique_ptr<runtime_detail::Child> spawn_child(
      const ProcessOptions& /*options*/, runtime_detail::ChildSink& /*sink*/,
      runtime_detail::ChildPipes& /*pipes*/) override {
    return nullptr;
  }
  [[nodiscard]] std::unique_ptr<runtime_detail::PipeEnd> standard_input() override {
    return nullptr;
  }
  [[nodiscard]] std::unique_ptr<runtime_detail::WatchedDescriptor> watch_descriptor(
      int /*number*/, runtime_detail::DescriptorOwner /*owner*/) override {
    return nullptr;
  }
  [[nodiscard]] std::string program_path() override { return {}; }
  void check_failed(std::string_view /*message*/) override {}

  std::function<void(TimePoint earliest, bool may_wait)> on_poll;
  Duration tick{1};  // of the coarse clock

 private:
  Duration& time_;
};

}  // namespace coracle
