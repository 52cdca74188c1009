// Who may call what.
#include <algorithm>
#include <array>
#include <cctype>

#include <coracle/raft/rpc_transport.h>
#include <coracle/raft/service/server/interfaces.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>

namespace coracle::service_detail {
namespace {

// What every client needs. None of them shows or changes the state of the service.
constexpr std::array<std::string_view, 11> kOpenToAll = {"coracle.open_session",
                                                         "coracle.close_session",
                                                         "coracle.cluster",
                                                         "coracle.await_leader",
                                                         "coracle.members",
                                                         "coracle.read_barrier",
                                                         "coracle.status",
                                                         "/grpc.health.v1.Health/Check",
                                                         "/healthz",
                                                         "/readyz",
                                                         "/openapi.json"};

// Returns    why not; empty if it may.
std::string objection_to(const Definition& service, const std::string& client,
                         std::string_view method, std::string_view verb = {}) {
  if (method == "coracle.watch" || method == "/events") method = "events";
  if (method.starts_with('/') && service.find(method.substr(1)) != nullptr) method.remove_prefix(1);
  if (std::ranges::count(kOpenToAll, method) > 0) return {};
  const std::string asked = method.starts_with('/')
                                ? fmt::format("{} {}", verb == "HEAD" ? "GET" : verb, method)
                                : std::string(method);
  return service.allows(client, asked) ? "" : client + " may not call " + asked;
}

void check_certificates(const Definition& service, raft::ServiceServer& server) {
  const std::string member(raft::RpcTransportOptions().member_name);
  server.rpc().on_call([&service, member](const net::RpcPeer& caller, std::string_view method) {
    if (caller.proves_name(member)) return;
    const std::string why = objection_to(service, caller.subject(), method);
    if (!why.empty()) throw net::RpcError(kForbidden, why);
  });
  server.api().on_request(
      [&service, member](net::HttpRequest& request) -> std::optional<net::HttpResponse> {
        if (request.route().empty() || request.proves_name(member)) return std::nullopt;
        const std::string why =
            objection_to(service, request.peer_subject(), request.route(), request.method());
        if (why.empty()) return std::nullopt;
        return net::json_error(403, kForbidden, why);
      });
}

std::string host_name_in(std::string_view host) {
  std::string name(host.substr(0, host.find(':')));
  for (char& letter : name)
    letter = static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
  if (name.ends_with('.')) name.pop_back();
  return name;
}

// A web page can have its own name point to this machine (DNS rebinding). Its requests then reach a
// loopback address, but still name that host.
void check_hosts(const raft::ServerSetup& setup, net::HttpServer& api) {
  api.on_request([&setup](net::HttpRequest& request) -> std::optional<net::HttpResponse> {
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

}  // namespace

void add_access_control(const Definition& service, const raft::ServerSetup& setup,
                        raft::ServiceServer& server) {
  if (setup.encryption != nullptr) {
    if (service.allows) check_certificates(service, server);
    return;
  }
  if (!setup.insecure) check_hosts(setup, server.api());
  if (service.allows)
    log_warn("event=no_authorization note=\"without --tls, every client may call everything\"");
}

}  // namespace coracle::service_detail
