// How clients reach the commands and queries of a server (docs/reference/service-api.md). Each
// function borrows its arguments as long as the server serves.
#pragma once

#include <string>

#include <coracle/raft/service/definition.h>
#include <coracle/raft/service_server.h>

namespace coracle::service_detail {

void add_rpc_methods(const Definition& service, raft::ServiceServer& server);
void add_http_routes(const Definition& service, Duration key_lifetime, raft::ServiceServer& server);

// Turns the exceptions of all routes into responses.
void add_http_errors(net::HttpServer& api);

// Refuses the calls and requests of those who may not make them.
void add_access_control(const Definition& service, const raft::ServerSetup& setup,
                        raft::ServiceServer& server);

// Returns    the routes in OpenAPI 3.1.
[[nodiscard]] std::string open_api_of(const Definition& service, std::uint64_t version,
                                      Duration key_lifetime);

}  // namespace coracle::service_detail
