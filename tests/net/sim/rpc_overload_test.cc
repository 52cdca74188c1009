// Clients send large calls faster than the server ends them, on virtual time.
#include <algorithm>

#include <coracle/net/rpc.h>
#include "tests/net/sim/hosts.h"

namespace coracle::net {
namespace {

TEST(RpcOverload, LargeCallsWaitInTheirSockets) {
  TwoHosts hosts;
  int running = 0;
  int most = 0;
  int answered = 0;
  hosts.b.start([&]() -> Task<> {
    RpcServer server({.running_bytes_max = 500'000});
    server.handle("store", [&](std::string) -> Task<> {
      most = std::max(most, ++running);
      co_await sleep_for(100ms);
      --running;
    });
    TcpListener listener = TcpListener::listen(hosts.at_b);
    static_cast<void>(co_await try_for(1min, server.serve(listener)));
  });
  hosts.a.start([&]() -> Task<> {
    const std::string value(100'000, 'x');
    RpcClient one = co_await RpcClient::connect(hosts.at_b);
    RpcClient other = co_await RpcClient::connect(hosts.at_b);
    const auto store = [&](RpcClient* client) -> Task<> {
      co_await client->call("store", value);
      ++answered;
    };
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (int i = 0; i < 40; ++i) group.spawn("store", store, i % 2 == 0 ? &one : &other);
      co_return;
    });
  });
  run_to_the_end(hosts.world);
  EXPECT_EQ(answered, 40);
  EXPECT_GE(most, 5);
  EXPECT_LE(most, 6) << "the limit, and one for the other connection";
}

}  // namespace
}  // namespace coracle::net
