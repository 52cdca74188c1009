// Timers and watches of three servers that share one thread, with real sockets and a real disk.
// Prints one JSON object.
//
//   bench_service DIRECTORY commit|renew TIMERS MILLISECONDS
//   bench_service DIRECTORY fire TIMERS 0
//   bench_service DIRECTORY watch-same|watch-own WATCHES MILLISECONDS
#include <spdlog/fmt/fmt.h>
#include <unistd.h>

#include <ctime>
#include <deque>
#include <fstream>
#include <string>
#include <vector>

#include <coracle/raft/client_codec.h>
#include <coracle/raft/disk_storage.h>
#include <coracle/raft/node.h>
#include <coracle/raft/rpc_transport.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sleep.h>
#include "bench/commit/latencies.h"

namespace {

using namespace coracle;
using namespace std::chrono_literals;
using bench::commit::Latencies;
using raft::SharedBytes;

constexpr int kServers = 3;
constexpr int kInFlight = 64;

std::string key_of(std::uint64_t number) { return fmt::format("lease/{:08}", number); }

struct Order {
  std::uint64_t key = 0;
  std::uint64_t timers = 0;  // from that key on
  Duration after = 1h;
  bool publishes = false;
  std::string filler = std::string(45, 'x');

  static auto fields(auto& self) {
    return std::tie(self.key, self.timers, self.after, self.publishes, self.filler);
  }
};

struct Machine final : raft::StateMachine {
  Task<std::vector<SharedBytes>> apply(std::span<const raft::Command> commands) override {
    for (const raft::Command& command : commands) {
      const Order order = raft::unpack<Order>(command).value_or(Order());
      for (std::uint64_t i = 0; i < order.timers; ++i)
        command.set_timer(key_of(order.key + i), order.after);
      if (order.publishes) command.publish(key_of(order.key), SharedBytes(command.data));
    }
    applied_at = now();
    co_return std::vector<SharedBytes>(commands.size());
  }
  Task<std::unique_ptr<raft::StateImage>> image() override { co_return raft::image_of(0); }
  Task<> restore(raft::SnapshotReader& /*in*/) override { co_return; }

  TimePoint applied_at{};
};

struct Server {
  Server(raft::DiskStorage opened, net::TcpListener listener, const raft::Addresses& members)
      : storage(std::move(opened)),
        transport(std::move(listener)),
        node(storage, members, transport, machine,
             {.timing = {.heartbeat = 200ms, .timeout_min = 1s, .timeout_max = 1500ms}}) {}

  raft::DiskStorage storage;
  raft::RpcTransport transport;
  Machine machine;
  raft::Node node;
};

struct Trial {
  std::string mode;
  std::uint64_t count = 0;
  Duration length{};
};

double resident_bytes() {
  double pages = 0;
  std::ifstream("/proc/self/statm") >> pages >> pages;
  return pages * static_cast<double>(sysconf(_SC_PAGESIZE));
}

double cpu_seconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }

double seconds_since(TimePoint begin) {
  return std::chrono::duration<double>(now() - begin).count();
}

Task<> set_timers(raft::Node& leader, std::uint64_t count, Duration after) {
  constexpr std::uint64_t kPerCommand = 10'000;
  for (std::uint64_t key = 0; key < count; key += kPerCommand) {
    const Order order{.key = key, .timers = std::min(kPerCommand, count - key), .after = after};
    co_await leader.propose(raft::pack(order));
  }
}

Task<> measure_commits(raft::Node& leader, const Trial& trial) {
  const double resident = resident_bytes();
  co_await set_timers(leader, trial.count, 1h);
  co_await sleep_for(100ms);
  const double bytes = (resident_bytes() - resident) / kServers;
  Latencies took;
  const TimePoint begin = now();
  const auto propose = [&]() -> Task<> {
    Order order{.timers = trial.mode == "renew" ? 1U : 0U};
    for (TimePoint sent = now(); sent < begin + trial.length; sent = now()) {
      order.key = rng().below(std::max<std::uint64_t>(trial.count, 1));
      co_await leader.propose(raft::pack(order));
      took.add(now() - sent);
    }
  };
  co_await task_group([&](TaskGroup& group) -> Task<> {
    for (int i = 0; i < kInFlight; ++i) group.spawn("propose", propose);
    co_return;
  });
  fmt::print(R"({{"per_second": {:f}, "p99_ms": {:f}, "bytes": {:f}}})",
             static_cast<double>(took.total()) / seconds_since(begin), took.percentile(0.99) / 1000,
             bytes);
}

Task<> measure_firing(raft::Node& leader, const Trial& trial) {
  const TimePoint begin = now();
  co_await set_timers(leader, trial.count, 0s);
  while (leader.status().timers > 0) co_await sleep_for(1ms);
  fmt::print(R"({{"seconds": {:f}}})", seconds_since(begin));
}

// One command at a time: no later entry brings the commit index to the follower sooner.
Task<> measure_watches(Server& leader, raft::Node& follower, const Trial& trial) {
  const bool share_key = trial.mode == "watch-same";
  const raft::WatchBatch first = co_await follower.watch({});
  Latencies took;
  std::uint64_t awaited = 0;
  Condition delivered;
  const auto watch = [&](std::uint64_t key) -> Task<> {
    for (raft::WatchPosition position = first.position;;) {
      const raft::WatchBatch batch = co_await follower.watch(position, key_of(key));
      position = batch.position;
      if (batch.events.empty()) continue;
      took.add(now() - leader.machine.applied_at);
      if (--awaited == 0) delivered.notify_one();
    }
  };
  co_await task_group([&](TaskGroup& group) -> Task<> {
    const double resident = resident_bytes();
    for (std::uint64_t i = 0; i < trial.count; ++i) group.spawn("watch", watch, share_key ? 0 : i);
    co_await sleep_for(200ms);
    const double bytes = resident_bytes() - resident;
    const double cpu = cpu_seconds();
    double commits = 0;
    for (const TimePoint end = now() + trial.length; now() < end; ++commits) {
      const Order order{.key = share_key ? 0 : rng().below(trial.count), .publishes = true};
      awaited = share_key ? trial.count : 1;
      co_await leader.node.propose(raft::pack(order));
      while (awaited > 0) co_await delivered.wait();
    }
    fmt::print(R"({{"p50_ms": {:f}, "p99_ms": {:f}, "cpu_ms": {:f}, "bytes": {:f}}})",
               took.percentile(0.5) / 1000, took.percentile(0.99) / 1000,
               (cpu_seconds() - cpu) * 1000 / commits, bytes);
    group.cancel();
  });
}

Task<> measure(std::string directory, const Trial& trial) {
  std::vector<net::TcpListener> listeners;
  raft::Addresses members;
  for (raft::ServerId id = 1; id <= kServers; ++id) {
    listeners.push_back(net::TcpListener::listen(net::Address::loopback(0)));
    members[id] = listeners.back().local_address().to_string();
  }
  std::deque<Server> servers;
  for (raft::ServerId id = 1; id <= kServers; ++id) {
    const std::string own = directory + "/" + std::to_string(id);
    raft::DiskStorage storage = co_await raft::DiskStorage::open(own, id);
    servers.emplace_back(std::move(storage), std::move(listeners[id - 1]), members);
  }
  co_await task_group([&](TaskGroup& group) -> Task<> {
    for (Server& server : servers) group.spawn("node", &raft::Node::run, &server.node);
    co_await servers[0].node.await_leader_after(0, kNever);
    const raft::ServerId id = servers[0].node.status().leader;
    Server& leader = servers[id - 1];
    if (trial.mode.starts_with("watch")) {
      co_await measure_watches(leader, servers[id % kServers].node, trial);
    } else if (trial.mode == "fire") {
      co_await measure_firing(leader.node, trial);
    } else {
      co_await measure_commits(leader.node, trial);
    }
    group.cancel();
  });
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 5) {
    fmt::print(stderr, "usage: bench_service DIRECTORY MODE COUNT MILLISECONDS\n");
    return 2;
  }
  const Trial trial{.mode = argv[2],
                    .count = std::stoull(argv[3]),
                    .length = std::chrono::milliseconds(std::stoll(argv[4]))};
  RunOptions options;
  options.log_level = LogLevel::error;
  run(measure(argv[1], trial), options);
  return 0;
}
