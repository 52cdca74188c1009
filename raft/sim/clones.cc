#include <coracle/raft/sim/clones.h>

#include <cstdint>
#include <functional>
#include <map>
#include <string_view>

#include <coracle/net/tcp.h>
#include <coracle/raft/disk_storage.h>
#include <coracle/raft/replicated_map.h>
#include <coracle/raft/rpc_transport.h>
#include <coracle/raft/sim/disk_inspector.h>
#include <coracle/raft/sim/simulated_server.h>
#include <coracle/runtime/error.h>

namespace coracle::raft::sim {
namespace {

constexpr std::string_view kImage = "/image";

Task<> serve_clone(coracle::sim::Host& host, ServerId self, Addresses members, Options options,
                   const HostedService* service, HostedService::Kind kind) {
  DiskLogOptions small;
  small.segment_bytes = kSegmentBytes;
  DiskStorage storage = co_await DiskStorage::open(kImage, self, small);
  RpcTransport transport(net::TcpListener::listen(net::sim::Network::address_of(host, kPort)));
  ScriptedMachine machine(
      service != nullptr ? service->make_machine() : std::make_unique<ReplicatedMap>(), kind.name,
      kind.newest_behaviour);
  Node node(storage, members, transport, machine, options);
  co_await node.run();
}

}  // namespace

void Clones::start(RaftCluster& cluster, const std::vector<ServerId>& servers, CloneSetup setup) {
  std::map<ServerId, coracle::sim::Host*> made;
  for (const ServerId id : servers) {
    const std::string name =
        "clone" + std::to_string(hosts_.size() + 1) + "-of-" + cluster.name(id);
    made[id] = hosts_.emplace_back(&cluster.world().add_host(name));
  }
  for (const auto& [id, host] : made) {
    const SimulatedServer& original = cluster.simulated(id);
    copy_directory(original.host.disk(), original.directory, host->disk(), std::string(kImage));
    if (setup.are_hidden) cluster.network().partition({host}, {&original.host});
    Addresses members;
    for (const auto& [member, address] : original.members) {
      const bool is_clone = setup.have_own_addresses && made.contains(member);
      members[member] = is_clone ? net::sim::Network::address_of(*made[member], kPort).to_string()
                                 : address.to_string();
    }
    host->options().log_level = LogLevel::error;
    host->start(
        serve_clone, std::ref(*host), id, members, cluster.state(id).options(), cluster.service(),
        HostedService::Kind{cluster.kind_.name,
                            cluster.state(id).handshake().version().binary().knows.behaviour});
  }
}

void Clones::restart() {
  for (coracle::sim::Host* const host : hosts_) {
    if (!host->running()) host->restart();
  }
}

std::string Clones::state() const {
  for (const coracle::sim::Host* const host : hosts_) {
    if (host->running()) return host->name() + " still runs";
    const std::string why = host->failure() == nullptr ? "" : describe_exception(host->failure());
    const bool is_copy =
        why.find("this is a copy") != why.npos || why.find("this is an old copy") != why.npos;
    if (!is_copy) return host->name() + " has ended: " + why;
  }
  return {};
}

}  // namespace coracle::raft::sim
