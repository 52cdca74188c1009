// The one way into a Node beyond its public functions: for the client's server side, the service
// framework, the metrics and the simulator. It is not installed, and shows nothing of state/,
// policy/ or peers/, so those can change without their users. If a user of this class needs another
// fact, add a function here.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <coracle/raft/delays/latest_times.h>
#include <coracle/raft/delays/pauses.h>
#include <coracle/raft/log/binary.h>
#include <coracle/raft/machine/machine_call.h>
#include <coracle/raft/node.h>
#include <coracle/raft/snapshot.h>

namespace coracle::raft {

class NodeCore;   // core.h
class Sessions;   // machine/sessions.h
class Snapshots;  // snapshots.h
class State;      // state/state.h
class Watches;    // watches.h

class NodeInternals {
 public:
  //   Borrows    `node`: the result, and all references that it returns, live as long.
  [[nodiscard]] static NodeInternals& of(Node& node);
  [[nodiscard]] static const NodeInternals& of(const Node& node);

  NodeInternals(NodeCore& core, Snapshots& snapshots, Watches& watches)
      : core_(core), snapshots_(snapshots), watches_(watches) {}

  // ---- This server ----
  [[nodiscard]] const Identity& identity() const;
  [[nodiscard]] const Options& options() const;
  // Returns    the versions that its binary knows and accepts, and its state machine.
  [[nodiscard]] const Binary& binary() const;
  [[nodiscard]] Role role() const;
  [[nodiscard]] Term term() const;
  [[nodiscard]] const Log& log() const;
  [[nodiscard]] LogIndex applied_index() const;
  [[nodiscard]] Space space() const;

  // ---- Its cluster ----
  // Returns    whether it belongs to one.
  [[nodiscard]] bool has_configuration() const;
  // Return     the latest configuration in its log; only its voters and learners; and all of them.
  [[nodiscard]] const Membership& members() const;
  [[nodiscard]] const Configuration& configuration() const;
  [[nodiscard]] const Configurations& configurations() const;
  [[nodiscard]] const Release& release() const;
  [[nodiscard]] bool is_voter() const;
  [[nodiscard]] std::vector<ServerId> voting_peers() const;
  [[nodiscard]] ServerId leader() const;  // kNobody when none is known
  // Returns    the leader before, if it was replaced within this time; otherwise kNobody.
  [[nodiscard]] ServerId former_leader(Duration within) const;
  // Return     where a member has answered; empty if it has not. The second then has the address
  //            that is recorded for a member.
  [[nodiscard]] std::string reached_address_of(ServerId member) const;
  [[nodiscard]] std::string address_of(ServerId member) const;
  // Returns    what secures its connections to members; nullptr if nothing does.
  [[nodiscard]] const net::Encryption* member_encryption() const;

  // ---- Its timeouts and delays ----
  [[nodiscard]] TimePoint election_deadline() const;  // kNever while it leads
  // Returns    how much longer than drawn its timeout is, because of measured delays. (C10)
  [[nodiscard]] Duration timeout_extension() const;
  // Returns    to what late heartbeats have lengthened its minimum timeout; 0 if they have not.
  [[nodiscard]] Duration lengthened_timeout() const;
  // Returns    how long a leader waits for a majority at least. (L5)
  [[nodiscard]] Duration quorum_timeout() const;
  // Returns    nothing if no leader was heard since the start, or its process has ended.
  [[nodiscard]] std::optional<Duration> silence_of_leader(TimePoint now) const;
  [[nodiscard]] const Pauses& pauses() const;
  [[nodiscard]] const LatestTimes& writes() const;
  // Returns    since when the disk has stored nothing although it should; kNever if it need not.
  [[nodiscard]] TimePoint waits_for_disk_since() const;

  // ---- Its state machine ----
  [[nodiscard]] MachineCall& machine_call();
  [[nodiscard]] const MachineCall& machine_call() const;
  // If this server is elected with an empty log, it appends `command` in place of its no-op. So no
  // other command and no linearizable read comes before it.
  void set_first_command(SharedBytes command);
  // Returns    where the snapshots are; nullptr if the storage has no place for them.
  [[nodiscard]] const SnapshotFolder* snapshots() const;
  // Takes an image of the state, and awaits `use` with it instead of writing it to the disk.
  //   Throws     as Snapshots::lend().
  //   Borrows    `use` until it returns.
  using ImageUser = std::function<Task<>(const SnapshotHeader& header, StateImage& image)>;
  [[nodiscard]] Task<> lend_image(const ImageUser& use);
  // As Node::watch(), with batches of another size. Only a single event may exceed `bytes_max`.
  [[nodiscard]] Task<WatchBatch> watch(WatchPosition after, std::string prefix, Duration wait_max,
                                       std::size_t bytes_max);

  // ---- For report/, the invariants of sim/, and tests, which include the headers of these ----
  [[nodiscard]] const State& state() const;
  [[nodiscard]] const Sessions& sessions() const;

 private:
  NodeCore& core_;
  Snapshots& snapshots_;
  Watches& watches_;
};

}  // namespace coracle::raft
