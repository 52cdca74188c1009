// What a candidate or leader knows about the wall clocks of the members, and which date follows
// from that. Warns when clocks disagree. (R8)
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include <coracle/raft/state/state.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

// Dates are nanoseconds since 1970.
class WallClocks {
 public:
  //   Borrows    `state` for its lifetime.
  explicit WallClocks(State& state) : state_(state) {}

  // Returns    the date by this server's own clock.
  [[nodiscard]] static std::int64_t own_date();

  // An election begins: forgets all readings.
  void begin();
  // A peer has read its clock between `sent` and now. A reply without a reading contradicts
  // nobody.
  void note(ServerId peer, std::optional<std::int64_t> reading, TimePoint sent);

  // Returns    the latest date that a majority of the voters is known to have reached, because log
  //            time cannot go back. A clock that agrees with this server's counts as equal to it.
  [[nodiscard]] std::int64_t date(TimePoint now);
  // Returns    whether a majority of the voters is proven alive, and has this date.
  [[nodiscard]] bool majority_has(std::int64_t date, TimePoint now) const;

 private:
  // How far a wall clock is ahead of this server's monotonic clock.
  struct Offset {
    Duration least = Duration::min();
    Duration most = Duration::max();

    [[nodiscard]] bool agrees_with(Duration other) const {
      return least <= other + kClockTolerance && other - kClockTolerance <= most;
    }
  };

  void decide(Duration own);

  State& state_;
  std::map<ServerId, Offset> offsets_;
  std::map<ServerId, TimePoint> disagrees_since_;
  std::map<ServerId, TimePoint> next_warning_;
  std::optional<Duration> decided_with_;  // this server's offset; nothing after a new reading
  std::uint64_t decided_for_ = 0;         // State::members_changed() then
  Duration error_{};                      // of this server's clock
  bool is_confirmed_ = false;             // a majority has agreed since the election began
};

}  // namespace coracle::raft
