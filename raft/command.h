// A committed command, as StateMachine::apply() gets it: its bytes, its clocks, and the timers and
// events that it can cause.
//
//   lock.token = command.fencing_token;
//   command.set_timer(name, 10s, raft::pack(expire));
//   command.publish(name, raft::pack(lock));
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include <coracle/raft/release.h>
#include <coracle/raft/shared_bytes.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/core/build_mode.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

struct CommandEffects;

// A committed command. All servers get the same values. A state machine may use no other time than
// these: replicas that read their own clocks would diverge.
struct Command {
  LogIndex index = 0;
  // The date, in nanoseconds since 1970, when the leader appended the command. Never decreases from
  // one command to the next, but may jump forward: measure durations with `steady_time`.
  std::int64_t log_time = 0;
  std::span<const std::byte> data{};
  // By which version of the state machine's own rules to apply it, on all servers: from 1 to
  // newest_behaviour(). It only ever rises from one command to the next. In a cluster that was
  // bootstrapped with Coracle's first release, it is 0 for the commands from then.
  std::uint64_t behaviour = 1;
  // The term of the leader that appended the command.
  Term term = 0;
  // A monotonic clock with an arbitrary origin. From cluster version 3 on, the difference between
  // two commands is never more than the leaders' monotonic clocks have measured between them. The
  // time from one leader's last entry to the next leader's first does not count.
  Duration steady_time{};
  // Rises from one command to the next, also across a restore (restore.h), and stays below 2^53.
  std::uint64_t fencing_token = 0;
  // The key of the timer that has fired, if this is a timer's command. No client can forge it.
  std::optional<std::string_view> timer{};
  // Release::number at this command.
  std::uint64_t cluster_version = kNewestRelease;
  // Records the calls of the functions below; without it, they do nothing. A unit test of a state
  // machine can pass its own.
  CommandEffects* effects = nullptr;

  // Returns    `behaviour`, by the name that the guides use for it.
  [[nodiscard]] std::uint64_t service_version() const { return behaviour; }
  // Returns    `log_time` as a date, which can be a field: a WallTime (wall_time.h).
  [[nodiscard]] std::chrono::sys_time<std::chrono::nanoseconds> wall_time() const {
    return std::chrono::sys_time<std::chrono::nanoseconds>(std::chrono::nanoseconds(log_time));
  }

  // These three functions are part of what the command does, so all servers must call them alike.
  // Call them before apply() returns, on any thread, but on one at a time for each command.

  // Sets a timer, which replaces any timer with this key. Once `steady_time` has advanced by
  // `after`, the timer fires: `command` is applied exactly once, at an index of its own. Timers
  // fire in the order of their deadlines, and then of their keys.
  void set_timer(std::string_view key, TimeSpan after, SharedBytes command = {}) const;
  // Cancels the timer with this key, if there is one: it never fires, even if it is overdue.
  void cancel_timer(std::string_view key) const;
  // Publishes an event to the watches whose prefix `key` begins with (watch.h). For remote
  // readers, an event must fit into an RPC message.
  void publish(std::string_view key, SharedBytes event) const;
};

// The timers and events of one command, in the order of the calls.
struct CommandEffects {
  struct Timer {
    std::string key{};
    std::optional<Duration> after{};  // nothing: it is canceled
    SharedBytes command{};

    static auto fields(auto& self) { return std::tie(self.key, self.after, self.command); }
  };
  struct Published {
    std::string key{};
    SharedBytes data{};

    static auto fields(auto& self) { return std::tie(self.key, self.data); }
  };

  std::vector<Timer> timers{};
  std::vector<Published> events{};

  static auto fields(auto& self) { return std::tie(self.timers, self.events); }
};

}  // namespace coracle::raft
