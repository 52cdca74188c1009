#include "apps/cli/map/map_server.h"

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include <coracle/net/resolve.h>
#include <coracle/net/service_manager.h>
#include <coracle/net/tcp.h>
#include <coracle/raft/disk_storage.h>
#include <coracle/raft/must_not_run.h>
#include <coracle/raft/node.h>
#include <coracle/raft/replicated_map.h>
#include <coracle/raft/rpc_transport.h>
#include <coracle/raft/transport/breakable_transport.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/task_group.h>
#include "apps/cli/demo/server_observer.h"
#include "apps/cli/map/map_service.h"
#include "apps/cli/server_status.h"
#include "apps/cli/status_pages.h"

namespace coracle::app {
namespace {

// Resolves this server's own entry in --members.
Task<net::Address> address_of(net::HostPort own) {
  try {
    const std::vector<net::Address> found = co_await net::resolve(own.host(), own.port());
    co_return found.front();
  } catch (const Error& error) {
    throw Error(error.code(), "resolve",
                own.host() + " (the name of this server: with --listen 0.0.0.0:" +
                    std::to_string(own.port()) + " it needs none)");
  }
}

// The operator may count on going back.
void check_keeps_release(const raft::Node& node, const raft::Options& options) {
  const raft::Status status = node.status();
  if (status.release.number <= options.keep_release) return;
  log_warn(
      "node={} event=keeps_no_release release={} note=\"--keep-release {} comes too late: the "
      "upgrade is finalized, and earlier binaries refuse the data\"",
      status.id, status.release.number, options.keep_release);
}

// Whoever reaches a server without encryption can read and change everything.
void check_is_safe(const MapServerSetup& setup, const net::Address& address) {
  if (setup.encryption != nullptr || address.is_loopback()) return;
  if (!setup.insecure) {
    throw raft::MustNotRun(setup.data, "anyone who reaches " + address.to_string() +
                                           " could read its data: add --tls (see `coracle "
                                           "certificates --help`), or --insecure if nobody else "
                                           "can");
  }
  log_warn("event=insecure address={} note=\"anyone who reaches it can read the data\"",
           address.to_string());
}

}  // namespace

Task<> run_map_server(MapServerSetup setup) {
  const net::HostPort own = setup.members.at(setup.id);
  raft::Addresses members;
  for (const auto& [id, address] : setup.members) members[id] = address.to_string();

  if (!setup.listen) setup.listen = co_await address_of(own);
  check_is_safe(setup, *setup.listen);
  if (setup.http) check_is_safe(setup, *setup.http);
  raft::DiskStorage storage = co_await raft::DiskStorage::open(setup.data, setup.id);
  raft::RpcTransportOptions wire;
  wire.encryption = setup.encryption;
  if (setup.connections_max > 0) wire.connections_max = setup.connections_max;
  raft::RpcTransport rpc(net::TcpListener::listen(*setup.listen), wire);
  ServerObserver observer(setup.id);
  raft::BreakableTransport transport(rpc, observer.messages());
  raft::ReplicatedMap map;
  StallingStorage stalling_storage(storage, observer.stalls().disk);
  StallingMachine stalling_map(map, observer.stalls().apply);
  raft::Storage& disk = setup.breakable ? static_cast<raft::Storage&>(stalling_storage) : storage;
  raft::StateMachine& machine =
      setup.breakable ? static_cast<raft::StateMachine&>(stalling_map) : map;
  raft::Node node(disk, members, transport, machine, setup.options, observer.sink(),
                  observer.timeouts());
  check_keeps_release(node, setup.options);
  MapService service(node, map);
  service.add_to(rpc.server());
  observer.serve(rpc.server(), node, transport, setup.breakable);
  rpc.server().handle("status", [&node] { return status_of(node); });  // its earlier name
  rpc.server().handle("tasks", tasks_as_text);

  // It does not wait for a leader: the other servers may be started only after this one.
  const auto run = [&node] {
    net::notify_service_manager("READY=1");
    return node.run();
  };
  if (!setup.http) co_return co_await run();
  net::TcpListener http = net::TcpListener::listen(*setup.http);
  log_info("node={} event=serves_pages address={}", setup.id, http.local_address().to_string());
  StatusPages pages(node, map,
                    {.members = setup.members,
                     .encryption = setup.encryption,
                     .http_encryption = setup.http_encryption});
  const net::ServeOptions options{.drain = std::chrono::seconds(1),
                                  .encryption = setup.http_encryption,
                                  .connections_max = wire.connections_max};
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn("http", &StatusPages::serve, &pages, std::ref(http), options);
    co_await run();
  });
}

}  // namespace coracle::app
