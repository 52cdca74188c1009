// Echoes everything it receives: echo_server HOST:PORT [--idle-timeout 10s]. Ctrl-C stops it.
#include <array>
#include <iostream>

#include <coracle/net/resolve.h>
#include <coracle/net/serve.h>
#include <coracle/runtime/flags.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/timeout.h>

using namespace coracle;

Task<> echo(net::TcpStream peer, Duration idle_timeout) {
  std::array<std::byte, 16 * 1024> buffer;
  while (const auto bytes = co_await with_timeout(idle_timeout, peer.read(buffer))) {
    co_await peer.write(std::span(buffer).first(bytes));
  }
}

Task<> serve_echo(std::string where, Duration idle_timeout) {
  const auto addresses = co_await net::resolve(where);
  auto listener = net::TcpListener::listen(addresses.front());
  log_info("listening address={}", listener.local_address().to_string());
  const auto handler = [=](net::TcpStream peer) { return echo(std::move(peer), idle_timeout); };
  co_await net::serve(listener, handler);
}

int main(int argc, char** argv) try {
  Flags flags("Echoes everything it receives. Ctrl-C stops it.");
  std::string where;
  Duration idle_timeout = std::chrono::seconds(10);
  flags.add("address", where, "HOST:PORT to listen on").required();
  flags.add("--idle-timeout", idle_timeout, "Closes idle connections after this time; 0: never");
  if (const auto exit_code = flags.parse(argc, argv)) return *exit_code;
  run(serve_echo(where, idle_timeout > Duration::zero() ? idle_timeout : Duration::max()));
} catch (const Error& error) {
  std::cerr << "echo_server: " << error.what() << '\n';
  return 1;
}
