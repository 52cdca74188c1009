// Connecting and accepting.
#include <coracle/net/tcp.h>

#include <gtest/gtest.h>
#include <netinet/tcp.h>

#include <functional>
#include <vector>

#include <coracle/net/rpc.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/timeout.h>
#include "tests/net/socket_option.h"
#include "tests/net/tcp_pair.h"
#include "tests/net/unused_address.h"

namespace coracle::net {
namespace {

int option_of(const TcpStream& stream, int level, int option) {
  return option_of(stream.local_address(), stream.peer_address(), level, option);
}

// The kernel's part, which takes two minutes, is not tested here.
TEST(Tcp, AsksTheKernelToLookAfterItsPeer) {
  in_loop([]() -> Task<> {
    const TcpPair pair = co_await connected_pair();
    for (const TcpStream* stream : {&pair.client, &pair.server}) {
      EXPECT_EQ(option_of(*stream, SOL_SOCKET, SO_KEEPALIVE), 1);
      EXPECT_EQ(option_of(*stream, IPPROTO_TCP, TCP_KEEPIDLE), 60);
      EXPECT_EQ(option_of(*stream, IPPROTO_TCP, TCP_KEEPINTVL), 10);
      EXPECT_EQ(option_of(*stream, IPPROTO_TCP, TCP_KEEPCNT), 6);
      EXPECT_EQ(option_of(*stream, IPPROTO_TCP, TCP_NODELAY), 1);
    }
  });
}

TEST(Tcp, SetsOptions) {
  in_loop([]() -> Task<> {
    TcpPair pair = co_await connected_pair();
    TcpStream& stream = pair.client;
    stream.set_no_delay(false);
    EXPECT_EQ(option_of(stream, IPPROTO_TCP, TCP_NODELAY), 0);
    stream.set_keep_alive({.idle = 5s, .interval = 1500ms, .probes = 2});
    EXPECT_EQ(option_of(stream, IPPROTO_TCP, TCP_KEEPIDLE), 5);
    EXPECT_EQ(option_of(stream, IPPROTO_TCP, TCP_KEEPINTVL), 2);
    EXPECT_EQ(option_of(stream, IPPROTO_TCP, TCP_KEEPCNT), 2);
    stream.set_keep_alive({.probes = 0});
    EXPECT_EQ(option_of(stream, SOL_SOCKET, SO_KEEPALIVE), 0);
    stream.set_buffers(20'000, 30'000);
    EXPECT_GE(option_of(stream, SOL_SOCKET, SO_SNDBUF), 20'000);
    EXPECT_GE(option_of(stream, SOL_SOCKET, SO_RCVBUF), 30'000);
    EXPECT_LE(option_of(stream, SOL_SOCKET, SO_SNDBUF), 40'000);  // the kernel doubles it
    int type = 0;
    socklen_t bytes = sizeof(type);
    EXPECT_EQ(getsockopt(stream.descriptor(), SOL_SOCKET, SO_TYPE, &type, &bytes), 0);
    EXPECT_EQ(type, SOCK_STREAM);
    EXPECT_THROW(stream.set_keep_alive({.idle = 100h}), Error);
  });
}

// Accepted sockets inherit their options from the listener.
TEST(Tcp, AnOptionOfOneConnectionChangesNoOther) {
  in_loop([]() -> Task<> {
    TcpListener listener = TcpListener::listen(Address::loopback(0));
    std::vector<TcpStream> clients;
    std::vector<TcpStream> servers;
    for (int i = 0; i < 3; ++i) {
      clients.push_back(co_await TcpStream::connect(listener.local_address()));
      servers.push_back(co_await listener.accept());
      if (i != 1) continue;
      servers[1].set_no_delay(false);
      servers[1].set_keep_alive({.idle = 5s, .interval = 1s, .probes = 2});
    }
    for (const int other : {0, 2}) {
      const TcpStream& stream = servers[static_cast<std::size_t>(other)];
      EXPECT_EQ(option_of(stream, IPPROTO_TCP, TCP_NODELAY), 1) << other;
      EXPECT_EQ(option_of(stream, IPPROTO_TCP, TCP_KEEPIDLE), 60) << other;
      EXPECT_EQ(option_of(stream, IPPROTO_TCP, TCP_KEEPCNT), 6) << other;
    }
  });
}

TEST(Tcp, RpcWaitsTwoMinutesForAPeerThatTakesNothing) {
  in_loop([]() -> Task<> {
    TcpPair pair = co_await connected_pair();
    EXPECT_EQ(option_of(pair.client, IPPROTO_TCP, TCP_USER_TIMEOUT), 0);
    const Address client = pair.client.local_address();
    const Address server = pair.server.local_address();
    RpcServer answering;
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("serve", [&] { return answering.serve(std::move(pair.server)); });
      const RpcClient caller(std::move(pair.client));
      co_await yield();
      EXPECT_EQ(option_of(client, server, IPPROTO_TCP, TCP_USER_TIMEOUT), 120'000);
      EXPECT_EQ(option_of(server, client, IPPROTO_TCP, TCP_USER_TIMEOUT), 120'000);
      group.cancel();
    });
  });
}

TEST(Tcp, KnowsBothEnds) {
  in_loop([]() -> Task<> {
    TcpListener listener = TcpListener::listen(Address::loopback(0));
    EXPECT_NE(listener.local_address().port(), 0);
    TcpStream client = co_await TcpStream::connect(listener.local_address());
    TcpStream server = co_await listener.accept();
    EXPECT_EQ(client.peer_address(), listener.local_address());
    EXPECT_EQ(server.local_address(), listener.local_address());
    EXPECT_EQ(client.local_address(), server.peer_address());
    EXPECT_EQ(client.peer_name(), listener.local_address().to_string());
    EXPECT_EQ(server.peer_name(), client.local_address().to_string());
  });
}

TEST(Tcp, SpeaksIpv6) {
  in_loop([]() -> Task<> {
    std::optional<TcpListener> listener;
    try {
      listener = TcpListener::listen(Address::from("[::1]:0"));
    } catch (const Error&) {  // handled below: a handler must not co_return
    }
    if (!listener) co_return;  // this machine has no IPv6
    TcpStream client = co_await TcpStream::connect(listener->local_address());
    TcpStream server = co_await listener->accept();
    EXPECT_EQ(client.peer_address(), listener->local_address());
    EXPECT_EQ(server.peer_address().family(), Address::Family::ipv6);
    co_await client.write("six");
    const std::string text = co_await read_once(server);
    EXPECT_EQ(text, "six");
  });
}

TEST(Tcp, ConnectSaysWhoRefused) {
  in_loop([]() -> Task<> {
    const Address address = unused_address();
    const std::string error = co_await error_of(TcpStream::connect(address));
    EXPECT_EQ(error, "connect " + address.to_string() + ": Connection refused");
  });
}

// A link-local address without its interface.
TEST(Tcp, ConnectToWhatCannotBeReachedFailsAtOnce) {
  in_loop([]() -> Task<> {
    const std::string error = co_await error_of(TcpStream::connect(Address::from("[fe80::1]:7")));
    EXPECT_EQ(error, "connect [fe80::1]:7: Invalid argument");
  });
}

TEST(Tcp, ConnectByNameTriesEachAddress) {
  in_loop([]() -> Task<> {
    // `localhost` may resolve to ::1 first, where no server listens.
    TcpListener listener = TcpListener::listen(Address::loopback(0));
    TcpStream client = co_await TcpStream::connect("localhost", listener.local_address().port());
    TcpStream server = co_await listener.accept();
    EXPECT_EQ(server.peer_address(), client.local_address());

    const Address address = unused_address();
    const std::string error = co_await error_of(TcpStream::connect("localhost", address.port()));
    EXPECT_NE(error.find(": Connection refused"), error.npos) << error;
  });
}

TEST(Tcp, ListenSaysThatThePortIsInUse) {
  in_loop([]() -> Task<> {
    const TcpListener listener = TcpListener::listen(Address::loopback(0));
    const Address address = listener.local_address();
    std::string error;
    try {
      static_cast<void>(TcpListener::listen(address));
    } catch (const Error& in_use) {
      error = in_use.what();
      EXPECT_EQ(in_use.code(), std::errc::address_in_use);
    }
    EXPECT_EQ(error, "listen " + address.to_string() + ": Address already in use");
    co_return;
  });
}

TEST(Tcp, AListenerThatIsGoneLeavesThePortFree) {
  in_loop([]() -> Task<> {
    const Address address = unused_address();
    TcpListener again = TcpListener::listen(address);
    EXPECT_EQ(again.local_address(), address);
    TcpStream client = co_await TcpStream::connect(address);
    TcpStream server = co_await again.accept();
    EXPECT_TRUE(server.connected());
  });
}

TEST(Tcp, ListenersMayShareAPort) {
  in_loop([]() -> Task<> {
    const ListenOptions shared{.reuse_port = true};
    const TcpListener one = TcpListener::listen(Address::loopback(0), shared);
    const TcpListener two = TcpListener::listen(one.local_address(), shared);
    EXPECT_EQ(one.local_address(), two.local_address());
    co_return;
  });
}

// A listener whose queue is full: the kernel drops new connections, so connecting waits.
TEST(Tcp, ConnectCanBeCanceled) {
  in_loop([]() -> Task<> {
    const ListenOptions tiny{.backlog = 0};
    TcpListener listener = TcpListener::listen(Address::loopback(0), tiny);
    std::vector<TcpStream> connected;
    for (int i = 0; i < 10; ++i) {
      auto stream = co_await try_for(20ms, TcpStream::connect(listener.local_address()));
      if (!stream) co_return;
      connected.push_back(std::move(*stream));
    }
    ADD_FAILURE() << "every client connected";
  });
}

TEST(Tcp, CancelOfAcceptLosesNothing) {
  in_loop([]() -> Task<> {
    TcpListener listener = TcpListener::listen(Address::loopback(0));
    const auto nobody_yet = co_await try_for(5ms, listener.accept());
    EXPECT_FALSE(nobody_yet);
    const TcpStream client = co_await TcpStream::connect(listener.local_address());
    const TcpStream server = co_await listener.accept();
    EXPECT_EQ(server.peer_address(), client.local_address());
  });
}

Task<> accept_into(TcpListener& listener, TcpStream& stream) {
  stream = co_await listener.accept();
}

TEST(Tcp, WaitingAcceptsAreServedInOrder) {
  in_loop([]() -> Task<> {
    TcpListener listener = TcpListener::listen(Address::loopback(0));
    std::array<TcpStream, 3> servers;
    std::array<TcpStream, 3> clients;
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (TcpStream& server : servers) {
        group.spawn("accept", accept_into, std::ref(listener), std::ref(server));
      }
      co_await sleep_for(1ms);
      for (TcpStream& client : clients) {
        client = co_await TcpStream::connect(listener.local_address());
      }
    });
    for (std::size_t i = 0; i < servers.size(); ++i) {
      EXPECT_EQ(servers[i].peer_address(), clients[i].local_address());
    }
  });
}

// While connections arrive, every second waiting accept is canceled. Each connection is still
// accepted.
TEST(Tcp, ConnectionsBesideCanceledAcceptsAreAllAccepted) {
  int accepted = 0;
  constexpr int kConnections = 50;
  in_loop([&]() -> Task<> {
    TcpListener listener = TcpListener::listen(Address::loopback(0));
    std::vector<TcpStream> clients;
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn(
          "connect",
          [](TcpListener& to, std::vector<TcpStream>& streams) -> Task<> {
            for (int i = 0; i < kConnections; ++i) {
              streams.push_back(co_await TcpStream::connect(to.local_address()));
              co_await sleep_for(100us);
            }
          },
          std::ref(listener), std::ref(clients));
      while (accepted < kConnections) {
        const auto stream = co_await try_for(60us, listener.accept());
        if (stream) ++accepted;
      }
    });
  });
  EXPECT_EQ(accepted, kConnections);
}

Task<> echo_once(TcpStream stream) {
  const std::string text = co_await read_once(stream);
  co_await stream.write(text);
}

Task<> accept_and_echo(TcpListener& listener, TaskGroup& group, int count) {
  for (int i = 0; i < count; ++i) {
    TcpStream stream = co_await listener.accept();
    group.spawn("echo", echo_once, std::move(stream));
  }
}

Task<> ask_one_question(Address address, int number, int& answered) {
  TcpStream stream = co_await TcpStream::connect(address);
  const std::string question = "question " + std::to_string(number);
  co_await stream.write(question);
  const std::string answer = co_await read_once(stream);
  EXPECT_EQ(answer, question);
  ++answered;
}

TEST(Tcp, AThousandConnectionsAtOnce) {
  constexpr int kConnections = 1000;
  if (descriptors_allowed() < 2 * kConnections + 50) GTEST_SKIP() << "the hard limit is too low";
  int answered = 0;
  in_loop([&]() -> Task<> {
    TcpListener listener = TcpListener::listen(Address::loopback(0));
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("accept", accept_and_echo, std::ref(listener), std::ref(group), kConnections);
      for (int i = 0; i < kConnections; ++i) {
        group.spawn("ask", ask_one_question, listener.local_address(), i, std::ref(answered));
      }
      co_return;
    });
  });
  EXPECT_EQ(answered, kConnections);
}

TEST(TcpDeathTest, AListenerIsDestroyedWhileAnAcceptIsPending) {
  const auto destroy = [] {
    in_loop([]() -> Task<> {
      TcpListener listener = TcpListener::listen(Address::loopback(0));
      TcpStream stream;
      co_await task_group([&](TaskGroup& group) -> Task<> {
        group.spawn("accept", accept_into, std::ref(listener), std::ref(stream));
        co_await sleep_for(1ms);
        const TcpListener gone = std::move(listener);
      });
    });
  };
  EXPECT_DEATH(destroy(), "a listener must not be destroyed while an accept is in progress");
}

TEST(TcpDeathTest, AListenerThatDoesNotListen) {
  const auto use = [] {
    in_loop([]() -> Task<> {
      TcpListener nothing;
      static_cast<void>(co_await nothing.accept());
    });
  };
  EXPECT_DEATH(use(), "a listener must be listening");
}

TEST(Tcp, CountsItsSegments) {
  in_loop([]() -> Task<> {
    TcpListener listener = TcpListener::listen(Address::loopback(0));
    TcpStream client = co_await TcpStream::connect(listener.local_address());
    TcpStream server = co_await listener.accept();
    const std::uint32_t before = server.segment_counts().received;
    std::array<std::byte, 8> buffer;
    for (int i = 0; i < 3; ++i) {
      co_await client.write("x");
      static_cast<void>(co_await server.read(buffer));
    }
    EXPECT_EQ(client.segment_counts().sent - client.segment_counts().resent, 3U);
    EXPECT_GE(server.segment_counts().received - before, 3U);
    EXPECT_GT(client.segment_counts().round_trip, Duration::zero());
  });
}

}  // namespace
}  // namespace coracle::net
