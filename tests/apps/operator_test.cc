// What an operator does with a cluster of real processes, while clients write and read: nobody may
// see an error, and nothing may be lost. (M6, P7)
#include <gtest/gtest.h>

#include <chrono>
#include <cstdio>
#include <string>
#include <vector>

#include <coracle/raft/client.h>
#include <coracle/raft/service/demo/demo_cluster.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include "apps/cli/map/map_load.h"
#include "tests/apps/program.h"

namespace coracle::app {

using namespace raft::service_detail;

namespace {

using namespace std::chrono_literals;
using raft::sim::OperationOutcome;

class Operator {
 public:
  using Act = Task<> (Operator::*)();

  // The cluster begins with some servers, and may grow by others, whose addresses clients know.
  Task<> run(std::size_t servers, std::size_t spares, Act act) {
    const std::string directory = co_await make_temporary_directory("coracle-operator-");
    co_await with_cleanup(play_in(directory, servers, spares, act), remove_tree(directory));
  }

  // ---- What it does ----
  Task<> restart_each() {
    for (int round = 0; round < 2; ++round) {
      for (const auto& server : cluster_->servers()) {
        co_await server->stop();
        server->start(*servers_);
        co_await await_all();
        co_await sleep_for(100ms);
      }
    }
  }

  Task<> grow_and_shrink() {
    co_await add_spares();
    EXPECT_EQ(co_await voters(), 5U);
    for (std::uint64_t id = 1; id <= 4; ++id) {
      raft::Client client = admin();
      co_await client.remove_server(id);
      co_await sleep_for(50ms);
    }
    EXPECT_EQ(co_await voters(), 1U);
  }

  MapLoad load;

 private:
  Task<> play_in(std::string directory, std::size_t count, std::size_t spares, Act act) {
    DemoLog log(false);
    log.set_detail(LogDetail::quiet);
    FreePorts ports;
    DemoCluster cluster(Program::path("coracle"), ports.take_members(count), {}, directory, log);
    cluster_ = &cluster;
    Task<> playing = task_group([&](TaskGroup& servers) -> Task<> {
      servers_ = &servers;
      if (count == 1) {
        cluster.servers().front()->start(servers);
        co_await cluster.prepare_growth();
      }
      for (const auto& server : cluster.servers()) server->start(servers);
      co_await await_all();
      for (std::size_t i = 0; i < spares; ++i) static_cast<void>(cluster.prepare_server());
      co_await play(act);
      servers.cancel();
    });
    co_await with_cleanup(std::move(playing), cluster.shut_down());
  }

  Task<> play(Act act) {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (std::uint64_t number = 1; number <= 4; ++number) {
        LoadClient client{.number = number, .servers = addresses(), .pause = 5ms};
        client.only_reads = number == 4;
        group.spawn("client", &MapLoad::run_client, &load, client);
      }
      co_await (this->*act)();
      load.stop();
    });
    const std::vector<net::HostPort> last{cluster_->servers().back()->address()};
    co_await load.read_all(last);
  }

  Task<> add_spares() {
    for (const auto& server : cluster_->servers()) {
      if (server->state() != DemoServer::State::down) continue;
      server->start(*servers_);
      raft::Client client = admin();
      co_await client.add_server(server->id(), server->address().to_string());
    }
  }

  Task<std::size_t> voters() {
    raft::Client client = admin();
    const std::vector<raft::MemberInfo> members = co_await client.members();
    co_return members.size();
  }

  // Until each of them follows the same leader.
  Task<> await_all() {
    for (bool all = false; !all;) {
      co_await sleep_for(20ms);
      const auto answers = co_await cluster_->ask_all();
      all = true;
      for (const auto& answer : answers) {
        all = all && answer && answer->leader != 0 && answer->leader == answers.front()->leader;
      }
    }
  }

  [[nodiscard]] std::vector<net::HostPort> addresses() const { return cluster_->addresses(); }
  [[nodiscard]] raft::Client admin() const {
    raft::ClientOptions options;
    options.timeout = 60s;  // on a slow machine
    return raft::Client(addresses(), options);
  }

  DemoCluster* cluster_ = nullptr;
  TaskGroup* servers_ = nullptr;
};

void see(Operator& played, std::size_t servers, std::size_t spares, Operator::Act act) {
  RunOptions options;
  options.log_level = LogLevel::warn;
  run(played.run(servers, spares, act), options);
  std::printf("%zu operations\n", played.load.count(OperationOutcome::ok));
  EXPECT_EQ(played.load.count(OperationOutcome::failed), 0U);
  EXPECT_EQ(played.load.count(OperationOutcome::unknown), 0U);
  EXPECT_EQ(played.load.verdict(), "");
}

TEST(Operator, RestartsEachServerUnderLoad) {
  Operator played;
  see(played, 3, 0, &Operator::restart_each);
}

TEST(Operator, GrowsAClusterAndShrinksItUnderLoad) {
  Operator played;
  see(played, 1, 4, &Operator::grow_and_shrink);
}

}  // namespace
}  // namespace coracle::app
