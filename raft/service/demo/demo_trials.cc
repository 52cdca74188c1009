#include <coracle/raft/service/demo/demo_trials.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <cerrno>
#include <numeric>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/net/rpc_client.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft::service_detail {
namespace {

constexpr Duration kElectionMax = std::chrono::seconds(30);
constexpr std::string_view kNoMajority =
    "without the leader, the others are no majority: start, unstall or connect them";
constexpr Duration kSpeakMax = std::chrono::milliseconds(500);

// As bench/election/statistics.py has it: interpolated linearly.
double quantile(const std::vector<double>& ordered, double share) {
  const double place = share * static_cast<double>(ordered.size() - 1);
  const auto below = static_cast<std::size_t>(place);
  const std::size_t above = std::min(below + 1, ordered.size() - 1);
  return ordered[below] + (ordered[above] - ordered[below]) * (place - static_cast<double>(below));
}

std::string figures_of(std::vector<double> times) {
  if (times.empty()) return "trials=0";
  std::ranges::sort(times);
  const double mean =
      std::accumulate(times.begin(), times.end(), 0.0) / static_cast<double>(times.size());
  return fmt::format("trials={} p50={:.1f}ms p99={:.1f}ms mean={:.1f}ms", times.size(),
                     quantile(times, 0.5), quantile(times, 0.99), mean);
}

// Without an answer, the server has died, or is paused and reads this later. Then whoever starts or
// resumes it tells the view.
Task<> let_speak(LiveView& view, ServerId leader, net::RpcClient& client) {
  try {
    co_await with_timeout(kSpeakMax, client.call<void>("speak"));
    view.recovers(leader);
  } catch (const Error&) {  // NOLINT(bugprone-empty-catch)
  }
}

Task<> await_successor(LiveView& view, ServerId leader, net::RpcClient& client) {
  const std::size_t before = view.gaps().size();
  const auto since = co_await client.call<std::int64_t>("silence");
  view.fell_silent(leader, since);
  while (view.gaps().size() == before) co_await view.changed();
}

Task<> silence(DemoCluster& cluster, ServerId leader) {
  LiveView& view = cluster.view();
  const net::HostPort address = cluster.find(leader)->address();
  net::RpcClient client = co_await net::RpcClient::connect(address);
  co_await with_cleanup(await_successor(view, leader, client), let_speak(view, leader, client));
}

// Returns    why the trials ended early; empty if they did not.
Task<std::string> run_series(DemoCluster& cluster, std::uint64_t trials, std::vector<double>& times,
                             ServerId& leader) {
  LiveView& view = cluster.view();
  try {
    while (times.size() < trials) {
      view.tell_trials({{"running", true}, {"done", times.size()}, {"count", trials}});
      const auto settled = co_await try_for(kElectionMax, view.settled());
      if (!settled) throw Error(ETIMEDOUT, "wait for a leader");
      leader = *settled;
      if (!view.can_replace(leader)) co_return std::string(kNoMajority);
      const bool replaced = co_await try_for(kElectionMax, silence(cluster, leader));
      if (!replaced) throw Error(ETIMEDOUT, "wait for another leader");
      leader = kNobody;
      times.push_back(view.gaps().back().elapsed);
    }
  } catch (const Error& error) {
    co_return fmt::format("ended early: {}", error.what());
  }
  co_return std::string();
}

Task<std::string> await_no_majority(LiveView& view, const ServerId& leader) {
  while (view.can_replace(leader)) co_await view.changed();
  co_return std::string(kNoMajority);
}

Task<std::string> await_order_to_end(TrialSeries& series) {
  while (series.ends_because.empty()) co_await series.changed.wait();
  co_return "ended early: " + series.ends_because;
}

}  // namespace

Task<std::string> silence_leaders(DemoCluster& cluster, std::uint64_t trials) {
  TrialSeries& series = cluster.trials();
  if (std::exchange(series.runs, true)) co_return "trials are already running";
  const runtime_detail::ScopeGuard at_end([&series] {
    series.runs = false;
    series.ends_because.clear();
    series.changed.notify_all();
  });
  std::vector<double> times;
  ServerId leader = kNobody;  // that is being replaced
  const auto ended =
      co_await when_any(run_series(cluster, trials, times, leader),
                        await_no_majority(cluster.view(), leader), await_order_to_end(series));
  const auto& [ran, no_majority, order] = ended.results;
  const std::string why = ran.value_or(order.value_or(no_majority.value_or("")));
  cluster.view().tell_trials(
      {{"running", false}, {"done", times.size()}, {"count", trials}, {"why", why}});
  co_return figures_of(std::move(times)) + (why.empty() ? "" : " (" + why + ")");
}

}  // namespace coracle::raft::service_detail
