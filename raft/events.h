// What a server decided, and why: one stream for logs, tests, metrics and the demo.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/raft/log/messages.h>
#include <coracle/raft/release.h>
#include <coracle/raft/types.h>

namespace coracle::raft {

// One verb phrase each. After the arrow: what `peer`, `term` and `count` mean there.
enum class EventKind : std::uint8_t {
  started,              // recovered, and takes part from now on
  began_pre_vote,       // an election timeout passed -> term: the term asked for
  granted_pre_vote,     // -> peer: the candidate; term: the term asked for
  refused_pre_vote,     // -> the same, and refusal
  received_pre_vote,    // -> peer: who granted; count: how many have
  pre_vote_denied,      // -> peer: who refused; and refusal
  became_candidate,     // the election of the server's term has begun, with its own vote
  granted_vote,         // -> peer: the candidate; is_for_transfer
  refused_vote,         // -> peer: the candidate; term: its term; and refusal
  received_vote,        // -> peer: who granted; count: how many have
  vote_denied,          // -> peer: who refused; and refusal
  became_leader,        // -> count: votes; position: the end of its log
  heard_leader,         // the term has a leader, heard for the first time -> peer
  lost_leader,          // its process has ended, so an election begins early -> peer: the leader
  found_leader,         // it lives after all -> the same
  stepped_down,         // no longer candidate or leader -> reason
  adopted_term,         // a later term was seen -> peer: who sent it
  refused_append,       // -> peer: the sender; term: its term; and refusal
  append_rejected,      // a follower's log does not match -> peer; position: where to look next
  deleted_entries,      // they conflict with the leader's -> peer: the leader; position: the first
                        // of them; count: how many
  began_transfer,       // a leader accepts no commands until this server can take over -> peer;
                        // cause
  ended_transfer,       // it did not take over: the leader continues -> peer
  accepted_transfer,    // stands for election at the leader's request -> peer: the leader;
                        // told_cause
  refused_transfer,     // -> peer: the sender; term: its term; and refusal
  ignored_message,      // -> peer: the sender; fault: why
  awaits_members,       // of a new cluster -> servers: the missing ones
  found_other_members,  // a new server was started with other members -> peer; servers: these
  founded_cluster,      // wrote the first configuration -> position: the last committed entry
  joined_cluster,       // has its configuration now -> peer: who sent it
  awaits_addition,      // a new server waits until it is added to a cluster
  changed_members,      // another configuration applies -> servers: the voters; learners;
                        // count: its version
  dismissed,            // must not run -> peer: who says so, or the server itself; fault: why
  took_snapshot,        // -> position: the last entry that it includes; count: its bytes
  restored_snapshot,    // into the state machine -> the same
  installed_snapshot,   // from the leader: the log begins after it -> peer; position
  found_other_timing,   // -> peer: whose times differ from the server's own
  changed_release,      // the cluster version has changed -> release
  found_other_data,     // a server cannot bootstrap its cluster with another one -> peer;
                        // obstacle
  objection_raised,     // one member refuses this server -> peer; fault; advice
  objection_withdrawn,  // it accepts this server after all -> peer
  results_differ,   // from a peer's -> peer; position: of the first entry that may; count: how many
                    // may
  states_differ,    // -> peer; position: of the entry `verify`
  lost_machine,     // the leader's machine answers no knock, so an election begins early -> peer
  reached_machine,  // the leader has been silent for the timeout, but its machine has answered ->
                    // peer
  false_alarm,      // a machine that seemed lost is back: no knocks for a while -> peer
};
inline constexpr std::size_t kEventKinds = static_cast<std::size_t>(EventKind::false_alarm) + 1;

// Why a server is no longer candidate or leader.
enum class StepDown : std::uint8_t {
  none,
  higher_term,    // in a request or a reply
  leader_exists,  // a candidate heard the leader of its own term
  no_quorum,      // a leader heard no majority for the maximum election timeout
  stalled_disk,   // a leader's own disk stored nothing for 10 s, and it could not hand over
  stopping,       // a candidate was told to stop
  round_failed,   // a candidate's time is up; it goes back to asking for pre-votes
  unreadable,     // a majority lacks the cluster version that a leader's entries need
  refused,        // a member has proof that this server must not take part
};
inline constexpr std::size_t kStepDowns = static_cast<std::size_t>(StepDown::refused) + 1;

// Why a message is ignored: its header is wrong, or no correct leader sends it.
enum class MessageFault : std::uint8_t {
  none,
  no_configuration,     // the receiver does not belong to a cluster yet
  wrong_cluster,        // of another cluster
  wrong_addressee,      // meant for another server
  own_id,               // the sender uses the receiver's id, or 0
  earlier_incarnation,  // the sender has been restarted since
  lost_directory,       // the sender runs on another data directory than it should
  old_copy,             // the sender runs on an old copy of its data directory
  removed,              // the sender is no longer a member
  other_members,        // the server was started with other members than its cluster has
  wrong_request,        // a reply to another request
  second_leader,        // AppendEntries of a term that another server leads
  deletes_committed,    // AppendEntries that would replace committed entries
  outdated,             // the sender's binary does not know the cluster version
  other_state_machine,  // the server has another state machine than its cluster
  too_old,              // no rolling upgrade starts from the sender's binary
};
inline constexpr std::size_t kMessageFaults = static_cast<std::size_t>(MessageFault::too_old) + 1;

// Why a server cannot bootstrap a cluster together with another one.
enum class Obstacle : std::uint8_t {
  none,
  is_missing,           // it has not been met yet, or has gone again
  other_members,        // it was started with other members
  other_data,           // both were restored, but from different sources
  other_cluster,        // this one was restored, and it still belongs to another cluster
  is_too_old,           // its binary is too old for this server's binary, or its restored data
  other_state_machine,  // its state machine has another name or kind
};

struct Event {
  EventKind kind = EventKind::started;
  Role role = Role::follower;  // the server's own, after the event
  Term own_term = 0;           // likewise
  ServerId peer = kNobody;
  Term term = 0;
  std::uint64_t count = 0;
  LogPosition position{};
  Refusal refusal = Refusal::none;
  StepDown reason = StepDown::none;
  MessageFault fault = MessageFault::none;
  Obstacle obstacle = Obstacle::none;
  std::vector<ServerId> servers{};
  Release release{};
  std::string advice{};
  TransferCause cause = TransferCause::requested;
  std::optional<TransferCause> told_cause{};  // the cause that the leader has named, if any
  std::vector<ServerId> learners{};
  bool is_for_transfer = false;  // the candidate stands at the leader's request
};

using EventSink = std::function<void(const Event&)>;

// Return the names that logs, tests and documents use.
[[nodiscard]] std::string_view to_string(EventKind kind);
[[nodiscard]] std::string_view to_string(Refusal refusal);
[[nodiscard]] std::string_view to_string(StepDown reason);
[[nodiscard]] std::string_view to_string(TransferCause cause);
[[nodiscard]] std::string_view to_string(MessageFault fault);

// Returns what is wrong with the other server, and what to do: "was restored from ...". Empty if it
// is only missing.
[[nodiscard]] std::string_view advice_for(Obstacle obstacle);

// Returns the kind of event with this name; nothing if there is none.
[[nodiscard]] std::optional<EventKind> event_named(std::string_view name);

// Formats an event without the fields that the node's logger adds (node, role and term), such as
// "event=refused_vote candidate=3 candidate_term=7 reason=log_behind".
[[nodiscard]] std::string format(const Event& event);

// Returns whether a fault proves that safety is broken: a server has lost its data or has the wrong
// members, or there is a bug.
[[nodiscard]] constexpr bool breaks_raft(MessageFault fault) {
  return fault == MessageFault::second_leader || fault == MessageFault::deletes_committed;
}

// Returns whether an event changes who leads, or explains why nobody does. The others are steps in
// between, which only matter for debugging.
[[nodiscard]] bool is_turning_point(EventKind kind);

}  // namespace coracle::raft
