#include <coracle/raft/service/migration_commands.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include <coracle/raft/client_codec.h>

namespace coracle::service_detail {
namespace {

// Binaries from before the first migration lack this command, so it has that version as its
// since().
raft::SharedBytes first_version_command(const Definition& service, std::uint64_t version) {
  const std::uint64_t first_migration = next_migration(service, {});
  return raft::pack(std::tuple(kFirstVersionCommand,
                               first_migration == 0 ? version : first_migration,
                               FirstVersion{version}));
}

}  // namespace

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

raft::SharedBytes first_command_of(const Definition& service) {
  if (service.migrations_in == nullptr || service.version == 1) return {};
  return first_version_command(service, service.version);
}

std::uint64_t first_version_in(const raft::Configurations& log, raft::LogIndex beginning) {
  return beginning == 0 && (!log.empty() || log.is_restored()) ? log.at(1).release.behaviour : 1;
}

raft::SharedBytes MigrationCommands::next(const raft::MigrationStatus& status) {
  if (const std::uint64_t first = std::exchange(first_version_, 1); status.next <= first)
    return first_version_command(service_, first);
  const std::string name = name_of_migration(status.next);
  const Method* const method = service_.find(name);
  const bool goes_on = std::exchange(version_, status.next) == status.next && !status.has_failed;
  calls_ = goes_on && method != nullptr
               ? std::min<std::uint64_t>(2 * calls_, method->calls_per_part)
               : 1;
  return raft::pack(std::tuple(name, version_, MigrationPart{static_cast<std::uint32_t>(calls_)}));
}

}  // namespace coracle::service_detail
