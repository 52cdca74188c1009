#include <coracle/raft/metrics.h>
#include <coracle/raft/state/wall_clocks.h>

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include <coracle/raft/machine/sessions.h>
#include <coracle/raft/node/internals.h>
#include <coracle/raft/policy/election_timer.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/core/loop.h>

namespace coracle::raft {
namespace {

using net::MetricWriter;

// Writes one counter for each value of an enumeration, except `none`.
template <class Enum, std::size_t count>
void write_each(MetricWriter& out, std::string_view name, std::string_view help,
                std::string_view label, const std::array<std::uint64_t, count>& counts) {
  for (std::size_t i = 0; i < count; ++i) {
    const std::string_view value = to_string(static_cast<Enum>(i));
    if (value != "none") out.counter(name, help, counts[i], {{label, value}});
  }
}

void write_elections(MetricWriter& out, const Node& node, const Status& status) {
  const Statistics& numbers = node.statistics();
  const auto count_of = [&](EventKind kind) {
    return numbers.events[static_cast<std::size_t>(kind)];
  };
  out.gauge("coracle_raft_server_info", "Always 1; the label has the id of this server", 1,
            {{"id", std::to_string(status.id)}});
  out.gauge("coracle_raft_term", "The current term", status.term);
  for (const std::string_view role : {"follower", "pre-candidate", "candidate", "leader"}) {
    out.gauge("coracle_raft_role", "1 for the current role of this server, 0 for the others",
              role == status.role, {{"role", role}});
  }
  out.gauge("coracle_raft_has_leader", "1 if this server knows a leader (or leads), else 0",
            status.leader != kNobody);
  out.gauge("coracle_raft_leader_id", "The id of the leader; 0 if none is known", status.leader);
  out.counter("coracle_raft_leader_changes_total",
              "How often another server, or this one, became the leader",
              count_of(EventKind::became_leader) + count_of(EventKind::heard_leader));
  out.histogram("coracle_raft_leaderless_seconds",
                "The times without a known leader, once they are over", numbers.leaderless_seconds);
  out.gauge("coracle_raft_election_timeout_seconds",
            "The silence after which this server suspects a leader; grows if heartbeats are late",
            net::in_seconds(NodeInternals::of(node).state().timer().patience().silence_max()));
  write_each<StepDown>(out, "coracle_raft_step_downs_total",
                       "How often this server stopped being candidate or leader", "reason",
                       numbers.step_downs);
  write_each<EventKind>(out, "coracle_raft_events_total", "Events, as the log names them", "event",
                        numbers.events);
  write_each<MessageFault>(out, "coracle_raft_ignored_messages_total",
                           "Messages that were ignored because something is wrong with them",
                           "reason", numbers.ignored_messages);
}

void write_log(MetricWriter& out, const Node& node, const Status& status) {
  const auto& members = NodeInternals::of(node).members().members;
  if (status.cluster != 0) {
    const std::string id = std::to_string(status.cluster);
    out.gauge("coracle_raft_cluster_info", "1, with the id of this server's cluster", 1,
              {{"cluster_id", id}});
  }
  out.gauge("coracle_raft_members", "Members of the cluster, including this server",
            members.size());
  out.gauge("coracle_raft_voters", "Members that vote",
            std::ranges::count_if(members, &Member::votes));
  out.gauge("coracle_raft_read_replicas", "Members that are learners, and stay so",
            std::ranges::count_if(members, &Member::is_read_replica));
  const Member* const own = NodeInternals::of(node).members().find(status.id);
  out.gauge("coracle_raft_is_read_replica", "1 if this server is such a learner, else 0",
            own != nullptr && own->is_read_replica());
  out.gauge("coracle_raft_commit_index", "The last entry that is known to be committed",
            status.commit_index);
  out.gauge("coracle_raft_applied_index", "The last entry that was applied to the state machine",
            status.applied_index);
  out.gauge("coracle_raft_last_index", "The last entry of the log", status.last_index);
  out.gauge("coracle_raft_first_index", "The first entry that the log still has",
            status.first_index);
  out.gauge("coracle_raft_snapshot_index",
            "The last entry that the newest snapshot includes; 0 if there is none",
            status.snapshot_index);
  out.gauge("coracle_raft_snapshot_bytes", "The size of the newest snapshot",
            status.snapshot_bytes);
  const Duration ahead(NodeInternals::of(node).log().last_log_time() - WallClocks::own_date());
  out.gauge("coracle_raft_log_time_ahead_seconds",
            "How far the date of the last entry is ahead of this server's clock; 0 if it is not",
            net::in_seconds(std::max(ahead, Duration::zero())));
  out.gauge("coracle_raft_timers", "Replicated timers that are set", status.timers);
  out.gauge("coracle_raft_idempotency_key_bytes", "Idempotency keys and their results",
            status.idempotency_key_bytes);
  out.gauge("coracle_raft_watches", "Watches that wait for an event on this server",
            status.watches);
  out.gauge("coracle_raft_disk_full", "1 if the disk has no space for new commands, else 0",
            NodeInternals::of(node).space() != Space::enough);
  out.gauge("coracle_raft_disk_used_ratio", "How full the file system of the data directory is",
            static_cast<double>(status.disk_use) / 100);
  out.gauge("coracle_raft_release", "The cluster version", status.release.number);
  out.gauge("coracle_raft_known_release", "The newest cluster version that this server knows",
            status.known_release.number);
  out.gauge("coracle_raft_behaviour", "The state machine version in force",
            status.release.behaviour);
  out.gauge("coracle_raft_known_behaviour",
            "The newest state machine version that this server knows",
            status.known_release.behaviour);
  out.gauge("coracle_raft_release_waits_for", "As leader: how many members block the upgrade",
            status.release_waits_for.size());
  out.gauge("coracle_raft_differing_replicas",
            "Members whose results or state differ from this server's",
            std::ranges::count_if(status.comparisons, &ReplicaComparison::differs));
  const auto is_uncompared = [&](const ReplicaComparison& each) {
    return status.leader == status.id && !each.not_compared.empty();
  };
  out.gauge("coracle_raft_uncompared_replicas",
            "As leader: members whose results it does not compare",
            std::ranges::count_if(status.comparisons, is_uncompared));
  for (const MemberStatus& member : status.members) {
    const std::string peer = std::to_string(member.id);
    out.gauge("coracle_raft_follower_matched_index",
              "As leader: up to here the log of the other member is known to match",
              member.matched_index, {{"peer", peer}});
    out.gauge("coracle_raft_follower_silent_seconds",
              "As leader: the time since the last answer of the other member",
              net::in_seconds(member.silent), {{"peer", peer}});
  }
}

void write_requests(MetricWriter& out, const Node& node) {
  const Statistics& numbers = node.statistics();
  out.gauge("coracle_raft_sessions", "Open client sessions",
            NodeInternals::of(node).sessions().size());
  out.gauge("coracle_raft_pending_bytes", "Commands that have no result yet", node.pending_bytes());
  out.histogram("coracle_raft_propose_seconds", "How long propose() took, if it succeeded",
                numbers.proposals.seconds);
  write_each<RequestFailure>(out, "coracle_raft_propose_failures_total",
                             "Calls of propose() without a result", "reason",
                             numbers.proposals.failures);
  out.histogram("coracle_raft_read_seconds", "How long read_barrier() took, if it succeeded",
                numbers.reads.seconds);
  write_each<RequestFailure>(out, "coracle_raft_read_failures_total",
                             "Calls of read_barrier() that failed", "reason",
                             numbers.reads.failures);
  out.histogram("coracle_raft_commit_seconds",
                "As leader: the time from appending a command until it was committed",
                numbers.commit_seconds);
  out.histogram("coracle_raft_apply_seconds",
                "How long the state machine took for each batch of entries", numbers.apply_seconds);
  out.counter("coracle_raft_applied_entries_total", "Entries that were applied since the start",
              numbers.applied_entries);
  out.histogram("coracle_raft_write_seconds",
                "How long it took to store each batch of changes durably", numbers.write_seconds);
}

}  // namespace

void add_metrics(net::Metrics& metrics, const Node& node) {
  metrics.add([&node, home = &Loop::current()](MetricWriter& out) {
    CORACLE_CHECK(Loop::current_or_null() == home,
                  "the metrics of a node must be read on its own loop");
    const Status status = node.status();
    write_elections(out, node, status);
    write_log(out, node, status);
    write_requests(out, node);
  });
}

}  // namespace coracle::raft
