// Every kind of socket gives its descriptor, for options that have no function.
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <string>
#include <utility>
#include <vector>

#include <coracle/net/tcp.h>
#include <coracle/net/udp.h>
#include <coracle/net/unix.h>
#include "tests/net/sim/hosts.h"
#include "tests/net/transport.h"

namespace coracle::net {
namespace {

int port_of_descriptor(int descriptor) {
  sockaddr_in name{};
  socklen_t bytes = sizeof(name);
  EXPECT_EQ(getsockname(descriptor, reinterpret_cast<sockaddr*>(&name), &bytes), 0);
  return ntohs(name.sin_port);
}

TEST(SocketDescriptors, AreThoseOfTheKernel) {
  in_loop([]() -> Task<> {
    const UdpSocket udp = UdpSocket::bind(Address::loopback(0));
    EXPECT_EQ(port_of_descriptor(udp.descriptor()), udp.local_address().port());

    const TcpListener both = TcpListener::listen_all({Address::loopback(0), Address::loopback(0)});
    const std::vector<int> listening = both.descriptors();
    EXPECT_EQ(listening.size(), 2U);
    for (std::size_t i = 0; i < listening.size(); ++i)
      EXPECT_EQ(port_of_descriptor(listening[i]), both.local_addresses()[i].port());

    const TcpStream tcp = co_await TcpStream::connect(both.local_address());
    EXPECT_EQ(port_of_descriptor(static_cast<const Stream&>(tcp).descriptor()),
              tcp.local_address().port());

    int ends[2];
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    close(ends[1]);
    EXPECT_EQ(UnixStream::from_descriptor(ends[0]).descriptor(), ends[0]);
  });
}

TEST(SocketDescriptors, OfAnEncryptedStreamIsThatOfItsConnection) {
  in_loop([]() -> Task<> {
    const StreamPair pair = co_await connected_pair(Transport::tls);
    const std::string port = std::to_string(port_of_descriptor(pair.client.descriptor()));
    EXPECT_EQ(pair.server.peer_name(), "127.0.0.1:" + port);
  });
}

TEST(SocketDescriptors, AreMinusOneInASimulation) {
  TwoHosts hosts;
  std::vector<int> descriptors;
  hosts.a.start([&descriptors]() -> Task<> {
    const TcpListener listener = TcpListener::listen(Address::loopback(0));
    const Stream stream = co_await TcpStream::connect(listener.local_address());
    descriptors = listener.descriptors();
    descriptors.push_back(stream.descriptor());
    descriptors.push_back(UdpSocket::bind(Address::loopback(0)).descriptor());
  });
  run_to_the_end(hosts.world);
  EXPECT_EQ(descriptors, std::vector<int>(3, -1));
}

}  // namespace
}  // namespace coracle::net
