// Invariants that must hold in every run of a cluster, whatever faults there are: one small class
// each, to be read next to the paper. They check a server after each pass of its loop, and each
// message at both ends, and they remember everything across restarts and crashes. A violation fails
// a CORACLE_CHECK.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include <coracle/raft/events.h>
#include <coracle/raft/membership.h>
#include <coracle/raft/sim/disk_inspector.h>
#include <coracle/raft/sim/facts.h>
#include <coracle/raft/sim/handler_rules.h>
#include <coracle/raft/sim/local_read_invariants.h>
#include <coracle/raft/sim/log_invariants.h>
#include <coracle/raft/sim/message.h>
#include <coracle/raft/sim/service_invariants.h>
#include <coracle/raft/sim/view.h>
#include <coracle/raft/sim/wire_tap.h>
#include <coracle/raft/state/state.h>

namespace coracle::raft::sim {

// Election Safety (Raft Figure 3): at most one leader is elected in a term, over all history.
class ElectionSafety {
 public:
  void observe(const View& server);

 private:
  std::map<Term, ServerId> leader_of_term_;
};

// Each server votes for at most one candidate in a term (Raft §5.2), even across restarts, and
// never takes a vote back within the term (T4, B03).
class OneVotePerTerm {
 public:
  void started(const View& server);
  void observe(const View& server);
  void sends(const Message& message);
  // It is a new member now, under an id that another one had: nothing that was told binds it.
  void joined(ServerId server);
  // Returns    the candidate that the server has voted for according to its messages; kNobody if
  //            they name none.
  [[nodiscard]] ServerId told(ServerId voter, Term term) const;

 private:
  std::map<ServerId, HardState> seen_;  // of this incarnation
  std::map<std::pair<ServerId, Term>, ServerId> told_;
};

// A server's term increases monotonically (Raft §5.1). After a restart it is not lower than any
// term that the server has sent.
class MonotoneTerm {
 public:
  void started(const View& server);
  void observe(const View& server);
  void sends(const Message& message);
  void joined(ServerId server) { told_.erase(server); }

 private:
  std::map<ServerId, Term> seen_;  // of this incarnation
  std::map<ServerId, Term> told_;
};

// Persistent state is updated on stable storage before responding to RPCs (Raft Figure 2): a loss
// of power can undo neither a term or vote that a message names, nor the own vote of a leader. (V2,
// V11)
class DurableBeforeSpoken {
 public:
  void started(ServerId server) { known_.erase(server); }
  void sends(const Message& message, const View& server);
  void observe(const View& server);

 private:
  std::map<ServerId, HardState> known_;  // what was durable when last checked
  std::map<ServerId, Term> led_;         // the last term for which this was checked
};

// A candidate wins if it receives votes from a majority of the servers (Raft §5.2): from different
// voters of its own configuration, which have really sent them.
class ElectedByMajority {
 public:
  void observe(const View& server, const OneVotePerTerm& votes);

 private:
  std::set<std::pair<ServerId, Term>> looked_at_;
};

// A reply counts only in the round that asked for it, and only while that round lasts. A round is
// won only with the votes counted in it. (T5, V13)
class CountedInItsRound {
 public:
  void started(ServerId server) { rounds_.erase(server); }
  void sends(const Message& message);
  void receives(const Message& message);
  void event(const View& server, const Event& event);

 private:
  struct Round {
    RequestId last_sent = 0;          // of this incarnation
    RequestId last_before = 0;        // when the round began
    std::set<ServerId> pre_votes;     // counted in the last round of them
    std::set<ServerId> votes;         // the same
    bool transfer = false;            // the next election needs no pre-votes
    std::map<ServerId, Message> got;  // the last vote or pre-vote that each peer answered with
  };
  static void begin(const View& server, const Event& event, Round& round);
  static void count(const View& server, const Event& event, Round& round);

  std::map<ServerId, Round> rounds_;
};

// Only the leader of a term sends AppendEntries of it. (Raft §5.2; design: no task of an old epoch
// outlives it)
class OnlyLeadersAppend {
 public:
  static void sends(const Message& message, const View& server);
};

// Every server that does not lead eventually stands for election: its deadline is never further
// away than the longest timeout that it has drawn, and what slow rounds add. (Raft §5.2; C10)
class BoundedPatience {
 public:
  static void observe(const View& server);
};

// At least one timeout passes between two rounds of one server. (Raft §5.2; K6, P8)
class NoStorm {
 public:
  void started(ServerId server) { began_.erase(server); }
  void event(const View& server, const Event& event);

 private:
  struct Began {
    TimePoint pre_vote{};
    TimePoint election{};
    bool transfer = false;  // the next election is at the leader's request
    bool early = false;     // the next rounds begin early, because the leader's process has ended
  };
  std::map<ServerId, Began> began_;
};

// With the quorum check on, a leader that has not heard from a majority for the maximum timeout,
// or for two round trips, steps down. (Dissertation §6.2; L5)
class QuorumHeard {
 public:
  void hears(const View& server, ServerId peer) { leaders_[server.id].heard[peer] = server.now; }
  void receives(const Message& message, const View& server);
  void event(const View& server, const Event& event);
  void observe(const View& server);

 private:
  struct Leadership {
    std::map<ServerId, TimePoint> heard;
    TimePoint looked{};
    Duration overdue{};
  };
  std::map<ServerId, Leadership> leaders_;
};

// The log never has a later term than the server, and the commit index never decreases and never
// exceeds the log's end. (Raft Figure 2)
class LogAndTerm {
 public:
  void started(ServerId server) { committed_.erase(server); }
  void observe(const View& server);

 private:
  std::map<ServerId, LogIndex> committed_;
};

// No server gets a message that no correct leader sends. Outside the simulation a server ignores
// such messages and continues. (Raft Figure 3; L3, A2, B12)
class NothingImpossible {
 public:
  static void event(const Event& event);
};

// A server stands for election or leads only if its configuration names its data directory, and
// votes only if it has a configuration. And there is only ever one first configuration, whichever
// servers lose data, unless none is left that has it. (M9, D8, V9)
class MembersOnly {
 public:
  void started(const View& server);
  void observe(const View& server);
  static void event(const View& server, const Event& event);

 private:
  Membership first_;
  std::set<ServerId> founded_;  // the servers that have it, or have had one since
};

// A leader is a voter of its own configuration. It changes the members only if the last change, and
// an entry of its own term, are committed; and each change adds or removes at most one voter. (L7,
// M1, M2)
class OneChangeAtATime {
 public:
  void started(ServerId server) { seen_.erase(server); }
  void observe(const View& server);

 private:
  struct Seen {
    LogIndex index = 0;  // of the latest configuration
    std::vector<ServerId> voters;
    Term led = 0;
  };
  std::map<ServerId, Seen> seen_;
};

// Voters are only promoted or removed while a majority of those that remain answers. Otherwise
// nothing could be committed any more, not even the change back. (M10)
class ChangeWithAMajority {
 public:
  void started(ServerId server) { voters_.erase(server); }
  void observe(const View& server);

 private:
  struct Voters {
    Term led = 0;
    std::uint64_t version = 0;
    std::vector<ServerId> ids{};
  };
  std::map<ServerId, Voters> voters_;
};

// A new server that keeps up becomes a voter, however many entries are on their way to it. (M4)
class NewcomersVote {
 public:
  void started(ServerId server) { joining_.erase(server); }
  void observe(const View& leader);

 private:
  // Time is cut into pieces. In each, the newcomer must get the entries that there were at its
  // beginning.
  struct Joining {
    Term term = 0;
    ServerId newcomer = kNobody;
    TimePoint begin{};
    LogIndex end = 0;   // of the log at that time
    bool could = true;  // the leader could have changed the members at any time since
    int kept_up = 0;    // in so many pieces in a row
  };
  std::map<ServerId, Joining> joining_;
};

// A server accepts messages from the data directories that its configuration names, however it got
// that configuration. (M8, D8)
class KnowsItsMembers {
 public:
  void started(ServerId server) { changes_.erase(server); }
  void observe(const View& server);

 private:
  std::map<ServerId, std::uint64_t> changes_;  // of the members, when last checked
};

// A server is told that it was removed only once that is committed. (M11)
class RemovedForGood {
 public:
  void observe(const View& server);
  void event(const View& server, const Event& event) const;

 private:
  Membership committed_;  // the latest one, of any server
};

// A leader asks another server to take over only when that one has all entries, and no client
// waits for a result, except from a state machine that is late. (P7)
class TransfersCompletely {
 public:
  static void sends(const Message& message, const View& server);
};

// An incarnation gives up a leader whose process has ended at most once per term. (H4)
class OneEarlyElection {
 public:
  void started(ServerId server) { last_.erase(server); }
  void event(const View& server, const Event& event);

 private:
  std::map<ServerId, Term> last_;
};

// After a false alarm, an incarnation gives up no machine for ten minutes. (H10)
class FewFalseAlarms {
 public:
  void started(ServerId server) { next_.erase(server); }
  void event(const View& server, const Event& event);

 private:
  std::map<ServerId, TimePoint> next_;
};

// A command without a session is appended at most once, whichever server it was proposed on, and
// however many messages are repeated; and never if its client was told that nothing was done. (R4)
class AppliedOnce {
 public:
  // A client asks for a command; it is refused; and a server applies one.
  void asked(std::span<const std::byte> command);
  void refused(std::span<const std::byte> command);
  void applied(const Command& command);

 private:
  struct Seen {
    std::size_t asked = 0;  // and not refused
    std::set<LogIndex> applied_at{};
  };
  static void check(const Seen& seen);

  std::map<std::uint64_t, Seen> commands_;  // by their hashes
};

// All invariants together.
class Invariants {
 public:
  // A server has started.
  void started(const View& server);
  // It has finished a pass of its loop.
  void observe(const View& server);
  // It joins the cluster as a new member.
  void joined(ServerId server) {
    one_vote_per_term_.joined(server);
    monotone_term_.joined(server);
  }
  // The cluster is restored: see Commitment. Its initiator knows that `last` is committed.
  void begin_anew();
  void founded_after(LogIndex last) {
    commitment_.forget_after(last - std::min<LogIndex>(last, 1));  // the restore may have added it
    service_.founded_after(last);
  }
  // It reports an event.
  void event(const View& server, const Event& event);
  // It is about to send a message, or to receive one; it has handled a request.
  void sends(const View& server, const Message& message);
  void receives(const View& server, const Message& message);
  static void handled(const View& server, const Handled& handled);
  // A large message to or from a peer makes progress.
  void progresses(const View& server, ServerId peer) {
    handler_rules_.progresses(server.id, peer, facts_of(server.state, server.now, 0));
    quorum_heard_.hears(server, peer);
  }
  // It applies a command.
  void applied(const View& server, const Command& command) {
    commitment_.applied(server, command);
    applied_once_.applied(command);
  }
  // A client without a session asks for a command.
  void asked(std::span<const std::byte> command) { applied_once_.asked(command); }
  // It is told that nothing was done.
  void refused(std::span<const std::byte> command) { applied_once_.refused(command); }
  // It has applied all entries up to `index`.
  void has_applied(LogIndex index, std::uint64_t content) { same_state_.observe(index, content); }
  // Adds to a server's facts the leader that it has heard from.
  void add_contact(ServerId server, Facts& facts) const {
    handler_rules_.add_contact(server, facts);
  }
  [[nodiscard]] ServiceInvariants& service() { return service_; }
  [[nodiscard]] LocalReadsKeepBounds& local_reads() { return local_reads_; }

 private:
  void observe_leader(const View& server);

  ElectionSafety election_safety_;
  OneVotePerTerm one_vote_per_term_;
  MonotoneTerm monotone_term_;
  DurableBeforeSpoken durable_before_spoken_;
  ElectedByMajority elected_by_majority_;
  CountedInItsRound counted_in_its_round_;
  NoStorm no_storm_;
  QuorumHeard quorum_heard_;
  LogAndTerm log_and_term_;
  MembersOnly members_only_;
  OneChangeAtATime one_change_at_a_time_;
  ChangeWithAMajority change_with_a_majority_;
  NewcomersVote newcomers_vote_;
  KnowsItsMembers knows_its_members_;
  RemovedForGood removed_for_good_;
  OneEarlyElection one_early_election_;
  FewFalseAlarms few_false_alarms_;
  AppliedOnce applied_once_;
  LogMatching log_matching_;
  Commitment commitment_;
  SameState same_state_;
  SnapshotBeforeBeginning snapshot_before_beginning_;
  MatchIsDurable match_is_durable_;
  HandlerRules handler_rules_;
  ServiceInvariants service_;
  LocalReadsKeepBounds local_reads_;
};

}  // namespace coracle::raft::sim
