// The key of a lock, as one contender acquires, renews and releases it.
//
// Why two holders never overlap: the store starts a lease when it applies a request, which is after
// the holder has first sent that request, and its timers never fire early. So a holder that counts
// from the sending is never later than the store, however long replies take. Each acquisition has a
// value of its own, so no delayed request can renew or delete the key of a later one.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <coracle/raft/lock.h>
#include <coracle/runtime/log_throttle.h>

namespace coracle::raft::store_detail {

class LockKey {
 public:
  //   Borrows    all three for its lifetime.
  LockKey(Client& client, const std::string& name, const LockOptions& options);

  // Waits as Lock::run_once() does.
  //   Returns    whether it has the lock, with a lease that leaves time for a renewal.
  //   Throws     TimedOut; Error for a refusal.
  //   Canceled   throws. As after each other exception, call release().
  [[nodiscard]] Task<bool> acquire(Duration wait_max);

  // Waits until a renewal is due, and repeats it until the cluster answers.
  //   Returns    false if the key is gone, or has another value.
  [[nodiscard]] Task<bool> renew_when_due();

  // Releases the lock, if this contender may have it: at once, or after LockOptions::hold_at_least
  // if acquire() has succeeded. Gives up after 2 s, because the key expires anyway.
  [[nodiscard]] Task<> release();

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] const std::string& value() const { return value_; }
  [[nodiscard]] std::uint64_t token() const { return token_; }
  [[nodiscard]] TimePoint deadline() const { return deadline_; }
  [[nodiscard]] const std::string& other_holder() const { return other_holder_; }

 private:
  [[nodiscard]] Task<bool> try_acquire();
  [[nodiscard]] Task<bool> take();
  [[nodiscard]] Task<bool> renew();
  [[nodiscard]] Task<> await_free();
  [[nodiscard]] Task<> follow_key(bool& is_free, Duration wait_max);
  void granted(TimePoint sent, Duration ttl);
  [[nodiscard]] bool is_fresh() const;
  void report_outage(const Error& error);

  Client& client_;
  const std::string& name_;
  const LockOptions& options_;
  std::string value_;
  bool may_own_ = false;
  bool is_acquired_ = false;
  std::uint64_t token_ = 0;
  TimePoint sent_{};  // the last request that has started a lease
  TimePoint deadline_{};
  TimePoint held_until_{};  // at least
  std::string other_holder_;
  WatchPosition position_{};  // of a waiter: before its last attempt
  Duration spread_{};         // of the pause before a race for the free lock
  LogThrottle outages_;
};

// Deletes the key of a lock if it has this value. Gives up as LockKey::release() does.
[[nodiscard]] Task<> delete_lock(Client& client, std::string name, std::string value, Duration ttl);
// Returns    whether a key with this value looks like a lock.
[[nodiscard]] bool is_value_of_lock(std::string_view value);
// Returns    `options` for the own client of a lock: a short lease cannot wait long for a server.
[[nodiscard]] ClientOptions client_options_for(const LockOptions& lock, ClientOptions options);

// The holder counts on this part of a lease. The rest is for a leader's clock that is faster than
// the holder's: chrony changes the rate of a clock by up to 8.3 %.
[[nodiscard]] constexpr Duration trusted_part_of(Duration ttl) { return ttl - ttl / 10; }

}  // namespace coracle::raft::store_detail
