// What exists only while a server leads. State makes it when the server wins an election, and
// destroys it with that epoch. So a leader never acts on what it knew in an earlier term.
// (Raft Figure 2: volatile state on leaders)
//
// Two features outside of State add their own fields to heartbeats, and keep their own records:
// state/age.h and node/comparisons.h.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include <coracle/raft/delays/lag.h>
#include <coracle/raft/log/log_clock.h>
#include <coracle/raft/log/messages.h>
#include <coracle/raft/peers/link_losses.h>
#include <coracle/raft/peers/progress.h>
#include <coracle/raft/peers/read_rounds.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

// What a leader knows about another member, voter or learner. State::note_follower_status() records
// what each reply says. When the follower restarts, only `progress` begins again: see
// State::note_incarnation(). What must outlast this leadership belongs in Peer (peers.h).
struct Follower {
  Progress progress{};       // nextIndex and matchIndex
  LogPosition durable{};     // the end of its durable log, as last reported
  LogPosition missed{};      // the last conflict, so that it is reported once
  LogIndex commit_sent = 0;  // the commit index that it has been sent, and could use

  // Whether it is alive (liveness.h).
  TimePoint heard{};  // the time of its last reply; at first, when it became a follower
  TimePoint proven_until = TimePoint::min();

  bool is_full = false;          // its disk, as last reported
  bool refuses_entries = false;  // because its disk is full: it gets none until it has space

  // Position of the snapshot that it is receiving; 0 for none. The log keeps the entries after it.
  LogIndex receives = 0;
  int held_for = 0;  // how many times the log was kept for it since it had that snapshot

  // A learner becomes a voter when it has the entries up to `goal`, which was the end of the log
  // at `goal_set`. (M4)
  LogIndex goal = 0;
  std::optional<TimePoint> goal_set{};

  ReadRound read_sent = 0;      // the last round of reads that a message to it carried
  ReadRound read_answered = 0;  // the last round that it has answered

  // How well it would do as leader, by Pauses::running_time(). (L8)
  Fitness fitness{};                         // as last reported
  Lag storing = Lag::unknown();              // its log behind the leader's
  bool keeps_up = false;                     // it answers, and stores entries in time
  TimePoint fit_since = kNever;              // since when it has kept up and could serve
  TimePoint links_asked = TimePoint::min();  // (L12)

  [[nodiscard]] bool is_fit() const { return fit_since != kNever; }
};

struct Leading {
  // A leadership transfer in progress. The leader appends nothing meanwhile. (P7)
  struct Transfer {
    ServerId to = kNobody;
    TransferCause cause = TransferCause::requested;
    bool awaits_results = true;  // of the commands that were proposed here
  };

  // How well this leader does, compared with its followers (policy/succession.h).
  struct Assessment {
    Lag disk{};     // its durable log behind the commit index
    Lag machine{};  // its applied index behind that of a follower
    LogIndex committed = 0;
    TimePoint stuck_since = kNever;  // a follower has stored more, but nothing more is committed
    TimePoint next_search{};         // for a better leader
    int failed_trials = 0;
    LinkLosses losses{};
    LinkLosses::Loss own_loss{};  // on its way to a majority
  };

  // Adds the members that are not followers yet. Replication to each begins at `next`, and each
  // counts as heard now. Replies to the requests up to `last_request` do not count.
  void add_followers(const std::vector<ServerId>& members, LogIndex next, RequestId last_request,
                     TimePoint now);

  // Return     nullptr for any server but another member, such as one that was removed while a call
  //            to it was in progress.
  [[nodiscard]] Follower* find(ServerId server);
  [[nodiscard]] const Follower* find(ServerId server) const;
  //   Requires   another member.
  [[nodiscard]] Follower& follower(ServerId member);
  [[nodiscard]] const Follower& follower(ServerId member) const;

  // Returns    the lowest entry that a follower needs next.
  [[nodiscard]] LogIndex lowest_next() const;
  // Returns    the last entry that all followers have, or `own` if that is lower.
  [[nodiscard]] LogIndex matched_by_all(LogIndex own) const;

  LogIndex first_index = 0;  // of the first entry that it has appended
  std::map<ServerId, Follower> followers{};
  ReadRounds reads{};
  LogClock clock{};
  bool clock_may_step = false;  // to the next date that it is given (R8)
  // The servers whose disks are full, if that keeps this leader from accepting commands: its own
  // disk is full, or so many that no majority could store a command. Otherwise empty.
  std::vector<ServerId> full_disks{};
  std::optional<Transfer> transfer{};
  Assessment assessment{};
};

}  // namespace coracle::raft
