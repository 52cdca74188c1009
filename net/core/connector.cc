#include <coracle/net/core/connector.h>

#include <utility>

#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/sleep.h>

namespace coracle::net {

struct Connector::Shared {
  Attempt attempt;  // empty once it has an outcome
  LogThrottle* failures = nullptr;
  std::exception_ptr failure;
  Event ended;
};

Task<> Connector::run(std::function<void()> tend, Duration pause) {
  CORACLE_CHECK(!runs(), "a client must have only one task that connects");
  co_await task_group([&](TaskGroup& group) -> Task<> {
    const ScopeGuard when_canceled([this] { group_ = nullptr; });
    group_ = &group;
    for (;;) {
      if (tend) tend();
      co_await sleep_for(pause);
    }
  });
}

// Without the limit, each caller who gives up on a silent server would leave a socket behind.
Task<> Connector::carry_out(Attempt attempt) {
  constexpr std::size_t kAttemptsMax = 64;
  if (!runs() || group_->size() >= kAttemptsMax) co_return co_await attempt();
  const std::shared_ptr<Shared> shared = spawn(std::exchange(attempt, nullptr));
  co_await shared->ended.wait();
  if (shared->failure) std::rethrow_exception(shared->failure);
  if (shared->attempt) co_await shared->attempt();
}

void Connector::start(Attempt attempt) { spawn(std::move(attempt)); }

std::shared_ptr<Connector::Shared> Connector::spawn(Attempt attempt) {
  auto shared = std::make_shared<Shared>();
  shared->attempt = std::move(attempt);
  shared->failures = &failures_;
  group_->spawn("connect", make, shared);
  return shared;
}

Task<> Connector::make(std::shared_ptr<Shared> shared) {
  try {
    co_await shared->attempt();
  } catch (const Canceled&) {
    shared->ended.set();
    throw;
  } catch (const std::exception& failure) {
    shared->failure = std::current_exception();
    if (const std::uint64_t count = shared.use_count() == 1 ? shared->failures->count() : 0)
      log_warn("cannot_connect error={} count={}", quote(failure.what()), count);
  }
  shared->attempt = nullptr;
  shared->ended.set();
}

TimePoint end_of_age(Duration age_max) {
  if (age_max == Duration::max()) return kNever;
  if (age_max <= Duration::zero()) return now();
  return deadline_after(now(), rng().between(age_max - age_max / 10, age_max));
}

}  // namespace coracle::net
