// How clients reach the commands and queries of a server (docs/reference/service-api.md). Each
// function borrows its arguments as long as the server serves.
#pragma once

#include <string>

#include <coracle/raft/service/typed/definition.h>
#include <coracle/raft/service_server.h>

namespace coracle::raft::service_detail {

void add_rpc_methods(const Definition& service, ServiceServer& server);
void add_http_routes(const Definition& service, Duration key_lifetime, ServiceServer& server);
void add_event_streams(const Shape& event, ServiceServer& server);
// Adds the task and the metrics for migrations, if the service can have any.
void add_migrations(const Definition& service, ServiceServer& server);

struct Answered {
  SharedBytes reply{};
  WatchPosition position{};
  net::HeldBytes::Part room{};
  std::optional<Duration> age{};  // of a local read
};
// Carries out a query once `memory`, if there is any, has room for the reply. Without `checked`,
// the request is from the network: it is distrusted, and its caller needs a permission.
//   Throws     Refused; as Node::read_state(), or with `local` as Node::read_local_state().
[[nodiscard]] Task<Answered> answer_within(net::HeldBytes::Share* memory, const Definition& service,
                                           ServiceServer& server, const Method& method,
                                           std::span<const std::byte> request,
                                           const Caller* checked = nullptr,
                                           std::optional<ReadBounds> local = {});

// Turns the exceptions of all routes into responses.
void add_http_errors(net::HttpServer& api);

[[noreturn]] void throw_as_fault(const Refused& refused);

// Refuses requests for a Host that `setup` does not name. For plain HTTP on loopback.
void check_hosts(const ServerSetup& setup, net::HttpServer& server);
// The filters for web pages, before all others; and the headers for them, after all others.
void admit_pages(const ServerSetup& setup, ServiceServer& server);
void let_pages_read(const ServerSetup& setup, net::HttpServer& api);
// Returns    whether a browser asks what it may send. It sends no token with that question.
[[nodiscard]] bool is_preflight(const net::HttpRequest& request);

// Logs that the server's own certificate expires soon, or has expired.
//   Returns    never.
[[nodiscard]] Task<> warn_of_expiry(const net::Encryption& encryption);

// Returns    the routes in OpenAPI 3.1.
[[nodiscard]] std::string open_api_of(const Definition& service, std::uint64_t version,
                                      Duration key_lifetime);

}  // namespace coracle::raft::service_detail
