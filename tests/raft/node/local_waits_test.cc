// What a service can wait for on its own server, without asking another.
#include "tests/raft/node/service_world.h"

namespace coracle::raft {
namespace {

TEST(LocalWaits, AFollowerSeesItsOwnCommandWithoutARead) {
  ServiceWorld service;
  const auto job = [&](Node& node) -> Task<> {
    co_await node.propose(SharedBytes("mine"));
    EXPECT_EQ(service.machine(2).count("mine"), 0);
    co_await node.await_own_commands();
    EXPECT_EQ(service.machine(2).count("mine"), 1);
    service.isolate(2);
    co_await node.await_own_commands();
  };
  EXPECT_EQ(service.run(2, job), "");
}

TEST(LocalWaits, OwnCommandsOutliveTheLeaderButNotAPartition) {
  for (const ServerId isolated : {1U, 2U}) {
    ServiceWorld service;
    const auto job = [&](Node& node) -> Task<> {
      co_await node.propose(SharedBytes("mine"));
      service.isolate(isolated);
      co_await node.await_own_commands();
    };
    EXPECT_EQ(service.run(2, job), isolated == 1 ? "" : NotLeader("read", kNobody).what());
    EXPECT_EQ(service.machine(2).count("mine"), isolated == 1 ? 1 : 0);
  }
}

TEST(LocalWaits, ATaskFollowsEachChangeOfTheState) {
  std::vector<std::size_t> sizes;
  ServiceWorld service;
  service.spawn(3, [&](Node& node) -> Task<> {
    for (LogIndex applied = 0;;) {
      applied = co_await node.await_applied(applied + 1);
      sizes.push_back(service.machine(3).seen.size());
    }
  });
  for (int i = 0; i < 3; ++i) {
    service.world.run_for(1s);
    if (i < 2) service.propose("change");
  }
  EXPECT_EQ(sizes, (std::vector<std::size_t>{0, 1, 2}));
}

TEST(LocalWaits, OnlyALastingLackOfALeaderCounts) {
  std::vector<ServerId> leaderless;
  ServiceWorld service;
  for (const ServerId id : {1U, 2U, 3U}) {
    service.spawn(id, [&, id](Node& node) -> Task<> {
      co_await node.await_no_leader(2s);
      leaderless.push_back(id);
    });
  }
  service.world.run_for(5s);
  service.isolate(1);
  service.world.run_for(2s);
  EXPECT_TRUE(leaderless.empty());
  service.world.run_for(2s);
  EXPECT_EQ(leaderless, std::vector<ServerId>{1});
}

TEST(LocalWaits, AFollowerKnowsItsClusterAndItsMembers) {
  ServiceWorld service;
  const Status status = service.status(2);
  EXPECT_NE(status.cluster, 0U);
  EXPECT_EQ(status.cluster, service.status(1).cluster);
  ASSERT_EQ(status.configuration.size(), 3U);
  EXPECT_EQ(status.configuration[2].address, service.addresses[2].to_string());
}

TEST(LocalRead, GetsItsTurnWhileASlowStateMachineCatchesUp) {
  ServiceWorld service;
  service.host(3).pause();
  for (int i = 0; i < 320; ++i) service.propose("slow");
  service.machine(3).delay = 200ms;  // for each call, of 16 commands
  service.host(3).resume();
  ASSERT_TRUE(service.world.run_until([&] { return service.machine(3).seen.size() > 40; }, 5s));
  std::size_t applied = 0;
  const auto read = [&] { applied = service.machine(3).seen.size(); };
  EXPECT_EQ(service.run(3, [&](Node& node) -> Task<> { co_await node.read_local_state(read); }),
            "");
  EXPECT_LT(applied, 150U);
}

}  // namespace
}  // namespace coracle::raft
