#include <coracle/raft/service/typed/migration_commands.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <map>
#include <stdexcept>
#include <tuple>
#include <utility>

#include <coracle/raft/client_codec.h>

namespace coracle::raft::service_detail {

std::string name_of_migration(std::uint64_t version) {
  return std::string(kMigrationPrefix) + std::to_string(version);
}

void check_all_versions_named(const Definition& service) {
  if (service.migrations_in == nullptr) return;
  if (service.retired > service.version) {
    throw std::logic_error(fmt::format(
        "there is a retire_migrations({0}), so the service needs version({0})", service.retired));
  }
  std::multimap<std::uint64_t, std::uint64_t> named = service.without_migration;
  for (const Method& method : service.methods) {
    if (!method.migrate) continue;
    if (method.since <= service.retired)
      throw std::logic_error(fmt::format("migration({}) is retired: remove it", method.since));
    named.emplace(method.since, method.since);
  }
  std::uint64_t covered = service.retired;
  for (const auto& [first, last] : named) {
    if (first > covered + 1) break;
    covered = std::max(covered, last);
  }
  if (covered >= service.version) return;
  throw std::logic_error(
      fmt::format("the service does not say how data gets to version {0}: add migration({0}, ...); "
                  "no_migration({0}) if that version has never had one; or retire_migrations({0}) "
                  "if it had one",
                  covered + 1));
}

std::string needs_retired_migration(const Definition& service) {
  return fmt::format(
      "the data has not finished the migration to version {}, which this binary has retired: first "
      "run a binary that has it, until a snapshot includes its end",
      service.retired);
}

std::uint64_t next_migration(const Definition& service, const Migrations& done) {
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
SharedBytes first_command_of(const Definition& service) {
  if (service.migrations_in == nullptr || service.version == 1) return {};
  const std::uint64_t first_migration =
      service.retired > 1 ? service.retired : next_migration(service, {});
  return pack(std::tuple(kFirstVersionCommand,
                         first_migration == 0 ? service.version : first_migration,
                         FirstVersion{service.version}));
}

SharedBytes MigrationCommands::next(const MigrationStatus& status) {
  const std::string name = name_of_migration(status.next);
  const Method* const method = service_.find(name);
  const bool goes_on = std::exchange(version_, status.next) == status.next && !status.has_failed;
  calls_ = goes_on && method != nullptr
               ? std::min<std::uint64_t>(2 * calls_, method->calls_per_part)
               : 1;
  return pack(std::tuple(name, version_, MigrationPart{static_cast<std::uint32_t>(calls_)}));
}

}  // namespace coracle::raft::service_detail
