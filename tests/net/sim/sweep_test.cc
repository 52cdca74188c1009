// A scenario between two hosts in which a process or a machine dies after step k, for every k: no
// frame, socket or connection remains, and the survivor finishes.
#include <functional>
#include <string>

#include <coracle/net/resolve.h>
#include <coracle/net/rpc.h>
#include <coracle/net/serve.h>
#include <coracle/net/udp.h>
#include <coracle/runtime/core/frame_pool.h>
#include <coracle/runtime/task_group.h>
#include "tests/net/sim/hosts.h"

namespace coracle::net {
namespace {

// --- the scenarios -----------------------------------------------------------------------------

Task<> serve_echo_for_a_second(Address address) {
  TcpListener listener = TcpListener::listen(address);
  const ServeOptions options{.drain = 10ms};
  static_cast<void>(co_await try_for(1s, serve(listener, echo, options)));
}

Task<> ask_for_an_echo(std::uint16_t port, int number) {
  TcpStream stream = co_await TcpStream::connect("b", port);
  const std::string question = pattern(20'000 * static_cast<std::size_t>(number + 1));
  co_await stream.write(question);
  co_await stream.finish();
  const std::string answer = co_await read_to_end(stream);
  expect_equal_bytes(answer, question);
}

Task<> ask_twice_at_once(std::uint16_t port) {
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn("ask", ask_for_an_echo, port, 0);
    group.spawn("ask", ask_for_an_echo, port, 1);
    co_return;
  });
}

// As in reality, a task that waits for bytes of a dead machine waits forever: hence the timeout.
Task<> ask_both(std::uint16_t port) { co_await with_timeout(2s, ask_twice_at_once(port)); }

Task<> serve_calls(Address address) {
  RpcServer server;
  server.handle("sum", [](int a, int b) -> Task<int> { co_return a + b; });
  TcpListener listener = TcpListener::listen(address);
  const auto handler = [&server](TcpStream peer) { return server.serve(std::move(peer)); };
  static_cast<void>(co_await try_for(1s, serve(listener, handler)));
}

Task<> call(std::uint16_t port) {
  const std::vector<Address> found = co_await resolve("b", port);
  RpcClient client = co_await RpcClient::connect(found.front());
  const int result = co_await client.call<int>("sum", 1, 2);
  EXPECT_EQ(result, 3);
  co_await client.notify("sum", 3, 4);
}

// The writer is canceled, but its stream continues.
Task<> write_and_leave(std::uint16_t port) {
  TcpStream stream = co_await TcpStream::connect("b", port);
  static_cast<void>(co_await try_for(1ms, stream.write(pattern(500'000))));
}

Task<> read_late(Address address) {
  TcpListener listener = TcpListener::listen(address);
  auto stream = co_await try_for(1s, listener.accept());
  if (!stream) co_return;
  co_await sleep_for(2ms);
  const auto text = co_await try_for(1s, read_to_end(*stream));
  const bool is_beginning = !text || pattern(500'000).starts_with(*text);
  EXPECT_TRUE(is_beginning);
}

Task<> echo_datagrams(Address address) {
  UdpSocket socket = UdpSocket::bind(address);
  DatagramBatch batch(2);
  for (;;) {
    static_cast<void>(co_await socket.receive_batch(batch));
    static_cast<void>(co_await socket.send_batch(batch));
  }
}

Task<> serve_datagrams(Address address) {
  static_cast<void>(co_await try_for(1s, echo_datagrams(address)));
}

Task<> ask_by_datagrams(std::uint16_t port) {
  const std::vector<Address> found = co_await resolve("b", port);
  UdpSocket socket = UdpSocket::connect(found.front());
  std::array<std::byte, 100> buffer;
  for (int i = 0; i < 5; ++i) {
    co_await socket.send("question");
    static_cast<void>(co_await try_for(50ms, socket.receive(buffer)));
  }
}

// --- the sweep ---------------------------------------------------------------------------------

using ServerMain = Task<> (*)(Address);
using ClientMain = Task<> (*)(std::uint16_t);
using Fault = void (*)(Host&);

void crash(Host& host) { host.crash(); }
void crash_machine(Host& host) { host.crash_machine(); }
// The host restarts, and replies with resets to connections that it does not know.
void reboot(Host& host) {
  host.crash_machine();
  host.restart();
}

// Runs the scenario for `steps` steps, then applies `fault` to the server or the client.
//   Returns    false if the scenario ended earlier.
bool run_with_fault(ServerMain server, ClientMain client, Fault fault, bool hits_server,
                    int steps) {
  const std::size_t frames = frame_detail::FramePool::live_frames();
  bool reached = true;
  {
    TwoHosts hosts;
    hosts.b.start(server, hosts.at_b);
    hosts.world.run_for(1us);
    hosts.a.start(client, std::uint16_t{7000});
    for (int step = 0; step < steps && hosts.a.running(); ++step) hosts.world.step();
    reached = hosts.a.running();
    if (reached) fault(hits_server ? hosts.b : hosts.a);
    EXPECT_TRUE(
        hosts.world.run_until([&] { return !hosts.a.running() && !hosts.b.running(); }, 1h));
    hosts.world.run_for(1h);
    EXPECT_EQ(hosts.network.connections(), 0U);
    EXPECT_EQ(hosts.network.sockets_of(hosts.a), 0U);
    EXPECT_EQ(hosts.network.sockets_of(hosts.b), 0U);
  }
  EXPECT_EQ(frame_detail::FramePool::live_frames(), frames);
  return reached;
}

void sweep_two_hosts(ServerMain server, ClientMain client) {
  for (const Fault fault : {crash, crash_machine, reboot}) {
    for (const bool hits_server : {true, false}) {
      int steps = 0;
      while (run_with_fault(server, client, fault, hits_server, steps)) {
        ++steps;
        ASSERT_FALSE(testing::Test::HasFailure())
            << "after " << steps << " steps of " << (hits_server ? "the server" : "the client");
      }
      EXPECT_GT(steps, 10);
    }
  }
}

TEST(SimSweep, Echo) { sweep_two_hosts(serve_echo_for_a_second, ask_both); }
TEST(SimSweep, Calls) { sweep_two_hosts(serve_calls, call); }
TEST(SimSweep, Datagrams) { sweep_two_hosts(serve_datagrams, ask_by_datagrams); }
TEST(SimSweep, Linger) { sweep_two_hosts(read_late, write_and_leave); }

TEST(SimSweep, AWorldMayEndInTheMiddleOfEverything) {
  for (int steps = 0; steps < 300; ++steps) {
    const std::size_t frames = frame_detail::FramePool::live_frames();
    {
      TwoHosts hosts;
      hosts.b.start(serve_echo_for_a_second, hosts.at_b);
      hosts.world.run_for(1us);
      hosts.a.start(ask_both, std::uint16_t{7000});
      for (int step = 0; step < steps; ++step) hosts.world.step();
    }
    ASSERT_EQ(frame_detail::FramePool::live_frames(), frames);
  }
}

}  // namespace
}  // namespace coracle::net
