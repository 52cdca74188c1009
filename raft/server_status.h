// What a server reports to operators, by the method `coracle.status` (client_service.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include <coracle/raft/migrations.h>
#include <coracle/raft/node.h>

namespace coracle::raft {

struct ServerStatus {
  std::uint64_t id = 0;
  std::string role;  // follower, candidate, leader or pre-candidate
  std::uint64_t term = 0;
  std::uint64_t leader = 0;  // 0: none known
  std::uint64_t vote = 0;    // 0: none in this term
  std::uint64_t commit_index = 0;
  std::uint64_t last_index = 0;
  std::uint64_t applied_index = 0;
  // Even the status of a server that is too old can be read, to show that: so each of these has a
  // default that is true if it is missing. New fields go last.
  std::uint64_t first_index = 1;
  std::uint64_t snapshot_index = 0;
  std::uint64_t snapshot_bytes = 0;
  std::vector<MemberStatus> members{};      // only from the leader
  std::vector<ServerId> awaited_members{};  // of a new cluster, which waits for them
  Release release = kUnnamedRelease;        // the cluster version
  Release known_release = kUnnamedRelease;  // the newest version that this server knows
  // Only from the leader: the members that keep the upgrade from being finalized.
  std::vector<ServerId> release_waits_for{};
  std::string founding_problem{};  // why some of the awaited members do not count
  std::string objection{};         // why a member refuses this server
  std::string state_machine{};     // its name; empty if it has none
  std::vector<ReplicaComparison> comparisons{};
  StateMachineKind state_machine_kind{};       // of this server
  ClusterId cluster = 0;                       // 0: none yet, or it does not say
  std::optional<bool> bootstraps_alone{};      // as in Status
  std::vector<ServerId> read_replicas{};       // the learners that stay so
  std::optional<MigrationStatus> migration{};  // of a service whose state has `migrations`
  std::string upgrade_problem{};               // why each of `release_waits_for` blocks

  static constexpr std::size_t kRequiredFields = 8;
  static auto fields(auto& self) {
    return std::tie(self.id, self.role, self.term, self.leader, self.vote, self.commit_index,
                    self.last_index, self.applied_index, self.first_index, self.snapshot_index,
                    self.snapshot_bytes, self.members, self.awaited_members, self.release,
                    self.known_release, self.release_waits_for, self.founding_problem,
                    self.objection, self.state_machine, self.comparisons, self.state_machine_kind,
                    self.cluster, self.bootstraps_alone, self.read_replicas, self.migration,
                    self.upgrade_problem);
  }
};

[[nodiscard]] ServerStatus status_of(const Node& node);

}  // namespace coracle::raft
