// A service for service_manager_test.py. It answers one client with `hello`, and ends.
//
//   managed_partner tcp ADDRESS | unix PATH | udp ADDRESS | connection NAME
#include <array>
#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include <coracle/net/service_manager.h>
#include <coracle/net/tcp.h>
#include <coracle/net/udp.h>
#include <coracle/net/unix.h>
#include <coracle/runtime/run.h>

namespace {

using namespace coracle;

constexpr std::string_view kHello = "hello";

// Its socket must come back after a stop.
Task<> greet(net::Listener& listener) {
  listener.stop_listening();
  net::notify_service_manager("READY=1");
  net::Stream client = co_await listener.accept();
  co_await client.write(kHello);
}

Task<> answer(std::string kind, std::string where) {
  if (kind == "tcp") {
    net::TcpListener listener = net::TcpListener::listen(net::Address::from(where));
    co_await greet(listener);
  } else if (kind == "unix") {
    net::UnixListener listener = net::UnixListener::listen(where);
    co_await greet(listener);
  } else if (kind == "udp") {
    net::UdpSocket socket = net::UdpSocket::bind(net::Address::from(where));
    std::array<std::byte, 100> buffer;
    const net::ReceivedDatagram got = co_await socket.receive(buffer);
    co_await socket.send(std::as_bytes(std::span(kHello)), got.from);
  } else {
    for (const net::PassedSocket& passed : net::passed_sockets()) {
      if (passed.name != where) continue;
      net::UnixStream client = net::UnixStream::from_descriptor(passed.descriptor);
      co_await client.write(kHello);
    }
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  run(answer(argv[1], argv[2]));
}
