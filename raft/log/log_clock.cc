#include <coracle/raft/log/log_clock.h>

#include <algorithm>
#include <cstdlib>

#include <coracle/raft/log/little_endian.h>

namespace coracle::raft {
namespace {

constexpr std::int64_t kSlowness = 8;
// An error within the tolerance is corrected, too, but only now and then.
constexpr Duration kSmallestError = std::chrono::milliseconds(10);
constexpr Duration kSmallCorrectionEvery = std::chrono::minutes(1);

}  // namespace

SharedBytes encode(const ClockCorrection& correction) {
  ValueWriter out;
  out.number(static_cast<std::uint64_t>(correction.step));
  out.number(static_cast<std::uint64_t>(correction.ahead));
  return out.take();
}

std::optional<ClockCorrection> decode_correction(std::span<const std::byte> data) {
  ValueReader in(data);
  ClockCorrection correction;
  correction.step = static_cast<std::int64_t>(in.number<std::uint64_t>());
  correction.ahead = static_cast<std::int64_t>(in.number<std::uint64_t>());
  return in.is_whole() && correction.step >= 0 ? std::optional(correction) : std::nullopt;
}

// ---- On the leader ----

void LogClock::begin(TimePoint now, std::int64_t last, std::int64_t wall_time) {
  stamped_at_ = corrected_at_ = now;
  time_ = std::max({last, wall_time, std::int64_t{0}});
  ahead_ = 0;
}

std::int64_t LogClock::stamp(TimePoint now, std::optional<std::int64_t> wall_time) {
  stamped_at_ = std::max(stamped_at_, now);
  if (wall_time) correct(now, *wall_time, /*may_step=*/false);
  return time_at(now);
}

std::int64_t LogClock::time_at(TimePoint now) const {
  const std::int64_t passed = (std::max(now, stamped_at_) - corrected_at_).count();
  const std::int64_t corrected = std::clamp(ahead_, -passed / kSlowness, passed / kSlowness);
  return time_after(time_, Duration(passed - corrected));
}

bool LogClock::needs_correction(TimePoint now, std::int64_t date) const {
  const Duration passed = now - corrected_at_;
  const std::int64_t aim = time_after(time_ - ahead_, passed);
  const Duration error(std::abs(aim - std::max<std::int64_t>(date, 0)));
  return error > (passed < kSmallCorrectionEvery ? kClockTolerance : kSmallestError);
}

ClockCorrection LogClock::correct(TimePoint now, std::int64_t date, bool may_step) {
  const std::int64_t before = time_at(now);
  corrected_at_ = stamped_at_ = std::max(stamped_at_, now);
  time_ = may_step ? std::max(before, date) : before;
  ahead_ = time_ - std::max<std::int64_t>(date, 0);
  return {.step = time_ - before, .ahead = ahead_};
}

// ---- On each server ----

std::int64_t SteadyClock::at(Term term, std::int64_t log_time) {
  log_time = std::max<std::int64_t>(log_time, 0);
  if (term != term_) {
    corrected_at_ = ahead_ = 0;
  } else if (log_time > log_time_) {
    const std::int64_t lost = corrected_until(log_time) - corrected_until(log_time_);
    time_ = time_after(time_, Duration(time_after(lost, Duration(log_time - log_time_))));
  }
  term_ = term;
  log_time_ = log_time;
  return time_;
}

std::int64_t SteadyClock::at(Term term, std::int64_t log_time, const ClockCorrection& correction) {
  log_time = std::max<std::int64_t>(log_time, 0);
  at(term, log_time - correction.step);
  corrected_at_ = log_time_ = log_time;
  ahead_ = correction.ahead;
  return time_;
}

std::int64_t SteadyClock::set(Term term, std::int64_t log_time) {
  time_ = log_time_ = std::max<std::int64_t>(log_time, 0);
  term_ = term;
  return time_;
}

// Inverts LogClock::time_at(): in 8 ns, the stamps advance by 7 or by 9.
std::int64_t SteadyClock::corrected_until(std::int64_t log_time) const {
  if (log_time <= corrected_at_) return 0;
  const std::int64_t shown = log_time - corrected_at_;
  return std::clamp(ahead_, -shown / (kSlowness + 1), (shown - 1) / (kSlowness - 1));
}

}  // namespace coracle::raft
