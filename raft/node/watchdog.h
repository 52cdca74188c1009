// Warns when something is slow, or has made no progress for long: nothing in a node waits forever
// in silence. It changes nothing. Internal to node.h.
#pragma once

#include <chrono>
#include <list>
#include <map>
#include <memory>
#include <string_view>

#include <coracle/raft/delays/lag.h>
#include <coracle/raft/state/state.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

class MachineCall;

// Repeats each warning once a minute, as long as its cause lasts.
class Watchdog {
 public:
  //   Borrows    `state` for its lifetime.
  explicit Watchdog(const State& state, std::shared_ptr<MachineCall> call = nullptr);

  // Marks a call of the state machine, by a literal such as "apply", as long as it exists.
  class Call {
   public:
    Call(Watchdog& watchdog, std::string_view function);
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;
    ~Call();

   private:
    Watchdog& watchdog_;
  };

  // Marks any other wait that has no end of its own, as long as it exists.
  class Wait {
   public:
    //   Borrows    `what` for the life of the watchdog.
    Wait(Watchdog& watchdog, std::string_view what, Duration patience = std::chrono::minutes(1));
    Wait(const Wait&) = delete;
    Wait& operator=(const Wait&) = delete;
    ~Wait() { watchdog_.waits_.erase(place_); }

    void progresses() { began_ = now(); }

   private:
    friend class Watchdog;

    Watchdog& watchdog_;
    const std::list<const Wait*>::iterator place_;
    const std::string_view what_;
    const Duration patience_;
    TimePoint began_ = now();
  };

  // State has been told how long a write took; a peer has answered after this time.
  void wrote();
  void answered(ServerId peer, Duration took, TimePoint now);
  // This leader should hand over, but the follower could not win an election.
  void failed_trial(const BetterLeader& better);

  // A task of the node, which runs until it is canceled.
  [[nodiscard]] Task<> run();

 private:
  class Alarm {
   public:
    // Returns    whether to warn now.
    [[nodiscard]] bool rings();

   private:
    TimePoint next_{};
  };
  // Since when a number has stood still although it should grow.
  class Standstill {
   public:
    [[nodiscard]] TimePoint observe(LogIndex value, bool should_grow);

   private:
    LogIndex value_ = 0;
    TimePoint since_ = kNever;
  };
  struct Watched {
    TimePoint loaded_at = TimePoint::min();
    TimePoint slow_since = kNever;
    Alarm is_slow;
    Standstill matched;
    Alarm is_stuck;
    TimePoint behind_since = kNever;
    Alarm is_behind;
    Alarm is_unsteady;
  };

  // Returns    the time since then, without the pauses of this process. (C3)
  [[nodiscard]] Duration since(TimePoint then) const;
  void check_machine();
  void check_applying();
  void check_disk();
  void check_memory();
  void check_leader();
  void check_loss();
  void check_followers();
  void check_progress(ServerId follower, Watched& watched);
  void check_waits();

  const State& state_;
  std::shared_ptr<MachineCall> call_;
  TimePoint call_began_ = kNever;
  Standstill step_;
  Standstill leaderless_;
  Standstill committed_;
  Lag applying_;
  Alarm machine_hangs_;
  Alarm applies_slowly_;
  Alarm disk_is_slow_;
  Alarm disk_stalls_;
  Alarm memory_fills_up_;
  Alarm has_no_leader_;
  Alarm commits_nothing_;
  Alarm cannot_hand_over_;
  Alarm loses_packets_;
  std::map<ServerId, Watched> peers_;
  std::list<const Wait*> waits_;
  std::map<std::string_view, Alarm> waits_long_;
};

}  // namespace coracle::raft
