// A server for etcd's v3 API (docs/guide/etcd.md).
#include <memory>

#include "apps/examples/etcd/api.h"
#include "apps/examples/etcd/simulation.h"

int main(int argc, char** argv) {
  using namespace etcd;
  raft::Service<Store> service("etcd_server");
  service.describe("A server for etcd's v3 API: an example, not a supported replacement for etcd");
  service.command<Write>("write").describe("Runs a TxnRequest, in protobuf's encoding");
  service.command<Compact>("compact").describe("Forgets the history before a revision");
  service.command<Grant>("grant").describe("Creates a lease");
  service.command<Renew>("renew").describe("Gives leases their full time again");
  service.command<Revoke>("revoke").describe("Deletes a lease and its keys");
  service.command<TimeLeft>("time_left").describe("Returns a lease's seconds: left, and granted");
  service.command<BeginTerm>("begin_term").internal();
  service.command<Announce>("announce").internal();
  service.timer<Sweep>("sweep");
  service.timer<Expire>("expire");
  service.describe_state(
      [](const Store& store) { return "revision " + std::to_string(store.history.revision); });

  Settings settings;
  service.add_flags([&](coracle::Flags& serve) {
    serve.add("--client-url", settings.client_url,
              "Where the list of members sends this server's clients, if not to --api");
    serve.add("--quota", settings.quota,
              "Memory for all keys and their history; beyond it, puts are refused");
    serve.add("--request-bytes-max", settings.request_bytes_max, "The size of the largest write");
    serve.add("--operations-max", settings.operations_max, "Operations in one transaction")
        .at_least(1);
    serve.add("--progress-interval", settings.progress_interval,
              "How often a watcher without events learns the revision, if it has asked for that; "
              "as in etcd, less than 100ms counts as 100ms");
  });
  service.configure([&](raft::Options& options) {
    options.replication.command_bytes_max = settings.request_bytes_max.bytes + kSmallBytesMax;
    settings.progress_interval =
        std::max<Duration>(settings.progress_interval, std::chrono::milliseconds(100));
  });

  service.on_start([&](raft::ServerOf<Store>& server) {
    const auto api = std::make_shared<Api>(server, settings);
    add_grpc(*api, server.api());
    add_gateway(*api, server.api());
    server.api().get("/metrics", [&server](net::HttpRequest&) { return server.metrics().text(); });
    server.tasks().spawn("etcd", &Api::run, api);
    // The server keeps this function, and with it the Api, until its last handler has ended.
    server.metrics().add([api](net::MetricWriter& out) {
      out.gauge("etcd_debugging_mvcc_watcher_total", "Watchers on this server",
                api->watches.watchers());
      out.gauge("etcd_mvcc_db_total_size_in_bytes", "Memory for all keys and their history",
                api->member.store().bytes());
      out.gauge("etcd_server_quota_backend_bytes", "The value of --quota",
                api->member.settings.quota.bytes);
    });
  });
  add_simulation(service, settings);
  return service.main(argc, argv);
}
