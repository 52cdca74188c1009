#include <coracle/raft/policy/election_timer.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

// The range of the election timeouts is divided into at least so many turns.
constexpr Duration::rep kTurns = 8;
// The time between two hurried turns, and before the first. The first server may ask before the
// others have noticed the leader's end, because it asks them again. (P11)
constexpr Duration kHurriedTurn = 2ms;
constexpr Duration kFirstHurriedTurn = 500us;
// Whoever chooses longer timeouts expects longer interruptions of the network.
constexpr Duration kShortestKnockStep = 5ms;
constexpr int kKnockStepsPerTimeout = 30;
constexpr Duration kRestAfterFalseAlarm = 10min;
// Enough for the timeout of any other server to run out, and for its election.
constexpr int kTimeoutsToYield = 2;

}  // namespace

ElectionTimer::ElectionTimer(const Options& options, const Configuration& configuration,
                             Liveness& liveness, Random& random, TimeoutSource timeouts)
    : options_(options),
      configuration_(configuration),
      liveness_(liveness),
      random_(random),
      timeouts_(std::move(timeouts)) {}

TimePoint ElectionTimer::deadline() const { return std::min(normal_deadline(), early_); }

TimePoint ElectionTimer::normal_deadline() const {
  return deadline_after(deadline_after(began_, drawn_), extension_);
}

void ElectionTimer::restart(Wait wait, TimePoint now) {
  Timing timing = wait == Wait::for_leader ? liveness_.leader_timing() : options_.timing;
  if (wait == Wait::for_leader) patience_.follow(timing);
  if (wait == Wait::for_leader && options_.adaptive_timeouts) {
    timing.timeout_min = timing.timeout_max = patience_.silence_max() + turn();
  }
  drawn_ = timeouts_ ? timeouts_(random_, timing)
                     : random_.between(timing.timeout_min, timing.timeout_max);
  began_ = now;
  early_ = knock_time_ = kNever;
  has_hint_ = defers_ = machine_has_answered_ = false;
  is_first_round_ = wait == Wait::for_pre_votes && wait_ == Wait::for_leader;
  wait_ = wait;
  if (wait == Wait::for_leader) yielded_ = 0;
  if (wait == Wait::for_pre_votes || wait == Wait::for_election) patience_.forget_silent(now);
  extend();
}

void ElectionTimer::stop() {
  began_ = early_ = knock_time_ = kNever;
  wait_ = Wait::for_anybody;
  extension_ = {};
}

bool ElectionTimer::hurry(Term term, TimePoint now) {
  if (!options_.connection_hint || std::exchange(hurried_in_, term) == term) return false;
  take_hurried_turn(now);
  return true;
}

void ElectionTimer::take_hurried_turn(TimePoint now) {
  const bool asks_again = options_.pre_vote && options_.adaptive_timeouts;
  const Duration turn = rank_ == 0 && asks_again ? kFirstHurriedTurn : (rank_ + 1) * kHurriedTurn;
  early_ = deadline_after(now, turn);
  knock_time_ = kNever;
}

// The candidate must store its vote before it can ask for votes, which often takes longer than a
// hurried turn. This server would stand meanwhile, and split the vote. It estimates the candidate's
// disk by its own, and does not wait much longer, because that disk may have stalled.
void ElectionTimer::postpone_hurried_turn(TimePoint now) {
  if (wait_ != Wait::for_leader) return;
  const Duration election = options_.timing.heartbeat + 2 * patience_.write_time();
  early_ = std::max(early_, deadline_after(now, election + rank_ * kHurriedTurn));
}

// ---- Knocks ----

// Without pre-votes, one follower with a bad link would depose the leader.
bool ElectionTimer::uses_knocks() const {
  return options_.connection_hint && options_.pre_vote && options_.adaptive_timeouts;
}

void ElectionTimer::expect_heartbeat(TimePoint due) {
  if (uses_knocks() && due >= rests_until_) knock_time_ = deadline_after(due, knock_step());
}

Duration ElectionTimer::knock_step() const {
  return std::max(kShortestKnockStep, patience_.silence_max() / kKnockStepsPerTimeout);
}

void ElectionTimer::knocked(bool is_answered) {
  knock_time_ = kNever;
  machine_has_answered_ = is_answered;
}

bool ElectionTimer::try_rest(TimePoint now) {
  if (now < rests_until_) return false;
  rests_until_ = deadline_after(now, kRestAfterFalseAlarm);
  knock_time_ = kNever;
  return true;
}

// ---- In turns ----

// Returns how much longer than the minimum timeout this follower waits for its leader. Followers
// stand in the order of their ranks, so the first need not wait for a random time. (C9)
Duration ElectionTimer::turn() const {
  const auto turns = std::max(kTurns, std::ssize(configuration_.voters()));
  const Timing& timing = liveness_.leader_timing();
  const Duration range = timing.timeout_max - timing.timeout_min;
  return range / turns * std::min<Duration::rep>(rank_, turns);
}

std::optional<std::uint32_t> ElectionTimer::rank_in_round() const {
  return is_first_round_ && options_.adaptive_timeouts ? std::optional(rank_) : std::nullopt;
}

void ElectionTimer::answered_candidate(Refusal refusal, std::optional<std::uint32_t> its_rank) {
  // Far apart, the second in line asks before it hears the first. Both would stand. (P12)
  const bool is_ahead = its_rank && rank_in_round() && *its_rank < rank_;
  if (refusal == Refusal::none && is_ahead) defers_ = true;
  // Perhaps only this server can win.
  if (refusal == Refusal::log_behind) yielded_ = kTimeoutsToYield;
}

// ---- Later ----

bool ElectionTimer::try_yield() {
  const bool is_alone = configuration_.majority() == 1;
  if (options_.priority > 0 || is_alone || yielded_ >= kTimeoutsToYield) return false;
  ++yielded_;
  return true;
}

void ElectionTimer::hold_back() {
  began_ = deadline_after(began_, (kTimeoutsToYield + 1) * options_.timing.timeout_max);
}

// ---- Measurements ----

void ElectionTimer::measure_silence(TimePoint now) {
  const std::optional<Duration> silence = liveness_.silence_of_leader(now);
  if (silence && options_.adaptive_timeouts) patience_.heard_after(*silence, now);
}

void ElectionTimer::wrote_in(Duration took, TimePoint now) {
  writes_.add(now, took);
  patience_.wrote_in(took);
  extend();
}

void ElectionTimer::answered_in(Duration took, const RequestHeader& request, MessageKind kind,
                                TimePoint now) {
  if (!liveness_.note_round_trip(request.to, request.request, took)) return;
  if (kind == MessageKind::pre_vote) patience_.pre_vote_took(request.to, took, now);
  if (kind == MessageKind::request_vote) patience_.vote_took(request.to, took, now);
  extend();
}

void ElectionTimer::told_round_trip(ServerId leader, Duration took, TimePoint now) {
  patience_.pre_vote_took(leader, took, now);
}

// Called after each measurement, so that the current round already gets longer, or shorter.
void ElectionTimer::extend() {
  extension_ = {};
  if (!options_.adaptive_timeouts) return;
  const std::size_t others = configuration_.majority() - 1;
  if (wait_ == Wait::for_pre_votes) {
    extension_ = patience_.extension(drawn_, patience_.pre_vote_time(others));
  } else if (wait_ == Wait::for_election) {
    extension_ = patience_.extension(drawn_, patience_.election_time(others));
  }
}

}  // namespace coracle::raft
