#include <coracle/raft/explain.h>

#include <algorithm>
#include <cstddef>
#include <utility>

namespace coracle::raft {
namespace {

// In milliseconds, to the tenth.
std::string in_milliseconds(Duration span) {
  const std::int64_t tenths = span.count() / 100'000;
  std::string text = std::to_string(tenths / 10);
  if (tenths % 10 != 0) text += "." + std::to_string(tenths % 10);
  return text + " ms";
}

std::string in_term(Term term) { return "term " + std::to_string(term); }

std::string why(Refusal refusal) {
  switch (refusal) {
    case Refusal::stale_term: return "that term is over";
    case Refusal::leader_alive: return "it has just heard from a leader, and keeps it";
    case Refusal::voted_for_another: return "it has voted for another in that term";
    case Refusal::log_behind: return "the candidate's log is behind its own";
    case Refusal::log_mismatch: return "the entry before the new ones is not in its log";
    case Refusal::not_leader: return "only the leader may ask that";
    case Refusal::not_voter: return "it is not a voter";
    case Refusal::disk_full: return "its disk is full";
    case Refusal::stopping: return "it was told to stop";
    case Refusal::unreadable: return "its program does not know the release that they need";
    case Refusal::none: break;
  }
  return "it gives no reason";
}

std::string what_is_wrong(MessageFault fault) {
  switch (fault) {
    case MessageFault::no_configuration: return "it belongs to no cluster yet";
    case MessageFault::wrong_cluster: return "it comes from another cluster";
    case MessageFault::wrong_addressee: return "it is meant for another server";
    case MessageFault::own_id: return "its sender uses the receiver's own name";
    case MessageFault::earlier_incarnation: return "its sender has been restarted since";
    case MessageFault::lost_directory: return "its sender no longer has its old data directory";
    case MessageFault::old_copy: return "its sender runs on an old copy of its directory";
    case MessageFault::removed: return "it was removed from the cluster";
    case MessageFault::other_members: return "its sender was started with other members";
    case MessageFault::wrong_request: return "it answers another request";
    case MessageFault::second_leader: return "another server leads its term";
    case MessageFault::deletes_committed: return "it would replace committed entries";
    case MessageFault::outdated: return "its program does not know the release of the cluster";
    case MessageFault::other_state_machine: return "its program has another state machine";
    case MessageFault::too_old: return "its binary is too old for a rolling upgrade";
    case MessageFault::none: break;
  }
  return "the reason is unknown";
}

std::string_view why_it_gives_way(TransferCause cause) {
  switch (cause) {
    case TransferCause::slow_disk: return "'s disk is behind those of the others: it";
    case TransferCause::full_disk: return "'s disk is full: it";
    case TransferCause::slow_apply: return "'s state machine is behind: it";
    case TransferCause::packet_loss: return "'s links lose packets: it";
    case TransferCause::priority: return " does not have the highest priority: it";
    default: return {};
  }
}

}  // namespace

Subject subject_of(EventKind kind) {
  switch (kind) {
    case EventKind::began_pre_vote:
    case EventKind::granted_pre_vote:
    case EventKind::refused_pre_vote:
    case EventKind::received_pre_vote:
    case EventKind::pre_vote_denied:
    case EventKind::became_candidate:
    case EventKind::granted_vote:
    case EventKind::refused_vote:
    case EventKind::received_vote:
    case EventKind::vote_denied:
    case EventKind::became_leader:
    case EventKind::heard_leader:
    case EventKind::lost_leader:
    case EventKind::lost_machine:
    case EventKind::reached_machine:
    case EventKind::false_alarm:
    case EventKind::found_leader:
    case EventKind::stepped_down:
    case EventKind::adopted_term:
    case EventKind::began_transfer:
    case EventKind::ended_transfer:
    case EventKind::accepted_transfer:
    case EventKind::refused_transfer: return Subject::election;
    case EventKind::refused_append:
    case EventKind::append_rejected:
    case EventKind::deleted_entries:
    case EventKind::results_differ:
    case EventKind::states_differ:
    case EventKind::took_snapshot:
    case EventKind::restored_snapshot:
    case EventKind::installed_snapshot: return Subject::log;
    case EventKind::awaits_members:
    case EventKind::found_other_members:
    case EventKind::found_other_data:
    case EventKind::founded_cluster:
    case EventKind::joined_cluster:
    case EventKind::awaits_addition:
    case EventKind::changed_members:
    case EventKind::changed_release:
    case EventKind::objection_raised:
    case EventKind::objection_withdrawn:
    case EventKind::dismissed: return Subject::members;
    case EventKind::started:
    case EventKind::ignored_message:
    case EventKind::found_other_timing: return Subject::other;
  }
  return Subject::other;
}

std::string_view to_string(Subject subject) {
  switch (subject) {
    case Subject::election: return "election";
    case Subject::log: return "log";
    case Subject::members: return "members";
    case Subject::other: return "other";
  }
  return "unknown";
}

std::string list_servers(const std::vector<std::string>& names) {
  static constexpr std::string_view kServer = "server ";
  const bool are_numbers = names.size() > 1 && std::ranges::all_of(names, [](const auto& name) {
                             return name.starts_with(kServer);
                           });
  std::string text = are_numbers ? "servers " : "";
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (i > 0) text += i + 1 == names.size() ? " and " : ", ";
    text += are_numbers ? names[i].substr(kServer.size()) : names[i];
  }
  return text;
}

std::string as_sentence(std::string text) {
  if (text.starts_with("server ") || text.starts_with("servers ")) text.front() = 'S';
  return text;
}

std::string Explainer::names_of(const std::vector<ServerId>& servers) const {
  std::vector<std::string> names;
  names.reserve(servers.size());
  for (const ServerId server : servers) names.push_back(name_(server));
  return list_servers(names);
}

std::string Explainer::explain(const Event& event, const EventSetting& setting) {
  if (event.kind == EventKind::accepted_transfer) cause_ = Cause::leader_asked;
  std::string text = sentence(event, setting);
  switch (event.kind) {
    case EventKind::lost_leader:
    case EventKind::lost_machine: cause_ = Cause::leader_ended; break;
    case EventKind::began_pre_vote: cause_ = Cause::majority_willing; break;
    case EventKind::started:
    case EventKind::found_leader:
    case EventKind::became_candidate: cause_ = Cause::timeout; break;
    case EventKind::heard_leader:
    case EventKind::granted_vote:  // its timer starts over
      if (cause_ == Cause::leader_ended) cause_ = Cause::timeout;
      break;
    default: break;
  }
  return as_sentence(std::move(text));
}

// ---- Elections ----

// Why a server stands for election now, as the beginning of a sentence.
std::string Explainer::why_now(const EventSetting& setting) const {
  const std::string self = name_(server_);
  if (setting.voting_peers.empty()) return self + " is the only voter, and need not wait: ";
  if (cause_ == Cause::leader_ended)
    return "Without a leader, " + self + " need not wait for a timeout: ";
  if (setting.timeout_before == Duration::zero()) return self + "'s timeout ran out: ";
  return self + "'s timeout of " + in_milliseconds(setting.timeout_before) + " ran out: ";
}

std::string Explainer::of_pre_vote(const Event& event, const EventSetting& setting) const {
  const std::string begins = why_now(setting);
  if (setting.voting_peers.empty()) return begins + "it begins " + in_term(event.term) + ".";
  return begins + "it asks " + names_of(setting.voting_peers) +
         " whether they would vote for it in " + in_term(event.term) + ".";
}

std::string Explainer::of_candidate(const Event& event, const EventSetting& setting) const {
  std::string enters = name_(server_) + " enters " + in_term(event.own_term);
  if (setting.voting_peers.empty()) return enters + ", and votes for itself.";
  enters += ", votes for itself, and asks " + names_of(setting.voting_peers) + ".";
  if (cause_ == Cause::leader_asked) return "The leader asked for it: " + enters;
  if (cause_ == Cause::majority_willing) return "A majority would vote for it: " + enters;
  return why_now(setting) + enters;
}

std::string Explainer::of_step_down(const Event& event) const {
  const std::string self = name_(server_);
  switch (event.reason) {
    case StepDown::higher_term: return self + " steps down: there is a later term.";
    case StepDown::leader_exists: return self + " gives way to the leader of its term.";
    case StepDown::no_quorum:
      return self + " has not heard from a majority for the longest timeout, and steps down.";
    case StepDown::stalled_disk:
      return self + "'s disk has stored nothing for a long time: it steps down.";
    case StepDown::stopping: return self + " was told to stop, and gives up its election.";
    case StepDown::round_failed: return self + "'s election has failed; it tries again.";
    case StepDown::unreadable:
      return "Most servers run programs that cannot read " + self + "'s entries: it steps down.";
    case StepDown::refused: return "A member refuses " + self + ", so " + self + " steps down.";
    case StepDown::none: break;
  }
  return self + " steps down.";
}

std::string Explainer::of_election(const Event& event, const EventSetting& setting) const {
  const std::string self = name_(server_);
  const std::string peer = event.peer == kNobody ? "nobody" : name_(event.peer);
  switch (event.kind) {
    case EventKind::began_pre_vote: return of_pre_vote(event, setting);
    case EventKind::granted_pre_vote:
      return self + " would vote for " + peer + " in " + in_term(event.term) + ".";
    case EventKind::refused_pre_vote:
      return self + " would not vote for " + peer + ": " + why(event.refusal) + ".";
    case EventKind::became_candidate: return of_candidate(event, setting);
    case EventKind::granted_vote:
      return self + " votes for " + peer + " in " + in_term(event.own_term) +
             ", and starts its own timer over.";
    case EventKind::refused_vote:
      return self + " refuses " + peer + " its vote in " + in_term(event.term) + ": " +
             why(event.refusal) + ".";
    case EventKind::received_vote: return self + " has " + std::to_string(event.count) + " votes.";
    case EventKind::became_leader:
      return self + " has a majority, and leads " + in_term(event.own_term) +
             ". It sends heartbeats at once, and then every " + in_milliseconds(setting.heartbeat) +
             ", and begins with an empty entry of its own term.";
    case EventKind::heard_leader:
      return self + " hears " + peer + ", and follows it as the leader of " +
             in_term(event.own_term) + ".";
    case EventKind::lost_leader:
      return self + " notices that the process of " + peer + ", the leader, has ended.";
    case EventKind::lost_machine:
      return self + " misses a heartbeat, and knocks: the machine of " + peer +
             ", the leader, does not answer.";
    case EventKind::reached_machine:
      return self + " has missed the heartbeats of " + peer +
             ", although its machine has answered a knock.";
    case EventKind::false_alarm:
      return self + " has heard " + peer + " again so soon that it stops knocking for ten minutes.";
    case EventKind::found_leader: return self + " notices that " + peer + " still runs.";
    case EventKind::stepped_down: return of_step_down(event);
    case EventKind::adopted_term:
      return self + " learns of " + in_term(event.own_term) + " from " + peer + ", and adopts it.";
    case EventKind::began_transfer:
      return self + std::string(why_it_gives_way(event.cause)) + " wants " + peer +
             " to take over, and accepts no commands until then.";
    case EventKind::ended_transfer:
      return peer + " has not taken over: " + self + " goes on as leader.";
    case EventKind::accepted_transfer:
      return peer + ", the leader, asks " + self + " to take over.";
    case EventKind::refused_transfer:
      return self + " does not take over although " + peer + " asks: " + why(event.refusal) + ".";
    default: return {};
  }
}

// ---- All other events ----

std::string Explainer::of_start(const Event& event, const EventSetting& setting) const {
  const std::string starts = name_(server_) + " starts";
  if (setting.timeout != Duration::zero()) {
    return starts + " as a follower of " + in_term(event.own_term) +
           ". It waits for a leader for " + in_milliseconds(setting.timeout) + ".";
  }
  if (event.own_term == 0) return starts + " for the first time.";
  return starts + " as a follower of " + in_term(event.own_term) + ".";
}

std::string Explainer::of_members(const Event& event) const {
  const std::string self = name_(server_);
  const std::string peer = event.peer == kNobody ? "nobody" : name_(event.peer);
  switch (event.kind) {
    case EventKind::awaits_members:
      return self + " belongs to a new cluster, and waits for " + names_of(event.servers) + ".";
    case EventKind::found_other_members:
      return self + " finds that " + peer + " was started with other members.";
    case EventKind::found_other_data:
      return self + " finds that " + peer + " has other data, or another program.";
    case EventKind::objection_raised:
      if (event.fault != MessageFault::old_copy) return peer + " does not accept " + self + ".";
      return peer + " has proof that " + self + " has forgotten something, so " + self +
             " does not vote.";
    case EventKind::objection_withdrawn: return peer + " accepts " + self + " after all.";
    case EventKind::founded_cluster:
      return "All members have met, and " + self + " founds the cluster.";
    case EventKind::joined_cluster:
      return self + " gets the configuration of its cluster from " + peer + ".";
    case EventKind::awaits_addition:
      return self + " is new, and waits until it is added to a cluster.";
    case EventKind::changed_members:
      return self + " has another configuration: " + names_of(event.servers) + " vote." +
             (event.learners.empty() ? "" : " Without a vote: " + names_of(event.learners) + ".");
    case EventKind::changed_release:
      return "From the next entry on, " + self + " works by the rules of " +
             to_string(event.release) + ".";
    case EventKind::dismissed:
      if (event.fault == MessageFault::other_members) {
        return self + " was started with members that are not those of its cluster, and exits.";
      }
      if (event.fault == MessageFault::other_state_machine) {
        return self + " has another state machine than its cluster, and exits.";
      }
      if (event.fault == MessageFault::outdated) {
        return self + "'s program does not know the release of its cluster, and exits.";
      }
      return self + " has forgotten what it had promised, and must not run.";
    default: return {};
  }
}

std::string Explainer::sentence(const Event& event, const EventSetting& setting) const {
  const std::string self = name_(server_);
  const std::string peer = event.peer == kNobody ? "nobody" : name_(event.peer);
  const std::string index = std::to_string(event.position.index);
  switch (event.kind) {
    case EventKind::started: return of_start(event, setting);
    case EventKind::results_differ:
      return self + " finds that entry " + index +
             (event.count > 1 ? ", or one soon after it," : "") + " has done something else on " +
             peer + ".";
    case EventKind::states_differ:
      return self + " finds that " + peer + " has another state at entry " + index + ".";
    case EventKind::took_snapshot: return self + " has a snapshot up to entry " + index + ".";
    case EventKind::installed_snapshot:
      return self + " has received a snapshot from " + peer + ": its log begins after entry " +
             index + " now.";
    case EventKind::restored_snapshot:
      return self + " restores the snapshot up to entry " + index + ".";
    case EventKind::refused_append:
      return self + " rejects what " + peer + " sends as the leader of " + in_term(event.term) +
             ": " + why(event.refusal) + ".";
    case EventKind::append_rejected:
      return self + " learns that " + peer + "'s log does not match its own.";
    case EventKind::deleted_entries:
      return self + " deletes " +
             (event.count == 1 ? "entry " + index
                               : std::to_string(event.count) + " entries from " + index + " on") +
             ": " + peer + ", the leader, has " +
             (event.count == 1 ? "a different one." : "different ones.");
    case EventKind::ignored_message:
      return self + " ignores a message from " + peer + ": " + what_is_wrong(event.fault) + ".";
    case EventKind::found_other_timing:
      return self + " finds that " + peer + " has different timeouts.";
    default: break;
  }
  return subject_of(event.kind) == Subject::members ? of_members(event)
                                                    : of_election(event, setting);
}

}  // namespace coracle::raft
