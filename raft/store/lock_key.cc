#include <coracle/raft/store/lock_key.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <optional>
#include <utility>

#include <coracle/net/rpc_fault.h>
#include <coracle/raft/client_service.h>
#include <coracle/raft/store.h>
#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/duration_text.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft::store_detail {
namespace {

using namespace std::chrono_literals;
using store::Written;

// So many renewals are due before the work must stop: the others are the margin for an outage.
constexpr int kRenewalsPerLease = 5;
constexpr Duration kReleaseWithin = 2s;
constexpr Duration kPauseAfterOutage = 50ms;
constexpr Duration kLargestSpread = 16ms;
constexpr std::size_t kRandomDigits = 16;  // at the end of a value, after a slash

// Processes that were forked from one parent, or simulated with one seed, must differ, too.
std::string new_value(const LockOptions& options) {
  runtime_detail::BackEnd& system = Loop::current().back_end();
  return fmt::format("{}/{:0{}x}", options.holder.empty() ? system.process_name() : options.holder,
                     system.secret_seed(rng()), kRandomDigits);
}

std::string cause_of(const Error& error) {
  return dynamic_cast<const TimedOut*>(&error) != nullptr ? error.subject()
                                                          : "(" + std::string(error.what()) + ")";
}

// Throws unless another attempt may help.
void throw_if_refused(const Error& error, const std::string& name) {
  const auto* const refusal = dynamic_cast<const net::RpcError*>(&error);
  if (refusal == nullptr || refusal->fault().code == kDiskFull) return;
  const std::string& code = refusal->fault().code;
  const bool is_too_old =
      code == net::kUnknownMethod || code == "refused.bad_request" || code == "refused.bad_command";
  if (!is_too_old) throw *refusal;
  throw Error(ENOTSUP, "lock",
              quote(name) + " (locks need the key-value store at cluster version 5: upgrade all " +
                  "servers from 0.5, and drop --keep-release)");
}

// The key expires anyway.
Task<> try_to_release(Duration ttl, Task<Written> sending) try {
  co_await with_timeout(std::min(ttl, kReleaseWithin), std::move(sending));
} catch (const Error&) {
  co_return;
}

}  // namespace

Task<> delete_lock(Client& client, std::string name, std::string value, Duration ttl) {
  const store::CompareAndDelete remove{.key = std::move(name), .expected = std::move(value)};
  return try_to_release(ttl, client.read<Written>("compare_and_delete", remove));
}

bool is_value_of_lock(std::string_view value) {
  return value.size() > kRandomDigits + 1 && value[value.size() - kRandomDigits - 1] == '/';
}

ClientOptions client_options_for(const LockOptions& lock, ClientOptions options) {
  options.attempt_timeout = std::min(options.attempt_timeout, lock.ttl / 2);
  return options;
}

LockKey::LockKey(Client& client, const std::string& name, const LockOptions& options)
    : client_(client), name_(name), options_(options), value_(new_value(options)) {}

// ---- Waiting ----

Task<bool> LockKey::acquire(Duration wait_max) {
  const TimePoint end = deadline_after(now(), wait_max);
  for (bool has_waited = false;;) {
    try {
      is_acquired_ = co_await try_acquire();
      if (is_acquired_ && has_waited)
        log_info("event=lock_acquired lock={} token={}", quote(name_), token_);
      if (is_acquired_ || now() >= end) co_return is_acquired_;
      if (std::exchange(has_waited, true)) {  // it has lost a race
        spread_ = std::min(2 * spread_ + 2ms, kLargestSpread);
      } else {
        log_info("event=lock_waits lock={} holder={}", quote(name_), quote(other_holder_));
      }
      co_await try_for(end - now(), await_free());
      continue;
    } catch (const Error& error) {
      throw_if_refused(error, name_);
      if (now() >= end) throw TimedOut("lock", quote(name_) + " " + cause_of(error));
      report_outage(error);
    }
    co_await sleep_for(kPauseAfterOutage);
  }
}

// A reply may be so late that its lease is used up, for example after a failover.
Task<bool> LockKey::try_acquire() {
  for (;;) {
    const bool is_ours = co_await take();
    if (!is_ours || is_fresh()) co_return is_ours;
    const bool is_still_ours = co_await renew();
    if (!is_still_ours) continue;
    if (is_fresh()) co_return true;
    co_await release();
    throw TimedOut("renew", "(a lease of " + print_duration(options_.ttl) +
                                " is too short for the answers of this cluster)");
  }
}

// The key has this contender's value already if an earlier attempt had an unknown outcome.
Task<bool> LockKey::take() {
  store::CompareAndSet request{.key = name_, .value = value_, .with_token = true};
  for (;;) {
    const TimePoint sent = now();
    request.ttl_ms = std::chrono::ceil<std::chrono::milliseconds>(
        std::max(options_.ttl, options_.hold_at_least));
    const bool was_in_doubt = std::exchange(may_own_, true);
    Written written;
    try {
      written = co_await client_.write<Written>("compare_and_set", request);
    } catch (const TimedOut&) {  // it has no effect
      may_own_ = was_in_doubt;
      throw;
    }
    if (written.done) {
      token_ = written.token.value_or(0);
      held_until_ = deadline_after(now(), options_.hold_at_least);
      granted(sent, request.ttl_ms);
      co_return true;
    }
    may_own_ = written.previous == value_;
    if (written.previous && !may_own_) {
      other_holder_ = *written.previous;
      co_return false;
    }
    request.expected = written.previous;
  }
}

// The position comes before the read, so no removal is missed; after that, the events say who has
// the lock. Contenders who have lost races pause at random and look again, so that a crowd does not
// write at once.
Task<> LockKey::await_free() try {
  if (position_ == WatchPosition()) {
    const WatchBatch first = co_await client_.watch({}, name_);
    const store::Get get{.key = name_};
    const auto holder = co_await client_.read<std::optional<std::string>>("get", get);
    position_ = first.position;
    if (!holder || holder == value_) co_return;
  }
  // Its server may fail together with the holder, and that must be noticed before the lock expires.
  const Duration wait_max = std::clamp<Duration>(options_.ttl / 4, 50ms, 1s);
  for (bool is_free = false; !is_free;) {
    co_await follow_key(is_free, wait_max);
    if (!is_free || spread_ == 0s) continue;
    co_await sleep_for(rng().between(Duration::zero(), spread_));
    co_await follow_key(is_free, Duration::zero());
  }
} catch (const WatchExpired&) {
  position_ = {};
}

Task<> LockKey::follow_key(bool& is_free, Duration wait_max) {
  const WatchBatch batch = co_await client_.watch(position_, name_, wait_max);
  position_ = batch.position;
  for (const WatchEvent& event : batch.events) {
    if (event.key != name_) continue;
    const MapEvent change = decode_map_event(event.data).value_or(MapEvent());
    is_free = !change.value || change.value == value_;
  }
}

// ---- Holding ----

Task<bool> LockKey::renew_when_due() {
  const Duration until_danger = trusted_part_of(options_.ttl) - stop_time_of(options_);
  co_await sleep_until(sent_ + until_danger / kRenewalsPerLease);
  for (;;) {
    try {
      co_return co_await renew();
    } catch (const Error& error) {
      report_outage(error);
    }
    co_await sleep_for(kPauseAfterOutage);
  }
}

// A renewal and a release may be applied twice, so they are sent as reads are: without a session.
Task<bool> LockKey::renew() {
  const TimePoint sent = now();
  const auto ttl =
      std::chrono::ceil<std::chrono::milliseconds>(std::max(options_.ttl, held_until_ - sent));
  const store::Renew request{.key = name_, .expected = value_, .ttl_ms = ttl};
  const Written written = co_await client_.read<Written>("renew", request);
  may_own_ = written.done;
  if (written.done) granted(sent, request.ttl_ms);
  co_return written.done;
}

void LockKey::granted(TimePoint sent, Duration ttl) {
  sent_ = sent;
  deadline_ = sent + trusted_part_of(ttl);
}

// Returns    whether a renewal that takes as long as the last request would be in time.
bool LockKey::is_fresh() const {
  const TimePoint time = now();
  return time + (time - sent_) < deadline_ - stop_time_of(options_);
}

Task<> LockKey::release() {
  if (!std::exchange(may_own_, false) || !client_.has_sent_write()) co_return;
  const std::string value = std::exchange(value_, new_value(options_));
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(held_until_ - now());
  if (!is_acquired_ || left <= 0s)
    co_return co_await delete_lock(client_, name_, value, options_.ttl);
  const store::Renew keep{.key = name_, .expected = value, .ttl_ms = left};
  co_await try_to_release(options_.ttl, client_.read<Written>("renew", keep));
}

void LockKey::report_outage(const Error& error) {
  if (outages_.count() > 0)
    log_warn("event=lock_unreachable lock={} error={}", quote(name_), quote(error.what(), 400));
}

}  // namespace coracle::raft::store_detail
