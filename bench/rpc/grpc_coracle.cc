// The server of grpc/server.cc, with Coracle's gRPC.
#include <rpc/grpc/echo.coracle.h>

#include <iostream>

#include <coracle/runtime/run.h>

namespace {

using namespace coracle;
using bench::rpc::Message;

struct Echo : bench::rpc::EchoBase {
  Task<Message> Call(net::GrpcContext&, const Message& request) override { co_return request; }
};

Task<> serve_echo() {
  Echo echo;
  net::GrpcServer server;
  server.add(echo);
  net::TcpListener listener = net::TcpListener::listen(net::Address::loopback(0));
  std::cout << "port=" << listener.local_address().port() << std::endl;
  co_await server.serve(listener);
}

}  // namespace

int main() { run(serve_echo()); }
