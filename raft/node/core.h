// What the parts of a node share: the state of its server, its disk and its peers, and how their
// tasks wait for each other. Internal to node.h.
#pragma once

#include <functional>
#include <string_view>

#include <coracle/raft/events.h>
#include <coracle/raft/machine/applier.h>
#include <coracle/raft/node/watchdog.h>
#include <coracle/raft/options.h>
#include <coracle/raft/policy/admission.h>
#include <coracle/raft/state/state.h>
#include <coracle/raft/state/wall_clocks.h>
#include <coracle/raft/state_machine.h>
#include <coracle/raft/statistics.h>
#include <coracle/raft/storage.h>
#include <coracle/raft/transport.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/log_throttle.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

class NodeCore {
 public:
  // `on_change` is Node::Server::state_changed(). The other parameters are those of Node.
  NodeCore(Storage& storage_of_node, const Addresses& members, Transport& transport_of_node,
           StateMachine& machine, const Options& options, EventSink observer,
           TimeoutSource timeouts, std::function<void()> on_change);
  NodeCore(const NodeCore&) = delete;
  NodeCore& operator=(const NodeCore&) = delete;

  // Wakes all tasks that wait for a change of `state`. A caller that knows which tasks its change
  // concerns, such as Proposer::append_command() or the apply loop, notifies their conditions
  // instead.
  const std::function<void()> state_changed;

  // Waits until a change survives any crash.
  [[nodiscard]] Task<> durable(ChangeNumber change);

  //   Throws     NotLeader when this server does not lead, or has ended.
  void demand_leadership(std::string_view operation) const;
  // Records an event that State does not know of.
  void report(Event event);

 private:
  // Logs an event, counts it, and passes it to the observer.
  void record(const Event& event);

  const EventSink observer_;
  LogThrottle ignored_;  // limits how often ignored messages are logged

 public:
  Storage& storage;
  Transport& transport;
  Applier applier;
  Statistics statistics;
  Condition leader_changed;  // a leader was elected, or heard for the first time
  struct {
    ServerId from = kNobody;
    ServerId to = kNobody;
    TimePoint at{};
  } leader_change;           // the last one that this server has seen
  Condition leader_unknown;  // this server knows no leader
  State state;
  Watchdog watchdog{state, applier.call()};
  WallClocks wall_clocks{state};
  Admission admission{state.options().command_wait_max};
  Duration apply_time{};   // of the last batch of entries
  LogIndex own_index = 0;  // the last entry whose result a proposal on this server has got
  bool ended = false;      // Node::run() is over
  bool stops = false;      // it only answers the requests in progress

  Condition changed;         // `state` changed: with each message, so only for rare waits
  Condition unsaved;         // there are changes that are not durable yet
  Condition became_durable;  // a change became durable
  Condition committed;       // there are committed entries to apply, or a snapshot to take
  Condition applied;         // an entry was applied, or a snapshot restored
  Condition earlier_timer;   // a timer was set that is due before all others
  Condition room;            // there may be room for further commands
  Condition to_send;         // as leader: there are new entries, or the window has room again
  Condition read_round;      // as leader: a heartbeat is due sooner, as for a round of reads
  Condition read_confirmed;  // a round of reads was confirmed, or the epoch is over
};

}  // namespace coracle::raft
