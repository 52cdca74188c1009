#include "apps/cli/run_under_lock.h"

#include <spdlog/fmt/fmt.h>

#include <cstdio>
#include <cstdlib>
#include <optional>

#include <coracle/raft/store/lock_key.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/run/guardian.h>
#include "apps/cli/exit_codes.h"
#include "apps/cli/map/map_text.h"

namespace coracle::app {
namespace {

using runtime_detail::GuardedEnd;
using runtime_detail::Guardian;

constexpr const char* kHolderVariable = "CORACLE_LOCK_HOLDER";

bool is_periodic(const LockedCommand& command) {
  return command.lock.hold_at_least > Duration::zero();
}

raft::ClientOptions client_options_of(const LockedCommand& command) {
  return raft::store_detail::client_options_for(command.lock, command.options());
}

RunOptions options_of_loop() {
  RunOptions options;
  options.cancel_on_signals = options.dump_tasks_on_sigquit = false;
  return options;
}

// In the guardian, after `lock` has died and the command is gone: the waiters need not sit out the
// lease. If this fails, they do.
Task<> release_for_the_dead(const LockedCommand& command) {
  const char* const holder = std::getenv(kHolderVariable);
  if (holder == nullptr || is_periodic(command)) co_return;
  raft::Client client(command.addresses(), client_options_of(command));
  co_await raft::store_detail::delete_lock(client, command.name, holder, command.lock.ttl);
}

// The guardian knows best whether the command has ended in time: this process may have been
// stopped.
ExitStatus status_after(const GuardedEnd& end, const LockedCommand& command) {
  if (end.was_stopped) {
    fmt::print(stderr, "coracle: has stopped the command, because it cannot keep the lock {}\n",
               map_text(command.name));
    return {.code = kLockWasLost};
  }
  if (end.had_leftovers && end.status.success()) {
    fmt::print(stderr,
               "coracle: has stopped the processes that the command left running: a daemon must "
               "stay in the foreground\n");
  }
  return end.status;
}

Task<ExitStatus> hold_lock_for(const LockedCommand& command, Guardian& guardian) {
  raft::Client client(command.addresses(), client_options_of(command));
  raft::LockOptions options = command.lock;
  options.on_deadline = [&guardian](TimePoint deadline) { guardian.set_deadline(deadline); };
  raft::Lock lock(client, command.name, options);
  const auto work = [&guardian](const raft::Lease& lease) {
    return guardian.run({fmt::format("CORACLE_LOCK_TOKEN={}", lease.fencing_token()),
                         fmt::format("{}={}", kHolderVariable, lease.value())});
  };
  const auto first =
      co_await when_any(lock.run_once(work, command.wait_max), guardian.pass_on_signals());
  if (const std::optional<int> signal = std::get<1>(first.results))
    co_return ExitStatus{.signal = *signal};
  if (std::get<0>(first.results) != raft::LockOutcome::lost) co_await client.close();
  if (const std::optional<GuardedEnd> end = guardian.end()) co_return status_after(*end, command);
  // Cron mails what a job prints. But a key that is no lock would keep the job from ever running.
  const std::string& holder = lock.other_holder();
  if (!is_periodic(command) || !raft::store_detail::is_value_of_lock(holder)) {
    fmt::print(stderr, "coracle: the lock {} is held by {}\n", map_text(command.name),
               map_text(holder));
  }
  co_return ExitStatus{.code = kLockIsTaken};
}

ExitStatus status_under_lock(const LockedCommand& command) try {
  Guardian guardian(command.words, raft::stop_time_of(command.lock),
                    [&command] { run(release_for_the_dead(command), options_of_loop()); });
  return run(hold_lock_for(command, guardian), options_of_loop()).value();
} catch (const Error& error) {
  fmt::print(stderr, "coracle: {}\n", error.what());
  return {.code = dynamic_cast<const TimedOut*>(&error) != nullptr ? kNoAnswer : kLockFailed};
}

}  // namespace

int run_under_lock(const LockedCommand& command) {
  const ExitStatus status = status_under_lock(command);
  if (status.signal != 0) Guardian::end_by(status.signal);
  return status.code;
}

}  // namespace coracle::app
