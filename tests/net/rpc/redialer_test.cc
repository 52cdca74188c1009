// Connecting again to a name, in a simulated network.
#include <gtest/gtest.h>

#include <chrono>
#include <vector>

#include <coracle/net/rpc/redialer.h>
#include <coracle/net/sim/network.h>
#include <coracle/net/tcp.h>
#include <coracle/runtime/sim/simulation.h>
#include <coracle/runtime/sleep.h>

namespace coracle::net {
namespace {

using namespace std::chrono_literals;

// The old address still accepts connections, and does so sooner than the name server answers.
TEST(Redialer, LearnsANewAddressFromASlowNameServer) {
  coracle::sim::Simulation world(1);
  sim::Network network(world);
  const auto listen = []() -> Task<> {
    const TcpListener listener = TcpListener::listen(Address::from("0.0.0.0:7000"));
    co_await sleep_for(1h);
  };
  std::vector<Address> addresses;
  for (const char* name : {"old", "new"}) {
    coracle::sim::Host& host = world.add_host(name);
    host.start(listen);
    addresses.push_back(sim::Network::address_of(host, 7000));
  }
  network.set_addresses("db", {addresses[0]});
  std::vector<Address> reached;
  coracle::sim::Host& client = world.add_host("client");
  client.start([&]() -> Task<> {
    Redialer redialer;
    const HostPort server("db", 7000);
    for (int i = 0; i < 4; ++i) {
      co_await sleep_for(10ms);
      const RpcClient unused = co_await redialer.connect(server, {});
      reached.push_back(redialer.reached()->address);
    }
  });
  ASSERT_TRUE(world.run_until([&] { return !reached.empty(); }, 1s));
  network.set_addresses("db", {addresses[1]});
  network.set_lookups(client, sim::Lookups::hanging);
  world.run_for(1s);
  network.set_lookups(client, sim::Lookups::answered);
  world.run_for(1s);
  EXPECT_EQ(reached, (std::vector{addresses[0], addresses[0], addresses[0], addresses[1]}));
}

TEST(Redialer, LeavesOnlyAnIdleConnectionForAnOldLookupAndLosesNothing) {
  coracle::sim::Simulation world(1);
  sim::Network network(world);
  world.add_host("db").start([]() -> Task<> {
    const TcpListener listener = TcpListener::listen(Address::from("0.0.0.0:7000"));
    co_await sleep_for(1h);
  });
  bool is_back = false;
  coracle::sim::Host& client = world.add_host("client");
  client.start([&]() -> Task<> {
    Redialer redialer(Redialer::Name::of_any_server);
    const HostPort server("db", 7000);
    co_await sleep_for(10ms);
    const RpcClient first = co_await redialer.connect(server, {});
    EXPECT_FALSE(redialer.try_to_leave(/*is_idle=*/true));
    co_await sleep_for(10s);
    EXPECT_FALSE(redialer.try_to_leave(/*is_idle=*/false));
    EXPECT_TRUE(redialer.try_to_leave(/*is_idle=*/true));
    const RpcClient second = co_await redialer.connect(server, {});
    is_back = true;
    const RpcClient third = co_await redialer.connect(server, {});
  });
  world.run_for(1s);
  network.set_addresses("db", {});
  world.run_for(1min);
  EXPECT_TRUE(is_back);
  EXPECT_NE(client.failure(), nullptr) << "otherwise an unknown name is believed";
}

}  // namespace
}  // namespace coracle::net
