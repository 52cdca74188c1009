// The simulator's implementation of back_end.h. Included only by runtime/sim and net/sim.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/time.h>

namespace coracle::sim {

class Host;
class PoolWork;
class SimProcess;
class SimSignalWatch;

// Something that a process finds in its next poll: a socket has become readable, or a file
// operation has ended. Lives in the object that waits for it.
class Notice {
 public:
  Notice() = default;
  Notice(const Notice&) = delete;
  Notice& operator=(const Notice&) = delete;

  [[nodiscard]] bool posted() const { return posted_; }

 protected:
  ~Notice() = default;

 private:
  friend class SimBackEnd;

  // Called once for each post(), in a poll, on the process's loop. Completes operations; the fibers
  // that this makes ready run when it returns.
  virtual void arrived() = 0;

  bool posted_ = false;
};

class SimBackEnd final : public runtime_detail::BackEnd {
 public:
  explicit SimBackEnd(SimProcess& process);
  ~SimBackEnd() override;

  [[nodiscard]] SimProcess& process() const { return process_; }
  [[nodiscard]] Host& host() const;

  // Makes the next poll call `notice.arrived()`. Has no effect if it is posted already. The seed
  // determines the order of the notices in a poll.
  void post(Notice& notice);
  // Removes a posted notice. Has no effect if it is not posted.
  void withdraw(Notice& notice);
  // Returns    whether a poll would find a notice.
  [[nodiscard]] bool has_posted() const { return !posted_.empty(); }

  // Called when the disk no longer hangs: ends the operations that waited for it.
  void release_file_work();

  // Delivers a signal: the next poll reports it to those that watch it. If nothing watches it, it
  // has its default action.
  void signal(int number);

  void serve(Loop& loop) override { loop_ = &loop; }
  void poll(TimePoint earliest, bool may_wait) override;
  [[nodiscard]] TimePoint now() override;
  [[nodiscard]] WallTime wall_time() override;
  [[nodiscard]] std::string time_for_log() override;
  [[nodiscard]] Duration coarse_now() override;
  void wake() override { post(mail_); }
  [[nodiscard]] std::unique_ptr<runtime_detail::SignalWatch> watch_signal(
      int number, runtime_detail::SignalSink& sink) override;
  void perform_blocking(runtime_detail::BlockingRequest& request) override;
  void perform_file(runtime_detail::FileRequest& request) override;
  void cancel(runtime_detail::Request& request) override;
  bool abandon(runtime_detail::Request& request) override;
  void close_file(int descriptor) noexcept override;
  [[nodiscard]] std::unique_ptr<runtime_detail::Child> spawn_child(
      const ProcessOptions& options, runtime_detail::ChildSink& sink,
      runtime_detail::ChildPipes& pipes) override;
  [[nodiscard]] std::unique_ptr<runtime_detail::PipeEnd> standard_input() override;
  [[nodiscard]] std::unique_ptr<runtime_detail::PipeEnd> standard_output() override;
  [[nodiscard]] std::unique_ptr<runtime_detail::WatchedDescriptor> watch_descriptor(
      int number, runtime_detail::DescriptorOwner owner) override;
  [[nodiscard]] std::string program_path() override;
  void check_failed(std::string_view message) override;

 private:
  friend class PoolWork;
  friend class SimSignalWatch;

  // Calls a function of the back end in a poll.
  class Call final : public Notice {
   public:
    Call(SimBackEnd& back_end, void (SimBackEnd::*function)())
        : back_end_(back_end), function_(function) {}

   private:
    void arrived() override { (back_end_.*function_)(); }

    SimBackEnd& back_end_;
    void (SimBackEnd::*function_)();
  };

  void run_posted();
  void deliver_signals();

  void queue(std::unique_ptr<PoolWork> work);
  void begin_queued();
  std::unique_ptr<PoolWork> take(PoolWork& work);

  SimProcess& process_;
  Loop* loop_ = nullptr;
  std::vector<Notice*> posted_;
  Call mail_{*this, &SimBackEnd::run_posted};
  std::set<int> signals_;  // have arrived, but are not reported yet
  Call signals_arrived_{*this, &SimBackEnd::deliver_signals};
  std::vector<std::unique_ptr<PoolWork>> pool_;  // queued and begun, in the order of requests
  std::multimap<int, SimSignalWatch*> watches_;
};

}  // namespace coracle::sim
