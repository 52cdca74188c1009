// Watches, on a node and through a client. (R10)
#include <csignal>
#include "tests/raft/service/service_world.h"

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

}  // namespace
}  // namespace coracle::raft
