// Where commands wait, in order, before they are appended or forwarded: for room among those that
// have no result yet, for the end of a leadership transfer, and for their admission. (R15)
#pragma once

#include <cstddef>

#include <coracle/raft/node/core.h>
#include <coracle/raft/node/forwarding.h>
#include <coracle/raft/policy/admission.h>
#include <coracle/runtime/mutex.h>

namespace coracle::raft {

class CommandQueue {
 public:
  CommandQueue(NodeCore& node, const Forwarding& forwarding);

  struct Ticket {
    std::size_t bytes = 0;
    bool waits = true;                      // however long it takes, instead of being refused
    bool batch_is_partly_admitted = false;  // as in Admission::Queue
    Duration arrived{};                     // by Admission::busy_time()
  };

  // Returns    whether the command may be appended or forwarded at once.
  [[nodiscard]] bool is_open_to(const Ticket& ticket);
  // Waits until the command may, or the node has ended.
  //   Returns    false if the command is refused, which is logged and counted.
  [[nodiscard]] Task<bool> await_turn(Ticket ticket);

  // A command has got its result, so long after its turn.
  void answered_in(Duration took) { round_ = took; }

 private:
  [[nodiscard]] bool has_room_for(std::size_t bytes) const;
  [[nodiscard]] bool is_long_in_bytes() const;
  [[nodiscard]] Admission::Verdict judge(const Ticket& ticket, std::size_t before);

  NodeCore& node_;
  State& state_;
  const Forwarding& forwarding_;
  Mutex first_;  // held by the first that waits
  std::size_t waiting_ = 0;
  std::size_t waiting_bytes_ = 0;
  Duration round_{};
};

}  // namespace coracle::raft
