// How a leader sends its newest snapshot to followers that need entries that its log no longer has.
// (Raft §7; S2, S8) Internal to node.h.
#pragma once

#include <cstdint>
#include <set>

#include <coracle/raft/node/core.h>
#include <coracle/raft/node/snapshots.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft {

class SnapshotSender {
 public:
  SnapshotSender(NodeCore& node, Snapshots& snapshots)
      : node_(node), state_(node.state), snapshots_(snapshots) {}

  // A task of the node, which runs until it is canceled. Not one of the role, because it waits for
  // the disk.
  [[nodiscard]] Task<> run();
  // A follower may need a snapshot.
  void is_needed() { needed_.notify_one(); }

 private:
  // Why the leader stops sending piece after piece.
  enum class End : std::uint8_t {
    needless,   // the follower has this snapshot, or needs none or a newer one
    elsewhere,  // it needs another piece than the next one
    lost,       // a piece got no answer
    refused,    // it has no space, or cannot write
    rejected,   // it got all pieces, and found the file damaged
  };
  struct Transfer;

  [[nodiscard]] Task<> serve(ServerId follower);
  [[nodiscard]] Task<End> send(ServerId follower, Snapshot snapshot);
  [[nodiscard]] Task<> send_pieces(Transfer& transfer, TaskGroup& pieces);
  [[nodiscard]] Task<> send_piece(Transfer& transfer, TaskGroup& pieces,
                                  Outgoing<InstallSnapshot> request);
  [[nodiscard]] bool helps(const Transfer& transfer) const;

  NodeCore& node_;
  State& state_;
  Snapshots& snapshots_;
  Condition needed_;
  std::set<ServerId> served_;
};

}  // namespace coracle::raft
