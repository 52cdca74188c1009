// Receives, accepts and reads as branches of select().
#include <gtest/gtest.h>

#include <array>
#include <string>

#include <coracle/net/sim/network.h>
#include <coracle/net/udp.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/process.h>
#include <coracle/runtime/select.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/ticker.h>
#include "tests/net/transport.h"

namespace coracle::net {
namespace {

using namespace std::chrono_literals;

// Reads to the end, beside a branch that is always ready.
template <class Source>
Task<std::string> read_beside_busy_branch(Source& source) {
  Event busy;
  busy.set();
  std::string all;
  std::array<char, 700> buffer{};
  for (;;) {
    const auto next =
        co_await select(busy.wait(), source.read(std::as_writable_bytes(std::span(buffer))));
    if (next.index() == 0) continue;
    if (std::get<1>(next) == 0) co_return all;
    all.append(buffer.data(), std::get<1>(next));
  }
}

class SelectedRead : public testing::TestWithParam<Transport> {};

TEST_P(SelectedRead, NeitherStarvesNorLosesBytes) {
  const std::string sent = pattern(300'000);
  std::string received;
  in_loop([&]() -> Task<> {
    StreamPair pair = co_await connected_pair(GetParam());
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("write", [&]() -> Task<> {
        co_await pair.client.write(sent);
        co_await pair.client.finish();
      });
      received = co_await read_beside_busy_branch(pair.server);
    });
  });
  expect_equal_bytes(received, sent);
}

INSTANTIATE_TEST_SUITE_P(, SelectedRead, kTransports, name_of_transport);

TEST(SelectedSockets, ThrowWhenTheConnectionBreaks) {
  for (const Transport transport : {Transport::tcp, Transport::tls}) {
    in_loop([&]() -> Task<> {
      StreamPair pair = co_await connected_pair(transport);
      pair.client.reset();
      EXPECT_THROW(co_await read_beside_busy_branch(pair.server), Error);
    });
  }
}

TEST(SelectedPipe, LosesNoBytes) {
  in_loop([]() -> Task<> {
    ProcessOptions options("echo");
    options.arguments = {"hello"};
    options.output = ChildStream::pipe;
    Process child = Process::spawn(options);
    const std::string said = co_await read_beside_busy_branch(child.output());
    EXPECT_EQ(said, "hello\n");
    co_await child.wait();
  });
}

TEST(SelectedSockets, DoNotStarveBesideABusyBranch) {
  in_loop([]() -> Task<> {
    Event busy;
    busy.set();
    UdpSocket socket = UdpSocket::bind(Address::loopback(0));
    Listener listener = listen_over(Transport::tcp);
    std::array<std::byte, 16> buffer{};
    for (int round = 0; round < 20; ++round) {
      co_await socket.send("x", socket.local_address());
      const Stream client = co_await connect_to_name(listener.name());
      for (std::array<int, 3> chosen{}; chosen[1] + chosen[2] < 2;) {
        const auto next = co_await select(busy.wait(), socket.receive(buffer), listener.accept());
        ++chosen.at(next.index());
        EXPECT_LE(chosen[1], 1);
      }
    }
  });
}

// Datagrams, connections and ticks also arrive at the same instant.
TEST(SelectedSockets, LoseNothingOnVirtualTime) {
  constexpr int kEach = 200;
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    coracle::sim::Simulation world(seed);
    const sim::Network network(world);
    coracle::sim::Host& host = world.add_host("a");
    std::array<int, 3> chosen{};
    host.start([&]() -> Task<> {
      UdpSocket socket = UdpSocket::bind(Address::loopback(7000));
      TcpListener listener = TcpListener::listen(Address::loopback(7000));
      Ticker ticker(1ms);
      std::array<std::byte, 16> buffer{};
      co_await task_group([&](TaskGroup& group) -> Task<> {
        group.spawn("clients", [&]() -> Task<> {
          for (int each = 0; each < kEach; ++each) {
            co_await socket.send("x", socket.local_address());
            const TcpStream client = co_await TcpStream::connect(Address::loopback(7000));
            co_await sleep_for(rng().below(3) * 1ms);
          }
        });
        while (chosen[2] < 1000) {
          const auto next =
              co_await select(socket.receive(buffer), listener.accept(), ticker.tick());
          ++chosen.at(next.index());
        }
      });
    });
    world.run_for(10s);
    EXPECT_EQ(chosen, (std::array{kEach, kEach, 1000})) << "seed " << seed;
  }
}

}  // namespace
}  // namespace coracle::net
