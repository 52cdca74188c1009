// A Raft cluster in a simulated world: n servers on separate hosts. To them TCP and storage look
// real, and one seed decides everything that is random.
//
//   RaftCluster cluster({.servers = 3, .seed = 7});
//   const ServerId first = cluster.run_until_leader();
//   cluster.isolate(first);
//   cluster.run_for(2s);
//   EXPECT_NE(cluster.leader(), first);
//
// The servers run DiskStorage, RpcTransport and Node with the key-value store, or the whole server
// of a service (hosted_service.h). The invariants (invariants.h) are checked after each pass of a
// server and at each message.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/net/host_port.h>
#include <coracle/net/sim/network.h>
#include <coracle/raft/auto_join.h>
#include <coracle/raft/events.h>
#include <coracle/raft/membership.h>
#include <coracle/raft/node.h>
#include <coracle/raft/options.h>
#include <coracle/raft/release.h>
#include <coracle/raft/sim/hosted_service.h>
#include <coracle/raft/sim/local_client_port.h>
#include <coracle/raft/sim/message.h>
#include <coracle/raft/sim/message_faults.h>
#include <coracle/raft/sim/outside.h>
#include <coracle/raft/sim/store_workload.h>
#include <coracle/raft/sim/wire_tap.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/sim/simulation.h>

namespace coracle::raft::sim {

class Invariants;

struct ClusterSetup {
  std::size_t servers = 3;
  std::uint64_t seed = 1;
  Options options = {};
  std::vector<std::string> names = {};  // "s1", "s2", ... by default
  std::vector<ServerId> members = {};   // at the beginning; the others wait to be added. Empty: all
  std::vector<ServerId> learners = {};  // of the members; the others are voters
  bool is_new = false;                  // the members have not met yet, and their disks are empty
  bool uses_dns = false;                // servers and clients know the servers by host names
  // Of the cluster. At first its servers pin that version, and run the oldest binary that knows it
  // and is not too old. With release 0, they have directories of 0.0, and pin nothing.
  Release release = {};
  std::uint64_t fail_disk_operation = 0;  // the nth on the first server fails with EIO; 0 for none
  bool check_invariants = true;
  StoreWorkload* workload = nullptr;  // the servers offer its service; must outlive the cluster
  HostedService* service = nullptr;   // runs instead of the store; must outlive the cluster
};

// An event of one server.
struct EventRecord {
  TimePoint when{};  // by the clock of the world
  ServerId server = kNobody;
  Event event{};
};

// The last election timeouts that a server has drawn.
struct DrawnTimeouts {
  Duration last{};    // the current one
  Duration before{};  // the previous one
};

// Is notified of everything that happens, before the invariants are checked: so it still hears of
// what violates them. May do anything that a test may, except run the world.
class ClusterObserver {
 public:
  virtual void event(const EventRecord& happened) = 0;
  // Called at the sender, at the receiver, and where MessageFaults loses a message.
  virtual void sends(const Message& message) = 0;
  virtual void receives(const Message& message) = 0;
  virtual void loses(const Message& message) = 0;

  // These are optional.
  // A client asks a server for something, and gets its answer.
  virtual void asked(ServerId /*server*/, const ClientRequest& /*request*/) {}
  virtual void answered(ServerId /*server*/, const ClientRequest& /*request*/,
                        const ClientAnswer& /*answer*/) {}
  // A server learns that entries are committed. It has applied none of them yet.
  virtual void commits(ServerId /*server*/, LogIndex /*first*/, LogIndex /*last*/) {}
  // The state of a server may have changed: its process has made a pass, or has ended.
  virtual void changed(ServerId /*server*/) {}

 protected:
  ~ClusterObserver() = default;
};

class RaftCluster final : private WireObserver {
 public:
  explicit RaftCluster(const ClusterSetup& setup);
  RaftCluster(const RaftCluster&) = delete;
  RaftCluster& operator=(const RaftCluster&) = delete;
  ~RaftCluster();

  // ---- Before a server starts ----
  // Give a server its own options, other members to start with, a log with entries of these terms,
  // or a term and vote from an earlier incarnation.
  //   Requires   that it does not run; that its term is not lower than those in its log.
  void set_options(ServerId server, const Options& options);
  void set_members(ServerId server, const std::vector<ServerId>& members);
  // From its next start on, it runs a program that knows only this release, with the cluster
  // version pinned as by Options::keep_release.
  void set_program(ServerId server, const Release& newest, std::uint64_t keeps = kNewestRelease);
  // Returns    what a script's behaviour is for the state machine. A service has its newest version
  //            throughout, unless the script is an upgrade: then 1 is its previous version.
  [[nodiscard]] std::uint64_t behaviour_for(std::uint64_t scripted) const;
  // As set_program(), for the name of its state machine, which is `map` for the store.
  void set_state_machine(ServerId server, std::string name);
  // The same for Options::priority.
  void set_priority(ServerId server, std::uint32_t priority);
  // And for Options::timing.
  void set_timing(ServerId server, const Timing& timing);
  // From its next start on, it has a DurableStateMachine, and DiskLogOptions::quick_start.
  void use_database(ServerId server);
  // At its next start on a new directory, it waits until it is added.
  void let_join(ServerId server);
  // The same, but it asks for that by itself.
  void let_auto_join(ServerId server, JoinAs role);
  void set_log(ServerId server, std::vector<Term> terms);
  void set_hard_state(ServerId server, const HardState& hard_state);
  // Sets the next election timeouts of a server, also while it runs. After them it draws its own.
  void add_timeouts(ServerId server, const std::vector<Duration>& timeouts);

  // Start a server, if it does not run; or all servers that have never run. The functions under
  // "Time" start all servers, unless one was started by hand.
  void start(ServerId server);
  void start_all();

  // ---- Time ----
  void run_for(Duration span);
  // Returns    whether the condition held within the limit.
  [[nodiscard]] bool run_until(const std::function<bool()>& holds,
                               Duration limit = std::chrono::seconds(10));
  // Runs until there is a leader that a majority follows.
  //   Returns    the leader; kNobody if there is none within the limit.
  ServerId run_until_leader(Duration limit = std::chrono::seconds(10));
  // Makes a server the leader. If there is a leader, that one asks it to take over; if not, its
  // clock jumps to its election deadline.
  //   Returns    whether it leads within the limit, and all servers that can follow it do.
  [[nodiscard]] bool elect(ServerId server, Duration limit = std::chrono::seconds(10));

  // ---- Faults ----
  void crash_process(ServerId server);
  void crash_machine(ServerId server);
  void stop(ServerId server);  // by SIGTERM
  void restart(ServerId server);
  void pause(ServerId server);
  void resume(ServerId server);
  // Crashes it at its next event of this kind, before it carries out the decision; or when it
  // begins the nth disk operation after that.
  void crash_at(ServerId server, EventKind event, bool machine, std::uint64_t operations = 0);
  // Crashes it when it begins the nth disk operation from now.
  void crash_at_disk_operation(ServerId server, std::uint64_t nth, bool machine);
  // It will not crash at an event or a disk operation after all.
  void spare(ServerId server);
  // From now on each call of its apply() takes so long; with Duration::max(), until the next
  // change.
  void slow_down_apply(ServerId server, Duration delay);
  // From now on its store appends `?` to each value that it writes, which the invariants forbid.
  void apply_wrongly(ServerId server);
  // Returns    the path of its newest snapshot; an empty text if it has none.
  [[nodiscard]] std::string newest_snapshot(ServerId server) const;
  // Leaves its directory six times the size of the state, and four segments: the rule of
  // docs/operate/cluster.md. The state is the largest of the newest snapshots.
  void tighten_disk(ServerId server);
  // Takes an image of its directory, also while it runs.
  void copy_directory(ServerId server);
  // Give it an empty data directory for its next start; the image; and the directory that the image
  // has replaced.
  //   Requires   that it does not run.
  void lose_directory(ServerId server);
  void restore_directory(ServerId server);
  void put_back_directory(ServerId server);
  // The same three for its database.
  void copy_database(ServerId server);
  void lose_database(ServerId server);
  void restore_database(ServerId server);
  // Their next starts restore the copy of another server's directory, or only its newest snapshot
  // if it has one, for a new cluster of all servers. Until that is bootstrapped, the others may
  // lose their directories, and what the old cluster had committed since need not come back.
  //   Requires   that neither these servers nor members of the old cluster run; has_copy(from).
  void restore(const std::vector<ServerId>& servers, ServerId from, bool only_snapshot);
  // All servers listen at other addresses from their next start on. A restore is not told so, and
  // keeps the addresses of its data.
  void move_all();
  // Returns    whether copy_directory() has copied its directory.
  [[nodiscard]] bool has_copy(ServerId server) const;
  // Returns    whether restore_directory() has replaced its directory.
  [[nodiscard]] bool runs_on_copy(ServerId server) const;
  // Returns    whether all others know its latest start, so that they would recognize an old copy.
  [[nodiscard]] bool is_known_by_all(ServerId server) const;
  // Cuts the links between servers of different sides.
  void partition(const std::vector<std::set<ServerId>>& sides);
  void isolate(ServerId server);
  void cut(ServerId from, ServerId to);  // one way
  void mend(ServerId from, ServerId to);
  void reject(ServerId from, ServerId to);  // a firewall refuses its connections
  // Its machine gets a new address, and its name follows.
  //   Requires   uses_dns().
  void renumber(ServerId server);
  [[nodiscard]] bool uses_dns() const { return uses_dns_; }
  void heal();    // mends all links, and ends message faults
  void repair();  // also repairs links, clocks, disks, apply() and member lists; resumes servers
  [[nodiscard]] MessageFaults& message_faults() { return message_faults_; }
  [[nodiscard]] Outside& outside() { return outside_; }
  // Passes a request to a server as if the server in `request.header` had sent it; see header().
  //   Requires   is_up().
  void post(ServerId to, AnyRequest request);
  // Asks a server for something, as a client of its service.
  //   Returns    whether it was asked, which needs a server that is up and not paused. `answered`
  //              is called in its process with the answer; never if the process ends first.
  bool ask(ServerId server, ClientRequest request, LocalClientPort::Answered answered);
  // Returns    the addresses of servers, for clients of the workload.
  [[nodiscard]] std::map<ServerId, net::HostPort> addresses(
      const std::vector<ServerId>& servers) const;
  // Returns    the header of a request that one server could send to another now.
  [[nodiscard]] RequestHeader header(ServerId from, ServerId to);
  // Makes the server `to` stand for election at once, as if `from` were the leader and had asked
  // it.
  void ask_to_take_over(ServerId from, ServerId to);

  // ---- Observing ----
  [[nodiscard]] const std::vector<ServerId>& ids() const { return ids_; }
  [[nodiscard]] const std::string& name(ServerId server) const;
  // Returns    whether the server has read its disk and runs, even if it is paused.
  [[nodiscard]] bool is_up(ServerId server) const;
  //   Requires   is_up().
  [[nodiscard]] const Node& node(ServerId server) const;
  [[nodiscard]] const State& state(ServerId server) const;
  [[nodiscard]] const DrawnTimeouts& drawn_timeouts(ServerId server) const;
  // Returns    nullptr if the servers run the store.
  [[nodiscard]] HostedService* service() const { return service_; }
  // Returns    a time limit of a script, made as much longer as the service has made the timeouts.
  [[nodiscard]] Duration stretched(Duration limit) const;
  // Returns    its state machine.
  //   Requires   is_up(); no service().
  [[nodiscard]] const ReplicatedMap& map(ServerId server) const;
  // Returns    the term and vote that its disk would hold after a loss of power.
  [[nodiscard]] HardState durable(ServerId server) const;
  // Returns    the leader with the highest term; kNobody if there is none.
  [[nodiscard]] ServerId leader() const;
  // Returns    whether more than half of all servers follow one leader.
  [[nodiscard]] bool majority_agrees() const;
  // Returns    the leader that all these servers follow, if it is one of them; kNobody if there is
  //            none, or if one of them is down.
  [[nodiscard]] ServerId agreed_leader(const std::vector<ServerId>& among) const;
  [[nodiscard]] Term highest_term() const;
  // Returns    all events, in order.
  [[nodiscard]] const std::vector<EventRecord>& events() const { return events_; }
  [[nodiscard]] std::size_t count(EventKind kind, TimePoint since = {}) const;
  [[nodiscard]] bool met_fault() const;
  // Checks what a watch of all keys has got.
  void check_watch(const WatchPosition& after, const WatchBatch& batch) const;
  // Returns    the last entry that has published an event; 0 without invariants.
  [[nodiscard]] LogIndex last_event() const;
  void observe(ClusterObserver* observer) { observer_ = observer; }

  [[nodiscard]] TimePoint now() const { return world_.now(); }
  [[nodiscard]] coracle::sim::Simulation& world() { return world_; }
  [[nodiscard]] net::sim::Network& network() { return network_; }
  [[nodiscard]] const net::sim::Network& network() const { return network_; }
  [[nodiscard]] coracle::sim::Host& host(ServerId server) const;
  [[nodiscard]] coracle::sim::Disk& disk(ServerId server) const { return host(server).disk(); }

 private:
  friend class Clones;
  friend class SimulatedMachine;
  friend class SimulatedServer;

  [[nodiscard]] SimulatedServer& simulated(ServerId server) const;
  void start_unless_by_hand();
  void after_pass(const coracle::sim::Host& host);
  void node_started(SimulatedServer& server);
  void node_ended(const SimulatedServer& server) const;
  void node_tells(SimulatedServer& server, const Event& event);
  void use_new_directory(SimulatedServer& server);
  void applies(ServerId server, const Command& command);
  void has_applied(ServerId server, const Command& command);
  [[nodiscard]] bool is_rejected(ServerId one, ServerId other) const;
  void check_local_read(ServerId server, const ReadBounds& bounds, const ClientAnswer& answer);
  void check_addresses(const SimulatedServer& server) const;
  void check_is_gone(const SimulatedServer& server, const Event& lost) const;
  void check_is_unreachable(const SimulatedServer& server, ServerId leader) const;
  void tell_commit(SimulatedServer& server) const;
  void trace_message(ServerId self, std::string_view what, const Message& message);

  Facts facts(ServerId self) override;
  Random& chances() override { return world_.random(); }
  void sends(ServerId self, const Message& message) override;
  void receives(ServerId self, const Message& message) override;
  void loses(ServerId self, const Message& message) override;
  void handled(ServerId self, const Handled& handled) override;
  void connection_ended(ServerId self, ServerId peer) override;
  void knocks(ServerId self) override;
  void transfer_progresses(ServerId self, ServerId peer) override;

  coracle::sim::Simulation world_;
  net::sim::Network network_{world_};
  MessageFaults message_faults_;
  Membership founded_;  // the first configuration, if the members have met before
  StoreWorkload* const workload_;
  HostedService* const service_;
  HostedService::Kind kind_;  // of the state machine
  const bool is_upgrade_;
  const bool uses_dns_;
  Outside outside_{network_};
  std::vector<ServerId> ids_;
  std::vector<std::unique_ptr<SimulatedServer>> servers_;  // of server 1, 2, ...
  std::unique_ptr<Invariants> invariants_;                 // null if they are not checked
  std::vector<EventRecord> events_;
  ClusterObserver* observer_ = nullptr;
  std::uint16_t port_;        // of all servers
  bool is_restored_ = false;  // and the new cluster is not bootstrapped yet
  bool started_by_hand_ = false;
  bool started_ = false;
};

}  // namespace coracle::raft::sim
