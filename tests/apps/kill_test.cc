// A cluster of real processes under load, killed with kill -9 again and again, one by one and all
// at once. No acknowledged write is lost, and the clients' history is linearizable.
#include <gtest/gtest.h>
#include <unistd.h>

#include <chrono>
#include <fstream>
#include <string>
#include <vector>

#include <coracle/raft/service/demo/demo_cluster.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/timeout.h>
#include "apps/cli/map/map_load.h"
#include "tests/apps/program.h"

namespace coracle::app {

using namespace raft::service_detail;

namespace {

using namespace std::chrono_literals;
using raft::sim::OperationOutcome;

constexpr Duration kRound = 1s;      // at least
constexpr Duration kPatience = 30s;  // the limit for a write to succeed once servers are up
constexpr Duration kPause = 30ms;  // between the operations of each of six clients: 200 per second

class KillTest {
 public:
  explicit KillTest(int rounds) : rounds_(rounds) {}

  Task<> run() {
    const std::string directory = co_await make_temporary_directory("coracle-kill-");
    co_await with_cleanup(play_in(directory), remove(directory));
  }

  MapLoad load;
  int kills = 0;
  bool writes_again = false;  // whether writes succeed after the last restart

 private:
  static Task<> remove(std::string directory) { co_await remove_tree(directory); }

  Task<> play_in(std::string directory) {
    DemoLog log(false);
    FreePorts ports;
    const Members members = ports.take_members(3);
    DemoCluster cluster(Program::path("coracle"), members, {}, directory, log);
    log.set_detail(LogDetail::quiet);
    const std::vector<net::HostPort> addresses = cluster.addresses();
    Task<> tormented = task_group([&](TaskGroup& servers) -> Task<> {
      start_all(cluster, servers);
      co_await task_group([&](TaskGroup& group) -> Task<> {
        for (const LoadClient& client : all_manners(addresses, kPause)) {
          group.spawn("client", &MapLoad::run_client, &load, client);
        }
        co_await torment(cluster, servers);
        const TimePoint healed = now();
        writes_again = co_await write_again(healed);
        load.stop();
      });
      co_await load.read_all(addresses);
      servers.cancel();
    });
    co_await with_cleanup(std::move(tormented), cluster.shut_down());
  }

  // Each round lasts until a write has succeeded, which takes longer on a slow machine.
  Task<> torment(DemoCluster& cluster, TaskGroup& servers) {
    for (int round = 1; round <= rounds_; ++round) {
      const TimePoint began = now();
      for (const auto& server : cluster.servers()) {
        EXPECT_EQ(server->state(), DemoServer::State::up) << server->describe();
      }
      switch (round % 6) {
        case 3: co_await kill_all(cluster); break;
        case 0: co_await kill_all_but_keep_the_leader_down(cluster, servers); break;
        default: co_await kill(*cluster.find(1 + rng().below(cluster.servers().size())));
      }
      co_await sleep_for(rng().between(0ms, 600ms));
      start_all(cluster, servers);
      co_await sleep_until(deadline_after(began, kRound));
      if (!co_await write_again(began)) co_return;
    }
  }

  // Waits until a write that began after `time` is acknowledged.
  Task<bool> write_again(TimePoint time) {
    co_return co_await try_for(kPatience, next_write(time));
  }
  Task<> next_write(TimePoint time) {
    while (load.acknowledged_writes(time) == 0) co_await sleep_for(10ms);
  }

  Task<> kill(DemoServer& server) {
    if (server.state() == DemoServer::State::down) co_return;
    co_await server.kill();
    ++kills;
  }

  Task<> kill_all(DemoCluster& cluster) {
    for (const auto& server : cluster.servers()) co_await kill(*server);
  }

  // The kernel still delivers what a dead leader had sent. So its followers are stopped first, and
  // die before they read it. Then they elect a leader without the only server that has those
  // entries.
  Task<> kill_all_but_keep_the_leader_down(DemoCluster& cluster, TaskGroup& servers) {
    const std::optional<LeaderView> view = co_await cluster.wait_leader(5s);
    if (!view) co_return;
    for (const auto& server : cluster.servers()) {
      const bool is_up = server->state() == DemoServer::State::up;
      if (server->id() != view->leader && is_up) server->pause();
    }
    co_await sleep_for(200ms);  // while the leader is alone
    co_await kill(*cluster.find(view->leader));
    co_await kill_all(cluster);
    for (const auto& server : cluster.servers()) {
      if (server->id() != view->leader) server->start(servers);
    }
    static_cast<void>(co_await cluster.wait_leader(5s));
  }

  static void start_all(DemoCluster& cluster, TaskGroup& servers) {
    for (const auto& server : cluster.servers()) {
      if (server->state() == DemoServer::State::down) server->start(servers);
    }
  }

  int rounds_;
};

// Returns    the path where the history is kept, to investigate a failure.
std::string kept(const raft::sim::History& history) {
  std::string path = testing::TempDir() + "kill-" + std::to_string(getpid()) + ".jsonl";
  std::ofstream(path) << history.to_json_lines();
  return path;
}

void kill_in_rounds(int rounds) {
  KillTest test(rounds);
  RunOptions options;
  options.log_level = LogLevel::warn;
  run(test.run(), options);
  const std::string verdict = test.load.verdict();
  const std::size_t done = test.load.count(OperationOutcome::ok);
  const std::size_t unknown = test.load.count(OperationOutcome::unknown);
  const std::size_t failed = test.load.count(OperationOutcome::failed);
  const std::size_t writes = test.load.acknowledged_writes();
  std::printf("%d kills; operations: %zu done (%zu writes), %zu unknown, %zu failed\n", test.kills,
              done, writes, unknown, failed);
  EXPECT_GE(test.kills, rounds / 2);
  EXPECT_TRUE(test.writes_again) << "no write was acknowledged after the last kill";
  EXPECT_EQ(verdict, "") << "the history is in " << kept(test.load.history());
}

TEST(Kill, LosesNothingThatWasAcknowledged) { kill_in_rounds(8); }

TEST(LongKill, LosesNothingThatWasAcknowledged) { kill_in_rounds(120); }

}  // namespace
}  // namespace coracle::app
