#include <coracle/raft/policy/patience.h>

#include <algorithm>
#include <vector>

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

// On a busy machine, the worst delay of the next minutes is several times that of the last seconds.
constexpr int kMargin = 5;
constexpr Duration kLongestSilence = 2s;
constexpr Duration kHalvesAfter = 15s;
constexpr Duration kSlowestWrite = 5s;
constexpr Duration kRemembered = 5s;

}  // namespace

// Only heartbeats that were still in time count: an interruption says nothing about the next one.
void Patience::heard_after(Duration silence, TimePoint now) {
  for (; grown_ > leaders_.timeout_min && now - grown_at_ >= kHalvesAfter; grown_ /= 2) {
    grown_at_ += kHalvesAfter;
  }
  if (silence > silence_max()) return;
  const Duration late = std::min(silence, kLongestSilence) - leaders_.heartbeat;
  const Duration wanted =
      std::min({leaders_.heartbeat + kMargin * late, 2 * silence_max(), kLongestSilence});
  if (wanted < silence_max()) return;
  grown_ = wanted;
  grown_at_ = now;
}

Duration Patience::silence_max() const { return std::max(leaders_.timeout_min, grown_); }

void Patience::wrote_in(Duration took) { writes_ = {writes_[1], std::min(took, kSlowestWrite)}; }

Duration Patience::write_time() const { return std::min(writes_[0], writes_[1]); }

void Patience::pre_vote_took(ServerId voter, Duration took, TimePoint now) {
  pre_votes_[voter] = {.took = std::clamp(took, Duration(), kSlowestAnswer), .at = now};
}

void Patience::vote_took(ServerId voter, Duration took, TimePoint now) {
  votes_[voter] = {.took = std::min(took, kSlowestAnswer), .at = now};
}

// A slow answer is remembered for longer than the rounds that it causes.
void Patience::forget_silent(TimePoint now) {
  const auto is_old = [now](const auto& each) {
    return now - each.second.at > kRemembered + 5 * each.second.took;
  };
  std::erase_if(pre_votes_, is_old);
  std::erase_if(votes_, is_old);
}

// The quickest voters decide. If too few have answered, the slowest of them is the best guess.
Duration Patience::time_of(const Answers& answers, std::size_t voters) {
  if (answers.empty() || voters == 0) return {};
  std::vector<Duration> times;
  for (const auto& [voter, answer] : answers) times.push_back(answer.took);
  std::ranges::sort(times);
  return times[std::min(voters, times.size()) - 1];
}

Duration Patience::pre_vote_time(std::size_t voters) const { return time_of(pre_votes_, voters); }

// The candidate stores its vote, and then the voters store theirs.
Duration Patience::election_time(std::size_t voters) const {
  return write_time() + std::max(pre_vote_time(voters) + write_time(), time_of(votes_, voters));
}

Duration Patience::extension(Duration drawn, Duration round) const {
  const Duration missing = round + round / 2 - timing_.timeout_min;
  if (missing <= Duration::zero()) return {};
  const std::chrono::duration<double> range = timing_.timeout_max - timing_.timeout_min;
  const double place =
      range > range.zero() ? std::clamp((drawn - timing_.timeout_min) / range, 0.0, 1.0) : 0.0;
  return missing + std::chrono::duration_cast<Duration>(missing * place);
}

}  // namespace coracle::raft
