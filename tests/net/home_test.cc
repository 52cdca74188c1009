// Sockets that are used on another thread than that of their loop, or that outlive it.
#include <fcntl.h>
#include <gtest/gtest.h>

#include <array>
#include <string>
#include <thread>

#include <coracle/net/tcp.h>
#include <coracle/net/udp.h>
#include <coracle/runtime/post.h>
#include <coracle/runtime/run.h>
#include "tests/net/sim/hosts.h"

namespace coracle::net {
namespace {

constexpr const char* kAdvice = ".* must be used only on the thread of its loop";

class SocketHomeDeathTest : public testing::Test {
 protected:
  SocketHomeDeathTest() { GTEST_FLAG_SET(death_test_style, "threadsafe"); }
};

// Runs a second loop on a thread of its own, inside the first one.
template <class Socket>
void use_elsewhere(Socket& socket, Task<> (*use)(Socket&)) {
  std::thread([&] { run(use(socket)); }).join();
}

Task<> read_byte(TcpStream& stream) {
  std::array<std::byte, 1> byte{};
  co_await stream.read(byte);
}

Task<> write_byte(TcpStream& stream) {
  constexpr std::array<std::byte, 1> kByte{};
  co_await stream.write(kByte);
}

Task<> accept_one(TcpListener& listener) { const TcpStream stream = co_await listener.accept(); }

Task<> misuse_stream(Task<> (*use)(TcpStream&)) {
  TcpListener listener = TcpListener::listen(Address::loopback(0));
  TcpStream stream = co_await TcpStream::connect(listener.local_address());
  use_elsewhere(stream, use);
}

Task<TcpStream> keep_connection() {
  TcpListener listener = TcpListener::listen(Address::loopback(0));
  co_return co_await TcpStream::connect(listener.local_address());
}

TEST_F(SocketHomeDeathTest, NamesASocketThatOutlivesItsLoop) {
  const std::string rule = ":[0-9]+ must be destroyed before its loop ends.*such as an HttpClient";
  const auto listen = []() -> Task<TcpListener> {
    co_return TcpListener::listen(Address::loopback(0));
  };
  const auto bind = []() -> Task<UdpSocket> { co_return UdpSocket::bind(Address::loopback(0)); };
  const auto simulate = [](auto make) {
    typename decltype(make())::value_type kept;
    TwoHosts hosts;
    hosts.a.start([&]() -> Task<> { kept = co_await make(); });
    hosts.world.run();
  };
  EXPECT_DEATH(run(keep_connection()), "the connection 127.0.0.1" + rule);
  EXPECT_DEATH(run(listen()), "the listener 127.0.0.1" + rule);
  EXPECT_DEATH(run(bind()), "the UDP socket 127.0.0.1" + rule);
  EXPECT_DEATH(simulate(keep_connection), "the connection 127.0.0.1" + rule);
  EXPECT_DEATH(simulate(bind), "the UDP socket 127.0.0.1" + rule);
}

TEST(SocketHome, APostedFunctionThatIsNeverCalledClosesItsSocket) {
  int descriptor = -1;
  const auto main = [&descriptor]() -> Task<> {
    TcpStream stream = co_await keep_connection();
    descriptor = stream.descriptor();
    const auto again = [](auto self, TcpStream kept) -> void {
      current_loop_ref().post(
          [self, kept = std::move(kept)]() mutable { self(self, std::move(kept)); });
    };
    again(again, std::move(stream));
  };
  run(main());
  EXPECT_EQ(fcntl(descriptor, F_GETFD), -1);
  TwoHosts hosts;
  hosts.a.start(std::ref(main));
  hosts.world.run();
  EXPECT_EQ(hosts.a.failure(), nullptr);
}

TEST_F(SocketHomeDeathTest, ReportsAConnectionByItsName) {
  EXPECT_DEATH(run(misuse_stream(read_byte)), std::string("the connection 127.0.0.1:") + kAdvice);
  EXPECT_DEATH(run(misuse_stream(write_byte)), std::string("the connection 127.0.0.1:") + kAdvice);
}

Task<> misuse_listener() {
  TcpListener listener = TcpListener::listen(Address::loopback(0));
  use_elsewhere(listener, accept_one);
  co_return;
}

TEST_F(SocketHomeDeathTest, ReportsAListenerByItsName) {
  EXPECT_DEATH(run(misuse_listener()), std::string("the listener 127.0.0.1:") + kAdvice);
}

Task<> receive_one(UdpSocket& socket) {
  std::array<std::byte, 1> byte{};
  co_await socket.receive(byte);
}

Task<> misuse_datagrams() {
  UdpSocket socket = UdpSocket::bind(Address::loopback(0));
  use_elsewhere(socket, receive_one);
  co_return;
}

TEST_F(SocketHomeDeathTest, ReportsADatagramSocket) {
  EXPECT_DEATH(run(misuse_datagrams()), std::string("a UdpSocket") + kAdvice);
}

}  // namespace
}  // namespace coracle::net
