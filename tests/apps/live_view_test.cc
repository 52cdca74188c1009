// What the page learns about a cluster, and the links that the demo can break: the same code as in
// `coracle demo`, on virtual time.
#include <coracle/raft/service/view/live_view.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <csignal>
#include <functional>
#include <string>
#include <vector>

#include <coracle/net/http_client.h>
#include <coracle/net/http_server.h>
#include <coracle/net/rpc_client.h>
#include <coracle/net/rpc_server.h>
#include <coracle/net/tcp.h>
#include <coracle/raft/client.h>
#include <coracle/raft/service/elections/account_feed.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/timeout.h>
#include "tests/apps/map_world.h"

namespace coracle::app {

using namespace raft::service_detail;

namespace {

using namespace std::chrono_literals;

class LiveViewTest : public testing::Test {
 public:
  // Runs `experiment(view)` on the clients' host, while the view watches the cluster.
  template <class Experiment>
  void watch(Experiment experiment) {
    const auto client = [&]() -> Task<> {
      LiveView view({.has_controls = true});
      for (std::size_t at = 0; at < world.addresses.size(); ++at) {
        view.follow(at + 1, world.addresses[at]);
      }
      co_await task_group([&](TaskGroup& group) -> Task<> {
        group.spawn("view", &LiveView::run, &view);
        co_await experiment(view);
        group.cancel();
      });
    };
    world.run(client);
  }

  template <class Result = void, class... Args>
  Task<Result> call(raft::ServerId server, std::string method, Args... args) {
    net::RpcClient client = co_await net::RpcClient::connect(world.addresses.at(server - 1));
    co_return co_await client.call<Result>(method, args...);
  }

  // Cuts the links between a leader and all others, as the demo does.
  Task<> isolate(LiveView& view, raft::ServerId leader, bool cut) {
    for (raft::ServerId other = 1; other <= world.servers.size(); ++other) {
      if (other == leader) continue;
      view.breaks_link(leader, other, cut, {});
      co_await call(leader, "break_link", other, cut, Duration());
      co_await call(other, "break_link", leader, cut, Duration());
    }
  }

  static Task<LeaderGap> next_gap(LiveView& view, std::size_t before = 0) {
    while (view.gaps().size() <= before) co_await view.changed();
    co_return view.gaps().back();
  }

  // Opens the page for some time.
  //   Returns    what the browser receives.
  Task<std::string> show(LiveView& view, Duration span) {
    std::string received;
    net::HttpServer server;
    view.add_to(server);
    net::TcpListener listener = net::TcpListener::listen(net::Address::from("0.0.0.0:80"));
    const std::string host = net::sim::Network::address_of(world.clients, 80).to_string();
    const auto browse = [&]() -> Task<> {
      net::HttpClient client;
      net::HttpDownload events = co_await client.open({"GET", "http://" + host + "/events"});
      std::array<std::byte, 4096> buffer{};
      for (;;) {
        const std::size_t size = co_await events.read(buffer);
        received.append(reinterpret_cast<const char*>(buffer.data()), size);
      }
    };
    co_await try_for(span, when_any(server.serve(listener), browse()));
    co_return received;
  }

  MapWorld world;
};

TEST_F(LiveViewTest, MeasuresAFailover) {
  watch([&](LiveView& view) -> Task<> {
    const raft::ServerId leader = co_await view.settled();
    view.fails(leader, "kill");
    world.servers.at(leader - 1)->crash();
    const LeaderGap gap = co_await next_gap(view);
    EXPECT_EQ(gap.cause, "kill");
    EXPECT_EQ(gap.lost, leader);
    EXPECT_NE(gap.leader, leader);
    EXPECT_GT(gap.elapsed, 0);
    EXPECT_LT(gap.elapsed, 50) << "the end of its connections betrays a dead leader";
  });
}

TEST_F(LiveViewTest, ANewTermComesWithoutTheOldVoteAndLeader) {
  watch([&](LiveView& view) -> Task<> {
    const raft::ServerId leader = co_await view.settled();
    co_await isolate(view, leader, true);
    const std::string received = co_await show(view, 2s);
    EXPECT_NE(received.find(R"("role":"follower","term":2,"vote":0,"leader":0})"), received.npos);
  });
}

// Nobody is told that a link was cut: connections stay open, and timeouts decide.
TEST_F(LiveViewTest, ACutLinkHidesTheLeader) {
  watch([&](LiveView& view) -> Task<> {
    const raft::ServerId leader = co_await view.settled();
    co_await isolate(view, leader, true);
    const LeaderGap gap = co_await next_gap(view);
    EXPECT_EQ(gap.cause, "cut");
    EXPECT_NEAR(gap.elapsed, 50, 30) << "knocks are not answered";
    co_await isolate(view, leader, false);
    EXPECT_EQ(co_await view.settled(), gap.leader);
  });
}

// Even if the leader dies behind a cut link.
TEST_F(LiveViewTest, ACutLinkHidesADeadProcess) {
  watch([&](LiveView& view) -> Task<> {
    const raft::ServerId leader = co_await view.settled();
    co_await isolate(view, leader, true);
    world.servers.at(leader - 1)->crash();
    co_await sleep_for(10ms);
    for (raft::ServerId other = 1; other <= world.servers.size(); ++other) {
      if (other != leader) co_await call(other, "break_link", leader, true, Duration());  // again
    }
    EXPECT_GT((co_await next_gap(view)).elapsed, 20) << "only knocks tell";
  });
}

// Each server delays what it sends: so an exchange takes twice as long as the delay.
TEST_F(LiveViewTest, ASlowLinkDelaysEachMessage) {
  watch([&](LiveView& view) -> Task<> {
    const raft::ServerId leader = co_await view.settled();
    for (raft::ServerId other = 1; other <= world.servers.size(); ++other) {
      if (other == leader) continue;
      co_await call(leader, "break_link", other, false, Duration(30ms));
      co_await call(other, "break_link", leader, false, Duration(30ms));
    }
    const TimePoint begun = now();
    co_await call(leader, "coracle.read_barrier");
    EXPECT_GE(now() - begun, 60ms);
    EXPECT_EQ(view.gaps().size(), 0U) << "that is no reason for an election";
  });
}

TEST_F(LiveViewTest, ASilentLeaderIsReplacedAndThenFollows) {
  watch([&](LiveView& view) -> Task<> {
    const raft::ServerId leader = co_await view.settled();
    const auto since = co_await call<std::int64_t>(leader, "silence");
    view.fell_silent(leader, since);
    const LeaderGap gap = co_await next_gap(view);
    EXPECT_EQ(gap.cause, "silence");
    EXPECT_GT(gap.elapsed, 100);
    co_await call(leader, "speak");
    view.recovers(leader);
    EXPECT_EQ(co_await view.settled(), gap.leader);
  });
}

// As the page of `coracle serve` does it: nobody says what was done to a server.
TEST_F(LiveViewTest, AServersPageRevisesAnAccountOnce) {
  sim::Host& leader = world.elect();
  world.servers[2]->jump_clock(1h);
  world.run([&]() -> Task<> {
    AccountFeed accounts;
    LiveView view({.on_answer = std::bind_front(&AccountFeed::take, &accounts)});
    for (std::size_t at = 0; at < 3; ++at) view.follow(at + 1, world.addresses[at]);
    std::string received;
    const auto hang = [&]() -> Task<> {
      co_await sleep_for(1s);
      leader.pause();
      co_await sleep_for(3s);
      leader.resume();
      received = co_await show(view, 1min);
    };
    co_await when_any(view.run(), accounts.run(view), hang());
    std::vector<std::string> reasons;
    for (std::size_t at = 0; (at = received.find("\"reason\":", at + 1)) != received.npos;)
      reasons.push_back(received.substr(at + 10, 6));
    EXPECT_EQ(reasons, (std::vector<std::string>{"silent", "paused"}));
    EXPECT_NE(received.find("no longer answers"), received.npos);
    EXPECT_TRUE(view.gaps().empty());
  });
}

TEST_F(LiveViewTest, ABrowserHearsSomethingEverySecond) {
  world.run([&]() -> Task<> {
    LiveView view;
    const std::string received = co_await show(view, 5500ms);
    EXPECT_GE(std::ranges::count(received, '{'), 6) << received;
  });
}

TEST_F(LiveViewTest, DoesNotWaitForAServerThatIsDown) {
  world.elect();
  world.follower().crash();
  watch([&](LiveView& view) -> Task<> {
    const raft::ServerId leader = co_await view.settled();
    raft::Client operators(world.addresses);
    const raft::ServerId next = co_await operators.transfer_leadership();
    const LeaderGap gap = co_await next_gap(view);
    EXPECT_EQ(gap.lost, leader);
    EXPECT_EQ(gap.leader, next);
    EXPECT_EQ(gap.cause, "transfer");
  });
}

TEST_F(LiveViewTest, DoesNotWaitForAServerThatWasRemoved) {
  world.elect();
  watch([&](LiveView& view) -> Task<> {
    const raft::ServerId leader = co_await view.settled();
    raft::Client operators(world.addresses);
    co_await operators.remove_server(leader % 3 + 1);
    co_await operators.transfer_leadership();
    EXPECT_EQ((co_await next_gap(view)).cause, "transfer");
  });
}

// The clocks of servers in production differ, and somebody may set them.
TEST_F(LiveViewTest, ClocksNeedNotAgree) {
  world.elect();
  world.servers[0]->set_wall_time(1s);
  world.servers[1]->set_wall_time(-1s);
  world.servers[2]->jump_clock(1h);
  watch([&](LiveView& view) -> Task<> {
    for (std::size_t trial = 0; trial < 4; ++trial) {
      const raft::ServerId leader = co_await view.settled();
      co_await sleep_for(1s);
      world.clients.set_wall_time(trial % 2 == 0 ? 10s : -10s);
      const auto since = co_await call<std::int64_t>(leader, "silence");
      view.fell_silent(leader, since);
      const LeaderGap gap = co_await next_gap(view, trial);
      EXPECT_GT(gap.elapsed, 100);
      EXPECT_LT(gap.elapsed, 1000);
      co_await call(leader, "speak");
      view.recovers(leader);
    }
  });
}

// Otherwise each restart would take a second longer while somebody looks.
TEST_F(LiveViewTest, AnOpenPageDoesNotDelayTheEndOfAServer) {
  sim::Host& alone = world.world.add_host("alone");
  const net::Address http = net::sim::Network::address_of(alone, 80);
  raft::ServerSetup setup{.id = 1, .members = {{1, world.address(alone)}}, .data = "/data"};
  setup.http = http;
  setup.insecure = true;
  alone.start(run_map_server, setup);
  const auto browse = [&]() -> Task<> {
    co_await sleep_for(1s);
    net::HttpClient client;
    net::HttpDownload events =
        co_await client.open({"GET", "http://" + http.to_string() + "/events"});
    std::array<std::byte, 4096> buffer{};
    while (co_await events.read(buffer) > 0) {
    }
  };
  world.start(browse);
  world.world.run_for(2s);
  EXPECT_TRUE(world.clients.running());
  alone.signal(SIGTERM);
  world.world.run_for(100ms);
  EXPECT_FALSE(alone.running());
  world.run_to_the_end();
}

TEST_F(LiveViewTest, ShowsTheClusterVersion) {
  world.elect();
  watch([&](LiveView& view) -> Task<> {
    const std::string records = co_await show(view, 1s);
    EXPECT_NE(records.find("\"release\":5,\"knows\":5,\"accepts\":5"), std::string::npos)
        << records;
  });
}

// A browser that comes late still learns which links are cut, and everything that was measured.
TEST_F(LiveViewTest, ALateBrowserGetsWhatStillMatters) {
  watch([&](LiveView& view) -> Task<> {
    const raft::ServerId leader = co_await view.settled();
    view.breaks_link(leader, leader % 3 + 1, true, {});
    const std::string first = co_await show(view, 3min);
    EXPECT_GT(std::ranges::count(first, '\n'), 5000);
    const std::string second = co_await show(view, 1s);
    EXPECT_NE(second.find("\"is\":\"timing\""), std::string::npos);
    EXPECT_NE(second.find("\"is\":\"link\""), std::string::npos);
    EXPECT_LT(std::ranges::count(second, '\n'), 500) << "but no old heartbeats";
  });
}

}  // namespace
}  // namespace coracle::app
