// The tokens and permissions of a replicated service, for gRPC on its API.
#include <coracle/raft/service_server.h>
#include "tests/net/grpc/grpc_world.h"

namespace coracle::net::with_service {
namespace {

struct Knock {};
CORACLE_FIELDS(Knock)

struct Door {
  std::string visitors;
  std::string apply(Knock, raft::Step& step) { return visitors += step.caller.to_string(); }
};
CORACLE_FIELDS(Door, visitors)

TEST(GrpcOfAService, HasItsTokensAndRules) {
  raft::Service<Door> door("door");
  GrpcWorld hosts;
  std::string visitors;
  door.command<Knock>("knock");
  door.accept_tokens([](const std::string& token) { return raft::TokenOwner{token}; });
  door.permit<Knock>(
      [](const raft::Caller& caller, Knock) { return caller.token_owner() == "ann"; });
  door.on_start([&](raft::ServerOf<Door>& server) {
    hosts.on_b.on_empty_call = [&](GrpcContext&) -> Task<> {
      visitors = co_await server.call(Knock());
    };
    GrpcServer::add_to(server.api()).add(hosts.on_b);
  });
  auto& host = hosts.world.add_host("door");
  const raft::ServerSetup setup{.id = 1,
                                .members = {{1, HostPort(sim::Network::address_of(host, 7000))}},
                                .api = sim::Network::address_of(host, 8000),
                                .data = "/data",
                                .insecure = true};
  host.options().log_sink = [](std::string_view) {};
  host.start([&] { return door.serve(setup); });
  hosts.world.run_for(2s);
  hosts.addresses = setup.api.value().to_string();
  hosts.run([](GrpcWorld::Client client) -> Task<> {
    GrpcCall ann;
    GrpcCall bob;
    ann.metadata.add("authorization", "Bearer ann");
    bob.metadata.add("authorization", "Bearer bob");
    co_await expect_outcome("UNAUTHENTICATED", client.EmptyCall(Empty()));
    co_await expect_outcome("PERMISSION_DENIED", client.EmptyCall(Empty(), bob));
    co_await client.EmptyCall(Empty(), ann);
  });
  EXPECT_EQ(visitors, "token:ann");
  host.end_all();
}

}  // namespace
}  // namespace coracle::net::with_service
