// N5: a network that drops only large packets is named in the log, and no other one is.
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include <coracle/raft/sim/script/scenario.h>
#include "tests/raft/sim/contains.h"

namespace coracle::raft::sim {
namespace {

std::string warnings_after(const std::string& statements) {
  std::string logged;
  ScenarioRun run;
  run.when_begun([&](RaftCluster& cluster) {
    for (const ServerId id : cluster.ids()) {
      cluster.host(id).options().log_sink = [&](std::string_view line) { logged.append(line); };
    }
  });
  EXPECT_EQ(Scenario("packets", "cluster 3\nelect 1\n" + statements).run(run).failure, "");
  return logged;
}

TEST(LargePackets, ThatAFollowerNeverGetsAreReported) {
  const std::string logged = warnings_after(
      "link 1,3 mtu=1400\npropose 1 x=1 bytes=3000\nrun 6s\n"
      "link all\nrun until applied equal within 5s\n");
  EXPECT_TRUE(contains(logged, "peer=3 address=10.0.0.3:7000 event=loses_large_packets")) << logged;
  EXPECT_FALSE(contains(logged, "peer=2")) << logged;
}

TEST(LargePackets, ThatNobodyGetsAreReported) {
  const std::string logged =
      warnings_after("link all mtu=1400\npropose 1 x=1 times=10 every=1s bytes=3000\nrun 10s\n");
  EXPECT_TRUE(contains(logged, "event=loses_large_packets")) << logged;
}

TEST(LargePackets, AreNotBlamedForOtherSilence) {
  for (const std::string fault : {"pause 3", "isolate 3", "disk 3 hold"}) {
    const std::string logged =
        warnings_after(fault + "\npropose 1 x=1 bytes=3000\nrun 2500ms\nrepair\nrun 10s\n");
    EXPECT_FALSE(contains(logged, "loses_large_packets")) << fault;
  }
}

}  // namespace
}  // namespace coracle::raft::sim
