// Who should lead: the line of successors, and when a leader gives way to a better one. It only
// advises, and cannot change term, vote or log: whoever it chooses must win an ordinary election.
// (L6, L8 to L12)
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include <coracle/raft/delays/lag.h>
#include <coracle/raft/events.h>
#include <coracle/raft/log/configuration.h>
#include <coracle/raft/log/durable_changes.h>
#include <coracle/raft/log/log.h>
#include <coracle/raft/log/messages.h>
#include <coracle/raft/peers/leading.h>
#include <coracle/raft/peers/liveness.h>
#include <coracle/raft/peers/peers.h>
#include <coracle/raft/policy/election_timer.h>

namespace coracle::raft {

class Succession {
 public:
  // What it may read of its server.
  struct Server {
    ServerId self;
    const Options& options;
    const Configuration& configuration;
    const Log& log;
    const LogIndex& commit_index;
    const LogIndex& applied_index;
    const DurableChanges& changes;
    const Space& space;
    const Liveness& liveness;
    const ElectionTimer& timer;
  };

  // Keeps its assessments in `peers` and `leading`.
  //   Borrows    those, and what `server` refers to, for its lifetime.
  Succession(const Server& server, Peers& peers, std::optional<Leading>& leading)
      : server_(server), peers_(peers), leading_(leading) {}

  // ---- What happens ----
  void heard_leader(ServerId leader);
  // This server leads from now on, in place of a leader that has `failed`, or kNobody.
  void elected(ServerId failed, TimePoint now);
  // This server has done badly as leader, or failed to take over: it claims no priority for a
  // while.
  void suspend_priority(TimePoint now);
  // This leader has reached its disk_deadline().
  void stepped_down_for_disk(TimePoint now);
  // A write has ended. If it needed a doubled disk_deadline(), that deadline stays doubled.
  void wrote_in(Duration took, TimePoint now);
  // The leader hands over to this server because of packet loss. If this server soon loses packets,
  // too, that comes with a leader's traffic, and it stays. (L12)
  void takes_over_for_loss(TimePoint now);
  // Whether an operator wants this server to lead, whatever its priority.
  void set_chosen(bool is_chosen) { is_chosen_ = is_chosen; }

  // Returns    what this follower tells its leader. (L8)
  [[nodiscard]] Fitness fitness(LogIndex leaders_commit, TimePoint now);

  // The other functions require that this server leads, unless they say what they return otherwise.

  // ---- The line of successors (L8) ----
  // A leader judges its followers and itself. To be called at each reply.
  void assess(const Membership& members, TimePoint now);
  [[nodiscard]] std::uint32_t rank_of(ServerId follower) const;
  // Returns    the voters that answer, the best first; none unless this server leads.
  [[nodiscard]] std::vector<ServerId> successors(TimePoint now) const;
  // Returns    whether a follower is silent, or so far behind that writes must not wait for it.
  [[nodiscard]] bool is_far_behind(ServerId follower, TimePoint now) const;
  // Returns    how long it may take to hand over to this member.
  [[nodiscard]] Duration transfer_timeout(ServerId to) const;

  // ---- Packet loss (L12) ----
  // Returns    what a heartbeat that is sent to this follower now should ask.
  [[nodiscard]] std::optional<LinkQuestion> ask_for_links(ServerId follower, TimePoint now);
  // A server, which may be this one, has counted its segments.
  void counted(ServerId server, const std::vector<LinkCount>& counts, TimePoint now);
  // Returns    the share of packets that this server loses on its way to a majority, if it leads,
  //            and that is too much.
  [[nodiscard]] std::optional<double> harmful_loss() const;

  // ---- Giving way (L6, L9 to L12) ----
  // Returns    why this server should hand over to that one now; nothing if it should not, or does
  // not lead.
  [[nodiscard]] std::optional<TransferCause> advantage_of(ServerId follower, TimePoint now) const;
  // Returns    the followers with an advantage, the best first; and then none for a quorum timeout.
  [[nodiscard]] std::vector<BetterLeader> find_better_leaders(TimePoint now);
  // Returns    what the follower must show first.
  [[nodiscard]] TransferTrial trial_for(const BetterLeader& better) const;
  // Returns    whether trials keep failing, although they have the longest time by now.
  bool count_failed_trial();
  // The transfer begins. It counts as a failure of the follower, unless that is the next leader.
  void begins_transfer(const BetterLeader& better, TimePoint now);
  // Returns    when a leader with a stalled disk steps down without a successor; usually kNever.
  [[nodiscard]] TimePoint disk_deadline() const;

  // Return     for how long a follower must have been fit before its priority makes it lead; and
  //            whether this server leads, and lets it wait for longer, because it has failed twice.
  [[nodiscard]] Duration probation_of(ServerId follower, TimePoint now) const;
  [[nodiscard]] bool is_unsteady(ServerId follower, TimePoint now) const;

 private:
  [[nodiscard]] Duration quorum_timeout() const { return server_.liveness.quorum_timeout(); }
  [[nodiscard]] const Pauses& pauses() const { return server_.liveness.pauses(); }
  [[nodiscard]] bool has_served() const { return server_.applied_index >= leading_->first_index; }
  [[nodiscard]] bool answers(ServerId follower, TimePoint now) const;
  [[nodiscard]] std::optional<TransferCause> stores_worse_than(const Follower& peer,
                                                               TimePoint now) const;
  [[nodiscard]] bool applies_worse_than(const Follower& peer, TimePoint now) const;
  [[nodiscard]] LinkLosses::Loss loss_with(ServerId follower, TimePoint now) const;
  [[nodiscard]] bool loses_more_than(ServerId follower, TimePoint now) const;
  [[nodiscard]] bool is_preferred(const Follower& peer) const;
  [[nodiscard]] Duration trial_timeout() const;
  [[nodiscard]] int recent_disk_step_downs(TimePoint stalled) const;
  void count_failure(ServerId member, TimePoint now);

  const Server server_;
  Peers& peers_;
  std::optional<Leading>& leading_;
  Lag applying_ = Lag::unknown();  // as follower
  TimePoint priority_suspended_until_{};
  TimePoint bears_loss_until_ = TimePoint::min();
  int disk_step_downs_ = 0;  // in a row, without another leader in between
  TimePoint disk_stalled_at_{};
  bool is_chosen_ = false;
  ServerId given_to_ = kNobody;  // until the next leader is known
};

}  // namespace coracle::raft
