// A gRPC client on host a, and servers on b and c.
#pragma once

#include <coracle/runtime/combinators.h>
#include "tests/net/grpc/interop.h"
#include "tests/net/sim/hosts.h"

namespace coracle::net {

struct GrpcWorld : TwoHosts {
  using Client = proto::TestServiceClient;

  struct Service : InteropService {
    Task<Empty> EmptyCall(GrpcContext& call, const Empty& request) override {
      ++calls;
      if (on_empty_call) co_await on_empty_call(call);
      co_return request;
    }
    Task<> FullDuplexCall(GrpcContext& call, GrpcReader<proto::StreamRequest> requests,
                          GrpcWriter<proto::Piece> replies) override {
      latest_call = &call;
      return on_duplex ? on_duplex(requests, replies)
                       : InteropService::FullDuplexCall(call, requests, replies);
    }
    std::function<Task<>(GrpcContext&)> on_empty_call;
    std::function<Task<>(GrpcReader<proto::StreamRequest>, GrpcWriter<proto::Piece>)> on_duplex;
    int calls = 0;
    GrpcContext* latest_call = nullptr;  // of on_duplex
  };

  using TwoHosts::TwoHosts;
  ~GrpcWorld() {
    for (Host* host : {&a, &b, &c}) host->end_all();
  }

  Task<> serve(Service* service, Address address) {
    GrpcServer server(server_options);
    server.add(*service);
    server.on_finish(
        [this](GrpcContext&, GrpcCode status) { finished.append(to_string(status)).append(" "); });
    if (prepare) prepare(server);
    TcpListener listener = TcpListener::listen(address);
    co_await server.serve(listener, {.drain = 1h});
  }

  void run(const std::function<Task<>(Client, GrpcChannel&)>& program) {
    b.options().log_sink = [this](std::string_view line) { logged += line; };
    b.start(&GrpcWorld::serve, this, &on_b, at_b);
    c.start(&GrpcWorld::serve, this, &on_c, at_c);
    a.start([&]() -> Task<> {
      GrpcChannel channel(addresses, channel_options);
      co_await program(Client(channel), channel);
      co_await sleep_for(1s);
    });
    EXPECT_TRUE(world.run_until([this] { return !a.running(); }, 24h));
    for (const Host* host : {&a, &b, &c}) expect_no_failure(*host);
  }
  void run(const std::function<Task<>(Client)>& program) {
    run([&](Client client, GrpcChannel&) { return program(client); });
  }
  void use_both() { addresses += ", dns:///" + at_c.to_string(); }
  void at(Duration time, std::function<void()> action) {
    world.at(TimePoint(time), std::move(action));
  }

  Host& c = world.add_host("c");
  const Address at_c = sim::Network::address_of(c, 7000);
  std::string addresses = at_b.to_string();
  Service on_b;
  Service on_c;
  GrpcServerOptions server_options;
  GrpcChannelOptions channel_options;
  std::function<void(GrpcServer&)> prepare;
  std::string finished;
  std::string logged;
};

template <class T>
Task<> expect_outcome(std::string beginning, Task<T> call) {
  const std::string outcome = co_await outcome_of(std::move(call));
  EXPECT_TRUE(outcome.starts_with(beginning)) << outcome << "\ninstead of " << beginning;
}

inline auto taking(Duration time) {
  return [time](GrpcContext&) -> Task<> { co_await sleep_for(time); };
}

}  // namespace coracle::net
