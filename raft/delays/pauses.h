// When this process did not run: it was stopped, its machine was suspended or overloaded, or a task
// blocked its loop. Whatever the server was waiting for then looks late, and is not to blame. (C3)
#pragma once

#include <deque>
#include <vector>

#include <coracle/runtime/time.h>

namespace coracle::raft {

// A task reports about once per heartbeat interval that the process runs. A pause begins when a
// report is overdue, and ends with the next one. So the functions that take `now` know of a pause
// even if they are called before that task has resumed. There are no pauses before the first
// report.
class Pauses {
 public:
  struct Pause {
    TimePoint begin;
    TimePoint end;
  };

  explicit Pauses(Duration heartbeat) : heartbeat_(heartbeat) {}

  // Returns    when the next report is due.
  TimePoint report_running(TimePoint now);

  // Returns    the time of a clock that stands still during pauses.
  [[nodiscard]] TimePoint running_time(TimePoint now) const { return now - total_ - current(now); }
  // Returns    for how long the process has run since then; zero for kNever.
  [[nodiscard]] Duration running_since(TimePoint since, TimePoint now) const;
  // Returns    when it will have run for `span` since then, as of the last report.
  [[nodiscard]] TimePoint deadline(TimePoint since, Duration span) const;

  // Enclose the call of apply() for a batch of entries. While such calls see more pauses than there
  // are calls without a pause, apply() itself blocks the loop.
  void begin_batch() { batch_ = Batch::runs; }
  void end_batch(TimePoint now);
  // Returns    running_time(), except that it runs on while apply() is to blame.
  [[nodiscard]] TimePoint applying_time(TimePoint now) const;

  // Returns    for how long a message that is read now may have waited in its socket.
  [[nodiscard]] Duration age_of_input(TimePoint now) const;

  // Returns    the pauses that have ended after `then`, the newest first.
  [[nodiscard]] std::vector<Pause> after(TimePoint then, TimePoint now) const;
  // Returns    by how much a pause may have begun earlier than it seems.
  [[nodiscard]] Duration unnoticed_max() const { return heartbeat_ + 2 * (heartbeat_ / 4); }

 private:
  [[nodiscard]] Duration current(TimePoint now) const;
  [[nodiscard]] Duration paused_since(TimePoint since) const;

  const Duration heartbeat_;
  TimePoint overdue_ = kNever;
  std::deque<Pause> latest_;  // the newest first
  Duration total_{};
  enum class Batch { none, runs, was_paused } batch_ = Batch::none;
  int suspicion_ = 0;   // pauses in batches, less batches without a pause, of late
  Duration blocked_{};  // the part of `total_` for which apply() is to blame
};

}  // namespace coracle::raft
