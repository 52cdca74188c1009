#include <coracle/raft/service/demo/demo_trials.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <cerrno>
#include <numeric>
#include <optional>
#include <vector>

#include <coracle/net/rpc_client.h>
#include <coracle/raft/service/view/counted.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft::service_detail {
namespace {

constexpr Duration kElectionMax = std::chrono::seconds(30);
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

}  // namespace

Task<std::string> silence_leaders(DemoCluster& cluster, std::uint64_t trials) {
  if (cluster.trials() > 0) co_return "trials are already running";
  const Counted counted(cluster.trials());
  std::vector<double> times;
  std::string failure;
  try {
    while (times.size() < trials) {
      const auto leader = co_await try_for(kElectionMax, cluster.view().settled());
      if (!leader) throw Error(ETIMEDOUT, "wait for a leader");
      if (!cluster.view().can_replace(*leader)) {
        failure = " (without the leader, the others are no majority: start those that are down)";
        break;
      }
      const bool replaced = co_await try_for(kElectionMax, silence(cluster, *leader));
      if (!replaced) throw Error(ETIMEDOUT, "wait for another leader");
      times.push_back(cluster.view().gaps().back().elapsed);
    }
  } catch (const Error& error) {
    failure = fmt::format(" (ended early: {})", error.what());
  }
  co_return figures_of(std::move(times)) + failure;
}

}  // namespace coracle::raft::service_detail
