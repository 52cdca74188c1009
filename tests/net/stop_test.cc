// What a server that stops does with its listener, and what it leaves to other processes.
#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <string>

#include <coracle/net/rpc.h>
#include <coracle/net/unix.h>
#include <coracle/runtime/combinators.h>
#include "tests/net/tcp_pair.h"
#include "tests/runtime/temporary_directory.h"

namespace coracle::net {
namespace {

using namespace std::chrono_literals;

Task<> say_served(Stream peer) { co_await peer.write("served"); }

Task<Stream> connect_to(const Listener& listener) {
  if (listener.name().starts_with('/')) co_return co_await UnixStream::connect(listener.name());
  co_return co_await TcpStream::connect(Address::from(listener.name()));
}

// `serving` is canceled before it has accepted anything.
Task<> stop_at_once(Task<> serving) {
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn("server", [&] { return std::move(serving); });
    group.cancel();
    co_return;
  });
}

Task<> expect_service(Listener& listener) {
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn("server", [&] { return serve(listener, say_served); });
    while (!listener.is_accepting()) co_await yield();
    Stream client = co_await connect_to(listener);
    const std::string answer = co_await read_to_end(client);
    EXPECT_EQ(answer, "served");
    group.cancel();
  });
}

// Runs `test` with a listener of each kind.
template <class Test>
void with_each_listener(Test test) {
  const TemporaryDirectory directory;
  in_loop([&]() -> Task<> {
    TcpListener tcp = TcpListener::listen(Address::loopback(0));
    co_await test(tcp);
    UnixListener local = UnixListener::listen(directory / "socket", {.mode = 0600});
    co_await test(local);
  });
}

TEST(Stop, ServesTheQueueRefusesLaterClientsAndCanServeAgain) {
  with_each_listener([](Listener& listener) -> Task<> {
    std::vector<Stream> queued;
    for (int i = 0; i < 20; ++i) queued.push_back(co_await connect_to(listener));
    co_await stop_at_once(serve(listener, say_served, {.drain = 10s}));
    for (Stream& client : queued) {
      const std::string answer = co_await read_to_end(client);
      EXPECT_EQ(answer, "served");
    }
    const std::string error = co_await error_of(connect_to(listener));
    EXPECT_TRUE(error.ends_with("refused") || error.ends_with("No such file or directory"))
        << error;
    co_await expect_service(listener);
  });
}

TEST(Stop, LeavesTheListenerAloneWithoutDrain) {
  with_each_listener([](Listener& listener) -> Task<> {
    co_await stop_at_once(serve(listener, say_served));
    const std::string error = co_await error_of(connect_to(listener));
    EXPECT_EQ(error, "no error");
  });
}

// A duplicate is what a forked worker, or the next server, has.
TEST(Stop, LeavesASharedSocketToTheOthers) {
  with_each_listener([](auto& listener) -> Task<> {
    auto other = std::decay_t<decltype(listener)>::from_descriptor(dup(listener.descriptor()));
    EXPECT_EQ(other.name(), listener.name());
    co_await stop_at_once(serve(listener, say_served, {.drain = 10s}));
    EXPECT_EQ(listener.descriptor(), -1);
    co_await expect_service(other);
    const std::string error = co_await error_of(listener.accept());
    EXPECT_TRUE(error.ends_with("Address already in use")) << error;
  });
}

TEST(Stop, AnswersTheCallOfAClientInTheQueue) {
  with_each_listener([](Listener& listener) -> Task<> {
    RpcServer server;
    server.handle("twice", [](int number) { return 2 * number; });
    RpcClient client(co_await connect_to(listener));
    const auto call = [&]() -> Task<> {
      const int result = co_await client.call<int>("twice", 21);
      EXPECT_EQ(result, 42);
    };
    co_await when_all(call(), stop_at_once(server.serve(listener, {.drain = 10s})));
  });
}

TEST(Stop, AnswersAllCallsThatAClientInTheQueueHasSent) {
  with_each_listener([](Listener& listener) -> Task<> {
    RpcServer server;
    int calls = 0;
    server.handle("count", [&] { return ++calls; });
    std::vector<std::byte> requests;
    Packer out(requests);
    for (std::uint32_t id = 0; id < 10; ++id) pack_request(out, id, "count");
    Stream client = co_await connect_to(listener);
    co_await client.write(requests);
    co_await stop_at_once(server.serve(listener, {.drain = 10s}));
    EXPECT_EQ(calls, 10);
  });
}

TEST(FromDescriptor, MakesStreams) {
  in_loop([]() -> Task<> {
    std::array<int, 2> ends{};
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()), 0);
    UnixStream reader = UnixStream::from_descriptor(ends[0]);
    co_await say_served(UnixStream::from_descriptor(ends[1]));
    std::string text = co_await read_to_end(reader);
    EXPECT_EQ(text, "served");

    TcpPair pair = co_await connected_pair();
    TcpStream copy = TcpStream::from_descriptor(dup(pair.server.descriptor()));
    EXPECT_EQ(copy.peer_address(), pair.client.local_address());
    co_await copy.write("copy");
    co_await copy.finish();
    text = co_await read_to_end(pair.client);
    EXPECT_EQ(text, "copy");
  });
}

// As with `ListenStream=7000`.
TEST(FromDescriptor, NamesIpv4ClientsOfASocketForBothFamiliesAsUsual) {
  const int both = socket(AF_INET6, SOCK_STREAM, 0);
  if (both < 0) GTEST_SKIP() << "no IPv6";
  const int off = 0;
  setsockopt(both, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
  sockaddr_in6 loopback{};
  loopback.sin6_family = AF_INET6;
  inet_pton(AF_INET6, "::ffff:127.0.0.1", &loopback.sin6_addr);
  ASSERT_EQ(bind(both, reinterpret_cast<sockaddr*>(&loopback), sizeof(loopback)), 0);
  ASSERT_EQ(listen(both, 1), 0);
  in_loop([&]() -> Task<> {
    TcpListener listener = TcpListener::from_descriptor(both);
    const Address ipv4 = Address::loopback(listener.local_address().port());
    const TcpStream client = co_await TcpStream::connect(ipv4);
    const TcpStream accepted = co_await listener.accept();
    EXPECT_EQ(accepted.peer_address(), client.local_address());
    EXPECT_EQ(accepted.local_address(), ipv4);
  });
}

TEST(FromDescriptor, SaysWhatItGotInstead) {
  in_loop([]() -> Task<> {
    TcpPair pair = co_await connected_pair();
    const auto adopt = [](int descriptor) -> Task<> {
      static_cast<void>(TcpListener::from_descriptor(descriptor));
      co_return;
    };
    std::string error = co_await error_of(adopt(dup(pair.server.descriptor())));
    EXPECT_NE(error.find("as a listening TCP socket (it is a TCP connection)"), error.npos)
        << error;
    error = co_await error_of(adopt(-1));
    EXPECT_EQ(error, "use descriptor -1: Bad file descriptor");
  });
}

}  // namespace
}  // namespace coracle::net
