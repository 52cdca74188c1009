#include <coracle/raft/client/attempt_watch.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include <coracle/net/reserved_method.h>
#include <coracle/raft/machine/sessions.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft {

using runtime_detail::ScopeGuard;

namespace {

using namespace std::chrono_literals;

// An answer is late after this time, or after twice the usual one. Then the next server is asked.
constexpr Duration kLateAfter = 20ms;
constexpr Duration kPingEvery = 250ms;
constexpr std::size_t kLongQueue = Sessions::kWindow;  // so only reads form one
constexpr int kRoundTrips = 3;                         // that any answer may take
// The pings to a leader may wait behind other calls, but its connection may also be dead.
constexpr int kTimeoutsOfALeader = 8;
// The server answers within 10 s, even if nothing has changed.
constexpr Duration kNewsTimeout = 12s;

// Returns    whether the server leads; nothing if the connection has ended.
Task<std::optional<bool>> ping(net::RpcClient& server) {
  try {
    const LeaderInfo info = co_await ask_who_leads(server, std::nullopt);
    co_return info.leader == info.server;
  } catch (const net::RpcError&) {
    co_return false;  // it lives, but refuses to say
  } catch (const Error&) {
    co_return std::nullopt;  // the operation fails, too
  }
}

// While a long queue moves, there is nothing to ask. Another operation would ask after each batch
// of results, and each answer wakes the whole queue.
Task<> await_standstill(const KnownServer& server) {
  while (server.is_crowded() && now() < server.progressed_at + kLateAfter)
    co_await sleep_until(server.progressed_at + kLateAfter);
}

}  // namespace

Task<LeaderInfo> ask_who_leads(net::RpcClient& server, std::optional<Term> after) {
  static const std::string method = net::reserved_name("await_leader");
  return server.call<LeaderInfo>(method, after);
}

Task<std::optional<GivingUp>> AttemptWatch::watch(Attempt& attempt) {
  const ScopeGuard at_end([&server = attempt.server] { --server.attempts; });
  ++attempt.server.attempts;
  Duration late =
      std::min({std::max(kLateAfter, 2 * usual_), kPingEvery, options_.attempt_timeout / 2});
  // No answer is late while it waits in a queue that moves. At the first look, this loop may still
  // have been busy filling it.
  const Duration late_max = std::min(kPingEvery, options_.attempt_timeout / 4);
  for (TimePoint since = attempt.began;; since = now(), late = std::min(2 * late, late_max)) {
    const bool is_in_time = co_await attempt.answered.wait_until(
        std::min(attempt.deadline, deadline_after(since, late)));
    if (is_in_time) co_return std::nullopt;
    const bool moves = since == attempt.began || attempt.server.answered_at > since;
    if (attempt.server.attempts <= kLongQueue || !moves || now() >= attempt.deadline) break;
  }
  GivingUp verdict;
  co_await task_group([&](TaskGroup& questions) -> Task<> {
    questions.spawn("ping", &AttemptWatch::keep_pinging, this, std::ref(attempt.server));
    questions.spawn("news", &AttemptWatch::keep_informed, this, std::cref(attempt.server));
    for (bool has_led = false;;) {
      // An election can be over before an informant answers.
      const bool was_replaced =
          news_ && news_->former != kNobody && news_->former == attempt.server.id();
      has_led = has_led || is_named(attempt.server) || was_replaced;
      const TimePoint due = judge(attempt, has_led, verdict);
      if (now() >= due) break;
      co_await changed_.wait_until(due);
    }
    questions.cancel();
  });
  co_return verdict;
}

TimePoint AttemptWatch::after(const Attempt& attempt, TimePoint since, Duration span) {
  span = std::min<Duration>(std::max(span, kRoundTrips * attempt.server.round_trip), 24h);
  return deadline_after(std::max(since, attempt.began), span * (1 << attempt.doublings));
}

TimePoint AttemptWatch::dial_until(const Attempt& attempt) const {
  return std::min(attempt.deadline, after(attempt, attempt.began, options_.attempt_timeout));
}

// A server says who it is only after the client has connected.
bool AttemptWatch::is_named(const KnownServer& server) const {
  if (!news_ || news_->leader == kNobody) return false;
  if (server.id() != kNobody) return news_->leader == server.id();
  return net::HostPort::parse(news_->address) == server.address;
}

TimePoint AttemptWatch::judge(const Attempt& attempt, bool has_led, GivingUp& verdict) const {
  const KnownServer& server = attempt.server;
  const bool is_informed = news_ && informant_ != &server;
  const bool names_another = is_informed && news_->leader != kNobody && !is_named(server);
  verdict = {.informant = is_informed ? informant_ : nullptr,
             .leader = names_another ? news_->address : ""};
  TimePoint due = attempt.deadline;
  const auto consider = [&](TimePoint when, GivingUp::Why why) {
    if (when >= due) return;
    due = when;
    verdict.why = why;
  };
  const Duration timeout = std::min<Duration>(options_.attempt_timeout, 24h);
  const bool is_busy_leader = server.is_crowded() && is_informed && is_named(server);
  consider(after(attempt, server.heard_at, (is_busy_leader ? kTimeoutsOfALeader : 1) * timeout),
           GivingUp::Why::silent);
  // Signs of life on a newer connection say nothing about this one, and may be another server's.
  if (attempt.is_sent && attempt.connection != server.client.get())
    consider(after(attempt, server.former_heard_at, timeout), GivingUp::Why::silent);
  if (!attempt.is_sent) due = deadline_after(due, 1ms);  // see dial_until()
  // Nobody would answer a write sooner than a leader that lives, and a copy would wait behind it.
  const bool is_best =
      (server.leads && !names_another && !attempt.call.is_read()) || attempt.call.is_forwarded();
  if (attempt.is_sent && server.heard_at > attempt.began && !is_best) {
    const TimePoint since =
        std::max(server.progressed_at, has_led ? leader_changed_at_ : TimePoint());
    consider(after(attempt, since, timeout), GivingUp::Why::no_result);
  }
  if (!names_another) return due;
  if (!attempt.is_sent) {  // nothing is lost if it is given up too soon
    consider(after(attempt, server.heard_at, kLateAfter), GivingUp::Why::replaced);
  } else if (server.pinged_at != kNever) {  // a follower gets as long as it gives the leader
    consider(
        after(attempt, std::max(server.pinged_at, server.heard_at), has_led ? 1ms : news_->timeout),
        GivingUp::Why::replaced);
  }
  return due;
}

// On the connection of the operation: another one could hide that this one is dead.
Task<> AttemptWatch::keep_pinging(KnownServer& server) {
  const Mutex::Guard turn = co_await server.pinging.lock();
  co_await await_standstill(server);
  const ScopeGuard at_end([&server] { server.pinged_at = kNever; });
  const Duration pause = std::min(kPingEvery, options_.attempt_timeout / 4);
  for (;;) {
    const std::shared_ptr<net::RpcClient> client = server.client;
    if (client == nullptr || server.dialing.locked()) {
      co_await sleep_for(kLateAfter);
      continue;
    }
    server.pinged_at = now();
    changed_.notify_all();
    // While a large request is being sent, nobody else reads the reports of its progress.
    const auto first = co_await when_any(ping(*client), client->closed());
    const std::optional<bool> leads = std::get<0>(first.results).value_or(std::nullopt);
    const bool has_led = std::exchange(server.leads, leads.value_or(false));
    if (has_led && !server.leads) leader_changed_at_ = now();
    if (leads) {
      server.heard_at = now();
      server.round_trip = std::min(server.round_trip, server.heard_at - server.pinged_at);
    }
    server.pinged_at = kNever;
    changed_.notify_all();
    co_await sleep_for(pause);
  }
}

// Asks one server after the other, without giving up the earlier ones: some may hang, too.
Task<> AttemptWatch::keep_informed(const KnownServer& except) {
  const Mutex::Guard turn = co_await asking_.lock();
  co_await await_standstill(except);
  const ScopeGuard at_end([this] { news_.reset(); });
  for (;;) {
    std::vector<KnownServer*> others = servers_.in_order();
    std::erase(others, &except);
    if (std::erase(others, informant_) > 0) others.insert(others.begin(), informant_);
    Condition failed;
    co_await task_group([&](TaskGroup& asked) -> Task<> {
      for (KnownServer* const other : others) {
        asked.spawn("ask", &AttemptWatch::ask_first, this, std::ref(*other), std::ref(asked),
                    std::ref(failed));
        co_await failed.wait_until(deadline_after(now(), kLateAfter));
      }
    });
    if (news_) co_await follow_informant();
    news_.reset();
    co_await sleep_for(kPingEvery);
  }
}

Task<> AttemptWatch::ask_first(KnownServer& server, TaskGroup& others, Condition& failed) {
  try {
    std::shared_ptr<net::RpcClient> client;
    co_await server.connect(options_, deadline_after(now(), kNewsTimeout), client);
    const ClusterId cluster = server.cluster_id();
    if (cluster != 0 && (servers_.cluster() == 0 || cluster == servers_.cluster())) {
      const LeaderInfo info = co_await ask_who_leads(*client, std::nullopt);
      server.heard_at = now();
      if (news_) co_return;
      informant_ = &server;
      news_ = info;
      changed_.notify_all();
      co_return others.cancel();
    }
  } catch (const Error&) {  // NOLINT(bugprone-empty-catch): operations report what is wrong
  }
  failed.notify_one();
}

// Returns when the informant fails, or has had nothing new to say for long.
Task<> AttemptWatch::follow_informant() {
  const std::shared_ptr<net::RpcClient> client = informant_->client;
  while (client != nullptr) {
    const bool knows_leader = news_->leader != kNobody || news_->term == 0;
    const Term after = knows_leader ? news_->term : news_->term - 1;
    std::optional<LeaderInfo> info;
    try {
      info = co_await try_for(kNewsTimeout, ask_who_leads(*client, after));
    } catch (const Error&) {
      co_return;
    }
    if (!info || info->term <= after || info->leader == kNobody) co_return;
    news_ = info;
    leader_changed_at_ = now();
    changed_.notify_all();
  }
}

}  // namespace coracle::raft
