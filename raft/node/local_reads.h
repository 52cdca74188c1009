// Decides whether a server may answer a read from its own state. (R19)
#pragma once

#include <functional>
#include <string>

#include <coracle/raft/local_read.h>
#include <coracle/raft/node/apply_loop.h>
#include <coracle/raft/node/core.h>
#include <coracle/raft/node/reads.h>
#include <coracle/raft/state/age.h>

namespace coracle::raft {

class LocalReads {
 public:
  LocalReads(NodeCore& node, Reads& reads, ApplyLoop& apply_loop, StateAge& age)
      : node_(node), state_(node.state), reads_(reads), apply_loop_(apply_loop), age_(age) {}

  // See Node::read_local_state().
  [[nodiscard]] Task<Freshness> read(std::function<Task<>()> read, ReadBounds bounds);

 private:
  [[nodiscard]] Task<> catch_up(ReadBounds bounds, TimePoint arrived);
  [[nodiscard]] Freshness freshness_at(TimePoint arrived);
  [[nodiscard]] bool needs_leader(const ReadBounds& bounds, const Freshness& state) const;
  // Throw      LocalReadRefused or ForeignPosition.
  void check_server(const ReadBounds& bounds) const;
  Freshness check_state(const ReadBounds& bounds, TimePoint arrived);
  [[noreturn]] void refuse(const std::string& why) const;

  NodeCore& node_;
  const State& state_;
  Reads& reads_;
  ApplyLoop& apply_loop_;
  StateAge& age_;
  const LogIndex committed_at_start_ = state_.commit_index();
  bool has_answered_ = false;
};

}  // namespace coracle::raft
