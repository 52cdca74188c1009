// One server of a simulated cluster: its host, the settings for its next start, and, while it runs,
// its node. Mechanism of RaftCluster.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/net/host_port.h>
#include <coracle/raft/node/internals.h>
#include <coracle/raft/restore.h>
#include <coracle/raft/sim/cluster.h>
#include <coracle/raft/sim/disk_inspector.h>
#include <coracle/raft/sim/invariants.h>
#include <coracle/raft/sim/simulated_machine.h>
#include <coracle/raft/sim/wire_tap.h>
#include <coracle/runtime/sim/host.h>
#include <coracle/runtime/task.h>

namespace coracle::raft::sim {

inline constexpr std::uint16_t kPort = 7000;
inline constexpr std::string_view kMapName = "map";  // of the state machine, unless a test sets one

class SimulatedServer {
 public:
  SimulatedServer(RaftCluster& cluster, ServerId server, coracle::sim::Host& on);
  SimulatedServer(const SimulatedServer&) = delete;
  SimulatedServer& operator=(const SimulatedServer&) = delete;

  // Starts its process for the first time.
  void start();

  // ---- For whoever puts its node together, in its process ----
  [[nodiscard]] net::Address address() const;
  [[nodiscard]] std::unique_ptr<WireTap> wire_tap_on(Transport& transport) const;
  [[nodiscard]] EventSink events();
  [[nodiscard]] TimeoutSource timeout_source();
  // Runs a node that has these three and a SimulatedMachine; with the store, if that is its state.
  //   Returns, Throws, Canceled   as Node::run().
  [[nodiscard]] Task<> run(Node& assembled, WireTap& wire, const ReplicatedMap* store);

  // Returns    the server as the invariants see it.
  //   Requires   node != nullptr.
  [[nodiscard]] View view() const;
  [[nodiscard]] const State& state() const { return NodeInternals::of(*node).state(); }

  // Returns    a hash of its store and its sessions.
  //   Requires   node != nullptr.
  [[nodiscard]] std::uint64_t content() const;

  RaftCluster& cluster;
  const ServerId id;
  coracle::sim::Host& host;
  DiskInspector disk;
  Options options;
  std::optional<JoinAs> auto_join;            // if options.joins
  std::uint64_t newest_behaviour = 1;         // of its state machine
  std::string state_machine{kMapName};        // its name
  std::map<ServerId, net::HostPort> members;  // for its next start
  std::string directory;                      // for its next start
  std::size_t directories = 1;                // how many it has had
  std::optional<std::string> copy;            // a copy of an earlier state of its directory
  std::optional<std::string> latest;          // the directory that this copy has replaced
  std::optional<std::string> restores;        // what its next start restores first
  bool forgot = false;                        // whether its directory is not the latest one
  std::optional<HardState> given_hard_state;  // on its disk before its first start
  std::vector<Term> given_log;                // likewise
  std::deque<Duration> timeouts;              // the next ones that it draws
  std::map<std::string, SimulatedDatabase> databases;  // one for each directory
  SimulatedDatabase database_copy;
  bool has_database = false;  // from its next start on
  bool started = false;
  bool applies_wrongly = false;
  bool was_told_to_stop = false;            // in this incarnation
  Duration apply_delay{};                   // of each call
  LogIndex machine_index = 0;               // its state machine may include entries up to here
  const Node* node = nullptr;               // while there is one
  WireTap* tap = nullptr;                   // the same
  LocalClientPort* port = nullptr;          // the same
  const ReplicatedMap* map = nullptr;       // the same, if it runs the store
  Identity identity;                        // of its last incarnation
  LogIndex committed = 0;                   // in this incarnation, when last checked
  LogIndex applied = 0;                     // the same
  DrawnTimeouts drawn;                      // the last ones
  ServerId lost_connection_to = kNobody;    // the leader that it has not heard since, if any
  bool lost_by_firewall = false;            // whether a firewall ended that connection
  std::optional<net::Address> new_address;  // of its machine
  TimePoint renumbered_at = TimePoint::min();
  TimePoint knocked_at{};  // when it last began to, by the clock of the world
  std::optional<EventKind> crashes_at;
  std::uint64_t crashes_after = 0;  // or so many disk operations later
  bool crashes_machine = false;

 private:
  class Attachment;

  Task<> serve();
  Task<> serve_store(Addresses started_with);
  static Task<> restore(std::string source, NewServer server);
  [[nodiscard]] Duration draw_timeout(Random& random, const Timing& timing);

  Duration shortest_drawn_{};
  Duration longest_drawn_{};
};

}  // namespace coracle::raft::sim
