// The messages between servers, those of Figure 2 first. fields() lists what is sent, in this
// order; wire.h describes the encoding.
//
// New fields come last, as std::optional: servers of earlier releases neither send nor read them.
// So never change the order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include <coracle/raft/log/entry.h>
#include <coracle/raft/options.h>
#include <coracle/raft/release.h>
#include <coracle/raft/shared_bytes.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/core/build_mode.h>

namespace coracle::raft {

// The numbers are part of the wire format. The reply to a request has the next number.
enum class MessageKind : std::uint8_t {
  hello = 1,
  hello_reply = 2,
  pre_vote = 3,
  pre_vote_reply = 4,
  request_vote = 5,
  request_vote_reply = 6,
  append_entries = 7,
  append_entries_reply = 8,
  timeout_now = 9,
  timeout_now_reply = 10,
  read_index = 11,
  read_index_reply = 12,
  install_snapshot = 13,
  install_snapshot_reply = 14,
  propose = 15,
  propose_reply = 16,
};

// Returns the message's name, such as "pre_vote"; an empty text for an unknown number.
[[nodiscard]] constexpr std::string_view to_string(MessageKind kind) {
  switch (kind) {
    case MessageKind::hello: return "hello";
    case MessageKind::hello_reply: return "hello_reply";
    case MessageKind::pre_vote: return "pre_vote";
    case MessageKind::pre_vote_reply: return "pre_vote_reply";
    case MessageKind::request_vote: return "request_vote";
    case MessageKind::request_vote_reply: return "request_vote_reply";
    case MessageKind::append_entries: return "append_entries";
    case MessageKind::append_entries_reply: return "append_entries_reply";
    case MessageKind::timeout_now: return "timeout_now";
    case MessageKind::timeout_now_reply: return "timeout_now_reply";
    case MessageKind::read_index: return "read_index";
    case MessageKind::read_index_reply: return "read_index_reply";
    case MessageKind::install_snapshot: return "install_snapshot";
    case MessageKind::install_snapshot_reply: return "install_snapshot_reply";
    case MessageKind::propose: return "propose";
    case MessageKind::propose_reply: return "propose_reply";
  }
  return {};
}

[[nodiscard]] constexpr bool is_reply(MessageKind kind) {
  return static_cast<unsigned>(kind) % 2 == 0;
}

// In every request. (N1)
struct RequestHeader {
  ClusterId cluster = 0;
  ServerId from = kNobody;
  ServerId to = kNobody;
  Incarnation incarnation{};  // the sender's
  RequestId request = 0;

  static auto fields(auto& self) {
    return std::tie(self.cluster, self.from, self.to, self.incarnation, self.request);
  }
  friend bool operator==(const RequestHeader&, const RequestHeader&) = default;
};

// In every reply. It also names the incarnation that sent the request. (N1)
struct ReplyHeader {
  ClusterId cluster = 0;
  ServerId from = kNobody;
  ServerId to = kNobody;
  Incarnation incarnation{};  // of the server that answers
  RequestId request = 0;
  Incarnation asker{};  // of the server that asked

  static auto fields(auto& self) {
    return std::tie(self.cluster, self.from, self.to, self.incarnation, self.request, self.asker);
  }
  friend bool operator==(const ReplyHeader&, const ReplyHeader&) = default;
};

// Why a vote, a pre-vote, a heartbeat or a transfer was refused. The numbers are part of the wire
// format.
enum class Refusal : std::uint8_t {
  none = 0,               // it was not refused
  stale_term = 1,         // the sender's term is lower
  leader_alive = 2,       // a leader was heard within the shortest timeout (V8), or answers (V7)
  voted_for_another = 3,  // one vote per term
  log_behind = 4,         // the sender's log is less up to date than the voter's (§5.4.1)
  log_mismatch = 5,       // the entry before the new ones is missing (§5.3)
  not_leader = 6,         // a transfer by, or a read from, a server that does not lead the term
  not_voter = 7,          // a transfer to a server that may not lead
  disk_full = 8,          // there is no space for the entries
  stopping = 9,           // a transfer to a server that was told to stop
  unreadable = 10,        // the receiver does not know the release that the entries need (U4)
};

// (§5.2, §5.4.1)
struct RequestVote {
  static constexpr MessageKind kKind = MessageKind::request_vote;
  using Reply = struct RequestVoteReply;

  RequestHeader header{};
  Term term = 0;
  LogPosition last_log{};            // the candidate's last durable entry (V11)
  bool leadership_transfer = false;  // the leader itself asked for this election (V8)

  static auto fields(auto& self) {
    return std::tie(self.header, self.term, self.last_log, self.leadership_transfer);
  }
  friend bool operator==(const RequestVote&, const RequestVote&) = default;
};

struct RequestVoteReply {
  static constexpr MessageKind kKind = MessageKind::request_vote_reply;

  ReplyHeader header{};
  Term term = 0;
  bool granted = false;
  Refusal refusal = Refusal::none;
  std::optional<LogPosition> committed{};   // the last entry that the voter knows to be (V16)
  std::optional<std::int64_t> wall_time{};  // the voter's, in nanoseconds since 1970 (R8)

  static auto fields(auto& self) {
    return std::tie(self.header, self.term, self.granted, self.refusal, self.committed,
                    self.wall_time);
  }
  friend bool operator==(const RequestVoteReply&, const RequestVoteReply&) = default;
};

namespace message_detail {

// A time by the monotonic clock of one process. It means nothing to any other process.
struct ClockReading {
  Incarnation process{};
  Duration time{};

  static auto fields(auto& self) { return std::tie(self.process, self.time); }
  friend bool operator==(const ClockReading&, const ClockReading&) = default;
};

// No entry after `commit` was committed before a follower read its clock. (R18)
struct ConfirmedReading {
  ClockReading reading{};
  LogIndex commit = 0;

  static auto fields(auto& self) { return std::tie(self.reading, self.commit); }
  friend bool operator==(const ConfirmedReading&, const ConfirmedReading&) = default;
};

}  // namespace message_detail

// What a leader wants to know about a follower's links. The numbers are part of the wire format.
enum class LinkQuestion : std::uint8_t {
  count = 0,
  probe_and_count = 1,  // links between followers are idle, so they need something to count
};

// How many TCP segments a server has sent to a peer on their current connections, and how many of
// them were retransmissions. (L12)
struct LinkCount {
  ServerId peer = kNobody;
  std::uint32_t sent = 0;
  std::uint32_t resent = 0;

  static auto fields(auto& self) { return std::tie(self.peer, self.sent, self.resent); }
  friend bool operator==(const LinkCount&, const LinkCount&) = default;
};

// Replicates entries. Also serves as heartbeat and as proof of leadership. (§5.3)
struct AppendEntries {
  static constexpr MessageKind kKind = MessageKind::append_entries;
  using Reply = struct AppendEntriesReply;

  RequestHeader header{};
  Term term = 0;
  LogPosition previous{};  // the entry right before `entries`: prevLogIndex and prevLogTerm
  LogIndex commit = 0;
  std::uint64_t read_round = 0;  // the last read round that began before this was sent (R1)
  std::uint32_t rank = 0;        // the follower's place in the line of successors
  std::vector<Entry> entries{};
  // With the first entry of the log: the release that it needs. A new server has only been told the
  // current one. (U1)
  std::optional<Release> release{};
  std::optional<SharedBytes> comparison{};                      // a question (node/comparisons.h)
  std::optional<message_detail::ConfirmedReading> confirmed{};  // (state/age.h)
  std::optional<Duration> next_within{};  // the next heartbeat leaves after this time (H9)
  std::optional<LinkQuestion> links{};    // asks for AppendEntriesReply::links (L12)

  static auto fields(auto& self) {
    return std::tie(self.header, self.term, self.previous, self.commit, self.read_round, self.rank,
                    self.entries, self.release, self.comparison, self.confirmed, self.next_within,
                    self.links);
  }
  friend bool operator==(const AppendEntries&, const AppendEntries&) = default;
};

// How well a follower would do as leader. (L8)
struct Fitness {
  std::uint32_t priority = 1;  // Options::priority
  bool can_serve = true;       // it keeps up in applying, and is not about to stop
  LogIndex applied = 0;
  Duration write_time{};    // how long its disk takes for a write and its sync
  bool runs_trials = true;  // until 0.7: without it, a leader of 0.5 skips the trial (L11)

  static auto fields(auto& self) {
    return std::tie(self.priority, self.can_serve, self.applied, self.write_time, self.runs_trials);
  }
  friend bool operator==(const Fitness&, const Fitness&) = default;
};

struct AppendEntriesReply {
  static constexpr MessageKind kKind = MessageKind::append_entries_reply;

  ReplyHeader header{};
  Term term = 0;
  bool success = false;
  Refusal refusal = Refusal::none;
  LogPosition matched{};  // if success: up to here the log matches the leader's and is durable (A6)
  LogPosition durable{};  // the last durable entry now, whether it matches or not (A10)
  LogPosition conflict{};        // if the previous entry is missing: where to look next (A7)
  std::uint64_t read_round = 0;  // that of the request; only for traces
  // The follower's disk is full, though it still stores the entries in flight. The leader refuses
  // commands once no majority has space.
  bool is_full = false;
  std::optional<Fitness> fitness{};
  std::optional<std::int64_t> wall_time{};              // as in RequestVoteReply
  std::optional<SharedBytes> comparison{};              // the answer
  std::optional<message_detail::ClockReading> clock{};  // to a heartbeat (state/age.h)
  std::optional<std::vector<LinkCount>> links{};        // if it was asked

  static auto fields(auto& self) {
    return std::tie(self.header, self.term, self.success, self.refusal, self.matched, self.durable,
                    self.conflict, self.read_round, self.is_full, self.fitness, self.wall_time,
                    self.comparison, self.clock, self.links);
  }
  friend bool operator==(const AppendEntriesReply&, const AppendEntriesReply&) = default;
};

// Would you vote for me in `term`? Changes no term and no vote. (Dissertation §9.6)
struct PreVote {
  static constexpr MessageKind kKind = MessageKind::pre_vote;
  using Reply = struct PreVoteReply;

  RequestHeader header{};
  Term term = 0;  // the requested term: one more than the sender's
  LogPosition last_log{};
  // The sender's place in the line of successors, in its first round after a leader. (P12)
  std::optional<std::uint32_t> rank{};
  std::optional<bool> is_trial{};  // asks only whether the voter could store a vote (L11)

  static auto fields(auto& self) {
    return std::tie(self.header, self.term, self.last_log, self.rank, self.is_trial);
  }
  friend bool operator==(const PreVote&, const PreVote&) = default;
};

struct PreVoteReply {
  static constexpr MessageKind kKind = MessageKind::pre_vote_reply;

  ReplyHeader header{};
  Term term = 0;  // if granted, the requested term (P3); if refused, the voter's own
  bool granted = false;
  Refusal refusal = Refusal::none;
  std::optional<LogPosition> committed{};  // as in RequestVoteReply

  static auto fields(auto& self) {
    return std::tie(self.header, self.term, self.granted, self.refusal, self.committed);
  }
  friend bool operator==(const PreVoteReply&, const PreVoteReply&) = default;
};

// A follower asks the leader for the index up to which entries must be applied before a read that
// began earlier. (ReadIndex; dissertation §6.4)
struct ReadIndex {
  static constexpr MessageKind kKind = MessageKind::read_index;
  using Reply = struct ReadIndexReply;

  RequestHeader header{};
  Term term = 0;

  static auto fields(auto& self) { return std::tie(self.header, self.term); }
  friend bool operator==(const ReadIndex&, const ReadIndex&) = default;
};

struct ReadIndexReply {
  static constexpr MessageKind kKind = MessageKind::read_index_reply;

  ReplyHeader header{};
  Term term = 0;
  bool success = false;
  Refusal refusal = Refusal::none;
  LogIndex index = 0;  // if success

  static auto fields(auto& self) {
    return std::tie(self.header, self.term, self.success, self.refusal, self.index);
  }
  friend bool operator==(const ReadIndexReply&, const ReadIndexReply&) = default;
};

// Why a leader hands over. The numbers are part of the wire format.
enum class TransferCause : std::uint8_t {
  requested,    // by an operator
  removal,      // it is to be removed from the cluster
  stopping,     // it was told to stop
  slow_disk,    // its disk is behind those of a majority (L6)
  slow_apply,   // its state machine is behind that of the successor (L9)
  priority,     // the successor has a higher one (L10)
  full_disk,    // its disk is full, and those of a majority are not (L6)
  packet_loss,  // its links lose packets, and those of the successor do not (L12)
};

// Before an automatic transfer, the successor finds out whether it could win an election. (L11)
struct TransferTrial {
  bool counts_leader = false;  // among the voters that it reaches
  Duration timeout{};

  static auto fields(auto& self) { return std::tie(self.counts_leader, self.timeout); }
  friend bool operator==(const TransferTrial&, const TransferTrial&) = default;
};

// The leader asks the addressee to stand for election at once. (Dissertation §3.10)
struct TimeoutNow {
  static constexpr MessageKind kKind = MessageKind::timeout_now;
  using Reply = struct TimeoutNowReply;

  RequestHeader header{};
  Term term = 0;
  std::optional<bool> is_automatic{};    // no operator has asked for it (L10)
  std::optional<Duration> round_trip{};  // between the two, which no pre-vote will measure (C10)
  std::optional<TransferTrial> trial{};  // it does not stand, but accepts if it passes this
  std::optional<TransferCause> cause{};  // to be remembered, since the leader may soon be gone

  static auto fields(auto& self) {
    return std::tie(self.header, self.term, self.is_automatic, self.round_trip, self.trial,
                    self.cause);
  }
  friend bool operator==(const TimeoutNow&, const TimeoutNow&) = default;
};

struct TimeoutNowReply {
  static constexpr MessageKind kKind = MessageKind::timeout_now_reply;

  ReplyHeader header{};
  Term term = 0;
  bool accepted = false;
  Refusal refusal = Refusal::none;

  static auto fields(auto& self) {
    return std::tie(self.header, self.term, self.accepted, self.refusal);
  }
  friend bool operator==(const TimeoutNowReply&, const TimeoutNowReply&) = default;
};

// A piece of a snapshot's file, for a follower that needs entries that the leader's log no longer
// has. (§7, S2)
struct InstallSnapshot {
  static constexpr MessageKind kKind = MessageKind::install_snapshot;
  using Reply = struct InstallSnapshotReply;

  RequestHeader header{};
  Term term = 0;
  std::uint64_t snapshot = 0;  // its id: a file is never put together from two snapshots (S3)
  LogPosition position{};      // the last entry that it includes
  std::uint64_t size = 0;      // of the whole file
  std::uint64_t offset = 0;    // of `data` in the file
  SharedBytes data{};

  static auto fields(auto& self) {
    return std::tie(self.header, self.term, self.snapshot, self.position, self.size, self.offset,
                    self.data);
  }
  friend bool operator==(const InstallSnapshot&, const InstallSnapshot&) = default;
};

struct InstallSnapshotReply {
  static constexpr MessageKind kKind = MessageKind::install_snapshot_reply;

  ReplyHeader header{};
  Term term = 0;
  bool success = false;    // false if the term of the request is lower, or the disk is full
  std::uint64_t next = 0;  // the offset that the follower needs next
  bool complete = false;   // its log includes this position now, and that is durable

  static auto fields(auto& self) {
    return std::tie(self.header, self.term, self.success, self.next, self.complete);
  }
  friend bool operator==(const InstallSnapshotReply&, const InstallSnapshotReply&) = default;
};

// A command on its way to the leader: the kind and the data of a log entry.
struct ForwardedCommand {
  EntryKind kind = EntryKind::command;
  SharedBytes data{};
  bool waits = false;  // for any time: an overloaded leader must not refuse it (R15)

  static constexpr std::size_t kRequiredFields = 2;  // new fields go last (codec.h)
  static auto fields(auto& self) { return std::tie(self.kind, self.data, self.waits); }
  friend bool operator==(const ForwardedCommand&, const ForwardedCommand&) = default;
};

// A server that does not lead passes on commands that were proposed there.
struct Propose {
  static constexpr MessageKind kKind = MessageKind::propose;
  using Reply = struct ProposeReply;

  RequestHeader header{};
  Term term = 0;
  std::vector<ForwardedCommand> commands{};

  static auto fields(auto& self) { return std::tie(self.header, self.term, self.commands); }
  friend bool operator==(const Propose&, const Propose&) = default;
};

// What became of a command. The numbers are part of the wire format.
enum class Outcome : std::uint8_t {
  applied = 0,
  not_appended = 1,  // nothing was done: this server does not lead; with a result: is overloaded
  unknown = 2,       // the leadership ended first: it may be applied, or never
  expired = 3,       // not applied: its session is unknown
  disk_full = 4,     // nothing was done: the result names the servers, or the quota
  too_large = 5,     // it was applied, but the result does not fit into the reply
};
inline constexpr Outcome kLastOutcome = Outcome::too_large;
// Of the results in one reply.
inline constexpr std::size_t kForwardedResultBytesMax = std::size_t{128} << 20;

struct CommandResult {
  Outcome outcome = Outcome::not_appended;
  LogIndex index = 0;
  SharedBytes result{};

  static auto fields(auto& self) { return std::tie(self.outcome, self.index, self.result); }
  friend bool operator==(const CommandResult&, const CommandResult&) = default;
};

struct ProposeReply {
  static constexpr MessageKind kKind = MessageKind::propose_reply;

  ReplyHeader header{};
  Term term = 0;
  std::vector<CommandResult> results{};  // one for each command

  static auto fields(auto& self) { return std::tie(self.header, self.term, self.results); }
  friend bool operator==(const ProposeReply&, const ProposeReply&) = default;
};

// The first exchange on each connection, repeated at each checkpoint: the server, its data
// directory and its timeouts. (N3, N4, C6, D8) A server that has no configuration yet names cluster
// 0.
struct Hello {
  static constexpr MessageKind kKind = MessageKind::hello;
  using Reply = struct HelloReply;

  RequestHeader header{};
  Timing timing{};
  std::vector<std::uint64_t> draws{};          // of its last starts, the latest last
  std::uint64_t version = 0;                   // of the newest configuration that it knows
  Release knows{};                             // the newest cluster version (U1)
  Release accepts{};                           // the newest one that the cluster may go on to
  std::optional<std::string> state_machine{};  // its name (U6)
  std::optional<std::vector<std::uint32_t>> checkpoints{};  // the last one of each start in `draws`
  std::optional<bool> has_copy{};  // the addressee's directory was started a second time (D12)
  std::optional<StateMachineKind> state_machine_kind{};
  std::optional<std::uint64_t> layout{};  // DataLayout::hash (U8)

  static auto fields(auto& self) {
    return std::tie(self.header, self.timing, self.draws, self.version, self.knows, self.accepts,
                    self.state_machine, self.checkpoints, self.has_copy, self.state_machine_kind,
                    self.layout);
  }
  friend bool operator==(const Hello&, const Hello&) = default;
};

// How a server answers another one that introduces itself. The numbers are part of the wire format.
enum class HelloStatus : std::uint8_t {
  member = 0,          // it is a member of the cluster: both may continue
  new_server = 1,      // the answering server has no configuration yet
  lost_directory = 2,  // the configuration names a different data directory for it (D8)
  old_copy = 3,        // its data directory lacks a start that the answering server knows (D8)
  removed = 4,         // it is no longer a member (M11)
  outdated = 5,        // it does not know the cluster's release
  copy = 6,            // the process that it claims to have followed still runs (D12)
};
inline constexpr HelloStatus kLastHelloStatus = HelloStatus::copy;

struct HelloReply {
  static constexpr MessageKind kKind = MessageKind::hello_reply;

  ReplyHeader header{};
  Timing timing{};
  std::vector<std::uint64_t> draws{};
  HelloStatus status = HelloStatus::member;
  KnownStart known{};                    // if old_copy: the missing start
  std::vector<ServerId> started_with{};  // if new_server: the members it was started with
  SharedBytes configuration{};           // if the other server has none: see membership.h
  Term term = 0;                         // the same: it must not vote in this term
  std::uint64_t version = 0;             // of the newest configuration that the server knows
  std::optional<Release> knows{};        // as in Hello; a refusal may tell nothing
  std::optional<Release> accepts{};
  std::optional<Release> needs{};              // if outdated: the cluster's release
  std::optional<Origin> restored{};            // if new_server: of its data
  std::optional<std::string> state_machine{};  // as in Hello
  std::optional<std::vector<std::uint32_t>> checkpoints{};
  std::optional<bool> is_final{};  // of a refusal: it has the authority of a leader
  std::string address{};           // not sent: the transport says where the server has answered
  std::optional<StateMachineKind> state_machine_kind{};
  std::optional<std::uint64_t> layout{};  // DataLayout::hash (U8)

  static auto fields(auto& self) {
    return std::tie(self.header, self.timing, self.draws, self.status, self.known,
                    self.started_with, self.configuration, self.term, self.version, self.knows,
                    self.accepts, self.needs, self.restored, self.state_machine, self.checkpoints,
                    self.is_final, self.state_machine_kind, self.layout);
  }
  friend bool operator==(const HelloReply&, const HelloReply&) = default;
};

// The result of an introduction.
enum class Meeting : std::uint8_t {
  accepted,  // both are members of one cluster, and may exchange requests
  waits,     // one of them has no configuration yet: introduce yourself again soon
  refused,   // the other server is not the expected one, or it refused this server
};

// ---- All requests between servers that have introduced themselves ----
// Transports, the simulator's traces and faults, and the tests all use this list.
using AnyRequest = std::variant<PreVote, RequestVote, AppendEntries, TimeoutNow, ReadIndex,
                                InstallSnapshot, Propose>;

template <class Requests>
struct Exchanges;
template <class... Request>
struct Exchanges<std::variant<Request...>> {
  static_assert(
      ((static_cast<int>(Request::Reply::kKind) == static_cast<int>(Request::kKind) + 1) && ...));
  using Reference = std::variant<const Request*...>;
  using Reply = std::variant<typename Request::Reply...>;

  template <class Visit>
  static void visit_each(Visit& visit) {
    (visit(Request()), ...);
  }
};

// A reference to one of them, so that entries are not copied on their way.
using RequestRef = Exchanges<AnyRequest>::Reference;
using AnyReply = Exchanges<AnyRequest>::Reply;

// Calls `visit` with an empty request of each kind.
template <class Visit>
void for_each_request(Visit visit) {
  Exchanges<AnyRequest>::visit_each(visit);
}

}  // namespace coracle::raft
