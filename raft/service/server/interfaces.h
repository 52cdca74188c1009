// How clients reach the commands and queries of a server (docs/reference/service-api.md). Each
// function borrows its arguments as long as the server serves.
#pragma once

#include <string>

#include <coracle/raft/service/definition.h>
#include <coracle/raft/service_server.h>

namespace coracle::service_detail {

void add_rpc_methods(const Definition& service, raft::ServiceServer& server);
void add_http_routes(const Definition& service, Duration key_lifetime, raft::ServiceServer& server);
void add_event_streams(const Shape& event, raft::ServiceServer& server);

struct Answered {
  raft::SharedBytes reply{};
  raft::WatchPosition position{};
  net::HeldBytes::Part room{};
};
enum class Asker : bool { client, service };  // only the request of a client is distrusted
// Carries out a query once `memory`, if there is any, has room for the reply.
//   Throws     Refused; as Node::read_state().
[[nodiscard]] Task<Answered> answer_within(net::HeldBytes::Share* memory, const Definition& service,
                                           raft::ServiceServer& server, const Method& method,
                                           std::span<const std::byte> request,
                                           Asker asker = Asker::client);

// Turns the exceptions of all routes into responses.
void add_http_errors(net::HttpServer& api);

// Refuses the calls and requests of those who may not make them.
void add_access_control(const Definition& service, const raft::ServerSetup& setup,
                        raft::ServiceServer& server);

// Returns    the routes in OpenAPI 3.1.
[[nodiscard]] std::string open_api_of(const Definition& service, std::uint64_t version,
                                      Duration key_lifetime);

}  // namespace coracle::service_detail
