// An echo server with an idle timeout. Ctrl-C shuts it down cleanly.
#include <coracle/net/serve.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/timeout.h>

#include <array>

namespace net = coracle::net;
using coracle::Task, coracle::run, coracle::with_timeout;
using namespace std::chrono_literals;

Task<> echo(net::TcpStream peer) {
  std::array<std::byte, 16 * 1024> buffer;
  while (const auto bytes = co_await with_timeout(10s, peer.read(buffer))) {
    co_await peer.write(std::span(buffer).first(bytes));
  }
}

Task<> serve_echo(net::Address address) {
  auto listener = net::TcpListener::listen(address);
  co_await net::serve(listener, echo);
}

int main() { run(serve_echo(net::Address::loopback(7000))); }
