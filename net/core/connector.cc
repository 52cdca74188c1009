#include <coracle/net/core/connector.h>

#include <utility>

#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/sleep.h>

namespace coracle::net {

using runtime_detail::ScopeGuard;

struct Connector::Shared {
  Attempt attempt;  // empty once it has an outcome
  Connector* owner = nullptr;
  std::multiset<std::string>::iterator server;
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

// Without the limits, each caller who gives up on a silent server would leave a socket behind.
Task<> Connector::carry_out(std::string server, Attempt attempt) {
  constexpr std::size_t kAttemptsMax = 256;
  constexpr std::size_t kForOneServerMax = 16;
  if (!runs() || servers_.size() >= kAttemptsMax || servers_.count(server) >= kForOneServerMax)
    co_return co_await attempt();
  const std::shared_ptr<Shared> shared = spawn(std::move(server), std::exchange(attempt, nullptr));
  co_await shared->ended.wait();
  if (shared->failure) std::rethrow_exception(shared->failure);
  if (shared->attempt) co_await shared->attempt();
}

void Connector::start(std::string server, Attempt attempt) {
  spawn(std::move(server), std::move(attempt));
}

std::shared_ptr<Connector::Shared> Connector::spawn(std::string server, Attempt attempt) {
  auto shared = std::make_shared<Shared>();
  shared->attempt = std::move(attempt);
  shared->owner = this;
  shared->server = servers_.insert(std::move(server));
  group_->spawn("connect", make, shared);
  return shared;
}

Task<> Connector::make(std::shared_ptr<Shared> shared) {
  const ScopeGuard at_end([&shared] { shared->owner->servers_.erase(shared->server); });
  try {
    co_await shared->attempt();
  } catch (const Canceled&) {
    shared->ended.set();
    throw;
  } catch (const std::exception& failure) {
    shared->failure = std::current_exception();
    if (const std::uint64_t count = shared.use_count() == 1 ? shared->owner->failures_.count() : 0)
      log_warn("cannot_connect server={} error={} count={}", quote(*shared->server),
               quote(failure.what()), count);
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
