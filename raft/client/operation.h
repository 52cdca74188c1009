// An operation of a client, and the results of its attempts so far.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coracle/net/rpc_fault.h>
#include <coracle/raft/client/call.h>
#include <coracle/raft/proposal_errors.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft::client_detail {

// The pause between two attempts. There is none if a server named the leader, or a connection was
// lost: another server can probably answer. But only a few attempts in a row may follow at once.
inline constexpr Duration kShortestPause = std::chrono::milliseconds(10);
inline constexpr Duration kLongestPause = std::chrono::milliseconds(50);
inline constexpr int kAtOnceInARow = 3;
// After several servers in a row have not answered in time, there are probably too many clients: so
// each waits for a random time, which grows.
inline constexpr Duration kLongestRest = std::chrono::seconds(4);
inline constexpr int kDoublingsMax = 4;

class Operation {
 public:
  Operation(std::string name, bool writes, TimePoint deadline)
      : writes_(writes), name_(std::move(name)), deadline_(deadline) {}

  [[nodiscard]] TimePoint deadline() const { return deadline_; }
  [[nodiscard]] bool writes() const { return writes_; }

  // An attempt failed: what a server says explains more than another one's silence after it. The
  // last attempt has only the time that is left: so its timeout explains less than what came
  // before.
  enum class Reason : std::uint8_t { no_answer, no_leader, refusal };
  void failed(std::string why, Reason reason = Reason::no_answer) {
    const bool was_cut_short =
        reason == Reason::no_answer && now() >= deadline_ && !trouble_.empty();
    if (reason < reason_ || was_cut_short) return;
    reason_ = reason;
    trouble_ = std::move(why);
  }
  void failed_with(const Operation& other) { trouble_ = other.trouble_; }
  void be_more_patient() { doublings = std::min(doublings + 1, kDoublingsMax); }
  // Waits before the next attempt.
  //   Throws     TimedOut or OutcomeUnknown when there is no time for one.
  Task<> rest() {
    if (now() < deadline_ && goes_on_at_once && in_a_row_++ < kAtOnceInARow) co_return;
    in_a_row_ = 0;
    Duration longest = kLongestPause;
    if (silent_in_a_row > 1)
      longest = std::min<Duration>(std::chrono::seconds(silent_in_a_row - 1), kLongestRest);
    Duration shortest = kShortestPause;
    if (std::exchange(is_overloaded, false)) {
      longest = backoff_ = std::min<Duration>(2 * backoff_, std::chrono::seconds(1));
      shortest = longest / 2;
    }
    const Duration pause = rng().between(shortest, longest);
    if (now() < deadline_) co_await sleep_until(std::min(deadline_, deadline_after(now(), pause)));
    if (now() >= deadline_) give_up();
  }
  [[noreturn]] void give_up() const {
    const std::string last = trouble_.empty() ? "" : "; " + trouble_;
    if (may_have_effect) {
      throw OutcomeUnknown(name_, "(it may have taken effect, or may still do so" + last + ")");
    }
    const char* const outcome =
        reason_ == Reason::refusal ? "(not done in time" : "(no leader answered";
    throw TimedOut(name_, (writes_ ? "(nothing was done" : outcome) + last + ")");
  }

  ClusterId cluster = 0;           // of its session; without one, of the server that has answered
  bool may_have_effect = false;    // an attempt to write got no answer
  bool expired = false;            // the last attempt found that the session has expired
  bool goes_on_at_once = false;    // another server can probably answer
  bool is_overloaded = false;      // the server, at the last attempt
  int silent_in_a_row = 0;         // attempts that ended without any answer in time
  int doublings = 0;               // of its timeouts (attempt_watch.h)
  std::size_t local_refusals = 0;  // of a local read
  bool unlisted_has_refused = false;  // that first refusal is not counted
  // Once a server has said that it lacks the method: that refusal, and who may have the method.
  std::optional<net::RpcError> unknown_method;
  std::vector<KnownServer*> candidates;  // in the order of their turns

 private:
  const bool writes_;
  const std::string name_;
  const TimePoint deadline_;
  std::string trouble_;
  Reason reason_ = Reason::no_answer;
  int in_a_row_ = 0;
  Duration backoff_ = kLongestPause;
};

}  // namespace coracle::raft::client_detail
