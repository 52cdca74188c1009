// Names the call of the state machine in which a process crashes, or blocks its loop. Ends a
// process that was told to stop, but cannot because of such a call. Only for `serve` and `replay`.
#pragma once

#include <coracle/raft/machine/machine_call.h>
#include <coracle/runtime/core/last_words.h>
#include <coracle/runtime/core/overseer.h>

namespace coracle::raft::service_detail {

class CallGuard {
 public:
  //   Borrows    `call` for its lifetime.
  CallGuard(ServerId server, const MachineCall& call) : server_(server), call_(call) {}

  [[nodiscard]] LastWords& last_words() { return last_words_; }

 private:
  // For how many looks, or seconds, a number has been the same.
  struct Unchanged {
    std::uint64_t value = 0;
    std::chrono::seconds time{};

    void observe(std::uint64_t latest) {
      time = latest == value ? time + std::chrono::seconds(1) : std::chrono::seconds(0);
      value = latest;
    }
  };

  void report_crash(std::string_view ending) const;
  void look(bool was_told_to_stop);
  void look_at_long_reads(bool was_told_to_stop);

  const ServerId server_;
  const MachineCall& call_;
  Unchanged step_;
  Unchanged loop_;
  Unchanged stop_;
  Unchanged long_read_;
  std::chrono::seconds next_warning_{};  // by step_.time
  LastWords last_words_{[this](std::string_view ending) { report_crash(ending); },
                        LastWords::Of::process};
  Overseer overseer_{[this](bool was_told_to_stop) { look(was_told_to_stop); }};
};

}  // namespace coracle::raft::service_detail
