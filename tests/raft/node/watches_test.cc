// Watches, on a node and through a client. (R10)
#include <csignal>

#include <coracle/runtime/combinators.h>
#include <coracle/runtime/timeout.h>
#include "tests/raft/node/service_world.h"

namespace coracle::raft {
namespace {

std::string keys_of(const WatchBatch& batch) {
  std::string keys;
  for (const WatchEvent& event : batch.events) keys += event.key + " ";
  return keys;
}

TEST(WatchPositions, AreReadAsTheyAreWritten) {
  const WatchPosition position{.cluster = UINT64_MAX, .index = 7, .offset = 2};
  EXPECT_EQ(WatchPosition::parse(position.to_string()), position);
  EXPECT_EQ(WatchPosition::parse(""), WatchPosition());
  for (const char* text :
       {"1", "1-2", "1-2-", "1-2-3-4", "-1-2-3", "1-2-3x", "1--2-3", "1-99999999999999999999-0"}) {
    EXPECT_FALSE(WatchPosition::parse(text)) << text;
  }
}

TEST(Watch, ContinuesOnAnotherServerEvenWithinOneCommand) {
  ServiceWorld service;
  service.propose("publish a/old 1");
  const WatchPosition begin = service.watch(2).position;
  service.propose("publish a/1 1 publish b/1 1 publish a/2 1");
  const WatchBatch batch = service.watch(2, begin, "a/");
  ASSERT_EQ(keys_of(batch), "a/1 a/2 ");
  EXPECT_EQ(keys_of(service.watch(3, batch.events[0].position)), "b/1 a/2 ");
  EXPECT_EQ(keys_of(service.watch(1, batch.events[1].position)), "");
  EXPECT_EQ(service.error, "");
}

TEST(Watch, WaitsForAServerThatIsBehindItsPosition) {
  ServiceWorld service;
  service.machine(3).delay = 2s;
  service.propose("publish a 1");
  service.propose("publish b 1");
  const WatchPosition ahead = service.watch(1).position;
  service.propose("publish c 1");
  EXPECT_EQ(keys_of(service.watch(3, ahead)), "c ") << service.error;
  service.watch(1, {.cluster = ahead.cluster, .index = 1000});
  EXPECT_TRUE(mentions(service.error, "not that long")) << service.error;
}

TEST(Watch, FailsOnAServerThatIsCutOff) {
  for (const ServerId id : {1U, 2U}) {
    ServiceWorld service;
    const WatchPosition position = service.watch(id).position;
    service.isolate(id);
    const TimePoint begin = service.world.now();
    service.watch(id, position);
    EXPECT_TRUE(mentions(service.error, "no leader is known")) << service.error;
    EXPECT_LT(service.world.now() - begin, 2s);
  }
}

// Each time at which waits end costs a read barrier.
TEST(Watch, OfIdleReadersEndsTogetherAndHardlyEarly) {
  for (const Duration wait : {50ms, 777ms, 1000ms, 9000ms}) {
    ServiceWorld service;
    const WatchPosition position = service.watch(2).position;
    std::set<TimePoint> ends;
    for (int reader = 0; reader < 200; ++reader) {
      service.spawn(2, [&](Node& node) -> Task<> {
        const TimePoint began = now();
        co_await node.watch(position, "quiet", wait);
        EXPECT_GE(now() - began, wait * 7 / 8);
        EXPECT_LE(now() - began, wait + 10ms);
        ends.insert(now());
      });
      service.world.run_for(std::min<Duration>(wait, 1s) / 200);
    }
    service.world.run_for(wait + 1s);
    EXPECT_GE(ends.size(), 2U);
    EXPECT_LE(ends.size(), 17U);
  }
}

TEST(Watch, ExpiresOnlyIfItsReaderIsTooFarBehind) {
  ServiceWorld service({.watch_history_bytes = 1000});
  const WatchPosition begin = service.watch(2).position;
  WatchBatch quiet;
  service.spawn(2, [&](Node& node) -> Task<> { quiet = co_await node.watch(begin, "quiet", 1h); });
  service.world.run_for(10ms);
  EXPECT_EQ(service.status(2).watches, 1U);
  for (int i = 0; i < 5; ++i) service.propose("publish busy 900");
  service.propose("publish quiet 5000");
  service.world.run_for(10ms);
  EXPECT_EQ(keys_of(quiet), "quiet ");
  EXPECT_EQ(service.status(2).watches, 0U);
  service.watch(2, begin);
  EXPECT_TRUE(mentions(service.error, "no longer has")) << service.error;
}

// etcd-io/etcd#9294
TEST(Watch, SplitsTheEventsOfACommandOnlyIfTheyAreLarge) {
  ServiceWorld service;
  WatchBatch batch = service.watch(1);
  service.propose("publish a 100000");
  service.propose("publish b 100000 publish c 100000");
  service.propose("publish d 300000 publish e 1");
  for (const std::string keys : {"a ", "b c ", "d ", "e "}) {
    batch = service.watch(1, batch.position);
    EXPECT_EQ(keys_of(batch), keys);
    EXPECT_EQ(batch.position.offset != 0, keys == "d ");
  }
}

// etcd-io/etcd#8668
TEST(Watch, OfAQuietPrefixLearnsThePositionOfEachSnapshot) {
  ServiceWorld service;
  WatchBatch batch = service.watch(2);
  service.spawn(
      2, [&](Node& node) -> Task<> { batch = co_await node.watch(batch.position, "quiet", 1h); });
  service.propose("publish busy 1");
  service.take_snapshot(2);
  service.world.run_for(10ms);
  service.host(2).crash();
  service.host(2).restart();
  service.watch(2, batch.position, "quiet");
  EXPECT_EQ(service.error, "");
}

TEST(Watch, SurvivesASnapshotIfItHasSeenItsEvents) {
  ServiceWorld service;
  const WatchPosition begin = service.watch(2).position;
  service.propose("publish a 1");
  const WatchPosition current = service.watch(2).position;
  service.propose("nothing");
  service.take_snapshot(2);
  service.propose("publish b 1");
  service.host(2).crash();
  service.host(2).restart();
  EXPECT_EQ(keys_of(service.watch(2, current)), "b ") << service.error;
  service.watch(2, begin);
  EXPECT_TRUE(mentions(service.error, "no longer has")) << service.error;
}

TEST(ReadState, ReturnsThePositionOfWhatItSawWhileASlowApplyIsBusy) {
  ServiceWorld service;
  service.machine(2).delay = 30ms;
  service.spawn(1, [](Node& node) -> Task<> {
    for (;;) co_await node.propose(SharedBytes("publish a 1"));
  });
  service.world.run_for(100ms);
  LogIndex last = 0;
  const auto look = [&] { last = service.machine(2).seen.back().index; };
  const std::string error = service.run(2, [&](Node& node) -> Task<> {
    WatchPosition position = co_await node.read_state(look);
    EXPECT_EQ(position.index, last);
    position = co_await node.read_state([&]() -> Task<> {
      look();
      co_await sleep_for(100ms);
    });
    EXPECT_EQ(position.index, last);
  });
  EXPECT_EQ(error, "");
}

TEST(Watch, OfManyTasksDelaysNeitherOtherCallsNorAShutdown) {
  ServiceWorld service;
  const WatchPosition begin = service.watch(1).position;
  int events = 0;
  Duration other_call = 1h;
  service.world.add_host("client").start([&]() -> Task<> {
    Client client(service.addresses);
    const auto follow = [&]() -> Task<> {
      WatchBatch batch{.position = begin};
      while (batch.events.empty()) batch = co_await client.watch(batch.position);
      ++events;
    };
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (int i = 0; i < 100; ++i) group.spawn("watch", follow);
      co_await sleep_for(100ms);
      const TimePoint asked = now();
      co_await client.members();
      other_call = now() - asked;
    });
  });
  service.world.run_for(1200ms);
  EXPECT_LT(other_call, 20ms);
  EXPECT_EQ(service.status(1).watches, 100U);
  service.host(1).signal(SIGTERM);
  EXPECT_TRUE(service.world.run_until([&] { return !service.host(1).running(); }, 400ms));
  service.propose("publish a 1");
  service.world.run_for(100ms);
  EXPECT_EQ(events, 100);
}

TEST(Watch, ThatWaitsGetsItsEventEvenIfTheSameBatchFillsTheHistory) {
  ServiceWorld service({.watch_history_bytes = 1000});
  const WatchPosition begin = service.watch(2).position;
  service.spawn(1, [](Node& node) -> Task<> {
    co_await sleep_for(50ms);
    co_await when_all(node.propose(SharedBytes("publish quiet 1")),
                      node.propose(SharedBytes("publish busy 2000")));
  });
  EXPECT_EQ(keys_of(service.watch(2, begin, "quiet")), "quiet ") << service.error;
  service.propose("publish busy 1");
  service.world.run_for(10ms);
  service.watch(2, begin);
  EXPECT_TRUE(mentions(service.error, "no longer has")) << service.error;
}

// Small events say nothing about the next ones. (R14)
TEST(Replay, AppliesFewCommandsAtATimeAfterARestartAndWhileCatchingUp) {
  ServiceWorld service;
  service.isolate(3);
  for (int i = 0; i < 200; ++i) service.propose(i < 100 ? "publish a 1" : "publish a 10000");
  service.host(2).crash();
  service.host(2).restart();
  service.network.heal();
  service.world.run_for(5s);
  for (const ServerId id : {2U, 3U}) {
    EXPECT_EQ(service.machine(id).seen, service.machine(1).seen) << id;
    EXPECT_EQ(service.machine(id).largest_call, 16U) << id;
  }
}

// cockroachdb/cockroach#27983
TEST(Replay, ThatIsSlowShowsItsProgressAndIsNoHang) {
  ServiceWorld service;
  service.isolate(3);
  for (int i = 0; i < 200; ++i) service.propose("nothing");
  service.machine(3).delay = 1s;
  service.network.heal();
  service.world.run_for(10s);
  EXPECT_GT(service.status(3).applied_index, 80U);
  EXPECT_LT(service.status(3).applied_index, 200U);
  EXPECT_FALSE(mentions(service.warnings, "state_machine_hangs")) << service.warnings;
}

// The client is given only the leader, and has learned the other members. Its watches need several
// connections.
TEST(Watch, OfAClientExpiresOnlyIfNoMemberHasTheEvents) {
  ServiceWorld service;
  const WatchPosition begin = service.watch(1).position;
  service.propose("publish a 1");
  for (ServerId id = 1; id <= 3; ++id) {
    service.take_snapshot(id);
    service.host(id).crash();
    service.host(id).restart();
    service.world.run_for(2s);
    service.transfer_to(1);
    std::map<std::string, int> outcomes;
    service.world.add_host("client" + std::to_string(id)).start([&]() -> Task<> {
      Client client(std::vector<net::HostPort>(1, service.addresses.front()));
      co_await client.members();
      co_await sleep_for(6s);
      co_await client.members();
      const auto follow = [&]() -> Task<> {
        try {
          const WatchBatch batch = co_await client.watch(begin);
          ++outcomes[keys_of(batch)];
        } catch (const WatchExpired&) {
          ++outcomes["expired"];
        }
      };
      co_await task_group([&](TaskGroup& group) -> Task<> {
        for (int i = 0; i < 40; ++i) group.spawn("watch", follow);
        co_return;
      });
    });
    service.world.run_for(7s);
    EXPECT_EQ(outcomes[id < 3 ? "a " : "expired"], 40) << id;
  }
}

TEST(Watch, OfAClientSkipsServersThatAreDownOrOfNoCluster) {
  ServiceWorld service({.watch_history_bytes = 1});
  const WatchPosition gone = service.watch(1).position;
  service.propose("publish a 1");
  const WatchPosition kept = service.watch(1).position;
  service.propose("publish b 1");
  coracle::sim::Host& host = service.world.add_host("other");
  const net::Address address = net::sim::Network::address_of(host, 7000);
  host.start([&]() -> Task<> {
    net::RpcServer server;
    net::TcpListener listener = net::TcpListener::listen(address);
    co_await server.serve(listener);
  });
  const auto ask = [&](const std::vector<net::HostPort>& servers, WatchPosition after) {
    std::string said;
    const std::string error = service.run(2, [&](Node&) -> Task<> {
      Client client(servers);
      try {
        const WatchBatch batch = co_await client.watch(after);
        said = keys_of(batch);
      } catch (const WatchExpired&) {
        said = "expired";
      }
    });
    return said + error;
  };
  const net::HostPort other(address);
  EXPECT_EQ(ask({other, service.addresses[0]}, kept), "b ");
  EXPECT_EQ(ask({other, service.addresses[0]}, gone), "expired");
  EXPECT_EQ(ask({service.addresses[0], other}, gone), "expired");
  EXPECT_TRUE(mentions(ask({other}, kept), net::kUnknownMethod));

  const net::HostPort down(net::sim::Network::address_of(host, 7001));
  const std::string timeout = ask({other, down}, kept);
  EXPECT_TRUE(mentions(timeout, "timed out"));
  service.host(3).pause();
  EXPECT_EQ(ask({service.addresses[0], service.addresses[2], down}, gone), "expired");

  // Only the first batch waits for the server that hangs.
  const std::vector<net::HostPort> servers{other, service.addresses[2], service.addresses[0]};
  const auto twice = [&](Node&) -> Task<> {
    Client client(servers);
    co_await client.watch(kept);
    const TimePoint begin = now();
    co_await client.watch(kept);
    EXPECT_LT(now() - begin, 5ms);
  };
  EXPECT_EQ(service.run(2, twice), "");

  // Patience grows with each round, not with each server that hangs.
  const auto time_with = [&](std::size_t hung) {
    std::vector<net::HostPort> listed(hung + 1, service.addresses[2]);
    listed.front() = service.addresses[0];
    const TimePoint begin = service.world.now();
    EXPECT_EQ(ask(listed, gone), "expired");
    return service.world.now() - begin;
  };
  const Duration for_one = time_with(1);
  EXPECT_LT(time_with(4), 5 * for_one);

  // A server that fails once is asked again.
  service.world.add_host("flaky").start([&]() -> Task<> {
    net::RpcServer server;
    int calls = 0;
    server.handle_reserved({.name = "cluster"},
                           [&](bool) { return ClusterInfo{.id = gone.cluster}; });
    server.handle_reserved({.name = "watch"}, [&](WatchPosition, const std::string&, Duration) {
      if (++calls == 1) throw net::RpcError(net::kBusy, "");
      return WatchBatch{.events = {{.key = "late"}}};
    });
    net::TcpListener listener = net::TcpListener::listen(
        net::sim::Network::address_of(*service.world.hosts().back(), 7000));
    co_await server.serve(listener);
  });
  const net::HostPort flaky(net::sim::Network::address_of(*service.world.hosts().back(), 7000));
  EXPECT_EQ(ask({service.addresses[0], flaky}, gone), "late ");
}

TEST(Watch, ThatIsCanceledAgainAndAgainDelaysNothing) {
  ServiceWorld service;
  const WatchPosition begin = service.watch(1).position;
  const auto poll = [&](Node& node) -> Task<> {
    Client client(service.addresses);
    for (int i = 0; i < 150; ++i) static_cast<void>(co_await try_for(5ms, client.watch(begin)));
    EXPECT_LE(node.status().watches, 32U);
    const TimePoint asked = now();
    co_await client.members();
    co_await client.watch({});
    EXPECT_LT(now() - asked, 20ms);
  };
  EXPECT_EQ(service.run(1, poll), "");
}

// Server 1 lacks the event, and the others have it.
class WatchOfAClient : public testing::Test {
 protected:
  WatchOfAClient() {
    service_.propose("publish a 1");
    service_.take_snapshot(1);
    service_.host(1).crash();
    service_.host(1).restart();
    service_.world.run_for(2s);
    service_.transfer_to(1);
  }

  ServiceWorld service_;
  const WatchPosition begin_ = service_.watch(1).position;
};

TEST_F(WatchOfAClient, AsksEachServerDespiteAShortTimeoutAndServersThatHang) {
  service_.host(2).pause();
  const auto read = [&](Node&) -> Task<> {
    std::vector<net::HostPort> servers = service_.addresses;
    servers.insert(servers.begin() + 1, 8, service_.addresses[1]);
    Client client(servers, {.timeout = 20ms});
    const WatchBatch batch = co_await client.watch(begin_);
    EXPECT_EQ(keys_of(batch), "a ");
  };
  EXPECT_EQ(service_.run(1, read), "");
}

TEST_F(WatchOfAClient, FindsAnotherServerWithAnEndlessTimeout) {
  const auto read = [&](Node&) -> Task<> {
    Client client(std::vector(service_.addresses.begin(), service_.addresses.end() - 1),
                  {.timeout = Duration::max()});
    const WatchBatch batch = co_await client.watch(begin_);
    EXPECT_EQ(keys_of(batch), "a ");
  };
  EXPECT_EQ(service_.run(1, read), "");
}

TEST_F(WatchOfAClient, UsesMembersThatWereLearnedWhileItsConnectionWasIdle) {
  const auto read = [&](Node&) -> Task<> {
    Client client(std::vector<net::HostPort>(1, service_.addresses.front()));
    WatchPosition position;
    const auto one = [&]() -> Task<> { co_await client.watch(position); };
    const auto burst = [&](TaskGroup& group) -> Task<> {
      for (int i = 0; i < 17; ++i) group.spawn("watch", one);
      co_return;
    };
    co_await task_group(burst);
    co_await sleep_for(6s);
    co_await client.members();
    position = begin_;
    co_await task_group(burst);
  };
  EXPECT_EQ(service_.run(1, read), "");
}

TEST_F(WatchOfAClient, OnAnotherServerDoesNotMakeEachCallAskForTheMembers) {
  const auto alternate = [&](Node& node) -> Task<> {
    Client client(service_.addresses);
    for (int i = 0; i < 20; ++i) {
      co_await client.watch(begin_);
      co_await client.read<net::Packed>("coracle.status");
    }
    EXPECT_LE(node.statistics().reads.seconds.count(), 2U);
  };
  EXPECT_EQ(service_.run(1, alternate), "");
}

TEST_F(WatchOfAClient, DoesNotReturnToTheClusterFromBeforeARestore) {
  coracle::sim::Host& host = service_.world.add_host("restored");
  const net::Address address = net::sim::Network::address_of(host, 7000);
  host.start([&]() -> Task<> {
    net::RpcServer server;
    server.handle_reserved({.name = "cluster"},
                           [&](bool) { return ClusterInfo{begin_.cluster + 1, kNewestRelease}; });
    server.handle_reserved({.name = "watch"}, [](WatchPosition, const std::string&, Duration) {
      throw net::RpcError(kWatchExpired, "(another cluster)");
    });
    net::TcpListener listener = net::TcpListener::listen(address);
    co_await server.serve(listener);
  });
  const std::vector<net::HostPort> servers{net::HostPort(address), service_.addresses[1]};
  const auto read = [&](Node&) -> Task<> {
    Client client(servers);
    co_await client.watch(begin_);
  };
  EXPECT_TRUE(mentions(service_.run(1, read), "another cluster"));

  // Nor to a server that it has turned to before, once another call has found the new cluster.
  const std::vector<net::HostPort> three{service_.addresses[0], servers[0], servers[1]};
  std::string said;
  service_.spawn(3, [&](Node&) -> Task<> {
    Client client(three);
    const WatchBatch batch = co_await client.watch(begin_);
    said = keys_of(batch);
    co_await sleep_for(2s);
    co_await client.read<ClusterInfo>("coracle.cluster", false);
    try {
      co_await client.watch(begin_);
    } catch (const WatchExpired&) {
      said += "expired";
    }
  });
  service_.world.run_for(1s);
  service_.host(1).crash();
  service_.world.run_for(5s);
  EXPECT_EQ(said, "a expired");
}

TEST(ReadState, ManySlowReadersDoNotHoldUpCommands) {
  ServiceWorld cluster;
  int done = 0;
  for (int reader = 0; reader < 100; ++reader) {
    cluster.spawn(1, [&](Node& node) -> Task<> {
      co_await node.read_state([]() -> Task<> { co_await sleep_for(20ms); });
      ++done;
    });
  }
  cluster.world.run_for(100ms);
  cluster.propose("x");
  EXPECT_LT(done, 10);
  cluster.world.run_for(2s);
  EXPECT_EQ(done, 100);
}

}  // namespace
}  // namespace coracle::raft
