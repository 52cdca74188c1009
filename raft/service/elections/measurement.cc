#include <coracle/raft/service/elections/measurement.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <limits>
#include <set>

#include <coracle/raft/client/dispatcher.h>
#include <coracle/raft/service/elections/account_text.h>
#include <coracle/raft/service/elections/leader_changes.h>
#include <coracle/raft/service/view/live_view.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/duration_text.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft::service_detail {

using runtime_detail::ScopeGuard;

namespace {

using namespace std::chrono_literals;

constexpr Duration kProgressEvery = 5s;
constexpr Duration kSilentAfter = 1s;
constexpr Duration kProbesKeptFor = 10s;
constexpr Duration kAllAnswer = 250ms;  // for all servers to answer once

// Closes session 0, which never exists. That is known only once the entry is committed and applied.
class EmptyCommit final : public client_detail::Call {
 public:
  // A follower that had to propose it again, to the next leader, says `outcome_unknown`. A command
  // of a session would have its result by then, so the client must not rest before its next
  // attempt.
  Task<> send(net::RpcClient& server, const SessionCommand& /*once*/) override {
    const SessionId none = 0;
    for (bool is_retry = false;; is_retry = true) {
      try {
        co_await server.call_reserved<void>("close_session", none);
        co_return;
      } catch (const net::RpcError& refusal) {
        if (refusal.fault().code == kSessionExpired) co_return;
        if (refusal.fault().code == kDiskFull)  // writes pause, until another server leads
          throw net::RpcError(net::kFailed, refusal.fault().text);
        if (refusal.fault().code != kOutcomeUnknown || is_retry) throw;
      }
      const LeaderInfo info = co_await ask_who_leads(server, std::nullopt);
      if (info.leader == kNobody) throw net::RpcError(kNotLeader, "");
    }
  }
};

class ReadBarrier final : public client_detail::Call {
 public:
  Task<> send(net::RpcClient& server, const SessionCommand& /*once*/) override {
    co_await server.call_reserved<void>("read_barrier");
  }
  [[nodiscard]] bool is_read() const override { return true; }
};

// Finds a leader as raft::Client does, so that it waits as long as a service's clients do.
template <class Call>
Task<> probe_with(client_detail::Dispatcher& client, TimePoint deadline) {
  client_detail::Operation operation("probe the cluster", /*writes=*/false, deadline);
  Call call;
  co_await client.persist(operation, call);
}

// Returns    the given servers, and then the other members.
std::vector<net::HostPort> all_addresses(const MeasurePlan& plan, const ServerReports& reports) {
  std::vector<net::HostPort> all = plan.servers;
  for (const auto& [id, address] : reports.addresses) {
    const bool is_known = std::ranges::count(all, address) > 0;
    if (!is_known && reports.latest_of(id) != nullptr) all.push_back(address);
  }
  return all;
}

class Prober {
 public:
  Prober(const MeasurePlan& plan, Measurement& result)
      : plan_(plan),
        result_(result),
        cluster_(result.reports.best_informed().told.status.cluster),
        servers_(all_addresses(plan, result.reports)) {}

  Task<> run() {
    changes_.demand_possible();
    // The first of each also connects.
    co_await probe_with<EmptyCommit>(writer_, deadline_after(now(), plan_.client.timeout));
    co_await probe_with<ReadBarrier>(reader_, deadline_after(now(), plan_.client.timeout));
    const ScopeGuard at_end(
        [this] { result_.reports.is_current_since = microseconds_now() - kSilentAfter / 1us; });
    co_await with_cleanup(probe(), transfer_back(), Duration::max());
  }

 private:
  Task<> watch() {
    LiveView view({.follows_members = true,
                   .encryption = plan_.client.encryption,
                   .on_answer = std::bind_front(&Prober::take, this)});
    for (const auto& [id, address] : result_.reports.addresses) view.follow(id, address);
    co_await view.run();
  }

  Task<> transfer_back() {
    is_calm_ = false;
    co_await when_any(changes_.transfer_back(), watch());
  }

  Task<> probe() {
    co_await task_group([this](TaskGroup& group) -> Task<> {
      group.spawn("watch", &Prober::watch, this);
      co_await connect_to_all();
      co_await sleep_for(kAllAnswer);
      plan_.on_progress("Probing for " + print_duration(plan_.duration) + ".");
      began_ = microseconds_now();
      group.spawn("connections", &Prober::keep_connected, this);
      group.spawn("commits", &Prober::commit_all, this);
      group.spawn("reads", &Prober::read_all, this);
      const TimePoint end = deadline_after(now(), plan_.duration);
      while (now() < end) {
        co_await sleep_until(std::min(end, now() + kProgressEvery));
        show_progress();
      }
      is_calm_ = plan_.transfers + plan_.silences == 0;
      co_await changes_.cause_all();
      co_await sleep_for(kAllAnswer);
      group.cancel();
    });
  }

  // Else a failover would include the probes' own TLS handshakes, and delay the new leader by them.
  Task<> connect_to_all() {
    for (client_detail::Dispatcher* const client : {&writer_, &reader_}) {
      const std::vector<KnownServer*> servers = client->servers().in_order();
      for (KnownServer* const server : servers) {
        if (server == &client->servers().target()) continue;
        std::shared_ptr<net::RpcClient> connection;
        try {
          co_await try_for(kSilentAfter,
                           server->connect(plan_.client, now() + kSilentAfter, connection));
        } catch (const Error&) {  // NOLINT(bugprone-empty-catch): it is down
        }
      }
    }
  }

  Task<> keep_connected() {
    for (;;) {
      co_await sleep_for(kSilentAfter);
      co_await connect_to_all();
    }
  }

  Task<> commit_all() {
    for (;;) {
      const TimePoint next = deadline_after(now(), plan_.interval);
      {
        Probe probe{.began = microseconds_now(), .is_answered = false};
        const ScopeGuard at_end([&] {
          probe.ended = microseconds_now();
          result_.probes.push_back(probe);
          result_.longest_wait = std::max(result_.longest_wait, probe.took());
        });
        co_await probe_with<EmptyCommit>(writer_, kNever);
        probe.is_answered = true;
      }
      const Duration took = result_.probes.back().took();
      if (is_calm_) result_.commits.add(took);
      if (is_calm_ && took >= result_.pause_min())
        plan_.on_progress("A commit took " + print_milliseconds(in_milliseconds(took)) + " ms.");
      forget_quick_probes();
      co_await sleep_until(next);
    }
  }

  // Only old ones, since the servers must have told of any election near them.
  void forget_quick_probes() {
    std::vector<Probe>& probes = result_.probes;
    const std::int64_t age = kProbesKeptFor / 1us;
    const std::int64_t old = probes.back().ended - age;
    if (probes.size() <= probes_kept_ || probes[probes_kept_].ended > old - age) return;
    const Duration slow = result_.reports.best_informed().told.timing.heartbeat;
    const std::int64_t near = 2 * plan_.interval / 1us + 100'000;
    const auto is_needless = [&](const Probe& probe) {
      const auto election = elections_.lower_bound(probe.began - near);
      return probe.took() < slow &&
             (election == elections_.end() || *election > probe.ended + near);
    };
    const auto first = probes.begin() + static_cast<std::ptrdiff_t>(probes_kept_);
    const auto recent = std::ranges::upper_bound(first, probes.end(), old, {}, &Probe::ended);
    const auto kept = probes.erase(std::remove_if(first, recent, is_needless), recent);
    probes_kept_ = static_cast<std::size_t>(kept - probes.begin());
    auto& delays = result_.delays;
    const std::int64_t calm_since = std::min(std::prev(kept)->ended + age, kept->began);
    delays.erase(delays.lower_bound(calm_since), delays.lower_bound(kept->began));
  }

  // With a client of its own: a read that waits for a leader must not hide a pause in writes.
  Task<> read_all() {
    co_await sleep_for(plan_.interval / 2);
    while (is_calm_) {
      const TimePoint began = now();
      co_await probe_with<ReadBarrier>(reader_, kNever);
      result_.reads.add(now() - began);
      co_await sleep_until(deadline_after(began, plan_.interval));
    }
  }

  void take(ServerId server, const Observation& seen, std::int64_t clock) {
    const bool is_foreign = seen.status.cluster != 0 && seen.status.cluster != cluster_;
    if (seen.incarnation == 0 || seen.status.id != server || is_foreign) return;
    result_.reports.take(seen, clock);
    for (const ObservedEvent& event : seen.events) {
      if (event.finds_leader()) elections_.insert(event.at + clock);
    }
    for (const MemberInfo& member : seen.members) {
      if (const auto address = net::HostPort::parse(member.address))
        result_.reports.addresses.try_emplace(member.id, *address);
    }
    // Each answer has the times of the last second.
    const std::int64_t counted = std::exchange(counted_[{server, seen.incarnation}], seen.now);
    const Duration delay_min = result_.pause_min() / 2;
    const auto add = [&](const ObservedTimes& times, Distribution& all, const std::string& name) {
      for (const auto& [ended, took] : times) {
        if (ended <= counted || ended + clock <= began_) continue;
        if (is_calm_) all.add(took);
        if (took >= delay_min) result_.delays.emplace(ended + clock, std::pair(name, took));
      }
    };
    add(seen.writes, result_.syncs[server], sync_name(server));
    for (const ObservedLink& link : seen.links)
      add(link.round_trips, result_.round_trips[{server, link.peer}],
          round_trip_name(server, link.peer));
  }

  void avoid(ServerId server) {
    KnownServer& target = writer_.servers().target();
    if (target.id() == server) writer_.servers().pass(target);
  }

  void show_progress() const {
    const std::int64_t time = microseconds_now();
    const std::int64_t answered = result_.probes.empty() ? began_ : result_.probes.back().ended;
    const bool waits = std::chrono::microseconds(time - answered) > plan_.interval + 1s;
    plan_.on_progress(fmt::format(
        "{:.0f} s: {} commits, the slowest in {} ms.{}", static_cast<double>(time - began_) / 1e6,
        result_.commits.count(), print_milliseconds(result_.commits.quantile(1)),
        waits ? fmt::format(" None for {} s.", (time - answered) / 1'000'000) : ""));
  }

  const MeasurePlan& plan_;
  Measurement& result_;
  const ClusterId cluster_;
  const std::vector<net::HostPort> servers_;
  client_detail::Dispatcher writer_{servers_, plan_.client};
  client_detail::Dispatcher reader_{servers_, plan_.client};
  LeaderChanges changes_{plan_, result_, servers_, std::bind_front(&Prober::avoid, this)};
  std::int64_t began_ = std::numeric_limits<std::int64_t>::max();  // to probe
  std::set<std::int64_t> elections_;  // when a server has found a leader
  std::size_t probes_kept_ = 1;       // for good
  bool is_calm_ = true;               // no leader change has been caused yet
  std::map<std::pair<ServerId, std::uint64_t>, std::int64_t>
      counted_;  // by incarnation, until then
};

}  // namespace

std::string round_trip_name(ServerId leader, ServerId follower) {
  return fmt::format("round trip {}-{}", leader, follower);
}

std::string sync_name(ServerId server) { return fmt::format("sync on {}", server); }

Duration Measurement::pause_min() const {
  const std::chrono::duration<double, std::milli> usual(commits.quantile(0.5));
  return std::max(reports.best_informed().told.timing.heartbeat,
                  std::chrono::duration_cast<Duration>(5 * usual));
}

Task<> measure(const MeasurePlan& plan, Measurement& result) {
  Client client(plan.servers, plan.client);
  co_await client.members();  // waits for a cluster that is just starting
  const Duration timeout = std::min<Duration>(plan.client.timeout, kStatusTimeout);
  result.reports = co_await ask_for_reports(plan.servers, timeout, plan.client.encryption);
  Prober prober(plan, result);
  co_await prober.run();
}

}  // namespace coracle::raft::service_detail
