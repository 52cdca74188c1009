// Invariants of the replicated log: the rest of Raft Figure 3, and durability. Checked like those
// of invariants.h, which has the ones about elections.
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include <coracle/raft/sim/disk_inspector.h>
#include <coracle/raft/sim/message.h>
#include <coracle/raft/sim/view.h>
#include <coracle/raft/state_machine.h>
#include <coracle/raft/types.h>

namespace coracle::raft::sim {

// Log Matching (Raft Figure 3): if two logs contain an entry with the same index and term, then the
// logs are identical in all entries up through the given index. For all servers, even across
// restarts. Leader Append-Only: a leader never overwrites or deletes entries in its log. Also, log
// times never decrease along a log. (R3)
class LogMatching {
 public:
  void started(const View& server);
  void observe(const View& server);

 private:
  struct Entry {
    Term previous = 0;
    std::uint64_t content = 0;  // a hash; 0 while unknown
  };
  struct Seen {
    std::vector<Term> terms;  // of its log in this incarnation, when last checked
    Term led = 0;             // the term that it led then
  };
  void check_entry(const View& server, LogIndex index);

  std::map<LogPosition, Entry> entries_;
  std::map<ServerId, Seen> seen_;
};

// Leader Completeness (Raft Figure 3): if an entry is committed in a given term, then it is present
// in the logs of the leaders of all higher terms. This is checked when a leader is elected; and
// when an old leader commits an entry, for the leaders that were elected before. State Machine
// Safety: no two servers commit, or apply, different entries at one index. Also, entries are
// durable on a majority when they are committed, and a leader commits them with an entry of its own
// term (§5.4.2).
class Commitment {
 public:
  void started(const View& server);
  // It has become leader.
  void elected(const View& server);
  void observe(const View& server);
  void applied(const View& server, const Command& command);
  // The cluster is restored: nothing else is known than the entries that were committed. And now a
  // new one is bootstrapped that has only those up to `last`.
  void begin_anew();
  void forget_after(LogIndex last);

 private:
  struct Seen {
    LogIndex commit = 0;
    LogIndex applied = 0;  // of commands, in this incarnation
  };
  // The terms of the uncommitted entries that a leader's log held at its election.
  struct Tail {
    LogIndex before = 0;  // the last entry that was committed then
    std::vector<Term> terms;
  };
  void check_has_committed(const View& leader) const;
  [[nodiscard]] bool is_stored(const raft::Configuration& by, LogPosition entry) const;
  void check_committed(const View& server, LogIndex index);
  void check_later_leaders(LogPosition committed, Term in) const;

  std::map<ServerId, Seen> seen_;
  std::map<Term, Tail> tails_;  // of the leader of each term
  std::map<ServerId, const DiskInspector*> disks_;
  std::vector<Term> committed_;                // of entry 1, 2, ...
  std::vector<Term> committed_in_;             // the terms in which they were committed
  std::map<LogIndex, std::uint64_t> applied_;  // a hash of each applied command
};

// State Machine Safety (Raft Figure 3), with snapshots: servers that have applied the same entries
// have the same state and the same sessions, whether from the log or from a snapshot. (S1)
class SameState {
 public:
  // `content` is a hash of the state of a server that has applied all entries up to `index`.
  void observe(LogIndex index, std::uint64_t content);

 private:
  std::map<LogIndex, std::uint64_t> contents_;
};

// A log that does not begin with the first entry continues a snapshot: at each moment, a loss of
// power leaves both. (S4, B48)
class SnapshotBeforeBeginning {
 public:
  void started(const View& server) { begins_.erase(server.id); }
  void observe(const View& server);

 private:
  struct Begin {
    LogIndex index = 0;       // when last checked
    bool is_durable = false;  // until then the disk still has the beginning before
  };
  std::map<ServerId, Begin> begins_;
};

// The follower's disk holds all entries up to its match index at the leader; or it held them until
// a leader of a later term replaced them. (Raft Figure 2: matchIndex; B36)
class MatchIsDurable {
 public:
  void started(const View& server);
  void observe(const View& server);

 private:
  struct Leadership {
    Term term = 0;
    std::map<ServerId, LogIndex> matched;
  };
  void check_match(const View& leader, ServerId follower, LogIndex matched) const;

  std::map<ServerId, Leadership> leaders_;
  std::map<ServerId, const DiskInspector*> disks_;
};

// When a server acknowledges an entry, or names it as the end of its log in an election, the entry
// is durable; or it was, if the acknowledgement is sent late. (Raft Figure 2, A6, V11) And a start
// finds all durable entries, and makes everything durable that it finds. (D10, B53)
class DurableBeforeAcknowledged {
 public:
  static void started(const View& server);
  static void sends(const Message& message, const View& server);
};

}  // namespace coracle::raft::sim
