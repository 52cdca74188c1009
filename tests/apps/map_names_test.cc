// Servers and clients of the map that use host names, in a simulated network.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <coracle/net/sim/network.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/sim/simulation.h>
#include "apps/cli/map/map_client.h"
#include "tests/apps/map_server.h"

namespace coracle::app {
namespace {

using namespace std::chrono_literals;
using Value = std::optional<std::string>;

struct NamedCluster {
  NamedCluster() {
    for (const char* name : {"db1", "db2", "db3"}) {
      hosts.push_back(&world.add_host(name));
      servers.emplace_back(name, 7000);
      members.emplace(hosts.size(), servers.back());
    }
    for (std::uint64_t id = 1; id <= 3; ++id) start(id);
  }

  void start(std::uint64_t id) {
    raft::ServerSetup setup{.id = id, .members = members, .data = "/data", .insecure = true};
    if (id == 3) setup.listen = net::Address::from("0.0.0.0:7000");
    hosts[id - 1]->start(run_map_server, setup);
  }

  // Writes a key, through whichever server works.
  void put(std::string key, std::string value) {
    client.start([&]() -> Task<> {
      MapClient map(servers);
      co_await map.put(key, value);
      EXPECT_EQ(co_await map.get(key), Value(value));
    });
    EXPECT_TRUE(world.run_until([this] { return !client.running(); }, 1min));
    if (client.failure() != nullptr) ADD_FAILURE() << describe_exception(client.failure());
  }

  // Waits until a server has a key.
  bool holds(const net::HostPort& server, std::string key) {
    bool found = false;
    client.start([&]() -> Task<> {
      while (!found) {
        try {
          const MapPairs held = co_await ask_held(server, 100ms);
          found = held.contains(key);
        } catch (const Error&) {  // not yet
        }
      }
    });
    return world.run_until([this] { return !client.running(); }, 1min);
  }

  sim::Simulation world{1};
  net::sim::Network network{world};
  std::vector<sim::Host*> hosts;
  std::vector<net::HostPort> servers;
  Members members;
  sim::Host& client = world.add_host("client");
};

// Names are looked up for each connection attempt. An unknown name stops neither servers nor
// clients, and its server is back as soon as the name is.
TEST(MapNames, OneThatNobodyKnowsStopsNobody) {
  NamedCluster cluster;
  cluster.put("x", "1");
  cluster.network.set_addresses("db3", {});
  cluster.hosts[2]->crash();
  cluster.hosts[0]->crash();
  cluster.start(1);
  std::swap(cluster.servers.front(), cluster.servers.back());  // so that the client asks it first
  cluster.put("y", "2");

  cluster.network.set_addresses("db3", {net::sim::Network::address_of(*cluster.hosts[2], 0)});
  cluster.start(3);
  EXPECT_TRUE(cluster.holds(cluster.servers.front(), "y"));
}

// If a server cannot resolve its own name, the error says what to do.
TEST(MapNames, TheOwnNameIsNeededToListen) {
  NamedCluster cluster;
  cluster.hosts[0]->crash();
  cluster.network.set_addresses("db1", {});
  cluster.start(1);
  cluster.world.run_for(1s);
  ASSERT_NE(cluster.hosts[0]->failure(), nullptr);
  EXPECT_EQ(describe_exception(cluster.hosts[0]->failure()),
            "resolve db1 (the name of this server: with --listen 0.0.0.0:7000 it needs none): "
            "Name or service not known");
}

// Followers know the leader by an address that clients cannot reach.
TEST(MapNames, AClientGoesOnWithItsOwnList) {
  NamedCluster cluster;
  cluster.put("x", "1");
  // For the client, the servers' names resolve to a machine that does not exist, but it has their
  // addresses.
  cluster.servers.clear();
  for (const sim::Host* host : cluster.hosts) {
    cluster.servers.emplace_back(net::sim::Network::address_of(*host, 7000));
  }
  cluster.network.set_lookups(cluster.client, net::sim::Lookups::hanging);
  for (int first = 0; first < 3; ++first) {
    cluster.put("x", std::to_string(first));
    std::rotate(cluster.servers.begin(), cluster.servers.begin() + 1, cluster.servers.end());
  }
}

}  // namespace
}  // namespace coracle::app
