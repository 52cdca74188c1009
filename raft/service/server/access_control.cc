#include <coracle/raft/service/server/access_control.h>

#include <algorithm>

#include <coracle/net/http/http_exchange.h>
#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/raft/rpc_transport.h>
#include <coracle/raft/service/observer/server_observer.h>
#include <coracle/raft/service/server/interfaces.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/task_local.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft::service_detail {
namespace {

// What every client needs. None of them shows or changes the state of the service.
constexpr std::array<std::string_view, 8> kOpenToAll = {
    "coracle.open_session", "coracle.close_session", "coracle.cluster", "coracle.await_leader",
    "coracle.members",      "coracle.read_barrier",  "coracle.status",  "GET /openapi.json"};

constexpr std::array<std::string_view, 3> kHealthChecks = {"GET /healthz", "GET /readyz",
                                                           "POST /grpc.health.v1.Health/Check"};

constexpr std::string_view kWatching = "events";
constexpr Duration kTokenCheckMax = std::chrono::seconds(10);
constexpr std::size_t kOwnerBytesMax = 1024;

struct Visitor {
  Caller caller;
  std::string peer{};
  bool is_member = false;   // it has the certificate of a server
  Caller before_service{};  // whom it serves while it acts as the service
};
const TaskLocal<Visitor> kVisitor;

bool is_above_rules() {
  return AccessControl::caller() == Caller::service() ||
         (kVisitor.get() != nullptr && kVisitor.get()->is_member);
}

// Rules that were written for an earlier release must also cover the later ways to add a server.
std::string_view permission_for(std::string_view method) {
  constexpr std::array<std::string_view, 4> kWaysToAdd = {
      "coracle.add_learner", "coracle.promote_learner", "coracle.replace_server",
      "coracle.find_server"};
  if (std::ranges::count(kWaysToAdd, method) > 0) return "coracle.add_server";
  if (method == "coracle.remove_directory") return "coracle.remove_server";
  return method == "coracle.watch" ? kWatching : method;
}

bool is_for_operators(const Definition& service, std::string_view method) {
  if (ServerObserver::has_method(method)) return service.find(method) == nullptr;
  return method.starts_with("coracle.") && permission_for(method) != kWatching &&
         std::ranges::count(kOpenToAll, method) == 0;
}

std::string peer_of_visitor() { return kVisitor.get() == nullptr ? "" : kVisitor.get()->peer; }

std::string_view member_name() { return RpcTransportOptions().member_name; }

std::string route_of(const net::HttpRequest& request) {
  return fmt::format("{} {}", request.method() == "HEAD" ? "GET" : request.method(),
                     request.route());
}

// Returns    nothing for another scheme. (RFC 6750, section 2.1)
std::optional<std::string> bearer_token_in(const net::HttpRequest& request) {
  const std::string_view header = request.header("Authorization").value_or("");
  const std::size_t end = header.find_first_of(" \t");
  if (!net::equals_ignoring_case(header.substr(0, end), "Bearer")) return std::nullopt;
  return std::string(header.substr(std::min(header.find_first_not_of(" \t", end), header.size())));
}

// Any message may contain the token, for example within the URL of another server.
std::string cause_without_token(const std::exception& thrown) {
  if (dynamic_cast<const LocalReadRefused*>(&thrown) != nullptr) return thrown.what();
  const auto* const error = dynamic_cast<const Error*>(&thrown);
  return error == nullptr
             ? "the function of accept_tokens() has thrown"
             : "the function of accept_tokens() has failed: " + error->code().message();
}

Task<std::optional<TokenOwner>> owner_of(const Definition& service, ServiceServer& server,
                                         std::string token) {
  if (token.empty()) co_return std::nullopt;
  const TaskLocalScope scope;
  AccessControl::set_caller(Caller::service());
  co_return co_await with_timeout(kTokenCheckMax, service.verify_token(server, token));
}

}  // namespace

AccessControl::AccessControl(const Definition& service, ServiceServer& server)
    : service_(service), server_(server) {
  server.metrics().add([this](net::MetricWriter& out) {
    for (const Denials& each : denials_) {
      out.counter("coracle_service_denied_total", "Calls that were refused because of their caller",
                  each.count, {{"reason", each.reason}});
    }
  });
}

// ---- Who calls ----

Caller AccessControl::caller() {
  if (const Visitor* const visitor = kVisitor.get()) return visitor->caller;
  const Fiber* const fiber = Loop::current().running_fiber();
  return fiber != nullptr && fiber->works_for_client() ? Caller() : Caller::service();
}

void AccessControl::set_caller(Caller caller) {
  kVisitor.set(
      {.caller = std::move(caller), .peer = peer_of_visitor(), .before_service = owner_of_keys()});
}

Caller AccessControl::owner_of_keys() {
  return caller() == Caller::service() && kVisitor.get() != nullptr ? kVisitor.get()->before_service
                                                                    : caller();
}

void AccessControl::guard_ports(const ServerSetup& setup) {
  has_tls_ = setup.encryption != nullptr;
  has_rules_ = service_.allows || service_.has_caller_rules();
  guards_operator_methods_ = has_tls_ && !service_.allows && service_.restricts_clients();
  server_.rpc().on_call(
      [this](const net::RpcPeer& peer, std::string_view method) { admit(peer, method); });
  server_.api().on_request([this](net::HttpRequest& request) { return admit(request); });
}

// To set a task-local value takes three allocations. The calls of a connection come in batches, so
// a call that has no other values shares those of the call before it, if they fit.
void AccessControl::set_visitor(const net::RpcPeer& peer) {
  Caller caller = has_tls_ ? Caller::with_certificate(peer.subject()) : Caller::anonymous();
  const bool is_member = has_rules_ && peer.proves_name(member_name());
  local_detail::Values& values = local_detail::running_values();
  const bool can_share = values == nullptr;
  if (can_share && last_values_ != nullptr) {
    values = last_values_;
    const Visitor& last = *kVisitor.get();
    if (last.peer == peer.name() && last.caller == caller && last.is_member == is_member) return;
  }
  kVisitor.set({.caller = std::move(caller), .peer = peer.name(), .is_member = is_member});
  if (can_share) last_values_ = values;
}

void AccessControl::admit(const net::RpcPeer& peer, std::string_view method) try {
  set_visitor(peer);
  if (guards_operator_methods_ && !is_above_rules() && is_for_operators(service_, method)) {
    forbid(method, "call " + std::string(method) +
                       ", which needs the certificate of a server, or a rule in authorize()");
  }
  if (!service_.allows) return;  // most services need not look up a permission
  if (method == "coracle.replace_server") authorize("coracle.remove_server");
  authorize(permission_for(method));
} catch (const Forbidden& refused) {
  throw_as_fault(refused);
}

// A token wins over a certificate, which may be that of a proxy.
Task<std::optional<net::HttpResponse>> AccessControl::admit(net::HttpRequest& request) {
  const bool is_member = has_rules_ && request.proves_name(member_name());
  const std::string subject = request.peer_subject();
  const bool has_certificate =
      has_tls_ && (!service_.verify_token || is_member || !subject.empty());
  kVisitor.set({.caller = has_certificate ? Caller::with_certificate(subject) : Caller::anonymous(),
                .peer = request.peer_name(),
                .is_member = is_member});
  std::optional<net::HttpResponse> refusal;
  if (!has_rules_ || std::ranges::count(kHealthChecks, route_of(request)) > 0) co_return refusal;
  const bool is_open =
      request.route().empty() ? is_preflight(request) : open_routes_.contains(route_of(request));
  if (service_.verify_token) {
    if (const std::optional<std::string> token = bearer_token_in(request)) {
      refusal = co_await admit_token(request, *token);
    } else if (!has_certificate && !is_open) {
      refusal = demand_token(no_token, request, "send the header `Authorization: Bearer TOKEN`");
    }
  }
  try {
    if (refusal || is_open || request.route().empty()) co_return refusal;
    const std::string method = method_of(request);
    authorize(method);
    // Whoever may call the query `orders` must not get the service's own `DELETE /orders` with it.
    if (has_own_route(request) && method != route_of(request)) authorize(route_of(request));
  } catch (const Forbidden& refused) {
    refusal = net::json_error(refused.status(), refused.code(), refused.message());
  }
  co_return refusal;
}

Task<std::optional<net::HttpResponse>> AccessControl::admit_token(net::HttpRequest& request,
                                                                  std::string token) {
  std::optional<TokenOwner> owner;
  try {
    owner = co_await owner_of(service_, server_, std::move(token));
  } catch (const Refused& refused) {
    report(refused.status() < 500 ? invalid_token : unverified_token, method_of(request),
           refused.code());
    throw;
  } catch (const std::exception& thrown) {
    report(unverified_token, method_of(request), cause_without_token(thrown));
    co_return net::json_error(503, "unverified_token", "the token cannot be verified now")
        .set_header("Retry-After", "1");
  }
  if (!owner) co_return demand_token(invalid_token, request, "the token is not valid");
  if (owner->name.empty() || owner->name.size() > kOwnerBytesMax)
    co_return demand_token(invalid_token, request, "its owner needs a name of 1 to 1,024 bytes");
  const WallTime date = wall_time_now();
  if (owner->expires <= date)
    co_return demand_token(invalid_token, request, "the token has expired");
  if (owner->expires != WallTime::max())
    net::HttpExchange::of(request).expire_at(deadline_after(now(), owner->expires - date));
  set_caller(Caller::with_token(owner->name));
  co_return std::nullopt;
}

std::string AccessControl::method_of(const net::HttpRequest& request) const {
  const std::string_view name = request.route().substr(request.route().empty() ? 0 : 1);
  return name == kWatching || service_.find(name) != nullptr ? std::string(name)
                                                             : route_of(request);
}

bool AccessControl::has_own_route(net::HttpRequest& request) const {
  const std::string_view route = net::HttpExchange::of(request).registered_route();
  const bool is_get = route.starts_with("GET ");
  const std::string_view name = request.route().substr(1);
  const Method* const method = service_.find(name);
  if (is_get && name == kWatching && service_.event != nullptr) return false;
  if (method == nullptr || method->kind == Method::Kind::timer) return true;
  return !route.starts_with("POST ") && !(is_get && method->kind == Method::Kind::query);
}

// ---- What they may do ----

void AccessControl::authorize(std::string_view method) {
  if (!service_.allows || is_above_rules() || std::ranges::count(kOpenToAll, method) > 0) return;
  const Caller client = caller();
  if (client != Caller::anonymous() && !service_.allows(client.to_string(), method))
    forbid(method, "call " + std::string(method));
}

bool AccessControl::passes(std::string_view method, const std::function<bool()>& rule) try {
  return is_above_rules() || rule();
} catch (const Refused& refused) {
  report(forbidden, method, refused.what());
  throw;
}

Caller AccessControl::check(const Method& method, const void* request) {
  Caller client = caller();
  if (method.is_internal && client != Caller::service())
    forbid(method.name, "call " + method.name + ", which is for the service's own tasks");
  if (method.permits && !passes(method.name, [&] { return is_permitted(method, client, request); }))
    forbid(method.name, "call " + method.name + " with this request");
  return client;
}

Caller AccessControl::check_packed(const Method& method, std::span<const std::byte> request) {
  return check(method, method.permits ? checked_request(request, method).get() : nullptr);
}

Caller AccessControl::check_watch(std::string_view prefix) {
  Caller client = caller();
  if (service_.lacks_watch_rule() && !is_above_rules())
    forbid(kWatching, "watch: a query has permit(), so the service needs permit_watch(), too");
  if (!passes(kWatching, [&] { return service_.may_watch(client, prefix); }))
    forbid(kWatching, "watch the prefix " + quote(prefix, 100));
  return client;
}

// ---- Refusing ----

void AccessControl::forbid(std::string_view method, const std::string& action) {
  report(forbidden, method, "may not " + action);
  throw Forbidden(caller().to_string() + " may not " + action);
}

net::HttpResponse AccessControl::demand_token(Reason reason, const net::HttpRequest& request,
                                              std::string_view why) {
  report(reason, method_of(request), why);
  return net::json_error(401, denials_.at(reason).reason, why)
      .set_header("WWW-Authenticate",
                  reason == no_token ? "Bearer" : "Bearer error=\"invalid_token\"");
}

// Each reason has its own throttle, so that strangers without a token cannot hide the others.
void AccessControl::report(Reason reason, std::string_view method, std::string_view why) {
  Denials& denials = denials_.at(reason);
  ++denials.count;
  if (const std::uint64_t count = denials.logged.count()) {
    log_warn("event=call_denied reason={} caller={} peer={} method={} note={} count={}",
             denials.reason, quote(caller().to_string()), quote(peer_of_visitor()), quote(method),
             quote(why), count);
  }
}

}  // namespace coracle::raft::service_detail
