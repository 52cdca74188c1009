#include <coracle/raft/policy/admission.h>

#include <algorithm>
#include <chrono>

namespace coracle::raft {
namespace {

// As in TCP's slow start, the log takes so many entries, plus a multiple of those that were applied
// of late: the next ones may be much slower.
constexpr double kUnmeasuredMax = 32;
constexpr double kGrowth = 4;
// Under load, at least so many entries share the commit of a database.
constexpr std::int64_t kEntriesPerCommit = 16;

bool take_longer(std::uint64_t entries, Duration each, Duration span) {
  return static_cast<double>(entries) * each > span;
}

}  // namespace

void Admission::begin_applying(std::size_t entries, TimePoint now) {
  began_ = now;
  entries_ = static_cast<std::int64_t>(entries);
}

void Admission::end_applying(std::size_t applied, Duration committing, TimePoint now) {
  const Duration took = running(now);
  busy_ += took;
  began_ = kNever;
  if (applied == 0) return;
  const auto count = static_cast<std::int64_t>(applied);
  costs_ = {(took - committing) / count + committing / std::max(count, kEntriesPerCommit),
            costs_[0], costs_[1]};
  recent_ = recent(now) + static_cast<double>(count);
  measured_at_ = now;
}

// Refuses a command that would wait too long even at a low estimate of the cost of an entry. Holds
// a command outside the log while a high estimate says so: an appended entry cannot be taken back.
Admission::Verdict Admission::judge(const Queue& queue, TimePoint now) {
  if (wait_max_ == Duration::zero()) return Verdict::admit;
  const std::uint64_t ahead = queue.unapplied + queue.held;
  if (ahead == 0) {
    if (queue.waited == Duration::zero()) idle_at_ = busy_time(now);
    return Verdict::admit;
  }
  const Duration grace = queue.batch_is_partly_admitted ? 2 * recheck_interval() : Duration();
  const Duration limit = std::min<Duration>(wait_max_, std::chrono::hours(24)) + grace;
  if (running(now) > limit) return Verdict::refuse;  // apply() hangs

  // Costs from before the last idle time may be stale: a burst may consist of cheaper commands.
  const bool cost_is_fresh =
      busy_time(now) - idle_at_ >= recheck_interval() + recheck_interval() / 2;
  const Duration low_cost = std::min(usual_cost(), costs_[0]);
  if (cost_is_fresh && take_longer(ahead, low_cost, limit - queue.waited)) return Verdict::refuse;

  const double slow_start_window = kUnmeasuredMax + kGrowth * recent(now);
  if (static_cast<double>(queue.unapplied) >= slow_start_window) return Verdict::hold;
  const Duration high_cost = std::max({usual_cost(), costs_[0], running(now) / entries_});
  return take_longer(queue.unapplied, high_cost, limit) ? Verdict::hold : Verdict::admit;
}

Duration Admission::recheck_interval() const {
  using namespace std::chrono_literals;
  return wait_max_ == 0s ? 1h : std::clamp<Duration>(wait_max_ / 25, 1ms, 1h);
}

std::size_t Admission::commands_per_message() const {
  return static_cast<std::size_t>(1 + recheck_interval() / std::max(usual_cost(), Duration(1)));
}

Duration Admission::running(TimePoint now) const { return now - std::min(began_, now); }

Duration Admission::usual_cost() const {  // the median
  return std::clamp(costs_[0], std::min(costs_[1], costs_[2]), std::max(costs_[1], costs_[2]));
}

double Admission::recent(TimePoint now) const {
  constexpr std::chrono::duration<double> kMemory(0.5);
  return recent_ * std::max(0.0, 1 - (now - measured_at_) / kMemory);
}

}  // namespace coracle::raft
