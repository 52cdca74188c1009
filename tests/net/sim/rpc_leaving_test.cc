// What becomes of calls whose client has left, on virtual time.
#include <functional>

#include <coracle/net/rpc.h>
#include <coracle/runtime/core/scope_guard.h>
#include "tests/net/sim/hosts.h"

namespace coracle::net {

using runtime_detail::ScopeGuard;

namespace {

struct WaitingRpcServer : TwoHosts {
  explicit WaitingRpcServer(RpcServerOptions options = {}) {
    b.start([this, options]() -> Task<> {
      RpcServer server(options);
      server.handle("wait", [this](int seconds) -> Task<int> {
        ++running;
        const ScopeGuard at_end([this] { --running; });
        co_await sleep_for(seconds * 1s);
        co_return ++finished;
      });
      TcpListener listener = TcpListener::listen(at_b);
      co_await server.serve(listener);
    });
  }

  void run(const std::function<Task<>()>& program) {
    a.start(program);
    EXPECT_TRUE(world.run_until([this] { return !a.running(); }, 24h));
    expect_no_failure(a);
  }

  // As a client of another make.
  Task<TcpStream> send_calls(std::uint32_t count, int seconds) const {
    std::vector<std::byte> requests;
    Packer out(requests);
    for (std::uint32_t id = 0; id < count; ++id) pack_request(out, id, "wait", seconds);
    TcpStream stream = co_await TcpStream::connect(at_b);
    co_await stream.write(requests);
    co_return stream;
  }

  int running = 0;
  int finished = 0;
};

TEST(RpcLeaving, CancelsTheCallsOfOurClientAtOnceButNotItsNotifications) {
  WaitingRpcServer hosts;
  hosts.run([&]() -> Task<> {
    RpcClient client = co_await RpcClient::connect(hosts.at_b);
    co_await client.notify("wait", 600);
    static_cast<void>(co_await try_for(1s, client.call<int>("wait", 3600)));
    EXPECT_EQ(hosts.running, 2);
  });
  hosts.world.run_for(100ms);
  EXPECT_EQ(hosts.running, 1);
  hosts.world.run_for(10min);
  EXPECT_EQ(hosts.finished, 1);
  EXPECT_EQ(hosts.network.sockets_of(hosts.b), 1U);
}

TEST(RpcLeaving, CancelsThoseOfOtherClientsLater) {
  for (const std::uint32_t calls : {1U, 100U}) {  // with 100, the server has stopped reading
    WaitingRpcServer hosts;
    hosts.run([&]() -> Task<> { co_await hosts.send_calls(calls, 3600); });
    hosts.world.run_for(110s);
    EXPECT_GT(hosts.running, 0);
    hosts.world.run_for(20s);
    EXPECT_EQ(hosts.running, 0);
    EXPECT_EQ(hosts.network.sockets_of(hosts.b), 1U);
  }
}

TEST(RpcLeaving, LosesNoNotificationThatIsStillUnread) {
  WaitingRpcServer hosts;
  hosts.run([&]() -> Task<> {
    RpcClient client = co_await RpcClient::connect(hosts.at_b);
    for (int i = 0; i < 100; ++i) co_await client.notify("wait", 180);
  });
  hosts.world.run_for(1h);
  EXPECT_EQ(hosts.finished, 100);
  EXPECT_EQ(hosts.network.sockets_of(hosts.b), 1U);
}

// With a real kernel, which has the end behind calls that the server does not read.
TEST(RpcLeaving, IsNoticedBehindMuchInput) {
  in_loop([]() -> Task<> {
    RpcServer server({.calls_max = 1, .after_leaving_max = 20ms});
    server.handle("hang", [](std::string /*padding*/) -> Task<> { co_await sleep_for(1h); });
    std::vector<std::byte> requests;
    Packer out(requests);
    for (std::uint32_t id = 0; id < 45; ++id) pack_request(out, id, "hang", pattern(2000));
    TcpPair pair = co_await connected_pair();
    co_await pair.client.write(requests);
    pair.client = TcpStream();
    const bool has_ended = co_await try_for(30s, server.serve(std::move(pair.server)));
    EXPECT_TRUE(has_ended);
  });
}

TEST(RpcLeaving, IsNotAssumedWhileCallsGoOnEnding) {
  WaitingRpcServer hosts({.calls_max = 1});
  hosts.run([&]() -> Task<> {
    TcpStream stream = co_await hosts.send_calls(10, 100);
    co_await stream.finish();
    co_await read_to_end(stream);
  });
  EXPECT_EQ(hosts.finished, 10);
}

TEST(RpcLeaving, NeedNotBeAssumedAtAll) {
  WaitingRpcServer hosts({.after_leaving_max = Duration::max()});
  hosts.run([&]() -> Task<> {
    TcpStream stream = co_await hosts.send_calls(1, 3600);
    co_await stream.finish();
    const std::string reply = co_await read_to_end(stream);
    EXPECT_FALSE(reply.empty());
  });
}

}  // namespace
}  // namespace coracle::net
