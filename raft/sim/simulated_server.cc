#include <coracle/raft/sim/simulated_server.h>

#include <xxhash.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include <coracle/net/tcp.h>
#include <coracle/raft/client_service.h>
#include <coracle/raft/disk_storage.h>
#include <coracle/raft/replicated_map.h>
#include <coracle/raft/rpc_transport.h>
#include <coracle/raft/sim/workload.h>
#include <coracle/raft/transport/wire.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft::sim {
namespace {

constexpr std::string_view kFirstDirectory = "/data";

}  // namespace

// Gives the cluster access to the node while it lives. A crash destroys this, too.
class SimulatedServer::Life {
 public:
  Life(SimulatedServer& server, const Node& node, WireTap& tap, LocalClientPort& port,
       const ReplicatedMap& map)
      : server_(server) {
    server_.node = &node;
    server_.tap = &tap;
    server_.port = &port;
    server_.map = &map;
    server_.identity = node.state().identity();
    server_.cluster.node_started(server_);
  }
  Life(const Life&) = delete;
  Life& operator=(const Life&) = delete;
  ~Life() {
    server_.node = nullptr;
    server_.tap = nullptr;
    server_.port = nullptr;
    server_.map = nullptr;
    server_.cluster.node_ended(server_);
  }

 private:
  SimulatedServer& server_;
};

SimulatedServer::SimulatedServer(RaftCluster& of, ServerId server, coracle::sim::Host& on)
    : cluster(of),
      id(server),
      host(on),
      disk(on.disk(), std::string(kFirstDirectory), server),
      directory(kFirstDirectory) {
  host.options().log_level = LogLevel::warn;  // events are in the trace
  host.at_power_change([this](bool powered) {
    if (!powered) databases[directory].committed = databases[directory].synced;
  });
}

void SimulatedServer::start() {
  started = true;
  if (cluster.founded_.find(id) != nullptr) {
    write_directory(host.disk(), directory, cluster.founded_, id,
                    given_hard_state.value_or(HardState()), given_log);
  }
  host.start([this] { return serve(); });
}

// Does what `coracle serve` does, with a WireTap in between.
Task<> SimulatedServer::serve() {
  shortest_drawn_ = options.timing.timeout_min;
  longest_drawn_ = options.timing.timeout_max;
  machine_index = 0;
  DiskLogOptions small;
  small.segment_bytes = kSegmentBytes;
  small.quick_start = has_database;
  Addresses started_with;
  for (const auto& [member, address] : members) started_with[member] = address.to_string();
  const bool has_moved = cluster.port_ != kPort;
  const NewServer restored(directory, id, has_moved ? Addresses() : started_with);
  if (restores) co_await restore(*restores, restored);
  DiskStorage storage = co_await DiskStorage::open(directory, id, small);
  RpcTransport transport(
      net::TcpListener::listen(net::sim::Network::address_of(host, cluster.port_)));
  WireTap wire(id, transport, cluster.message_faults_, cluster);
  ReplicatedMap values;
  SimulatedMachine machine(*this, values, has_database ? &databases[directory] : nullptr);
  Node server(
      storage, started_with, wire, machine, options,
      [this](const Event& event) { cluster.node_tells(*this, event); },
      [this](Random& random, const Timing& timing) { return draw_timeout(random, timing); });
  std::shared_ptr<void> service;
  if (cluster.workload_ != nullptr) {
    service = cluster.workload_->serve(server, values, transport.server());
  } else {
    const auto clients = std::make_shared<ClientService>(server);
    clients->add_to(transport.server());
    service = clients;
  }
  LocalClientPort clients(server, values);
  const Life life(*this, server, wire, clients, values);
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn("clients", &LocalClientPort::run, &clients, std::ref(group));
    co_await server.run();
  });
}

// As `coracle restore` does. A crash may interrupt it; then the next start begins it again.
Task<> SimulatedServer::restore(std::string source, NewServer server) {
  const bool is_done = co_await file_exists(server.directory() + "/hard_state");
  if (is_done) co_return;
  if (source.ends_with(".snapshot")) {
    co_await restore_backup(std::move(source), std::move(server));
  } else {
    co_await restore_directory(std::move(source), std::move(server));
  }
}

Duration SimulatedServer::draw_timeout(Random& random, const Timing& timing) {
  drawn.before = drawn.last;
  if (timeouts.empty()) {
    drawn.last = random.between(timing.timeout_min, timing.timeout_max);
  } else {
    drawn.last = timeouts.front();
    timeouts.pop_front();
  }
  shortest_drawn_ = std::min(shortest_drawn_, drawn.last);
  longest_drawn_ = std::max(longest_drawn_, drawn.last);
  return drawn.last;
}

std::uint64_t SimulatedServer::content() const {
  std::vector<std::byte> bytes;
  net::Packer out(bytes);
  net::pack_value(out, node->sessions().save());
  for (const auto* pair = map->all().first(); pair != nullptr;
       pair = map->all().next_after(pair->key)) {
    out.string(pair->key);
    out.string(*pair->value);
  }
  return XXH3_64bits(bytes.data(), bytes.size());
}

View SimulatedServer::view() const {
  return {.id = id,
          .state = node->state(),
          .now = host.clock().shown_at(host.world().now()),
          .shortest_drawn = shortest_drawn_,
          .longest_drawn = longest_drawn_,
          .disk = disk,
          .forgot = forgot};
}

}  // namespace coracle::raft::sim
