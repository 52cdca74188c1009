#include <coracle/raft/server_status.h>

#include <coracle/raft/machine/machine_call.h>
#include <coracle/raft/node/internals.h>

namespace coracle::raft {

ServerStatus status_of(const Node& node) {
  const Status status = node.status();
  std::vector<ServerId> read_replicas;
  for (const Member& member : status.configuration) {
    if (member.is_read_replica()) read_replicas.push_back(member.id);
  }
  return {.id = status.id,
          .role = std::string(status.role),
          .term = status.term,
          .leader = status.leader,
          .vote = status.vote,
          .commit_index = status.commit_index,
          .last_index = status.last_index,
          .applied_index = status.applied_index,
          .first_index = status.first_index,
          .snapshot_index = status.snapshot_index,
          .snapshot_bytes = status.snapshot_bytes,
          .members = status.members,
          .awaited_members = status.awaited_members,
          .release = status.release,
          .known_release = status.known_release,
          .release_waits_for = status.release_waits_for,
          .founding_problem = status.founding_problem,
          .objection = status.objection,
          .state_machine = status.state_machine,
          .comparisons = status.comparisons,
          .state_machine_kind = NodeInternals::of(node).binary().state_machine_kind,
          .cluster = status.cluster,
          .bootstraps_alone = status.bootstraps_alone,
          .read_replicas = read_replicas,
          .migration = NodeInternals::of(node).machine_call().migration,
          .upgrade_problem = status.upgrade_problem};
}

}  // namespace coracle::raft
