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

}  // namespace
}  // namespace coracle::net
