// The small page of http_coracle.cc, with HTTP/2.
#include <iostream>

#include <coracle/net/http2.h>
#include <coracle/runtime/run.h>

namespace {

using namespace coracle;

Task<> serve_hello() {
  const net::Http2 http2;
  net::HttpServer server({.http2 = &http2});
  server.get("/", [](net::HttpRequest&) { return "Hello, world!\n"; });
  net::TcpListener listener = net::TcpListener::listen(net::Address::loopback(0));
  std::cout << "port=" << listener.local_address().port() << std::endl;
  co_await server.serve(listener);
}

}  // namespace

int main() { run(serve_hello()); }
