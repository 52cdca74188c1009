// Invariants of what a node promises to its service: leadership, the steady clock, timers and
// watches. Checked like those of invariants.h. That of databases is in simulated_machine.cc.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/raft/command.h>
#include <coracle/raft/sim/view.h>
#include <coracle/raft/watch.h>

namespace coracle::raft::sim {

// The key that is set through a Leadership, to the term of that leadership.
inline constexpr std::string_view kDecisionKey = "~decided";

// From one command to the next, the steady clock advances as the leader's monotonic clock did; and
// across leaders, by no more than their clocks did while they appended. (R7)
class ClockIsSteady {
 public:
  void elected(const View& leader);
  void observe(const View& server);
  void applied(const Command& command);

 private:
  struct Stamps {
    ServerId leader = kNobody;
    Incarnation incarnation{};
    LogIndex first = 0;
    std::vector<TimePoint> times{};  // of its entries, by its own clock
  };
  [[nodiscard]] std::optional<Duration> measured(LogPosition from, LogPosition to) const;

  std::map<Term, Stamps> terms_;
  LogPosition last_{};
  Duration last_time_{};
};

// A timer fires once, not early, not after it was canceled, and before all later timers. (R9)
class TimersFireInTurn {
 public:
  // The timers of restored data are not known.
  void restored() { knows_all_ = false; }
  void applied(const Command& command);

 private:
  std::map<std::string, std::optional<Duration>> deadlines_;  // nothing: fired or canceled
  bool knows_all_ = true;
};

// A watch gets exactly the events between its positions, in order. (R10)
class WatchesMissNothing {
 public:
  void applied(const Command& command);
  void watched(const WatchPosition& after, const WatchBatch& batch) const;
  [[nodiscard]] LogIndex last_event() const {
    return events_.empty() ? 0 : events_.rbegin()->first;
  }

 private:
  std::multimap<LogIndex, std::pair<std::string, std::uint64_t>> events_;  // key, hash of data
};

// All of them. Also, fencing tokens rise (R11), and the command of a Leadership has its term (R6).
class ServiceInvariants {
 public:
  void elected(const View& leader) { clock_.elected(leader); }
  void observe(const View& server) { clock_.observe(server); }
  // The cluster begins with restored data, up to this entry.
  void founded_after(LogIndex last);
  // A server has applied a command. Only the first server counts: Commitment compares the others.
  void applied(const View& server, const Command& command);
  void watched(const WatchPosition& after, const WatchBatch& batch) const;
  [[nodiscard]] LogIndex last_event() const { return watches_.last_event(); }

 private:
  ClusterId cluster_ = 0;
  LogIndex applied_ = 0;
  std::uint64_t token_ = 0;
  ClockIsSteady clock_;
  TimersFireInTurn timers_;
  WatchesMissNothing watches_;
};

}  // namespace coracle::raft::sim
