#include <coracle/raft/service/elections/measurement.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>

#include <coracle/raft/client/dispatcher.h>
#include <coracle/raft/service/elections/account_text.h>
#include <coracle/raft/service/elections/leader_changes.h>
#include <coracle/raft/service/view/live_view.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/sleep.h>

namespace coracle::service_detail {
namespace {

using namespace std::chrono_literals;
using raft::ServerId;

constexpr Duration kProgressEvery = 5s;
constexpr Duration kSilentAfter = 1s;
constexpr Duration kLastAnswers = 250ms;  // for the servers to tell what has just happened

// Closes session 0, which never exists. That is known only once the entry is committed and applied.
class EmptyCommit final : public raft::client_detail::Call {
 public:
  // A follower that had to propose it again, to the next leader, says `outcome_unknown`. A command
  // of a session would have its result by then, so the client must not rest before its next
  // attempt.
  Task<> send(net::RpcClient& server, const raft::SessionCommand& /*once*/) override {
    const raft::SessionId none = 0;
    for (bool is_retry = false;; is_retry = true) {
      try {
        co_await server.call<void>("coracle.close_session", none);
        co_return;
      } catch (const net::RpcError& refusal) {
        if (refusal.fault().code == raft::kSessionExpired) co_return;
        if (refusal.fault().code != raft::kOutcomeUnknown || is_retry) throw;
      }
      const raft::LeaderInfo info = co_await raft::ask_who_leads(server, std::nullopt);
      if (info.leader == raft::kNobody) throw net::RpcError(raft::kNotLeader, "");
    }
  }
};

class ReadBarrier final : public raft::client_detail::Call {
 public:
  Task<> send(net::RpcClient& server, const raft::SessionCommand& /*once*/) override {
    co_await server.call<void>("coracle.read_barrier");
  }
  [[nodiscard]] bool is_read() const override { return true; }
};

// Finds a leader as raft::Client does, so that it waits as long as a service's clients do.
template <class Call>
Task<> probe_with(raft::client_detail::Dispatcher& client, TimePoint deadline) {
  raft::client_detail::Operation operation("probe the cluster", /*writes=*/false, deadline);
  Call call;
  co_await client.persist(operation, call);
}

// Returns    the given servers, and then the other members.
std::vector<net::HostPort> all_addresses(const MeasurePlan& plan, const Testimonies& testimonies) {
  std::vector<net::HostPort> all = plan.servers;
  for (const auto& [id, address] : testimonies.addresses) {
    const bool is_known = std::ranges::count(all, address) > 0;
    if (!is_known && testimonies.latest_of(id) != nullptr) all.push_back(address);
  }
  return all;
}

class Prober {
 public:
  Prober(const MeasurePlan& plan, Measurement& result)
      : plan_(plan),
        result_(result),
        cluster_(result.testimonies.best_informed().told.status.cluster),
        servers_(all_addresses(plan, result.testimonies)) {
    for (const auto& [id, address] : result.testimonies.addresses) view_.follow(id, address);
  }

  Task<> run() {
    changes_.demand_possible();
    // The first of each also connects.
    co_await probe_with<EmptyCommit>(writer_, deadline_after(now(), plan_.client.timeout));
    co_await probe_with<ReadBarrier>(reader_, deadline_after(now(), plan_.client.timeout));
    co_await with_cleanup(probe(), changes_.transfer_back(), 2 * plan_.client.timeout);
  }

 private:
  Task<> probe() {
    began_ = microseconds_now();
    const ScopeGuard at_end(
        [this] { result_.testimonies.is_current_since = microseconds_now() - kSilentAfter / 1us; });
    co_await task_group([this](TaskGroup& group) -> Task<> {
      group.spawn("view", &LiveView::run, &view_);
      group.spawn("commits", &Prober::commit_all, this);
      group.spawn("reads", &Prober::read_all, this);
      const TimePoint end = deadline_after(now(), plan_.duration);
      while (now() < end) {
        co_await sleep_until(std::min(end, now() + kProgressEvery));
        show_progress();
      }
      is_calm_ = false;
      co_await changes_.cause_all();
      co_await sleep_for(kLastAnswers);
      group.cancel();
    });
  }

  Task<> commit_all() {
    for (;;) {
      const TimePoint next = deadline_after(now(), plan_.interval);
      {
        Probe probe{.began = microseconds_now(), .is_answered = false};
        const ScopeGuard at_end([&] {
          probe.ended = microseconds_now();
          result_.probes.push_back(probe);
        });
        co_await probe_with<EmptyCommit>(writer_, kNever);
        probe.is_answered = true;
      }
      const Duration took = result_.probes.back().took();
      if (is_calm_) result_.commits.add(took);
      if (is_calm_ && took >= result_.pause_min())
        plan_.on_progress("A commit took " + print_milliseconds(in_milliseconds(took)) + " ms.");
      co_await sleep_until(next);
    }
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
    if (seen.life == 0 || seen.status.id != server || is_foreign) return;
    result_.testimonies.take(seen, clock);
    for (const raft::MemberInfo& member : seen.members) {
      if (const auto address = net::HostPort::parse(member.address))
        result_.testimonies.addresses.try_emplace(member.id, *address);
    }
    // Each answer has the times of the last second.
    const std::int64_t counted = std::exchange(counted_[{server, seen.life}], seen.now);
    const auto add = [&](const ObservedTimes& times, auto& distributions, const auto& key) {
      for (const auto& [ended, took] : times) {
        if (is_calm_ && ended > counted && ended + clock > began_) distributions[key].add(took);
      }
    };
    add(seen.writes, result_.syncs, server);
    for (const ObservedLink& link : seen.links)
      add(link.round_trips, result_.round_trips, std::pair(server, link.peer));
  }

  void avoid(ServerId server) {
    raft::KnownServer& target = writer_.servers().target();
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
  const raft::ClusterId cluster_;
  const std::vector<net::HostPort> servers_;
  raft::client_detail::Dispatcher writer_{servers_, plan_.client};
  raft::client_detail::Dispatcher reader_{servers_, plan_.client};
  LiveView view_{{.follows_members = true,
                  .encryption = plan_.client.encryption,
                  .on_answer = std::bind_front(&Prober::take, this)}};
  LeaderChanges changes_{plan_, result_, servers_, std::bind_front(&Prober::avoid, this)};
  std::int64_t began_ = 0;
  bool is_calm_ = true;  // no leader change has been caused yet
  std::map<std::pair<ServerId, std::uint64_t>, std::int64_t> counted_;  // by life, until then
};

}  // namespace

Duration Measurement::pause_min() const {
  const std::chrono::duration<double, std::milli> usual(commits.quantile(0.5));
  return std::max(testimonies.best_informed().told.timing.heartbeat,
                  std::chrono::duration_cast<Duration>(5 * usual));
}

Task<> measure(const MeasurePlan& plan, Measurement& result) {
  const Duration timeout = std::min<Duration>(plan.client.timeout, 2s);
  result.testimonies = co_await ask_for_testimonies(plan.servers, timeout, plan.client.encryption);
  Prober prober(plan, result);
  co_await prober.run();
}

}  // namespace coracle::service_detail
