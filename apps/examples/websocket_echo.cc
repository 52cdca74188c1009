// Sends each WebSocket message back: websocket_echo HOST:PORT. Ctrl-C stops it.
#include <iostream>
#include <string>

#include <coracle/net/http.h>
#include <coracle/net/resolve.h>
#include <coracle/runtime/flags.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/run.h>

using namespace coracle;
using namespace std::chrono_literals;

Task<> echo(net::HttpRequest& /*request*/, net::WebSocket& socket) {
  while (const auto message = co_await socket.receive()) co_await socket.send(*message);
}

Task<> serve_echo(std::string where) {
  net::HttpServer server;
  // It has nothing to protect, so any page may connect.
  server.websocket("/{path...}", echo,
                   {.message_bytes_max = 16 << 20, .compresses = true, .origins = "*"});
  const auto addresses = co_await net::resolve(where);
  auto listener = net::TcpListener::listen(addresses.front());
  log_info("listening address={}", listener.local_address().to_string());
  co_await server.serve(listener, {.drain = 5s});
}

int main(int argc, char** argv) try {
  Flags flags("Sends each WebSocket message back. Ctrl-C stops it.");
  std::string where;
  flags.add("address", where, "HOST:PORT to listen on").required();
  if (const auto exit_code = flags.parse(argc, argv)) return *exit_code;
  run(serve_echo(where));
} catch (const Error& error) {
  std::cerr << "websocket_echo: " << error.what() << '\n';
  return 1;
}
