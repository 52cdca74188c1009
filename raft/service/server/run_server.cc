#include <coracle/raft/service/server/run_server.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include <coracle/net/service_manager.h>
#include <coracle/net/tcp.h>
#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/disk_storage.h>
#include <coracle/raft/must_not_run.h>
#include <coracle/raft/node.h>
#include <coracle/raft/node/internals.h>
#include <coracle/raft/rpc_transport.h>
#include <coracle/raft/service/ask/server_status.h>
#include <coracle/raft/service/flags/members_flag.h>
#include <coracle/raft/service/observer/data_window.h>
#include <coracle/raft/service/observer/server_observer.h>
#include <coracle/raft/service/server/access_control.h>
#include <coracle/raft/service/server/call_guard.h>
#include <coracle/raft/service/server/interfaces.h>
#include <coracle/raft/service/server/own_address.h>
#include <coracle/raft/service/server/status_pages.h>
#include <coracle/raft/transport/breakable_transport.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft::service_detail {

using runtime_detail::ScopeGuard;

namespace {

Addresses member_addresses(const ServerSetup& setup) {
  Addresses members;
  for (const auto& [id, address] : setup.members) members[id] = address.to_string();
  return members;
}

std::vector<net::Address> port_addresses(const std::optional<net::Address>& first,
                                         std::vector<net::Address> extra) {
  if (!first) return {};
  extra.insert(extra.begin(), *first);
  return extra;
}

std::vector<net::Address> addresses_of_all_ports(const ServerSetup& setup) {
  std::vector<net::Address> all = port_addresses(setup.listen, setup.extra_listen);
  for (const net::Address& each : port_addresses(setup.http, setup.extra_http)) all.push_back(each);
  for (const net::Address& each : port_addresses(setup.api, setup.extra_api)) all.push_back(each);
  return all;
}

// Such a server is reached from outside only through a proxy, or by a web page.
bool is_only_on_loopback(const ServerSetup& setup) {
  return std::ranges::all_of(addresses_of_all_ports(setup), &net::Address::is_loopback);
}

// Debian and Ubuntu map a machine's own name to 127.0.1.1. This and the next mistake are only
// warnings, because a cluster on one machine works with them.
void warn_of_loopback(const ServerSetup& setup) {
  const auto is_local = [](const auto& member) { return names_loopback(member.second); };
  if (!setup.listen->is_loopback() || std::ranges::all_of(setup.members, is_local)) return;
  log_warn(
      "node={} event=listens_on_loopback host={} address={} advice=\"other machines cannot reach "
      "this server: correct its host in --members or /etc/hosts, or add --listen 0.0.0.0:{}\"",
      setup.id, quote(setup.members.at(setup.id).host()), setup.listen->to_string(),
      setup.listen->port());
}

void warn_of_wildcards(const ServerSetup& setup) {
  for (const auto& [id, place] : setup.members) {
    if (!names_wildcard(place)) continue;
    log_warn(
        "node={} event=wildcard_member_address member={} address={} advice=\"whoever connects to "
        "this address reaches their own machine: it belongs in --listen, and --members needs an "
        "address that servers and clients can reach\"",
        setup.id, id, place.to_string());
  }
}

net::TcpListener listen_for_rpc(const ServerSetup& setup) {
  auto listener = net::TcpListener::listen_all(port_addresses(setup.listen, setup.extra_listen));
  for (const net::Address& address : listener.local_addresses())
    log_info("node={} event=listens address={}", setup.id, address.to_string());
  return listener;
}

// The operator may count on going back.
void check_keeps_release(const Node& node, const Options& options) {
  const Configurations& known = NodeInternals::of(node).configurations();
  if (known.empty() && !known.is_restored()) return;  // a new server has no data to go back with
  const Status status = node.status();
  if (options.keep_behaviour > 0 && status.release.behaviour > options.keep_behaviour) {
    log_warn(
        "node={} event=keeps_no_behaviour behaviour={} note=\"--keep-behaviour {} comes too late: "
        "the upgrade is finalized, and earlier binaries refuse the data\"",
        status.id, status.release.behaviour, options.keep_behaviour);
  }
  if (status.release.number <= options.keep_release) return;
  log_warn(
      "node={} event=keeps_no_release release={} note=\"--keep-release {} comes too late: the "
      "upgrade is finalized, and earlier binaries refuse the data\"",
      status.id, status.release.number, options.keep_release);
}

// Whoever reaches a server without encryption can read and change everything.
void check_is_safe(const ServerSetup& setup, const net::Address& address) {
  if (!is_exposed(setup, address)) return;
  if (!setup.insecure) {
    throw MustNotRun(setup.data, "anyone who reaches " + address.to_string() +
                                     named(" could read its data: add --tls (see `coracle "
                                           "certificates --help`), or --insecure if nobody else "
                                           "can"));
  }
  log_warn("event=insecure address={} note=\"anyone who reaches it can read the data\"",
           address.to_string());
}

// Without certificates, anybody can pose as a member, and so read and change everything.
void check_can_enforce_rules(const Definition& service, const ServerSetup& setup) {
  if (setup.encryption != nullptr || setup.insecure || !service.needs_certificates()) return;
  throw MustNotRun(setup.data,
                   named("the service has rules for its callers, which any process on this "
                         "machine could bypass over RPC: add --tls (see `coracle "
                         "certificates --help`), or --insecure for development"));
}

// The other descriptors are for members, probes, the operator and the disk.
std::size_t api_connections_max(const ServerSetup& setup) {
  const std::uint64_t given = setup.connections_max > 0 ? setup.connections_max : SIZE_MAX;
  const std::optional<runtime_detail::ProcessUsage> usage =
      Loop::current().back_end().process_usage();
  if (!usage || usage->descriptors_max == 0) return given;
  const std::uint64_t all = usage->descriptors_max;
  return std::min(given, all - std::min(all / 2, std::max<std::uint64_t>(all / 8, 256)));
}

// JSON is longer than MessagePack: an escaped letter takes up to six bytes.
net::HttpServerOptions api_options(const Definition& service, const ServerSetup& setup) {
  constexpr std::size_t kPassingMax = 256;
  net::HttpServerOptions api{.held_bytes_max = setup.memory_budget};
  api.body_bytes_max =
      std::max(api.body_bytes_max, 6 * setup.options.replication.command_bytes_max);
  const std::size_t connections = api_connections_max(setup);
  api.lasting_connections_max = connections - std::min(connections / 8, kPassingMax);
  for (const auto& change : service.configure_api) change(api);
  return api;
}

RpcTransportOptions transport_options(const Definition& service, const ServerSetup& setup) {
  RpcTransportOptions wire{.encryption = setup.encryption};
  if (setup.connections_max > 0) wire.connections_max = setup.connections_max;
  net::RpcServerOptions& rpc = wire.server;
  rpc.unread_bytes_max = rpc.partial_bytes_max = rpc.running_bytes_max = setup.memory_budget;
  for (const auto& change : service.configure_rpc) change(rpc);
  return wire;
}

// Requests in progress need the node and the tasks of the service, so those stop after the API.
Task<> serve_api(net::HttpServer& api, net::TcpListener listener, net::ServeOptions options,
                 coracle::Event& stopping, TaskGroup& all) {
  co_await when_any(api.serve(listener, options), stopping.wait());
  all.cancel();
}

Task<> set_when_canceled(coracle::Event& stopping) {
  const ScopeGuard at_end([&stopping] { stopping.set(); });
  co_await stopping.wait();
}

// Runs the node, the two ports for HTTP, and the tasks of the service.
Task<> serve_all(const Definition& service, const ServerSetup& setup, ServiceServer& server,
                 ServerObserver& observer, const ServerHooks& hooks, std::size_t connections_max,
                 RpcTransport* follows_name, coracle::Event& stopping) {
  std::optional<net::TcpListener> http;
  std::optional<StatusPages> pages;
  net::ServeOptions options{.drain = std::chrono::seconds(1),
                            .encryption = setup.http_encryption,
                            .connections_max = connections_max};
  co_await task_group([&](TaskGroup& group) -> Task<> {
    std::optional<net::TcpListener> api;
    ServerSetup bound = setup;
    if (setup.api) {
      api = net::TcpListener::listen_all(port_addresses(setup.api, setup.extra_api));
      const std::vector<net::Address> addresses = api->local_addresses();
      bound.api = addresses.front();
      bound.extra_api.assign(addresses.begin() + 1, addresses.end());
    }
    server.start(group, std::move(bound));
    group.spawn("observer", &ServerObserver::run, &observer, std::ref(server.node()));
    add_http_errors(server.api());  // after those of the service, which so come first
    let_pages_read(setup, server.api());
    if (setup.encryption != nullptr)
      group.spawn("certificate", warn_of_expiry, std::cref(*setup.encryption));
    if (setup.http) {
      http = net::TcpListener::listen_all(port_addresses(setup.http, setup.extra_http));
      for (const net::Address& address : http->local_addresses())
        log_info("node={} event=serves_pages address={}", setup.id, address.to_string());
      pages.emplace(server.node(), server.metrics(),
                    StatusPagesSetup{setup.members, setup.encryption, setup.http_encryption});
      if (setup.http_encryption == nullptr && is_only_on_loopback(setup))
        check_hosts(setup, pages->server());
      group.spawn("http", &StatusPages::serve, &*pages, std::ref(*http), options);
    }
    if (api) {
      for (const net::Address& address : api->local_addresses())
        log_info("node={} event=serves_api address={}", setup.id, address.to_string());
      options.encryption = setup.encryption;
      if (setup.encryption != nullptr && service.verify_token)
        options.encryption = &setup.encryption->with_optional_certificates();
      options.drain = kApiDrain;
      options.connections_max = api_connections_max(setup);
      group.spawn("api", serve_api, std::ref(server.api()), *std::move(api), options,
                  std::ref(stopping), std::ref(group));
    }
    if (follows_name != nullptr)
      group.spawn("own_name", follow_own_name, std::cref(setup), std::ref(*follows_name));
    if (setup.auto_join) {
      group.spawn("auto_join", raft::auto_join, std::ref(server.node()), member_addresses(setup),
                  *setup.auto_join, setup.encryption);
    }
    // It does not wait for a leader: the other servers may be started only after this one.
    net::notify_service_manager("READY=1");
    Task<> running = hooks.run_node ? hooks.run_node(server.node()) : server.node().run();
    co_await std::move(running);
  });
}

void hang_up_at_death(LastWords& last_words, const ServerSetup& setup) {
  std::vector<std::uint16_t> ports;
  for (const net::Address& address : addresses_of_all_ports(setup)) ports.push_back(address.port());
  std::vector<int> shared;
  for (const net::PassedSocket& socket : net::passed_sockets()) shared.push_back(socket.descriptor);
  last_words.hang_up_at_death(std::move(ports), shared);
}

EventSink to_both(EventSink one, const EventSink& other) {
  if (!other) return one;
  return [one = std::move(one), &other](const Event& event) {
    one(event);
    other(event);
  };
}

std::shared_ptr<ServiceServer> server_around(const Definition& service, const ServerSetup& setup,
                                             Node& node, StateMachine& machine,
                                             net::RpcServer& rpc) {
  const net::HttpServerOptions api = api_options(service, setup);
  auto server = service.make_server != nullptr
                    ? service.make_server(service, node, machine, rpc, api)
                    : std::make_shared<ServiceServer>(service, node, machine, rpc, api);
  if (setup.encryption == nullptr && is_only_on_loopback(setup)) check_hosts(setup, server->api());
  admit_pages(setup, *server);
  server->access().guard_ports(setup);
  add_rpc_methods(service, *server);
  add_http_routes(service, setup.key_lifetime.value_or(service.key_lifetime), *server);
  server->api().on_response(net::errors_as_json);
  return server;
}

}  // namespace

Options configured(const Definition& service, Options options) {
  for (const auto& change : service.configure) change(options);
  return options;
}

Task<> serve_configured(const Definition& service, ServerSetup setup, bool owns_process) {
  setup.options = configured(service, setup.options);
  ServerHooks hooks;
  hooks.owns_process = owns_process;
  co_await run_server(service, setup, hooks);
}

Task<> run_server(const Definition& service, ServerSetup setup, ServerHooks hooks) {
  if (const std::string fault = validate(setup.options); !fault.empty())
    throw MustNotRun(setup.data, fault);
  const Addresses members = member_addresses(setup);
  if (setup.auto_join) setup.options.joins = true;

  warn_of_wildcards(setup);
  const bool listens_by_name = !setup.listen;
  if (listens_by_name) {
    setup.listen = co_await own_address(setup);
    if (setup.extra_listen.empty()) warn_of_loopback(setup);
  }
  for (const net::Address& address : addresses_of_all_ports(setup)) check_is_safe(setup, address);
  check_can_enforce_rules(service, setup);
  DiskLogOptions log;
  for (const auto& change : service.configure_log) change(log);
  DiskStorage storage = co_await DiskStorage::open(setup.data, setup.id, log);
  const RpcTransportOptions wire = transport_options(service, setup);
  RpcTransport rpc(listen_for_rpc(setup), wire);
  ServerObserver observer(setup.id);
  BreakableTransport transport(rpc, observer.messages());
  const std::unique_ptr<StateMachine> own_machine = service.make_machine(setup.data);
  StallingStorage stalling_storage(storage, observer.stalls().disk);
  StallingMachine stalling_machine(*own_machine, observer.stalls().apply);
  Storage& disk = setup.breakable ? static_cast<Storage&>(stalling_storage) : storage;
  StateMachine& machine =
      setup.breakable ? static_cast<StateMachine&>(stalling_machine) : *own_machine;
  const auto tap = hooks.wrap_transport ? hooks.wrap_transport(transport) : nullptr;
  const auto wrapped = hooks.wrap_machine ? hooks.wrap_machine(machine) : nullptr;
  Node node(disk, members, tap ? *tap : transport, wrapped ? *wrapped : machine, setup.options,
            to_both(observer.sink(), hooks.events),
            hooks.timeouts ? hooks.timeouts : observer.timeouts());
  check_keeps_release(node, setup.options);
  std::optional<CallGuard> guard;
  if (hooks.owns_process) {
    guard.emplace(setup.id, NodeInternals::of(node).machine_call());
    hang_up_at_death(guard->last_words(), setup);
  }
  const auto server = server_around(service, setup, node, *own_machine, rpc.server());
  std::optional<DataWindow> window;
  if (setup.breakable) window.emplace(service, stalling_storage, stalling_machine);
  observer.serve(rpc.server(), node, transport, window ? &*window : nullptr);
  rpc.server().handle_reserved({.name = "tasks", .has_short_label = true}, tasks_as_text);
  if (hooks.assembled) hooks.assembled(*server, observer);
  coracle::Event stopping;
  Task<> serving = serve_all(service, setup, *server, observer, hooks, wire.connections_max,
                             listens_by_name ? &rpc : nullptr, stopping);
  if (!setup.api) co_return co_await std::move(serving);
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn("await_stop", set_when_canceled, std::ref(stopping));
    co_await shielded(Duration::max(), std::move(serving));
  });
}

}  // namespace coracle::raft::service_detail

coracle::Task<> coracle::raft::Program::serve(const ServerSetup& setup) const {
  return service_detail::serve_configured(definition(), setup, /*owns_process=*/false);
}
