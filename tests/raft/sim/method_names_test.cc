// A service may call its RPC methods as it likes.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/net/rpc_client.h>
#include <coracle/net/sim/network.h>
#include <coracle/raft/client.h>
#include <coracle/raft/client_service.h>
#include <coracle/raft/disk_storage.h>
#include <coracle/raft/node.h>
#include <coracle/raft/replicated_map.h>
#include <coracle/raft/rpc_transport.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/sim/simulation.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft {
namespace {

// Every name that this library's own methods have without `coracle.`.
constexpr std::array kMethodNames = std::to_array<std::string_view>(
    {"hello", "pre_vote", "request_vote", "append_entries", "timeout_now", "read_index", "propose",
     "open_session", "close_session", "read_barrier", "add_server", "remove_server", "members",
     "take_backup", "read_backup", "install_snapshot", "transfer_leadership"});

void add_own_methods(net::RpcServer& server) {
  for (const std::string_view name : kMethodNames) {
    server.handle(std::string(name), [name](const std::string& text) {
      return std::string(name) + " of the service: " + text;
    });
  }
}

// Three servers on this machine. Each has a service with a method for each name.
class ServiceCluster {
 public:
  Task<> start() {
    std::map<ServerId, net::TcpListener> listeners;
    Addresses members;
    for (ServerId id = 1; id <= 3; ++id) {
      listeners[id] = net::TcpListener::listen(net::Address::loopback(0));
      addresses[id] = listeners[id].local_address();
      members[id] = addresses[id].to_string();
    }
    for (ServerId id = 1; id <= 3; ++id) {
      const std::string data = "/data" + std::to_string(id);
      DiskStorage storage = co_await DiskStorage::open(data, id);
      storages_[id] = std::make_unique<DiskStorage>(std::move(storage));
      transports_[id] = std::make_unique<RpcTransport>(std::move(listeners[id]));
      net::RpcServer& service = transports_[id]->server();
      nodes[id] =
          std::make_unique<Node>(*storages_[id], members, *transports_[id], maps_[id], Options(),
                                 [this](const Event&) { happened_.notify_all(); });
      services_[id] = std::make_unique<ClientService>(*nodes[id]);
      if (id == 2) add_own_methods(service);  // before those of the library, or after them
      services_[id]->add_to(service);
      if (id != 2) add_own_methods(service);
    }
  }

  // Each server leads once, and each one proposes and reads meanwhile: so all kinds of messages but
  // snapshots travel in all directions.
  Task<> use_each_as_leader() {
    for (const auto& [next, node] : nodes) {
      co_await make_leader(next);
      for (const auto& [id, proposer] : nodes) {
        const MapCommand put{.kind = MapCommand::Kind::put, .key = "x", .value = "1"};
        const SharedBytes command = encode(put);
        co_await proposer->propose(command);
        co_await proposer->read_barrier();
        EXPECT_EQ(maps_[id].find("x"), "1");
      }
    }
  }

  std::map<ServerId, net::Address> addresses;
  std::map<ServerId, std::unique_ptr<Node>> nodes;

 private:
  // Another election may come between, so this tries again.
  Task<> make_leader(ServerId next) {
    while (nodes[next]->status().role != "leader") {
      const ServerId leader = nodes[next]->status().leader;
      if (leader == kNobody) {
        co_await happened_.wait();
        continue;
      }
      try {
        co_await nodes[leader]->transfer_leadership(next);
        continue;
      } catch (const Error&) {  // NOLINT(bugprone-empty-catch)
      }
      co_await sleep_for(std::chrono::milliseconds(10));
    }
  }

  std::map<ServerId, std::unique_ptr<DiskStorage>> storages_;
  std::map<ServerId, std::unique_ptr<RpcTransport>> transports_;
  std::map<ServerId, ReplicatedMap> maps_;
  std::map<ServerId, std::unique_ptr<ClientService>> services_;
  Condition happened_;
};

// Awaits `test(cluster)` while the cluster runs, all of it on one simulated machine.
template <class Test>
void with_services(Test test) {
  coracle::sim::Simulation world(/*seed=*/1);
  const net::sim::Network network(world);
  coracle::sim::Host& host = world.add_host("all");
  host.start([&]() -> Task<> {
    ServiceCluster cluster;
    co_await cluster.start();
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (const auto& [id, node] : cluster.nodes) group.spawn("node", &Node::run, node.get());
      co_await test(cluster);
      group.cancel();
    });
  });
  EXPECT_TRUE(world.run_until([&] { return !host.running(); }, std::chrono::minutes(5)));
  if (host.failure() != nullptr) ADD_FAILURE() << describe_exception(host.failure());
}

TEST(MethodNames, OfAServiceMayBeThoseOfThisLibrary) {
  with_services([](ServiceCluster& cluster) -> Task<> {
    co_await cluster.use_each_as_leader();
    for (const auto& [id, address] : cluster.addresses) {
      net::RpcClient client = co_await net::RpcClient::connect(address);
      for (const std::string_view name : kMethodNames) {
        const std::string answer = co_await client.call<std::string>(name, "x");
        EXPECT_EQ(answer, std::string(name) + " of the service: x");
      }
    }
    const std::vector<net::HostPort> servers{cluster.addresses[1], cluster.addresses[2]};
    Client client(servers);
    const std::vector<MemberInfo> members = co_await client.members();
    EXPECT_EQ(members.size(), 3U) << "clients must reach the library's methods";
  });
}

}  // namespace
}  // namespace coracle::raft
