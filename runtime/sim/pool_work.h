// A request to the worker threads of a simulated process. Internal to SimBackEnd.
#pragma once

#include <cstdint>

#include <coracle/runtime/core/file_request.h>
#include <coracle/runtime/core/request.h>
#include <coracle/runtime/sim/agenda.h>
#include <coracle/runtime/sim/sim_back_end.h>

namespace coracle::sim {

// Waits for a thread, takes some virtual time, takes effect, and is reported by the next poll.
class PoolWork final : private Happening, private Notice {
 public:
  PoolWork(SimBackEnd& back_end, runtime_detail::FileRequest& request);
  PoolWork(SimBackEnd& back_end, runtime_detail::BlockingRequest& request);
  PoolWork(const PoolWork&) = delete;
  PoolWork& operator=(const PoolWork&) = delete;
  ~PoolWork();

  // True for a file operation, false for a blocking call.
  [[nodiscard]] bool on_a_file() const { return file_ != nullptr; }
  // Returns    which threads it uses: its WorkerPool, or kWorkerPools for those of files.
  [[nodiscard]] std::size_t pool() const {
    return on_a_file() ? runtime_detail::kWorkerPools : static_cast<std::size_t>(blocking_->pool);
  }
  [[nodiscard]] bool queued() const { return phase_ == Phase::queued; }
  // True if it occupies a thread: it has begun, but not ended.
  [[nodiscard]] bool in_progress() const { return phase_ == Phase::begun; }
  //   Returns    false if an observer of the disk crashed the machine. This object and its back end
  //              are destroyed then.
  [[nodiscard]] bool begin();
  // Cancels a request that has not begun. The next poll reports it.
  void cancel();
  // Called when its process dies.
  //   Returns    whether it took effect, so that the request has its result.
  bool abandon();
  // True if it is due, but waits because the disk hangs.
  [[nodiscard]] bool held() const { return held_; }
  void release();

 private:
  enum class Phase : std::uint8_t { queued, begun, performed, canceled };

  void expired() override;
  void arrived() override;
  void perform();
  void trace_file(const runtime_detail::FileResult& result);

  SimBackEnd& back_end_;
  runtime_detail::Request& request_;
  runtime_detail::FileRequest* file_ = nullptr;  // one of these two is what `request_` is
  runtime_detail::BlockingRequest* blocking_ = nullptr;
  Phase phase_ = Phase::queued;
  TimePoint began_;
  bool held_ = false;
  bool* gone_ = nullptr;  // is set to true when this is destroyed
};

}  // namespace coracle::sim
