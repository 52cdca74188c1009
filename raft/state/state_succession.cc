// Who should lead: the line of successors, when a server lets others stand first, and when a leader
// gives way to a better one. (L6, L8 to L10)
#include <algorithm>
#include <chrono>
#include <tuple>

#include <coracle/raft/state/state.h>
#include <coracle/runtime/backoff.h>

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

// A preferred server that has just come back may fail again.
constexpr Duration kHealthyFor = 5s;
// That time doubles with each further failure, unless there was none for long.
constexpr int kDoublingsMax = 7;
constexpr Duration kFailureCounts = 30min;
// Each attempt to give way holds up writes, so the pause between two of them grows up to this.
constexpr Duration kLongestPause = 1min;
// Enough for the timeout of any other server to run out, and for its election.
constexpr int kTimeoutsToYield = 2;

int recent_failures(const Peer& peer, TimePoint now) {
  return now - peer.failed_at < kFailureCounts ? peer.failures : 0;
}

Duration probation_after(int failures) {
  return kHealthyFor * (1 << std::clamp(failures - 1, 0, kDoublingsMax));
}

}  // namespace

// ---- As follower ----

Fitness State::fitness(LogIndex leaders_commit, TimePoint now) {
  applying_.update(applied_index_, std::max(commit_index_, leaders_commit), now);
  Duration lag_max = quorum_timeout();
  if (options_.apply_timeout > Duration::zero())
    lag_max = std::min(lag_max, options_.apply_timeout);
  return {.priority = now < modest_until_ ? 0 : options_.priority,
          .can_serve = may_stand_ && applying_.at(now) < lag_max && now >= unfit_until_,
          .applied = applied_index_,
          .write_time = patience_.write_time()};
}

// After a start there are no ranks, so a server that still restores its state holds back by itself.
bool State::yields_to_others() {
  const bool is_starting =
      options_.adaptive_timeouts && last_leader_ == kNobody && applied_index_ < commit_index_;
  const bool is_reluctant = options_.priority == 0 || is_starting;
  if (!is_reluctant || configuration_.majority() == 1 || yielded_ >= kTimeoutsToYield) return false;
  ++yielded_;
  return true;
}

// A server with an older log has asked for a vote: perhaps only this server can win.
void State::stop_yielding() { yielded_ = kTimeoutsToYield; }

// It may reach the leader, but no majority. Then each attempt would cost an election.
void State::note_failed_takeover(TimePoint now) {
  unfit_until_ = deadline_after(now, kLongestPause);
}

// ---- As leader ----

// The next leader keeps count, because a server that crashes would forget it.
void State::note_failed_leader(TimePoint now) {
  Peer* const peer = peers_.find(last_leader_);
  if (peer == nullptr) return;
  peer->failures = recent_failures(*peer, now) + 1;
  peer->failed_at = now;
}

Duration State::probation_of(ServerId follower, TimePoint now) const {
  return probation_after(recent_failures(peers_.member(follower), now));
}

bool State::is_unsteady(ServerId follower, TimePoint now) const {
  const Peer& peer = peers_.member(follower);
  return role_ == Role::leader && !is_chosen_ && options_.priority > 0 &&
         recent_failures(peer, now) > 1 && peer.is_fit() &&
         peer.fitness.priority > options_.priority;
}

bool State::answers(const Peer& peer, TimePoint now) const {
  return now - peer.heard < patience_with(peer, options_.timing.timeout_min);
}

// Called at each reply, and so at least once in each heartbeat interval.
void State::assess_members(TimePoint now) {
  const Duration allowed = quorum_timeout() + 2 * patience_.write_time();
  LogIndex most_applied = 0;
  for (const Member& member : members().members) {
    if (member.id == identity_.self) continue;
    Peer& peer = peers_.member(member.id);
    peer.storing.update(peer.progress.matched(), log_.last().index, now);
    if (!member.votes) continue;
    peer.keeps_up = !peer.is_full && peer.fitness.write_time < allowed / 2 &&
                    peer.storing.at(now) < allowed + 2 * peer.round_trip && answers(peer, now);
    if (peer.keeps_up) most_applied = std::max(most_applied, peer.fitness.applied);
    const bool is_fit = peer.keeps_up && peer.fitness.can_serve;
    peer.fit_since = is_fit ? std::min(peer.fit_since, now) : kNever;
  }
  leading_.disk.update(log_.durable().index, commit_index_, now);
  leading_.machine.update(applied_index_, most_applied, now);
}

// The line of successors: those that are fit come first; then by priority, by log, and by id.
std::uint32_t State::rank_of(ServerId follower) const {
  if (!configuration_.is_voter(follower)) return 0;
  const auto merits = [this](ServerId id) {
    const Peer& peer = peers_.member(id);
    return std::tuple(peer.is_fit(), peer.keeps_up, peer.fitness.priority, peer.durable,
                      peer.is_fit() ? 0 : peer.fitness.applied, ~id);
  };
  const auto its = merits(follower);
  const auto precedes = [&](ServerId id) { return id != identity_.self && merits(id) > its; };
  return static_cast<std::uint32_t>(std::ranges::count_if(configuration_.voters(), precedes));
}

std::vector<ServerId> State::successors(TimePoint now) const {
  std::vector<ServerId> answering = voting_peers();
  std::erase_if(answering, [&](ServerId voter) { return !answers(peers_.member(voter), now); });
  std::ranges::sort(answering, {}, [this](ServerId voter) { return rank_of(voter); });
  return answering;
}

// Returns why this follower should lead instead; nothing if it would not do better.
std::optional<TransferCause> State::advantage_of(const Peer& peer, TimePoint now) const {
  if (!peer.keeps_up) return std::nullopt;
  // Among equally slow disks, any one may be behind by a write.
  const Duration disk_lag_max = quorum_timeout() + 2 * peer.fitness.write_time;
  if (options_.check_quorum && peer.is_fit() && leading_.disk.at(now) >= disk_lag_max) {
    return TransferCause::slow_disk;
  }
  const Duration apply_lag = leading_.machine.at(now);
  const bool has_served = applied_index_ >= leading_.first_index;
  const bool is_late =
      (options_.apply_timeout > Duration::zero() && apply_lag >= options_.apply_timeout) ||
      (options_.adaptive_timeouts && !has_served && peer.is_fit() && apply_lag >= quorum_timeout());
  if (is_late && peer.fitness.applied > applied_index_) return TransferCause::slow_apply;
  if (!peer.is_fit() || peer.fitness.priority <= options_.priority || is_chosen_) {
    return std::nullopt;
  }
  const bool is_due =
      options_.priority == 0 || now - peer.fit_since >= probation_after(recent_failures(peer, now));
  return is_due ? std::optional(TransferCause::priority) : std::nullopt;
}

std::optional<BetterLeader> State::find_better_leader(TimePoint now) {
  if (role_ != Role::leader || hands_over()) return std::nullopt;
  std::optional<BetterLeader> best;
  for (const ServerId voter : configuration_.voters()) {
    if (voter == identity_.self) continue;
    const std::optional<TransferCause> cause = advantage_of(peers_.member(voter), now);
    if (cause && (!best || rank_of(voter) < rank_of(best->id))) best = {voter, *cause};
  }
  if (!best) return std::nullopt;
  const bool is_slow = best->cause != TransferCause::priority;
  const bool is_more_urgent = is_slow && leading_.cause == TransferCause::priority;
  if (is_more_urgent) leading_.pause = {};
  if (!is_more_urgent && now < leading_.next_attempt) return std::nullopt;
  leading_.cause = best->cause;
  if (is_slow && applied_index_ >= leading_.first_index) {
    modest_until_ = deadline_after(now, kLongestPause);
  }
  leading_.pause = Backoff{quorum_timeout(), kLongestPause}.after(leading_.pause);
  leading_.next_attempt = deadline_after(now, transfer_timeout(best->id) + leading_.pause);
  return best;
}

void State::stay_leader() {
  if (role_ == Role::leader) is_chosen_ = true;
}

}  // namespace coracle::raft
