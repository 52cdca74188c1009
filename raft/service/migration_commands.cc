#include <coracle/raft/service/migration_commands.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include <coracle/raft/client_codec.h>

namespace coracle::service_detail {

std::string name_of_migration(std::uint64_t version) {
  return std::string(kMigrationPrefix) + std::to_string(version);
}

std::uint64_t next_migration(const Definition& service, const raft::Migrations& done) {
  if (done.running != 0) return done.running;
  std::uint64_t next = 0;
  for (const Method& method : service.methods) {
    if (method.migrate && method.since > done.finished && (next == 0 || method.since < next))
      next = method.since;
  }
  return next;
}

// Binaries from before the first migration lack this command, so it has that version as its
// since().
raft::SharedBytes first_command_of(const Definition& service) {
  if (service.migrations_in == nullptr || service.version == 1) return {};
  const std::uint64_t first_migration = next_migration(service, {});
  return raft::pack(std::tuple(kFirstVersionCommand,
                               first_migration == 0 ? service.version : first_migration,
                               FirstVersion{service.version}));
}

raft::SharedBytes MigrationCommands::next(const raft::MigrationStatus& status) {
  const std::string name = name_of_migration(status.next);
  const Method* const method = service_.find(name);
  const bool goes_on = std::exchange(version_, status.next) == status.next && !status.has_failed;
  calls_ = goes_on && method != nullptr
               ? std::min<std::uint64_t>(2 * calls_, method->calls_per_part)
               : 1;
  return raft::pack(std::tuple(name, version_, MigrationPart{static_cast<std::uint32_t>(calls_)}));
}

}  // namespace coracle::service_detail
