#include <coracle/raft/sim/simulated_server.h>

#include <xxhash.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include <coracle/net/tcp.h>
#include <coracle/raft/client_service.h>
#include <coracle/raft/disk_storage.h>
#include <coracle/raft/node/internals.h>
#include <coracle/raft/replicated_map.h>
#include <coracle/raft/rpc_transport.h>
#include <coracle/raft/sim/store_workload.h>
#include <coracle/raft/transport/wire.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft::sim {
namespace {

constexpr std::string_view kFirstDirectory = "/data";

}  // namespace

// Gives the cluster access to the node while it lives. A crash destroys this, too.
class SimulatedServer::Attachment {
 public:
  Attachment(SimulatedServer& server, const Node& node, WireTap& tap, LocalClientPort& port,
             const ReplicatedMap* map)
      : server_(server) {
    server_.node = &node;
    server_.tap = &tap;
    server_.port = &port;
    server_.map = map;
    server_.identity = NodeInternals::of(node).state().identity();
    server_.cluster.node_started(server_);
  }
  Attachment(const Attachment&) = delete;
  Attachment& operator=(const Attachment&) = delete;
  ~Attachment() {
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

Task<> SimulatedServer::serve() {
  HostedService* const service = cluster.service();
  const Options own = service == nullptr ? options : service->options_for(options);
  shortest_drawn_ = own.timing.timeout_min;
  longest_drawn_ = own.timing.timeout_max;
  machine_index = 0;
  was_told_to_stop = false;
  Addresses started_with;
  for (const auto& [member, where] : members) started_with[member] = where.to_string();
  const bool has_moved = cluster.port_ != kPort;
  const NewServer restored(directory, id, has_moved ? Addresses() : started_with);
  if (restores) co_await restore(*restores, restored);
  if (service != nullptr) co_return co_await service->run_server(*this, own);
  co_await serve_store(std::move(started_with));
}

// A bare node, as a program that embeds Raft has it.
Task<> SimulatedServer::serve_store(Addresses started_with) {
  DiskLogOptions small;
  small.segment_bytes = kSegmentBytes;
  small.quick_start = has_database;
  DiskStorage storage = co_await DiskStorage::open(directory, id, small);
  const net::Address any = net::Address::from("0.0.0.0:0").with_port(cluster.port_);
  RpcTransport transport(net::TcpListener::listen(cluster.uses_dns() ? any : address()));
  const std::unique_ptr<WireTap> wire = wire_tap_on(transport);
  ReplicatedMap values;
  SimulatedDatabase* const database = has_database ? &databases[directory] : nullptr;
  SimulatedMachine machine(*this, std::make_unique<SimulatedStore>(*this, values, database));
  Node server(storage, started_with, *wire, machine, options, events(), timeout_source());
  std::shared_ptr<void> methods;
  if (cluster.workload_ != nullptr) {
    methods = cluster.workload_->serve(server, values, transport.server());
  } else {
    const auto clients = std::make_shared<ClientService>(server);
    clients->add_to(transport.server());
    methods = clients;
  }
  if (!auto_join || !options.joins) co_return co_await run(server, *wire, &values);
  co_await when_all(run(server, *wire, &values), raft::auto_join(server, started_with, *auto_join));
}

net::Address SimulatedServer::address() const {
  return new_address.value_or(net::sim::Network::address_of(host, 0)).with_port(cluster.port_);
}

std::unique_ptr<WireTap> SimulatedServer::wire_tap_on(Transport& transport) const {
  WireObserver& observer = cluster;
  return std::make_unique<WireTap>(id, transport, cluster.message_faults_, observer);
}

EventSink SimulatedServer::events() {
  return [this](const Event& event) { cluster.node_tells(*this, event); };
}

TimeoutSource SimulatedServer::timeout_source() {
  return [this](Random& random, const Timing& timing) { return draw_timeout(random, timing); };
}

Task<> SimulatedServer::run(Node& assembled, WireTap& wire, const ReplicatedMap* store) {
  LocalClientPort clients(assembled, store, cluster.service());
  const Attachment attached(*this, assembled, wire, clients, store);
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn("clients", &LocalClientPort::run, &clients, std::ref(group));
    co_await assembled.run();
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
  net::pack_value(out, NodeInternals::of(*node).sessions().save());
  for (const auto* pair = map == nullptr ? nullptr : map->all().first(); pair != nullptr;
       pair = map->all().next_after(pair->key)) {
    out.string(pair->key);
    out.string(*pair->value);
  }
  return XXH3_64bits(bytes.data(), bytes.size());
}

View SimulatedServer::view() const {
  return {.id = id,
          .state = state(),
          .now = host.clock().shown_at(host.world().now()),
          .shortest_drawn = shortest_drawn_,
          .longest_drawn = longest_drawn_,
          .disk = disk,
          .forgot = forgot};
}

}  // namespace coracle::raft::sim
