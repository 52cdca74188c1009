// Whether a leader takes another command from the network. It predicts the command's wait from the
// entries that are not applied yet, and from how long the latest entries took. Pure. (R15)
//
// An entry cannot be taken back, and one slow call may be a hiccup. So there are two estimates: a
// command is refused by the usual cost of an entry, and held outside the log by the worst cost that
// is plausible, until apply() has shown which is right.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include <coracle/runtime/time.h>

namespace coracle::raft {

class Admission {
 public:
  // See Options::command_wait_max.
  explicit Admission(Duration wait_max) : wait_max_(wait_max) {}

  // Enclose the applying of up to so many entries. `applied` is 0 if none was a command.
  // `committing`: the part of that time which a database has taken to commit.
  void begin_applying(std::size_t entries, TimePoint now);
  void end_applying(std::size_t applied, Duration committing, TimePoint now);
  // Returns    a clock that runs only in between: a wait for the disk, the network or a snapshot is
  //            no overload.
  [[nodiscard]] Duration busy_time(TimePoint now) const { return busy_ + running(now); }

  struct Queue {
    std::uint64_t unapplied = 0;  // entries in the log
    std::uint64_t held = 0;       // commands that wait before this one, outside the log
    Duration waited{};            // by busy_time()
    // An earlier command of the same forwarded batch was admitted. The reply waits for the result
    // of that command, so a refusal of this one would save little time.
    bool batch_is_partly_admitted = false;
  };
  enum class Verdict : std::uint8_t { admit, hold, refuse };
  [[nodiscard]] Verdict judge(const Queue& queue, TimePoint now);

  // Returns    how often a command that is held is judged again: a small part of the longest wait.
  [[nodiscard]] Duration recheck_interval() const;
  // Returns    how many commands a follower may forward together: they should get one verdict.
  [[nodiscard]] std::size_t commands_per_message() const;

 private:
  [[nodiscard]] Duration running(TimePoint now) const;
  [[nodiscard]] Duration usual_cost() const;
  [[nodiscard]] double recent(TimePoint now) const;

  const Duration wait_max_;
  std::array<Duration, 3> costs_{};  // of an entry, the latest first
  TimePoint measured_at_{};
  double recent_ = 0;  // entries that were applied of late, as of then
  TimePoint began_ = kNever;
  std::int64_t entries_ = 1;
  Duration busy_{};
  Duration idle_at_{};  // by busy_time(): when a command last had nothing before it
};

}  // namespace coracle::raft
