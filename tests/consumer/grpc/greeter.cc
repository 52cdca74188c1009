#include <greeter.coracle.h>

#include <iostream>

#include <coracle/runtime/combinators.h>
#include <coracle/runtime/run.h>

using namespace coracle;
using common::v1::Text;

struct Greeter : GreeterBase {
  Task<Text> Greet(net::GrpcContext&, const Text& name) override {
    Text greeting;
    greeting.set_text("hello, " + name.text());
    co_return greeting;
  }
};

Task<> greet() {
  net::GrpcServer server;
  server.add(std::make_unique<Greeter>());
  auto listener = net::TcpListener::listen(net::Address::loopback(0));
  net::GrpcChannel channel(listener.local_address().to_string());
  Text name;
  name.set_text("user");
  const auto first = co_await when_any(server.serve(listener), GreeterClient(channel).Greet(name));
  std::cout << std::get<1>(first.results)->text() << "\n";
}

int main() { run(greet()); }
