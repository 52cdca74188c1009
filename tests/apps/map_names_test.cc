// Servers and clients of the map that use host names, in a simulated network.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <coracle/net/sim/network.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/sim/simulation.h>
#include <coracle/runtime/sleep.h>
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

constexpr std::array kOutages = {net::sim::Lookups::failing, net::sim::Lookups::hanging};

TEST(MapNames, ServersMeetAgainWhileNoNameServerAnswers) {
  for (const net::sim::Lookups outage : kOutages) {
    NamedCluster cluster;
    cluster.put("x", "1");
    for (sim::Host* const host : cluster.hosts) cluster.network.set_lookups(*host, outage);
    cluster.network.partition({cluster.hosts[0]}, {cluster.hosts[1], cluster.hosts[2]});
    cluster.network.partition({cluster.hosts[1]}, {cluster.hosts[2]});
    cluster.world.run_for(10s);
    cluster.network.heal();
    cluster.put("y", "2");
  }
}

// With some settings of nsswitch.conf, an outage of DNS looks like this.
TEST(MapNames, ServersMeetAgainWhileTheirNamesSeemUnknown) {
  NamedCluster cluster;
  cluster.put("x", "1");
  cluster.servers.clear();
  for (const sim::Host* host : cluster.hosts) {
    cluster.servers.emplace_back(net::sim::Network::address_of(*host, 7000));
    cluster.network.set_addresses(host->name(), {});
  }
  cluster.network.partition({cluster.hosts[0]}, {cluster.hosts[1], cluster.hosts[2]});
  cluster.network.partition({cluster.hosts[1]}, {cluster.hosts[2]});
  cluster.world.run_for(10s);
  cluster.network.heal();
  cluster.put("y", "2");
}

TEST(MapNames, AClientConnectsAgainWhileNoNameServerAnswers) {
  for (const net::sim::Lookups outage : kOutages) {
    NamedCluster cluster;
    bool has_written = false;
    cluster.client.start([&]() -> Task<> {
      MapClient map(cluster.servers);
      co_await map.put("x", "1");
      has_written = true;
      co_await sleep_for(1s);
      co_await map.put("x", "2");
    });
    ASSERT_TRUE(cluster.world.run_until([&] { return has_written; }, 10s));
    cluster.network.set_lookups(cluster.client, outage);
    for (sim::Host* const host : cluster.hosts) cluster.network.reset(cluster.client, *host);
    ASSERT_TRUE(cluster.world.run_until([&] { return !cluster.client.running(); }, 1min));
    EXPECT_EQ(cluster.client.failure(), nullptr) << describe_exception(cluster.client.failure());
  }
}

// As with a headless service of Kubernetes.
TEST(MapNames, AClientWithOneNameForAllServersFailsOver) {
  for (std::size_t first = 0; first < 3; ++first) {
    for (const bool hangs : {true, false}) {
      NamedCluster cluster;
      cluster.put("x", "1");
      std::vector<sim::Host*> hosts = cluster.hosts;
      std::swap(hosts[0], hosts[first]);
      std::vector<net::Address> all;
      for (const sim::Host* host : hosts) all.push_back(net::sim::Network::address_of(*host, 0));
      cluster.network.set_addresses("db", all);
      cluster.servers = {net::HostPort("db", 7000)};
      hangs ? hosts[0]->pause() : cluster.network.partition({hosts[0]}, {hosts[1], hosts[2]});
      const TimePoint began = cluster.world.now();
      cluster.put("y", "2");
      EXPECT_LT(cluster.world.now() - began, 2500ms) << first << " hangs=" << hangs;
    }
  }
}

// When the client connected, only the first pod was ready.
TEST(MapNames, AClientLearnsThatItsNameHasMoreAddresses) {
  NamedCluster cluster;
  std::vector<net::Address> all;
  for (const sim::Host* host : cluster.hosts)
    all.push_back(net::sim::Network::address_of(*host, 0));
  cluster.network.set_addresses("db", {all[0]});
  bool has_written = false;
  cluster.client.start([&]() -> Task<> {
    const std::vector<net::HostPort> name(1, net::HostPort("db", 7000));
    MapClient map(name);
    co_await map.put("x", "1");
    has_written = true;
    co_await sleep_for(10s);
    co_await map.put("x", "2");
  });
  ASSERT_TRUE(cluster.world.run_until([&] { return has_written; }, 10s));
  cluster.network.set_addresses("db", all);
  cluster.network.partition({cluster.hosts[0]}, {cluster.hosts[1], cluster.hosts[2]});
  ASSERT_TRUE(cluster.world.run_until([&] { return !cluster.client.running(); }, 1min));
  EXPECT_EQ(cluster.client.failure(), nullptr) << describe_exception(cluster.client.failure());
}

TEST(MapNames, AServerListensWhereItsOwnNameLeadsNow) {
  NamedCluster cluster;
  cluster.hosts[0]->crash();
  cluster.network.set_addresses("db1", {net::Address::loopback(0)});
  cluster.start(1);
  cluster.world.run_for(1s);
  cluster.network.set_addresses("db1", {net::Address::from("10.0.9.9:0")});  // not its machine
  cluster.world.run_for(10s);
  cluster.network.set_addresses("db1", {net::sim::Network::address_of(*cluster.hosts[0], 0)});
  cluster.put("x", "1");
  EXPECT_TRUE(cluster.holds(cluster.servers.front(), "x"));
}

TEST(MapNames, ANewAddressExposesNoServerWithoutEncryption) {
  NamedCluster cluster;
  sim::Host& alone = cluster.world.add_host("alone");
  cluster.network.set_addresses("alone", {net::Address::loopback(0)});
  const raft::ServerSetup setup{.id = 1, .members = {{1, {"alone", 7000}}}, .data = "/data"};
  alone.start(run_map_server, setup);
  cluster.world.run_for(1s);
  cluster.network.set_addresses("alone", {net::sim::Network::address_of(alone, 0)});
  cluster.world.run_for(1min);
  EXPECT_TRUE(alone.running());
  EXPECT_EQ(cluster.network.sockets_of(alone), 1U);
}

}  // namespace
}  // namespace coracle::app
