// An echo and a broadcast, as a user of Coracle would write them.
#include <iostream>

#include <coracle/net/http.h>
#include <coracle/runtime/run.h>

namespace {

using namespace coracle;

Task<> serve() {
  net::WebSocketGroup members;
  net::HttpServer server;
  server.websocket("/echo", [](net::HttpRequest&, net::WebSocket& socket) -> Task<> {
    while (const auto message = co_await socket.receive()) co_await socket.send(*message);
  });
  server.websocket("/broadcast", [&](net::HttpRequest&, net::WebSocket& socket) -> Task<> {
    members.add(socket);
    while (const auto message = co_await socket.receive())
      members.post(net::WebSocketBroadcast(*message));
  });
  net::TcpListener listener = net::TcpListener::listen(net::Address::loopback(0));
  std::cout << "port=" << listener.local_address().port() << std::endl;
  co_await server.serve(listener);
}

}  // namespace

int main() { run(serve()); }
