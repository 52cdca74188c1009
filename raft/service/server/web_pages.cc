// Which web pages may use the API: none by DNS rebinding, and those of named origins (CORS).
#include <algorithm>
#include <cctype>

#include <coracle/net/http/http_exchange.h>
#include <coracle/net/websocket/handshake.h>
#include <coracle/raft/service/server/interfaces.h>
#include <coracle/runtime/quote.h>

namespace coracle::raft::service_detail {
namespace {

std::string host_name_in(std::string_view host) {
  std::string name(host.substr(0, host.find(':')));
  for (char& letter : name)
    letter = static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
  if (name.ends_with('.')) name.pop_back();
  return name;
}

// No browser can make one, and gRPC's clients often name a service instead of a host. A method that
// does not exist runs nothing, and its caller should hear that.
bool is_grpc_call(const net::HttpRequest& request) {
  return request.version() == "2" && request.method() == "POST" &&
         request.header("Content-Type").value_or("").starts_with("application/grpc") &&
         (net::HttpExchange::of(request).has_grpc_route() || request.route().empty());
}

bool has_named_origin(const ServerSetup& setup, const net::HttpRequest& request) {
  const std::optional<std::string_view> origin = request.header("Origin");
  return origin && std::ranges::any_of(setup.api_origins, [&](const std::string& named) {
           return net::is_same_origin(named, *origin);
         });
}

net::HttpResponse answer_preflight(const net::HttpRequest& request) {
  net::HttpResponse response(204);
  response.set_header("Access-Control-Allow-Methods",
                      request.header("Access-Control-Request-Method").value_or(""));
  if (const auto headers = request.header("Access-Control-Request-Headers"))
    response.set_header("Access-Control-Allow-Headers", *headers);
  response.set_header("Access-Control-Max-Age", "600");
  return response;
}

}  // namespace

// A web page can have its own name point to this machine (DNS rebinding). Its requests then reach a
// loopback address, but still name that host.
void check_hosts(const ServerSetup& setup, net::HttpServer& server) {
  server.on_request([&setup](net::HttpRequest& request) -> std::optional<net::HttpResponse> {
    if (is_grpc_call(request)) return std::nullopt;
    const std::string name = host_name_in(request.header("Host").value_or(""));
    const bool is_local = name.empty() || name == "localhost" || name.ends_with(".localhost");
    const bool is_address = name.starts_with('[') || net::Address::parse_host(name, 0);
    if (is_local || is_address || std::ranges::count(setup.api_hosts, name, host_name_in) > 0)
      return std::nullopt;
    return net::json_error(
        403, "unknown_host",
        "if a proxy sends this Host, start the server with --api-host " + quote(name, 255));
  });
}

bool is_preflight(const net::HttpRequest& request) {
  return request.method() == "OPTIONS" && request.header("Access-Control-Request-Method");
}

void admit_pages(const ServerSetup& setup, ServiceServer& server) {
  if (setup.api_origins.empty()) return;
  const auto list = std::make_shared<std::string>();  // the filter keeps it alive
  for (const std::string& origin : setup.api_origins) list->append(origin).append(",");
  server.websocket_options().origins = *list;
  server.api().on_request(
      [&setup, list](net::HttpRequest& request) -> std::optional<net::HttpResponse> {
        if (is_preflight(request) && request.route().empty() && has_named_origin(setup, request))
          return answer_preflight(request);
        return std::nullopt;
      });
}

void let_pages_read(const ServerSetup& setup, net::HttpServer& api) {
  if (setup.api_origins.empty()) return;
  api.on_response([&setup](const net::HttpRequest& request, net::HttpResponse& response) {
    response.add_header("Vary", "Origin");
    if (!has_named_origin(setup, request) || response.header("Access-Control-Allow-Origin")) return;
    response.set_header("Access-Control-Allow-Origin", request.header("Origin").value_or(""));
    response.set_header("Access-Control-Allow-Credentials", "true");
    // A browser ignores `*` if the request has a cookie or a certificate.
    response.add_header(
        "Access-Control-Expose-Headers",
        "Watch-Position, Retry-After, WWW-Authenticate, Write-Position, Read-Age, Outcome, *");
  });
}

}  // namespace coracle::raft::service_detail
