// Our side in the tests of gRPC and HTTP/2 with other people's programs.
//
//   grpc_partner serve - [CERTIFICATE KEY]      prints `port=N`, and serves until SIGTERM
//   grpc_partner call ADDRESS [CERTIFICATE KEY] runs the interoperability cases
//   grpc_partner get URL [CERTIFICATE KEY]      prints the size of a page
#include <iostream>

#include <coracle/net/tls.h>
#include <coracle/runtime/run.h>
#include "tests/net/grpc/interop.h"

namespace {

using namespace coracle;

Task<> act(std::vector<std::string> words) {
  std::unique_ptr<net::Tls> tls;
  if (words.size() == 5)
    tls = std::make_unique<net::Tls>(
        net::TlsOptions{.certificate = words[3], .key = words[4], .authorities = words[3]});
  if (words.at(1) == "call") {
    net::GrpcChannel channel(words.at(2), {.encryption = tls.get()});
    std::cout << co_await net::run_interop_cases(channel);
  } else if (words[1] == "get") {
    const net::Http2 http2({.without_tls = true});
    net::HttpClient client({.encryption = tls.get(), .http2 = &http2});
    const net::HttpResponse response = co_await client.get(words.at(2));
    std::cout << response.body().size();
  } else {
    net::GrpcServer server;
    server.add(std::make_unique<net::InteropService>());
    net::TcpListener listener = net::TcpListener::listen(net::Address::loopback(0));
    std::cout << "port=" << listener.local_address().port() << std::endl;
    co_await server.serve(listener, {.drain = std::chrono::hours(1), .encryption = tls.get()});
  }
}

}  // namespace

int main(int count, char** given) { run(act({given, given + count})); }
