#include <coracle/raft/policy/succession.h>

#include <algorithm>
#include <chrono>
#include <tuple>
#include <utility>

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

// A preferred server that has just come back may fail again.
constexpr Duration kHealthyFor = 5s;
// The waits for a server double with each further failure, unless there was none for long.
constexpr int kProbationDoublingsMax = 7;
constexpr Duration kFailureCounts = 30min;
constexpr Duration kLongestPause = 1min;
constexpr int kTrialDoublingsMax = 3;
constexpr int kDiskDoublingsMax = 3;
constexpr Duration kDiskStallCounts = 5min;
constexpr Duration kCountLinksEvery = 1s;
// Far enough apart that no chance makes one of equally bad links look better.
constexpr double kHarmfulLoss = 0.05;
constexpr double kClearlyLess = 0.25;

int recent_failures(const Peer& peer, TimePoint now) {
  return now - peer.failed_at < kFailureCounts ? peer.failures : 0;
}

Duration backed_off(Duration first, const Peer& peer, TimePoint now) {
  return first * (1 << std::clamp(recent_failures(peer, now) - 1, 0, kProbationDoublingsMax));
}

}  // namespace

// ---- What happens ----

void Succession::heard_leader(ServerId leader) {
  is_chosen_ = false;
  disk_step_downs_ = 0;
  if (std::exchange(given_to_, kNobody) != leader) return;
  Peer* const peer = peers_.find(leader);
  if (peer != nullptr && peer->failures > 0) --peer->failures;
}

// The next leader keeps count, because a server that crashes would forget it.
void Succession::elected(ServerId failed, TimePoint now) {
  count_failure(failed, now);
  given_to_ = kNobody;
}

void Succession::suspend_priority(TimePoint now) {
  priority_suspended_until_ = deadline_after(now, kLongestPause);
}

void Succession::takes_over_for_loss(TimePoint now) {
  bears_loss_until_ = deadline_after(now, kFailureCounts);
}

void Succession::stepped_down_for_disk(TimePoint now) {
  const int before = recent_disk_step_downs(server_.changes.waits_since());
  disk_step_downs_ = std::min(before + 1, kDiskDoublingsMax);
  disk_stalled_at_ = now;
}

void Succession::wrote_in(Duration took, TimePoint now) {
  if (took >= kSlowestAnswer && recent_disk_step_downs(now - took) > 0) disk_stalled_at_ = now;
}

// Returns how many step-downs still count for a stall that began then.
int Succession::recent_disk_step_downs(TimePoint stalled) const {
  return stalled < deadline_after(disk_stalled_at_, kDiskStallCounts) ? disk_step_downs_ : 0;
}

void Succession::count_failure(ServerId member, TimePoint now) {
  Peer* const peer = peers_.find(member);
  if (peer == nullptr) return;
  peer->failures = recent_failures(*peer, now) + 1;
  peer->failed_at = now;
}

// ---- The line of successors ----

Fitness Succession::fitness(LogIndex leaders_commit, TimePoint now) {
  const Options& options = server_.options;
  const TimePoint time = pauses().applying_time(now);
  applying_.update(server_.applied_index, std::max(server_.commit_index, leaders_commit), time);
  Duration lag_max = quorum_timeout();
  if (options.apply_timeout > 0s) lag_max = std::min(lag_max, options.apply_timeout);
  return {.priority = now < priority_suspended_until_ ? 0 : options.priority,
          .can_serve = applying_.at(time) < lag_max && !server_.timer.is_retired(),
          .applied = server_.applied_index,
          .write_time = server_.timer.patience().write_time()};
}

bool Succession::answers(ServerId follower, TimePoint now) const {
  return server_.liveness.seems_alive(follower, server_.options.timing.timeout_min, now);
}

void Succession::assess(const Membership& members, TimePoint now) {
  const TimePoint running = pauses().running_time(now);
  const Duration allowed = quorum_timeout() + 2 * server_.timer.patience().write_time();
  LogIndex most_stored = 0;
  LogIndex most_applied = 0;
  for (const Member& member : members.members) {
    if (member.id == server_.self) continue;
    Follower& peer = leading_->follower(member.id);
    peer.storing.update(peer.progress.matched(), server_.log.last().index, running);
    if (!member.votes) continue;
    peer.keeps_up = !peer.is_full && peer.fitness.write_time < allowed / 2 &&
                    peer.storing.at(running) < allowed + 2 * peers_.member(member.id).round_trip &&
                    answers(member.id, now);
    most_stored = std::max(most_stored, peer.progress.matched());
    if (peer.keeps_up) most_applied = std::max(most_applied, peer.fitness.applied);
    const bool is_fit = peer.keeps_up && peer.fitness.can_serve;
    peer.fit_since = is_fit ? std::min(peer.fit_since, running) : kNever;
  }
  const LogIndex durable = server_.log.durable().index;
  const LogIndex commit = server_.commit_index;
  Leading::Assessment& own = leading_->assessment;
  own.disk.update(durable, commit, running);
  own.machine.update(server_.applied_index, most_applied, pauses().applying_time(now));
  const bool commits = std::exchange(own.committed, commit) != commit;
  if (commits || own.stuck_since == kNever) own.stuck_since = now;
  if (most_stored <= std::max(commit, durable)) own.stuck_since = kNever;
}

// Those that are fit come first; then by priority, by log, and by id.
std::uint32_t Succession::rank_of(ServerId follower) const {
  if (!server_.configuration.is_voter(follower)) return 0;
  const auto merits = [this](ServerId id) {
    const Follower& peer = leading_->follower(id);
    return std::tuple(peer.is_fit(), peer.keeps_up, peer.fitness.priority, peer.durable,
                      peer.is_fit() ? 0 : peer.fitness.applied, ~id);
  };
  const auto its = merits(follower);
  const auto precedes = [&](ServerId id) { return id != server_.self && merits(id) > its; };
  return static_cast<std::uint32_t>(
      std::ranges::count_if(server_.configuration.voters(), precedes));
}

std::vector<ServerId> Succession::successors(TimePoint now) const {
  std::vector<ServerId> answering = server_.configuration.voters_except(server_.self);
  std::erase_if(answering, [&](ServerId voter) { return !answers(voter, now); });
  std::ranges::sort(answering, {}, [this](ServerId voter) { return rank_of(voter); });
  return answering;
}

// The follower's round trip counts only up to a limit, because entries that wait in a slow link
// make it long, too.
bool Succession::is_far_behind(ServerId follower, TimePoint now) const {
  const Follower& peer = leading_->follower(follower);
  const bool needs_snapshot = peer.progress.next() <= server_.log.beginning().index;
  if (!answers(follower, now) || needs_snapshot) return true;
  const Duration round_trip = std::min<Duration>(peers_.member(follower).round_trip, 1s);
  const Duration lag_max = quorum_timeout() + 2 * (round_trip + peer.fitness.write_time);
  return peer.progress.matched() < server_.log.last().index &&
         peer.storing.at(pauses().running_time(now)) >= lag_max;
}

// The successor stores the last entries, then its vote, and then the voters store theirs.
Duration Succession::transfer_timeout(ServerId to) const {
  const Duration write_time = leading_->follower(to).fitness.write_time;
  return quorum_timeout() + 4 * (peers_.member(to).round_trip + write_time);
}

// ---- Packet loss ----

// Only a leader that loses packets needs to know the links between its followers.
std::optional<LinkQuestion> Succession::ask_for_links(ServerId follower, TimePoint now) {
  if (!server_.options.adaptive_timeouts || !server_.configuration.is_voter(follower))
    return std::nullopt;
  const bool compares = leading_->assessment.own_loss.latest >= kHarmfulLoss;
  const Duration pause = compares ? server_.options.timing.heartbeat / 2 : kCountLinksEvery;
  TimePoint& asked = leading_->follower(follower).links_asked;
  if (asked > now - pause) return std::nullopt;
  asked = now;
  return compares ? LinkQuestion::probe_and_count : LinkQuestion::count;
}

void Succession::counted(ServerId server, const std::vector<LinkCount>& counts, TimePoint now) {
  Leading::Assessment& own = leading_->assessment;
  const Configuration& voters = server_.configuration;
  for (const LinkCount& count : counts) {
    if (voters.is_voter(count.peer)) own.losses.add(server, count, now);
  }
  const auto to_majority = [&](double LinkLosses::Loss::* which) {
    return -voters.reached_by_majority([&](ServerId voter) {
      return voter == server_.self ? 0 : -(loss_with(voter, now).*which);
    });
  };
  const bool was_fine = own.own_loss.latest < kHarmfulLoss;
  own.own_loss = {.latest = to_majority(&LinkLosses::Loss::latest),
                  .lasting = to_majority(&LinkLosses::Loss::lasting)};
  // The other links may have begun to lose packets, too.
  if (was_fine && own.own_loss.latest >= kHarmfulLoss) own.losses.keep_only(server_.self);
}

// The worse direction counts. A follower that is gone is no way to a majority.
LinkLosses::Loss Succession::loss_with(ServerId follower, TimePoint now) const {
  if (!server_.liveness.seems_alive(follower, std::max(kSlowestAnswer, quorum_timeout()), now))
    return {.latest = 1, .lasting = 1};
  const LinkLosses& losses = leading_->assessment.losses;
  const LinkLosses::Loss there = losses.of(server_.self, follower).value_or(LinkLosses::Loss());
  const LinkLosses::Loss back = losses.of(follower, server_.self).value_or(LinkLosses::Loss());
  return {.latest = std::max(there.latest, back.latest),
          .lasting = std::max(there.lasting, back.lasting)};
}

std::optional<double> Succession::harmful_loss() const {
  if (!leading_ || leading_->assessment.own_loss.lasting < kHarmfulLoss) return std::nullopt;
  return leading_->assessment.own_loss.lasting;
}

// Returns whether the follower reaches a majority over links that are known to be clearly better.
bool Succession::loses_more_than(ServerId follower, TimePoint now) const {
  const Follower& peer = leading_->follower(follower);
  const std::optional<double> own = harmful_loss();
  const bool is_wanted = is_chosen_ || server_.options.priority > peer.fitness.priority;
  if (!own || is_wanted || now < bears_loss_until_ || !peer.is_fit()) return false;
  const auto is_better = [&](ServerId from, ServerId to) {
    const std::optional<LinkLosses::Loss> loss = leading_->assessment.losses.of(from, to);
    return loss && loss->latest <= kClearlyLess * *own;
  };
  return server_.configuration.holds_for_majority([&](ServerId voter) {
    return voter == follower || (is_better(follower, voter) && is_better(voter, follower));
  });
}

// ---- Whether another server would do better ----

std::optional<TransferCause> Succession::advantage_of(ServerId follower, TimePoint now) const {
  if (!leading_ || !server_.configuration.is_voter(follower)) return std::nullopt;
  const Follower& peer = leading_->follower(follower);
  if (peer.progress.matched() < leading_->first_index || !answers(follower, now))
    return std::nullopt;
  const Peer& record = peers_.member(follower);
  if (recent_failures(record, now) > 0) {  // each attempt holds up writes
    const Duration pause = backed_off(2 * transfer_timeout(follower), record, now);
    if (now - record.failed_at < std::min(pause, kLongestPause)) return std::nullopt;
  }
  if (const std::optional<TransferCause> cause = stores_worse_than(peer, now)) return cause;
  if (applies_worse_than(peer, now)) return TransferCause::slow_apply;
  if (loses_more_than(follower, now)) return TransferCause::packet_loss;
  if (!is_preferred(peer)) return std::nullopt;
  const Duration fit_for = pauses().running_time(now) - peer.fit_since;
  const bool is_due = server_.options.priority == 0 || fit_for >= probation_of(follower, now);
  return is_due ? std::optional(TransferCause::priority) : std::nullopt;
}

// Returns whether this leader's disk is full, or much slower than the peer's. Among equally slow
// disks, any one may be behind by a write. But any disk is better than a full one. (L6)
std::optional<TransferCause> Succession::stores_worse_than(const Follower& peer,
                                                           TimePoint now) const {
  if (!server_.options.check_quorum || peer.is_full || !peer.fitness.can_serve) return std::nullopt;
  const bool is_full = server_.space != Space::enough;
  const Duration lag = leading_->assessment.disk.at(pauses().running_time(now));
  const bool is_slow = peer.keeps_up && lag >= quorum_timeout() + 2 * peer.fitness.write_time;
  if (!is_full && !is_slow) return std::nullopt;
  const bool others_have_space = server_.configuration.holds_for_majority(
      [this](ServerId id) { return id != server_.self && !leading_->follower(id).is_full; });
  if (!others_have_space) return std::nullopt;
  return is_full ? TransferCause::full_disk : TransferCause::slow_disk;
}

// Returns whether this leader's state machine has been behind the peer's for too long. (L9)
bool Succession::applies_worse_than(const Follower& peer, TimePoint now) const {
  if (!peer.keeps_up || peer.fitness.applied <= server_.applied_index) return false;
  const Options& options = server_.options;
  const Duration lag = leading_->assessment.machine.at(pauses().applying_time(now));
  if (options.apply_timeout > 0s && lag >= options.apply_timeout) return true;
  return options.adaptive_timeouts && !has_served() && peer.is_fit() && lag >= quorum_timeout();
}

// Returns whether the peer should lead because of its higher priority. (L10)
bool Succession::is_preferred(const Follower& peer) const {
  return !is_chosen_ && peer.is_fit() && peer.fitness.priority > server_.options.priority;
}

Duration Succession::probation_of(ServerId follower, TimePoint now) const {
  return backed_off(kHealthyFor, peers_.member(follower), now);
}

bool Succession::is_unsteady(ServerId follower, TimePoint now) const {
  return leading_ && server_.options.priority > 0 && is_preferred(leading_->follower(follower)) &&
         recent_failures(peers_.member(follower), now) > (follower == given_to_ ? 2 : 1);
}

// ---- Giving way ----

std::vector<BetterLeader> Succession::find_better_leaders(TimePoint now) {
  std::vector<BetterLeader> found;
  if (now < leading_->assessment.next_search) return found;
  for (const ServerId voter : server_.configuration.voters()) {
    if (voter == server_.self) continue;
    if (const auto cause = advantage_of(voter, now)) found.push_back({voter, *cause});
  }
  if (found.empty()) {
    leading_->assessment.failed_trials = 0;
    return found;
  }
  std::ranges::sort(found, {}, [this](const BetterLeader& each) { return rank_of(each.id); });
  leading_->assessment.next_search = deadline_after(now, quorum_timeout());
  return found;
}

TransferTrial Succession::trial_for(const BetterLeader& better) const {
  const bool has_bad_disk =
      better.cause == TransferCause::slow_disk || better.cause == TransferCause::full_disk;
  return {.counts_leader = !has_bad_disk, .timeout = trial_timeout()};
}

// The successor may need the slowest voter, which may be this one. And its round trips may be
// longer than this leader's, so the time doubles after a failure.
Duration Succession::trial_timeout() const {
  Duration timeout{};
  for (const ServerId voter : server_.configuration.voters_except(server_.self)) {
    timeout = std::max(timeout, transfer_timeout(voter));
  }
  timeout += 2 * server_.timer.patience().write_time();
  return timeout * (1 << std::min(leading_->assessment.failed_trials, kTrialDoublingsMax));
}

bool Succession::count_failed_trial() {
  return ++leading_->assessment.failed_trials > kTrialDoublingsMax;
}

void Succession::begins_transfer(const BetterLeader& better, TimePoint now) {
  count_failure(better.id, now);
  given_to_ = better.id;
  if (better.cause != TransferCause::priority && has_served()) suspend_priority(now);
}

// While its followers commit, the term works, and the leader stays as long as memory allows.
// Otherwise the others may be a majority that this leader does not reach. If this server is elected
// again instead, they may need its disk: it waits twice as long, so that a slow write can end. (L6)
TimePoint Succession::disk_deadline() const {
  const Configuration& configuration = server_.configuration;
  if (configuration.voters().size() - 1 < configuration.majority()) return kNever;
  const Log& log = server_.log;
  const LogIndex durable = log.durable().index;
  const bool fills_memory = server_.commit_index > durable && log.first_cached() > durable &&
                            log.cached_bytes() > server_.options.replication.cache_bytes;
  const TimePoint stalled = server_.changes.waits_since();
  const Duration timeout = std::max(kSlowestAnswer, quorum_timeout());
  if (fills_memory) return pauses().deadline(stalled, timeout);
  const TimePoint stuck = std::max(stalled, leading_->assessment.stuck_since);
  return pauses().deadline(stuck, timeout * (1 << recent_disk_step_downs(stuck)));
}

}  // namespace coracle::raft
