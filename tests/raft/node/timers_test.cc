// Replicated timers and fencing tokens. (R9, R11)
#include <coracle/raft/disk/snapshot_folder.h>
#include <coracle/raft/restore.h>
#include <coracle/runtime/combinators.h>
#include "tests/raft/node/service_world.h"

namespace coracle::raft {
namespace {

// Returns    how long it takes until the timer has fired on this server.
Duration until_fired(ServiceWorld& service, ServerId id, const std::string& key) {
  const TimePoint begin = service.world.now();
  EXPECT_TRUE(
      service.world.run_until([&] { return service.machine(id).count("!" + key) > 0; }, 60s));
  return service.world.now() - begin;
}

TEST(ReplicatedTimer, FiresOnTimeAndThenTheClusterIsIdle) {
  ServiceWorld service;
  service.world.run_for(3s);
  service.propose("set late 2000");
  const ScriptedMachine::Seen set = service.propose("set soon 100");
  EXPECT_LT(until_fired(service, 1, "soon"), 110ms);
  EXPECT_GE(service.machine(1).seen.back().steady - set.steady, 100ms);
  until_fired(service, 3, "late");
  const LogIndex last = service.status(1).last_index;
  EXPECT_LE(last, set.index + 3);
  service.world.run_for(5s);
  EXPECT_EQ(service.status(1).last_index, last);
  EXPECT_EQ(service.machine(1).seen, service.machine(2).seen);
}

TEST(ReplicatedTimer, CanBeReplacedAndCanceledEvenWhenItIsDue) {
  ServiceWorld service;
  service.propose(
      "set victim 50 set b 10 set a 50 set b 50 set gone 0 cancel gone set past -5 set never "
      "9000000000000000000");
  service.world.run_for(1s);
  std::string fired;
  for (const auto& seen : std::span(service.machine(2).seen).subspan(1)) fired += seen.text;
  EXPECT_EQ(fired, "!past!a!b");
  EXPECT_EQ(service.status(2).timers, 1U);
}

TEST(ReplicatedTimer, IsDelayedByAFailoverByLessThanATickAndTheElection) {
  ServiceWorld service;
  service.propose("set lease 10000");
  service.world.run_for(8s);
  service.host(2).set_wall_time(1h);
  service.host(3).set_wall_time(1h);
  service.host(1).crash_machine();
  const Duration rest = until_fired(service, 2, "lease");
  EXPECT_GE(rest, 2s);
  EXPECT_LT(rest, 2s + Options().tick_interval + 300ms);
}

// etcd-io/etcd#9888
TEST(ReplicatedTimer, IsNotStarvedByFailovers) {
  ServiceWorld service;
  service.propose("set lease 2000");
  for (int failover = 0; failover < 10; ++failover) {
    coracle::sim::Host& leader = service.host(service.leader());
    leader.crash();
    leader.restart();
    service.world.run_for(600ms);
  }
  EXPECT_EQ(service.machine(service.leader()).count("!lease"), 1);
}

TEST(ReplicatedTimer, IsHardlyDelayedByAHandOver) {
  ServiceWorld service;
  service.world.run_for(2s);
  service.propose("set lease 2000");
  service.world.run_for(900ms);
  service.transfer_to(2);
  EXPECT_LT(until_fired(service, 2, "lease"), 1120ms);
}

TEST(ReplicatedTimer, ManyThatAreDueLeaveRoomForClientsOfASlowService) {
  ServiceWorld service;
  std::string many;
  for (int i = 1000; i < 1500; ++i) many += "set " + std::to_string(i) + " 100 ";
  service.propose(many);
  for (ServerId id = 1; id <= 3; ++id) service.machine(id).delay = 10ms;
  service.world.run_for(2s);
  const TimePoint begin = service.world.now();
  service.propose("client");
  EXPECT_LT(service.world.now() - begin, 200ms);
  EXPECT_LT(until_fired(service, 1, "1499"), 5s);
}

TEST(ReplicatedTimer, FireAsFastAsCommandsSetThem) {
  ServiceWorld service;
  std::vector<std::size_t> backlog;
  const auto set_many = [&](Node& node) -> Task<> {
    for (int key = 0; backlog.size() < 20; backlog.push_back(node.status().timers)) {
      std::string many;
      for (int i = 0; i < 2000; ++i) many += "set " + std::to_string(++key) + " 0 ";
      co_await node.propose(SharedBytes(many));
    }
  };
  ASSERT_EQ(service.run(1, set_many), "");
  EXPECT_LT(backlog[19], backlog[14]) << testing::PrintToString(backlog);
}

TEST(ReplicatedTimer, ThatSetThemselvesAgainFireInLimitedBursts) {
  ServiceWorld service;
  for (ServerId id = 1; id <= 3; ++id) service.machine(id).is_periodic = true;
  std::string many;
  for (int i = 0; i < 5000; ++i) many += "set " + std::to_string(i) + " 100 ";
  service.propose(many);
  service.world.run_for(1s);
  ASSERT_EQ(service.machine(1).seen.size(), 5001U);
  std::map<Duration, int> bursts;
  for (const ScriptedMachine::Seen& fired : service.machine(1).seen) {
    ASSERT_LE(++bursts[fired.steady], 1024);
  }
}

// Restores the directory `from` of server 1, and returns the error.
std::string restore_service(ServiceWorld& service, const std::string& from, const std::string& to,
                            std::uint64_t margin) {
  for (ServerId id = 1; id <= 3; ++id) service.host(id).crash();
  NewServer server(to, 1);
  server.set_token_margin(margin);
  service.host(1).start([&]() -> Task<> {
    if (from.ends_with(".snapshot")) {
      co_await restore_backup(from, server);
    } else {
      co_await restore_directory(from, server);
    }
  });
  service.world.run_for(1s);
  if (service.host(1).failure() != nullptr) return describe_exception(service.host(1).failure());
  for (ServerId id = 1; id <= 3; ++id) service.start(id, to);
  service.world.run_for(3s);
  return "";
}

std::uint64_t microseconds_of(const coracle::sim::Host& host) {
  return static_cast<std::uint64_t>(host.wall_time().time_since_epoch() / 1us);
}

// A snapshot's header has the log time of the last entry in the log, which may be much later.
TEST(AfterARestore, TheSteadyClockContinuesWhereTheBackupEnds) {
  ServiceWorld service;
  const Duration before = service.propose("before").steady;
  service.world.run_for(10s);
  service.isolate(1);
  const std::string error = service.run(1, [](Node& node) -> Task<> {
    co_await when_any(node.propose(SharedBytes("never committed")), sleep_for(10ms));
    co_await node.take_snapshot();
  });
  const std::string backup = "data/snapshots/" + snapshot_name(service.status(1).snapshot_index);
  service.network.heal();
  ASSERT_EQ(error + restore_service(service, backup, "second", 1), "");
  EXPECT_LT(service.propose("after").steady - before, 4s);
}

TEST(AfterARestore, TokensAreHigherTimersFireAgainAndWatchesExpire) {
  ServiceWorld service;
  service.propose("set lease 1000");
  service.take_snapshot(1);
  const std::string backup = "data/snapshots/" + snapshot_name(service.status(1).snapshot_index);
  const WatchPosition position = service.watch(1).position;
  until_fired(service, 1, "lease");
  service.propose("lost");

  const std::uint64_t date = microseconds_of(service.host(1));
  ASSERT_EQ(restore_service(service, backup, "second", 0), "");
  EXPECT_EQ(service.machine(2).count("lost"), 0);
  EXPECT_EQ(service.machine(2).count("!lease"), 1);
  service.watch(2, position);
  EXPECT_TRUE(mentions(service.error, "before a restore")) << service.error;
  service.take_snapshot(1);
  const ScriptedMachine::Seen second = service.propose("second");
  EXPECT_GT(second.token, date);
  EXPECT_LT(second.token, microseconds_of(service.host(1)));

  service.world.run_for(100ms);
  ASSERT_EQ(restore_service(service, "second", "third", 2 * kTokenMargin), "");
  EXPECT_EQ(service.machine(3).seen.back(), second) << "old entries must keep their tokens";
  const ScriptedMachine::Seen third = service.propose("third");
  EXPECT_EQ(third.token, second.token + (third.index - second.index) + 2 * kTokenMargin);

  const std::string error = restore_service(service, "third", "fourth", 7999 * kTokenMargin);
  EXPECT_TRUE(mentions(error, "must stay below 2^53")) << error;
}

// Each restore takes any earlier backup, also one of a restored cluster.
TEST(AfterARestore, TokensRiseAcrossAnyNumberOfRestores) {
  ServiceWorld service;
  Random random(1);
  std::vector<std::string> backups;
  std::string directory = "data";
  std::uint64_t highest = 0;
  for (int round = 0; round < 6; ++round) {
    service.transfer_to(1);
    EXPECT_GT(service.propose("first").token, highest) << round;
    service.take_snapshot(1);
    backups.push_back(directory + "/snapshots/" + snapshot_name(service.status(1).snapshot_index));
    for (int lost = 0; lost < 5; ++lost) highest = service.propose("lost").token;
    directory = "restored-" + std::to_string(round);
    const std::string& source = backups[round < 2 ? 0 : random.below(backups.size())];
    ASSERT_EQ(restore_service(service, source, directory, 0), "");
  }
}

TEST(AfterARestore, ServersWithOtherClocksAgreeOnTheTokens) {
  ServiceWorld service;
  const std::uint64_t before = service.propose("before").token;
  service.take_snapshot(1);
  const std::string backup =
      service.host(1)
          .disk()
          .read_file("data/snapshots/" + snapshot_name(service.status(1).snapshot_index))
          .value();
  for (ServerId id = 1; id <= 3; ++id) service.host(id).crash();
  for (ServerId id = 1; id <= 3; ++id) {
    service.host(id).disk().write_file("backup", backup);
    service.host(id).start([id]() -> Task<> { co_await restore_backup("backup", {"new", id}); });
    service.world.run_for(1s);
  }
  for (ServerId id = 1; id <= 3; ++id) service.start(id, "new");
  service.world.run_for(3s);
  const ScriptedMachine::Seen after = service.propose("after");
  service.world.run_for(1s);
  EXPECT_GT(after.token, before + kTokenMargin);
  for (ServerId id = 1; id <= 3; ++id) EXPECT_EQ(service.machine(id).seen.back(), after) << id;
}

TEST(AfterARestore, TokensRiseEvenIfTheClockWasNeverSet) {
  ServiceWorld service;
  const std::uint64_t before = service.propose("before").token;
  service.host(1).set_wall_time(-service.host(1).wall_time().time_since_epoch());
  ASSERT_EQ(restore_service(service, "data", "second", 0), "");
  EXPECT_GT(service.propose("after").token, before + kTokenMargin);
}

}  // namespace
}  // namespace coracle::raft
