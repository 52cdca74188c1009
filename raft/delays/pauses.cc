#include <coracle/raft/delays/pauses.h>

#include <algorithm>
#include <cstddef>

namespace coracle::raft {
namespace {

constexpr std::size_t kPausesKept = 64;
constexpr int kPausesToBlame = 3;

}  // namespace

// Due a little after the next heartbeat, which wakes the reporting task anyway.
TimePoint Pauses::report_running(TimePoint now) {
  if (now > overdue_) {
    total_ += now - overdue_;
    if (suspicion_ >= kPausesToBlame) blocked_ += now - overdue_;
    if (batch_ != Batch::none) {
      batch_ = Batch::was_paused;
      suspicion_ = std::min(suspicion_ + 1, 2 * kPausesToBlame);
    }
    latest_.push_front({.begin = overdue_, .end = now});
    if (latest_.size() > kPausesKept) latest_.pop_back();
  }
  overdue_ = deadline_after(now, unnoticed_max());
  return overdue_ - heartbeat_ / 4;
}

Duration Pauses::running_since(TimePoint since, TimePoint now) const {
  const TimePoint until = std::min(now, overdue_);
  return since < until ? until - since - paused_since(since) : Duration();
}

TimePoint Pauses::deadline(TimePoint since, Duration span) const {
  return deadline_after(deadline_after(since, span), paused_since(since));
}

void Pauses::end_batch(TimePoint now) {
  if (now > overdue_) report_running(now);
  if (batch_ == Batch::runs && suspicion_ > 0) --suspicion_;
  batch_ = Batch::none;
}

TimePoint Pauses::applying_time(TimePoint now) const {
  const bool blocks = suspicion_ >= kPausesToBlame;
  return running_time(now) + blocked_ + (blocks ? current(now) : Duration());
}

// Assumes that the process needs two heartbeat intervals to read what has piled up in a pause.
Duration Pauses::age_of_input(TimePoint now) const {
  Duration longest = current(now);
  for (const Pause& pause : latest_) {
    if (running_since(pause.end, now) >= 2 * heartbeat_) break;
    longest = std::max(longest, pause.end - pause.begin);
  }
  return longest;
}

std::vector<Pauses::Pause> Pauses::after(TimePoint then, TimePoint now) const {
  std::vector<Pause> found;
  if (now > overdue_) found.push_back({.begin = overdue_, .end = now});
  for (const Pause& pause : latest_) {
    if (pause.end > then) found.push_back(pause);
  }
  return found;
}

Duration Pauses::current(TimePoint now) const { return now - std::min(now, overdue_); }

Duration Pauses::paused_since(TimePoint since) const {
  Duration sum{};
  for (const Pause& pause : latest_) {
    if (pause.end <= since) break;
    sum += pause.end - std::max(pause.begin, since);
  }
  return sum;
}

}  // namespace coracle::raft
