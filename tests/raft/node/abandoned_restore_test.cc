// A follower that is still loading its own snapshot when the leader sends a newer one. (S9)
#include <gtest/gtest.h>

#include "tests/raft/node/service_world.h"

namespace coracle::raft {
namespace {

// Server 3 has a snapshot of three commands. It starts again when the leader's has five.
struct BehindWorld : ServiceWorld {
  explicit BehindWorld(bool can_abandon) {
    for (int i = 0; i < 3; ++i) propose("set own 1000000 " + std::string(400'000, 'x'));
    take_snapshot(3);
    own_index = status(3).snapshot_index;
    host(3).end_all();
    leave_behind();
    restoring = {.delay = 3s, .can_abandon = can_abandon};
    start(3);
  }

  void leave_behind() {
    for (int i = 0; i < 2; ++i) {
      propose("cancel own");
      world.run_for(10s);
      take_snapshot(1);
    }
  }

  LogIndex own_index = 0;
};

TEST(OwnSnapshot, IsAbandonedForTheLeadersOnlyIfTheStateMachineAllowsIt) {
  for (const bool can_abandon : {true, false}) {
    BehindWorld cluster(can_abandon);
    cluster.world.run_for(10s);
    EXPECT_EQ(cluster.machine(3).restores_begun, 2);
    EXPECT_EQ(cluster.machine(3).restores_ended, can_abandon ? 1 : 2);
    EXPECT_TRUE(cluster.machine(3).seen == cluster.machine(1).seen);
    EXPECT_EQ(cluster.status(3).timers, 0U);
  }
}

TEST(OwnSnapshot, IsLoadedIfTheLeadersStopsHalfWay) {
  BehindWorld cluster(/*can_abandon=*/true);
  cluster.network.link(cluster.host(1), cluster.host(3), {.bytes_per_second = 500'000});
  cluster.world.run_for(2s);
  ASSERT_TRUE(cluster.host(3).disk().exists("/data/snapshots/received.new"));
  cluster.isolate(3);
  cluster.world.run_for(2s);
  EXPECT_EQ(cluster.machine(3).restores_begun, 1);
  EXPECT_EQ(cluster.status(3).applied_index, cluster.own_index);
}

TEST(OwnSnapshot, WaitsWhileAPieceOfTheLeadersIsStored) {
  BehindWorld cluster(/*can_abandon=*/true);
  cluster.network.link(cluster.host(1), cluster.host(3), {.bytes_per_second = 500'000});
  cluster.world.run_for(2s);
  cluster.host(3).disk().set_delays({.write = {.min = 4s, .max = 4s}});
  cluster.world.run_for(3s);
  EXPECT_EQ(cluster.machine(3).restores_begun, 1);
  EXPECT_EQ(cluster.machine(3).restores_ended, 0);
  cluster.host(3).disk().set_delays({});
  cluster.world.run_for(20s);
  EXPECT_TRUE(cluster.machine(3).seen == cluster.machine(1).seen);
}

TEST(LeadersSnapshot, IsNotAbandonedForANewerOne) {
  BehindWorld cluster(/*can_abandon=*/true);
  cluster.world.run_for(1s);
  cluster.machine(3).restoring.delay = 60s;
  cluster.world.run_for(3s);
  ASSERT_EQ(cluster.machine(3).restores_begun, 2);
  cluster.isolate(3);
  cluster.leave_behind();
  cluster.network.heal();
  cluster.world.run_for(50s);
  EXPECT_EQ(cluster.machine(3).restores_begun, 3);
  EXPECT_EQ(cluster.machine(3).restores_ended, 1);
}

}  // namespace
}  // namespace coracle::raft
