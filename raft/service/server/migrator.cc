// The leader's task that proposes the parts of migrations, one at a time.
#include <algorithm>
#include <chrono>

#include <coracle/raft/machine/machine_call.h>
#include <coracle/raft/node/internals.h>
#include <coracle/raft/service/server/interfaces.h>
#include <coracle/raft/service/typed/migration_commands.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft::service_detail {
namespace {

// A command that repairs the data, or a later version, may cure a migration that has failed.
constexpr Duration kRepeatFailedCallAfter = std::chrono::seconds(5);

bool has_begun(const MigrationStatus& status) { return status.calls > 0 || status.has_failed; }

Task<> lead_migrations(const Definition& service, Node& node, Leadership leadership) {
  const NodeInternals& internals = NodeInternals::of(node);
  const MigrationStatus& status = internals.machine_call().migration.value();
  const ServerId self = internals.identity().self;
  MigrationCommands commands(service);
  while (const std::uint64_t version = status.next) {
    // A server with an earlier binary may lack even the migration to an earlier version.
    const std::uint64_t awaited = std::max(version, internals.binary().knows.behaviour);
    while (!has_begun(status) && node.service_version() < awaited)
      co_await node.await_applied(internals.applied_index() + 1);
    log_info("node={} event=leads_migration version={} calls={}", self, version, status.calls);
    while (status.next == version) {
      const Duration pause =
          status.has_failed ? kRepeatFailedCallAfter : service.pause_between_parts;
      if (pause > Duration::zero()) co_await sleep_for(pause);
      co_await leadership.propose(commands.next(status));
    }
    log_info("node={} event=finished_migration version={}", self, version);
  }
}

Task<> migrate_while_leading(const Definition& service, Node& node) {
  co_await node.while_leading(
      [&](Leadership leadership) { return lead_migrations(service, node, leadership); });
}

}  // namespace

void add_migrations(const Definition& service, ServiceServer& server) {
  const MachineCall& call = NodeInternals::of(server.node()).machine_call();
  if (!call.migration) return;
  NodeInternals::of(server.node()).set_first_command(first_command_of(service));
  server.tasks().spawn("migrations", migrate_while_leading, std::cref(service),
                       std::ref(server.node()));
  server.metrics().add([&status = *call.migration](net::MetricWriter& out) {
    out.gauge("coracle_service_migrated_version",
              "The service version up to which all migrations have finished", status.finished);
    out.gauge("coracle_service_migration_failed", "1 while a migration is held up by an exception",
              status.has_failed ? 1 : 0);
  });
}

}  // namespace coracle::raft::service_detail
