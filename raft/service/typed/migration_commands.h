// The commands that carry out a service's migrations. They are methods that no client can call, so
// the log alone decides what runs, and all tools treat them as they treat other commands.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <coracle/raft/service/typed/definition.h>

namespace coracle::raft::service_detail {

// The cluster began with this version, or with the version in force if that is lower.
inline constexpr std::string_view kFirstVersionCommand = "coracle.first_version";
struct FirstVersion {
  std::uint64_t version = 1;
};
CORACLE_FIELDS(FirstVersion, version)

// So many further calls of the migration that the command's name and since() stand for.
inline constexpr std::string_view kMigrationPrefix = "coracle.migration.";
struct MigrationPart {
  std::uint32_t calls = 1;
};
CORACLE_FIELDS(MigrationPart, calls)

[[nodiscard]] std::string name_of_migration(std::uint64_t version);
[[nodiscard]] inline bool is_for_migrations(std::string_view method) {
  return method == kFirstVersionCommand || method.starts_with(kMigrationPrefix);
}

// Old data cannot tell a version that had no migration from one whose migration was dropped.
//   Throws     std::logic_error unless a service with migrations says that of each version.
void check_all_versions_named(const Definition& service);

// Returns    what to say of data that has not finished the retired migrations.
[[nodiscard]] std::string needs_retired_migration(const Definition& service);

// Returns    MigrationStatus::next. That of a migration which has begun, even if this binary lacks
//            it: to go on without it would lose data.
[[nodiscard]] std::uint64_t next_migration(const Definition& service, const Migrations& done);

// Returns    the command with which a new cluster's log begins; no bytes if it needs none.
[[nodiscard]] SharedBytes first_command_of(const Definition& service);

// Makes the commands for one leader, or for a rehearsal.
class MigrationCommands {
 public:
  //   Borrows    `service` for its lifetime.
  explicit MigrationCommands(const Definition& service) : service_(service) {}

  // The parts begin with one call, and double. So a test with few records has several parts, too.
  //   Requires   a `status.next`.
  [[nodiscard]] SharedBytes next(const MigrationStatus& status);

 private:
  const Definition& service_;
  std::uint64_t version_ = 0;  // of the last part
  std::uint64_t calls_ = 0;
};

}  // namespace coracle::raft::service_detail
