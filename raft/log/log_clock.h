// The clocks of the log. A leader stamps its entries with the date (LogClock). Each server computes
// from these stamps how much time has passed (SteadyClock). (R3, R7)
//
// Stamps follow the leader's monotonic clock, so a wall clock that is set does not move them. To
// approach the date again, they run an eighth faster or slower for a while. A tick announces each
// such correction, so that the steady clock can take it out.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <tuple>

#include <coracle/raft/shared_bytes.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

// Two clocks agree if they differ by no more than this.
inline constexpr Duration kClockTolerance = std::chrono::seconds(1);

// The data of an entry of the kind `tick`, in nanoseconds. A tick without data lets the correction
// before it go on.
struct ClockCorrection {
  std::int64_t step = 0;   // the tick's own stamp has jumped forward by this much
  std::int64_t ahead = 0;  // later stamps lose this much, or gain it if it is negative

  friend bool operator==(const ClockCorrection&, const ClockCorrection&) = default;
};

[[nodiscard]] SharedBytes encode(const ClockCorrection& correction);
// Returns    nothing for malformed bytes.
[[nodiscard]] std::optional<ClockCorrection> decode_correction(std::span<const std::byte> data);

// Stamps and dates are nanoseconds since 1970.
class LogClock {
 public:
  // A leadership begins. `last` is the latest stamp of any entry so far: none will be lower.
  void begin(TimePoint now, std::int64_t last, std::int64_t wall_time);

  // Returns    the stamp of an entry that is appended now. With `wall_time`, later stamps approach
  //            that date unannounced, as they do before cluster version 3.
  //   Requires   that a leadership has begun.
  std::int64_t stamp(TimePoint now, std::optional<std::int64_t> wall_time = {});
  // Returns    the stamp that an entry would get; and when the last entry got its stamp.
  [[nodiscard]] std::int64_t time_at(TimePoint now) const;
  [[nodiscard]] TimePoint stamped_at() const { return stamped_at_; }

  // Returns    whether the stamps would miss this date by enough to be worth a tick.
  [[nodiscard]] bool needs_correction(TimePoint now, std::int64_t date) const;
  // From now on the stamps approach this date; with `may_step`, they jump forward to it.
  //   Returns    the data of the tick that must be appended now.
  ClockCorrection correct(TimePoint now, std::int64_t date, bool may_step);

 private:
  TimePoint stamped_at_{};
  TimePoint corrected_at_{};
  std::int64_t time_ = 0;   // at `corrected_at_`
  std::int64_t ahead_ = 0;  // of the date, then
};

// The time by which sessions and timers age. It advances only between two entries of one leader:
// the step from one leader's clock to the next one's does not count, however large it is.
class SteadyClock {
 public:
  // To be called for each entry, in order; the second form for a tick with data.
  //   Returns    the time at this entry.
  std::int64_t at(Term term, std::int64_t log_time);
  std::int64_t at(Term term, std::int64_t log_time, const ClockCorrection& correction);
  // The same before release 2, when sessions aged by log time.
  std::int64_t set(Term term, std::int64_t log_time);

  [[nodiscard]] std::int64_t time() const { return time_; }

  static constexpr std::size_t kRequiredFields = 3;  // those of release 2
  static auto fields(auto& self) {
    return std::tie(self.time_, self.term_, self.log_time_, self.corrected_at_, self.ahead_);
  }
  friend bool operator==(const SteadyClock&, const SteadyClock&) = default;

 private:
  [[nodiscard]] std::int64_t corrected_until(std::int64_t log_time) const;

  std::int64_t time_ = 0;
  Term term_ = 0;  // of the last entry, and its log time
  std::int64_t log_time_ = 0;
  std::int64_t corrected_at_ = 0;  // the log time of the last tick of this term, and its correction
  std::int64_t ahead_ = 0;
};

// Returns    `time` plus `by`, or the end of time. A negative `by` counts as 0.
[[nodiscard]] inline std::int64_t time_after(std::int64_t time, Duration by) {
  return deadline_after(TimePoint(Duration(time)), by).time_since_epoch().count();
}

}  // namespace coracle::raft
