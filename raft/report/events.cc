#include <coracle/raft/events.h>

#include <spdlog/fmt/fmt.h>

#include <coracle/raft/log/version_rules.h>
#include <coracle/raft/machine/result_sums.h>
#include <coracle/raft/membership.h>

namespace coracle::raft {
namespace {

// "key=value" pairs, one after the other.
class Pairs {
 public:
  explicit Pairs(std::string_view event) : text_("event=") { text_ += event; }

  Pairs& add(std::string_view key, std::uint64_t value) { return add(key, std::to_string(value)); }
  Pairs& add(std::string_view key, std::string_view value) {
    text_ += ' ';
    text_ += key;
    text_ += '=';
    text_ += value;
    return *this;
  }

  [[nodiscard]] std::string take() { return std::move(text_); }

 private:
  std::string text_;
};

constexpr std::string_view kCompareServers =
    "\"one of the two servers has lost data or was started with the wrong members: compare their "
    "members and data directories\"";

constexpr std::string_view kStartNewer =
    "\"a majority does not know the cluster version: start newer binaries there\"";

constexpr std::string_view kNewCluster = "\"a new cluster starts when all its members are there\"";

// Of events about who takes part, and who may not.
void add_facts_about_peers(Pairs& pairs, const Event& event) {
  switch (event.kind) {
    case EventKind::ignored_message:
      pairs.add("sender", event.peer).add("reason", to_string(event.fault));
      if (breaks_raft(event.fault)) pairs.add("advice", kCompareServers);
      if (event.fault == MessageFault::too_old)
        pairs.add("advice", "\"the sender " + std::string(kTooOld) + '"');
      break;
    case EventKind::awaits_members:
      pairs.add("missing", print_ids(event.servers)).add("note", kNewCluster);
      break;
    case EventKind::changed_members:
      pairs.add("voters", print_ids(event.servers)).add("version", event.count);
      if (!event.learners.empty()) pairs.add("learners", print_ids(event.learners));
      break;
    case EventKind::changed_release:
      pairs.add("release", event.release.number).add("behaviour", event.release.behaviour);
      break;
    case EventKind::found_other_members:
      pairs.add("peer", event.peer).add("members", print_ids(event.servers));
      break;
    case EventKind::found_other_data:
      pairs.add("peer", event.peer)
          .add("advice", fmt::format("\"server {} {}\"", event.peer, advice_for(event.obstacle)));
      break;
    case EventKind::dismissed:
      pairs.add("peer", event.peer).add("reason", to_string(event.fault));
      break;
    case EventKind::objection_raised:
      pairs.add("peer", event.peer).add("reason", to_string(event.fault));
      pairs.add("advice", fmt::format("\"{}\"", event.advice));
      break;
    case EventKind::results_differ:
    case EventKind::states_differ:
      pairs.add("peer", event.peer)
          .add("entry",
               print_entries(event.position.index, event.position.index + event.count - 1));
      pairs.add("advice", "\"the replicas no longer agree: see docs/operate/bugs.md\"");
      break;
    case EventKind::objection_withdrawn:
    case EventKind::joined_cluster:
    case EventKind::found_other_timing: pairs.add("peer", event.peer); break;
    default: break;
  }
}

}  // namespace

std::string_view to_string(EventKind kind) {
  switch (kind) {
    case EventKind::started: return "started";
    case EventKind::began_pre_vote: return "began_pre_vote";
    case EventKind::granted_pre_vote: return "granted_pre_vote";
    case EventKind::refused_pre_vote: return "refused_pre_vote";
    case EventKind::received_pre_vote: return "received_pre_vote";
    case EventKind::pre_vote_denied: return "pre_vote_denied";
    case EventKind::became_candidate: return "became_candidate";
    case EventKind::granted_vote: return "granted_vote";
    case EventKind::refused_vote: return "refused_vote";
    case EventKind::received_vote: return "received_vote";
    case EventKind::vote_denied: return "vote_denied";
    case EventKind::became_leader: return "became_leader";
    case EventKind::heard_leader: return "heard_leader";
    case EventKind::lost_leader: return "lost_leader";
    case EventKind::found_leader: return "found_leader";
    case EventKind::stepped_down: return "stepped_down";
    case EventKind::adopted_term: return "adopted_term";
    case EventKind::refused_append: return "refused_append";
    case EventKind::append_rejected: return "append_rejected";
    case EventKind::deleted_entries: return "deleted_entries";
    case EventKind::began_transfer: return "began_transfer";
    case EventKind::ended_transfer: return "ended_transfer";
    case EventKind::accepted_transfer: return "accepted_transfer";
    case EventKind::refused_transfer: return "refused_transfer";
    case EventKind::ignored_message: return "ignored_message";
    case EventKind::awaits_members: return "awaits_members";
    case EventKind::found_other_members: return "found_other_members";
    case EventKind::founded_cluster: return "founded_cluster";
    case EventKind::joined_cluster: return "joined_cluster";
    case EventKind::awaits_addition: return "awaits_addition";
    case EventKind::changed_members: return "changed_members";
    case EventKind::dismissed: return "dismissed";
    case EventKind::took_snapshot: return "took_snapshot";
    case EventKind::restored_snapshot: return "restored_snapshot";
    case EventKind::installed_snapshot: return "installed_snapshot";
    case EventKind::found_other_timing: return "found_other_timing";
    case EventKind::changed_release: return "changed_release";
    case EventKind::found_other_data: return "found_other_data";
    case EventKind::objection_raised: return "objection_raised";
    case EventKind::objection_withdrawn: return "objection_withdrawn";
    case EventKind::results_differ: return "results_differ";
    case EventKind::states_differ: return "states_differ";
    case EventKind::lost_machine: return "lost_machine";
    case EventKind::reached_machine: return "reached_machine";
    case EventKind::false_alarm: return "false_alarm";
  }
  return "unknown";
}

std::optional<EventKind> event_named(std::string_view name) {
  for (std::size_t kind = 0; kind < kEventKinds; ++kind) {
    if (to_string(static_cast<EventKind>(kind)) == name) return static_cast<EventKind>(kind);
  }
  return std::nullopt;
}

std::string_view to_string(Refusal refusal) {
  switch (refusal) {
    case Refusal::none: return "none";
    case Refusal::stale_term: return "stale_term";
    case Refusal::leader_alive: return "leader_alive";
    case Refusal::voted_for_another: return "voted_for_another";
    case Refusal::log_behind: return "log_behind";
    case Refusal::log_mismatch: return "log_mismatch";
    case Refusal::not_leader: return "not_leader";
    case Refusal::not_voter: return "not_voter";
    case Refusal::disk_full: return "disk_full";
    case Refusal::stopping: return "stopping";
    case Refusal::unreadable: return "unreadable";
  }
  return "unknown";
}

std::string_view to_string(StepDown reason) {
  switch (reason) {
    case StepDown::none: return "none";
    case StepDown::higher_term: return "higher_term";
    case StepDown::leader_exists: return "leader_exists";
    case StepDown::no_quorum: return "no_quorum";
    case StepDown::stalled_disk: return "stalled_disk";
    case StepDown::stopping: return "stopping";
    case StepDown::round_failed: return "round_failed";
    case StepDown::unreadable: return "unreadable";
    case StepDown::refused: return "refused";
  }
  return "unknown";
}

std::string_view to_string(TransferCause cause) {
  switch (cause) {
    case TransferCause::requested: return "requested";
    case TransferCause::removal: return "removal";
    case TransferCause::stopping: return "stopping";
    case TransferCause::slow_disk: return "slow_disk";
    case TransferCause::full_disk: return "full_disk";
    case TransferCause::slow_apply: return "slow_apply";
    case TransferCause::priority: return "priority";
    case TransferCause::packet_loss: return "packet_loss";
  }
  return "unknown";
}

std::string_view to_string(MessageFault fault) {
  switch (fault) {
    case MessageFault::none: return "none";
    case MessageFault::no_configuration: return "no_configuration";
    case MessageFault::wrong_cluster: return "wrong_cluster";
    case MessageFault::wrong_addressee: return "wrong_addressee";
    case MessageFault::own_id: return "own_id";
    case MessageFault::earlier_incarnation: return "earlier_incarnation";
    case MessageFault::lost_directory: return "lost_directory";
    case MessageFault::old_copy: return "old_copy";
    case MessageFault::removed: return "removed";
    case MessageFault::other_members: return "other_members";
    case MessageFault::wrong_request: return "wrong_request";
    case MessageFault::second_leader: return "second_leader";
    case MessageFault::deletes_committed: return "deletes_committed";
    case MessageFault::outdated: return "outdated";
    case MessageFault::other_state_machine: return "other_state_machine";
    case MessageFault::too_old: return "too_old";
  }
  return "unknown";
}

std::string_view advice_for(Obstacle obstacle) {
  switch (obstacle) {
    case Obstacle::none:
    case Obstacle::is_missing: return {};
    case Obstacle::other_members: return "was started with other members";
    case Obstacle::other_data:
      return "was restored from another backup or directory, so the two cannot belong to one "
             "cluster: choose one of them, and start the other with a new, empty directory";
    case Obstacle::other_cluster:
      return "still has the data of another cluster. If that cluster works, it must not be "
             "restored: replace this server. Else start the other one with a new, empty directory";
    case Obstacle::is_too_old:
      return "is too old for this binary, or for the restored data: start a newer binary there";
    case Obstacle::other_state_machine:
      return "has a state machine with another name or kind: start the same program on all servers";
  }
  return {};
}

std::string format(const Event& event) {
  Pairs pairs(to_string(event.kind));
  const std::string_view refusal = to_string(event.refusal);
  switch (event.kind) {
    case EventKind::started:
      return pairs.add("last_index", event.position.index)
          .add("last_term", event.position.term)
          .take();
    case EventKind::began_pre_vote: return pairs.add("for_term", event.term).take();
    case EventKind::granted_pre_vote:
      return pairs.add("candidate", event.peer).add("for_term", event.term).take();
    case EventKind::refused_pre_vote:
      return pairs.add("candidate", event.peer)
          .add("for_term", event.term)
          .add("reason", refusal)
          .take();
    case EventKind::received_pre_vote:
    case EventKind::received_vote:
      return pairs.add("voter", event.peer).add("votes", event.count).take();
    case EventKind::pre_vote_denied:
    case EventKind::vote_denied:
      return pairs.add("voter", event.peer).add("reason", refusal).take();
    case EventKind::became_candidate: return pairs.take();
    case EventKind::granted_vote: return pairs.add("candidate", event.peer).take();
    case EventKind::refused_vote:
      return pairs.add("candidate", event.peer)
          .add("candidate_term", event.term)
          .add("reason", refusal)
          .take();
    case EventKind::became_leader:
      return pairs.add("last_index", event.position.index).add("votes", event.count).take();
    case EventKind::heard_leader:
    case EventKind::lost_leader:
    case EventKind::lost_machine:
    case EventKind::reached_machine:
    case EventKind::false_alarm:
    case EventKind::found_leader: return pairs.add("leader", event.peer).take();
    case EventKind::stepped_down:
      pairs.add("reason", to_string(event.reason));
      if (event.reason == StepDown::unreadable) pairs.add("advice", kStartNewer);
      return pairs.take();
    case EventKind::adopted_term: return pairs.add("from", event.peer).take();
    case EventKind::refused_append:
    case EventKind::refused_transfer:
      return pairs.add("sender", event.peer)
          .add("sender_term", event.term)
          .add("reason", refusal)
          .take();
    case EventKind::append_rejected:
      return pairs.add("follower", event.peer)
          .add("conflict_term", event.position.term)
          .add("conflict_index", event.position.index)
          .take();
    case EventKind::deleted_entries:
      return pairs.add("leader", event.peer)
          .add("first_index", event.position.index)
          .add("first_term", event.position.term)
          .add("count", event.count)
          .take();
    case EventKind::began_transfer:
      pairs.add("to", event.peer);
      if (event.cause > TransferCause::stopping) pairs.add("reason", to_string(event.cause));
      return pairs.take();
    case EventKind::ended_transfer: return pairs.add("to", event.peer).take();
    case EventKind::accepted_transfer:
      pairs.add("leader", event.peer);
      if (event.told_cause) pairs.add("reason", to_string(*event.told_cause));
      return pairs.take();
    case EventKind::installed_snapshot:
      return pairs.add("leader", event.peer).add("last_index", event.position.index).take();
    case EventKind::took_snapshot:
    case EventKind::restored_snapshot:
      return pairs.add("last_index", event.position.index).add("bytes", event.count).take();
    default: add_facts_about_peers(pairs, event);
  }
  return pairs.take();
}

bool is_turning_point(EventKind kind) {
  switch (kind) {
    case EventKind::started:
    case EventKind::became_candidate:
    case EventKind::became_leader:
    case EventKind::heard_leader:
    case EventKind::lost_leader:
    case EventKind::lost_machine:
    case EventKind::reached_machine:
    case EventKind::false_alarm:
    case EventKind::found_leader:
    case EventKind::stepped_down:
    case EventKind::deleted_entries:
    case EventKind::began_transfer:
    case EventKind::ended_transfer:
    case EventKind::accepted_transfer:
    case EventKind::ignored_message:
    case EventKind::awaits_members:
    case EventKind::found_other_members:
    case EventKind::founded_cluster:
    case EventKind::joined_cluster:
    case EventKind::awaits_addition:
    case EventKind::changed_members:
    case EventKind::dismissed:
    case EventKind::took_snapshot:
    case EventKind::restored_snapshot:
    case EventKind::installed_snapshot:
    case EventKind::found_other_timing:
    case EventKind::changed_release:
    case EventKind::objection_raised:
    case EventKind::objection_withdrawn:
    case EventKind::results_differ:
    case EventKind::states_differ:
    case EventKind::found_other_data: return true;
    default: return false;
  }
}

}  // namespace coracle::raft
