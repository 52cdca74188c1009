// Lets a client's attempts to connect outlive their callers, in a task that the user has spawned.
// Mechanism of each connect_in_background().
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>

#include <coracle/runtime/log_throttle.h>
#include <coracle/runtime/task_group.h>

namespace coracle::net {

class Connector {
 public:
  // It has a time limit, borrows only the client, and leaves its connection there.
  using Attempt = std::function<Task<>()>;

  // Calls `tend` at once, and then again after each `pause`.
  //   Returns    never.
  //   Requires   that it does not run yet.
  [[nodiscard]] Task<> run(std::function<void()> tend = {}, Duration pause = Duration::max());
  [[nodiscard]] bool runs() const { return group_ != nullptr; }

  // Awaits an attempt. While run() runs, up to 16 attempts for each server, and 256 in all, go on
  // if this call is canceled; their failures are logged. If run() ends first, this call begins the
  // attempt again.
  //   Throws     what the attempt throws.
  [[nodiscard]] Task<> carry_out(std::string server, Attempt attempt);
  // Only begins an attempt.
  //   Requires   runs().
  void start(std::string server, Attempt attempt);

 private:
  struct Shared;
  std::shared_ptr<Shared> spawn(std::string server, Attempt attempt);
  static Task<> make(std::shared_ptr<Shared> shared);

  TaskGroup* group_ = nullptr;
  std::multiset<std::string> servers_;  // of the attempts in that group
  LogThrottle failures_;
};

// Returns    when a connection that is made now is too old: up to a tenth early, so that those of a
//            pool are not all replaced at once.
[[nodiscard]] TimePoint end_of_age(Duration age_max);

}  // namespace coracle::net
