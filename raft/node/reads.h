// Read barriers: waiting until this server's state machine may be read. (Raft §8; dissertation
// §6.4) Node documents the public functions.
#pragma once

#include <optional>

#include <coracle/raft/node/core.h>
#include <coracle/raft/node/forwarding.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

class Reads {
 public:
  Reads(NodeCore& node, Forwarding& forwarding)
      : node_(node), state_(node.state), forwarding_(forwarding) {}

  [[nodiscard]] Task<> read_barrier();
  [[nodiscard]] Task<> confirm_read();  // the same, but the statistics do not count it
  [[nodiscard]] Task<> local_read_barrier();
  [[nodiscard]] Task<> await_own_commands();
  [[nodiscard]] Task<LogIndex> await_applied(LogIndex index);

  // Tells a follower up to which index it must apply entries before its reads.
  [[nodiscard]] Task<std::optional<AnyReply>> answer(const ReadIndex& request);

 private:
  // Waits until this entry is applied, or the node has ended.
  [[nodiscard]] Task<> applied_up_to(LogIndex index);
  // Returns    the index up to which entries must be applied before a read that began before this
  //            call; nothing when this server does not lead, or stops leading before the index is
  //            known.
  [[nodiscard]] Task<std::optional<LogIndex>> own_read_index();

  NodeCore& node_;
  State& state_;
  Forwarding& forwarding_;
};

}  // namespace coracle::raft
