// How far the migrations of a service have come (Service::migration(), and
// docs/guide/modeling-your-state.md).
#pragma once

#include <cstdint>
#include <string>
#include <tuple>

#include <coracle/net/fields.h>

namespace coracle::raft {

// A state with migrations has this as its member `migrations`. So commands, queries and invariants
// see the progress that belongs to the data which they see. Only the library changes it.
struct Migrations {
  // Returns    whether the migration to this service version has finished, or was not needed
  //            because the cluster began with that version or a later one.
  [[nodiscard]] bool has_finished(std::uint64_t version) const { return version <= finished; }

  std::uint64_t finished = 1;  // a unit test may set it

  // Mechanism: the migration that has begun, if any.
  std::uint64_t running = 0;
  std::uint64_t calls = 0;
  net::Packed cursor{};
  bool has_failed = false;  // at its latest call

  friend bool operator==(const Migrations&, const Migrations&) = default;
};
CORACLE_FIELDS(Migrations, finished, running, calls, cursor, has_failed)

// What one server reports about them, in its ServerStatus.
struct MigrationStatus {
  std::uint64_t finished = 1;  // as in Migrations
  // The version of the first migration that has not finished; 0 if there is none. It runs once the
  // cluster has that version.
  std::uint64_t next = 0;
  std::uint64_t calls = 0;  // of its function, so far
  bool has_failed = false;
  std::string failure{};  // what the function has thrown, if this process has seen that

  static auto fields(auto& self) {
    return std::tie(self.finished, self.next, self.calls, self.has_failed, self.failure);
  }
};

}  // namespace coracle::raft
