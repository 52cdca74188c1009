// Clients of an RPC server that connect and send nothing, or stop in the middle, on virtual time.
#include <optional>

#include <coracle/net/core/silent_clients.h>
#include <coracle/net/rpc.h>
#include <coracle/net/serve.h>
#include <coracle/runtime/combinators.h>
#include "tests/net/sim/hosts.h"

namespace coracle::net {
namespace {

Task<> serve_sums(Address address) {
  RpcServer server;
  server.handle("sum", [](int a, int b) { return a + b; });
  TcpListener listener = TcpListener::listen(address);
  const auto answer = [&server](TcpStream peer) { return server.serve(std::move(peer)); };
  co_await serve(listener, answer);
}

// The server's log.
struct Sums : TwoHosts {
  Sums() {
    b.options().log_sink = [this](std::string_view line) { logged.append(line).append("\n"); };
    b.start(serve_sums, at_b);
  }
  [[nodiscard]] bool has_logged(std::string_view text) const {
    return logged.find(text) != std::string::npos;
  }
  std::string logged;
};

// Sends some bytes, and waits for the end of the connection.
Task<> say_and_wait(Address server, std::string_view text, Duration& ended) {
  TcpStream stream = co_await TcpStream::connect(server);
  if (!text.empty()) co_await stream.write(text);
  static_cast<void>(co_await read_to_end(stream));
  ended = since_begin();
}

// A request without its last byte.
TEST(SilentClients, LoseTheirConnectionInTheMiddleOfAMessage) {
  Sums sums;
  Duration ended{};
  constexpr std::string_view kRequest("\x94\x00\x01\xa3sum\x92\x01", 9);
  sums.a.start(say_and_wait, sums.at_b, kRequest, std::ref(ended));
  sums.world.run_for(61s);
  EXPECT_GT(ended, 59s);
  EXPECT_TRUE(sums.has_logged("timed out")) << sums.logged;
  EXPECT_EQ(sums.network.sockets_of(sums.b), 1U) << "only its listener must remain";
}

// As the connections of a pool are.
TEST(SilentClients, MayBeSilentBeforeAndBetweenTheirCalls) {
  Sums sums;
  sums.a.start([&]() -> Task<> {
    RpcClient client = co_await RpcClient::connect(sums.at_b);
    for (int i = 0; i < 3; ++i) {
      co_await sleep_for(24h);
      const int sum = co_await client.call<int>("sum", i, 1);
      EXPECT_EQ(sum, i + 1);
    }
  });
  EXPECT_TRUE(sums.world.run_until([&] { return !sums.a.running(); }, 100h));
  expect_no_failure(sums.a);
  EXPECT_FALSE(sums.has_logged("timed out")) << sums.logged;
}

// One at a time, and only those that have had a minute to say something.
TEST(SilentClients, MakeRoomInTheOrderInWhichTheyCame) {
  TwoHosts hosts;
  hosts.a.start([]() -> Task<> {
    std::string gone;
    net::SilentClients clients;
    const auto leave = [&gone](char name) { return [&gone, name] { gone += name; }; };
    const net::SilentClients::Place first(clients, 1min, leave('a'));
    std::optional<net::SilentClients::Place> speaks(std::in_place, clients, 1min, leave('b'));
    co_await sleep_for(30s);
    const net::SilentClients::Place late(clients, 1min, leave('c'));
    clients.make_room();
    EXPECT_EQ(gone, "");
    co_await sleep_for(30s);
    speaks.reset();
    clients.make_room();
    clients.make_room();
    EXPECT_EQ(gone, "a");
    co_await sleep_for(30s);
    clients.make_room();
    EXPECT_EQ(gone, "ac");
  });
  run_to_the_end(hosts.world);
}

TEST(ConnectionsMax, LetsFurtherClientsWait) {
  TwoHosts hosts;
  int open = 0;
  int open_most = 0;
  const auto greet = [&](TcpStream peer) -> Task<> {
    open_most = std::max(open_most, ++open);
    co_await sleep_for(1s);
    co_await peer.write("hello");
    --open;
  };
  hosts.b.start([&]() -> Task<> {
    TcpListener listener = TcpListener::listen(hosts.at_b);
    const ServeOptions limited{.connections_max = 2};
    co_await serve(listener, greet, limited);
  });
  int greeted = 0;
  const auto visit = [&]() -> Task<> {
    TcpStream stream = co_await TcpStream::connect(hosts.at_b);
    const std::string said = co_await read_once(stream);
    greeted += said == "hello" ? 1 : 0;
  };
  hosts.a.start(
      [&]() -> Task<> { co_await when_all(visit(), visit(), visit(), visit(), visit()); });
  hosts.world.run_for(3500ms);
  EXPECT_EQ(greeted, 5);
  EXPECT_EQ(open_most, 2);
}

}  // namespace
}  // namespace coracle::net
