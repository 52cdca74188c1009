// When a time without a leader begins and ends, whatever the order of the reports.
#include <coracle/raft/service/page/leader_gaps.h>

#include <gtest/gtest.h>

namespace coracle::raft::service_detail {
namespace {

// Three servers that follow server 1 in term 4.
LeaderGaps three_servers() {
  LeaderGaps gaps;
  for (raft::ServerId server = 1; server <= 3; ++server) gaps.add(server);
  gaps.leads(1, 4, 0);
  gaps.follows(2, 4, 1);
  gaps.follows(3, 4, 1);
  EXPECT_TRUE(gaps.is_settled());
  EXPECT_FALSE(gaps.take());
  return gaps;
}

TEST(LeaderGaps, EndsWhenAllOthersFollow) {
  LeaderGaps gaps = three_servers();
  gaps.fails(1, "kill", 100);
  gaps.leads(2, 6, 105);
  EXPECT_FALSE(gaps.take()) << "server 3 has not heard of it";
  gaps.follows(3, 6, 107);
  const auto gap = gaps.take();
  ASSERT_TRUE(gap);
  EXPECT_EQ(gap->began, 100);
  EXPECT_EQ(gap->elapsed, 7);
  EXPECT_EQ(gap->cause, "kill");
  EXPECT_EQ(gap->lost, 1U);
  EXPECT_EQ(gap->leader, 2U);
  EXPECT_EQ(gap->failed_rounds, 1U);
  EXPECT_FALSE(gaps.take()) << "only once";
}

TEST(LeaderGaps, DoesNotWaitForTheOldLeader) {
  LeaderGaps gaps = three_servers();
  gaps.fails(1, "kill", 100);
  gaps.leads(2, 5, 105);
  gaps.recovers(1);
  gaps.follows(3, 5, 107);
  EXPECT_EQ(gaps.take().value_or(LeaderGap()).elapsed, 7);
  EXPECT_FALSE(gaps.is_settled()) << "it does not follow yet";
}

TEST(LeaderGaps, AcceptsReportsInAnyOrder) {
  LeaderGaps gaps = three_servers();
  gaps.follows(3, 5, 107);
  gaps.leads(2, 5, 105);
  gaps.fails(1, "kill", 100);
  EXPECT_FALSE(gaps.take()) << "server 1 no longer led when it was killed";
  gaps = three_servers();
  gaps.fails(1, "kill", 100);
  gaps.follows(3, 5, 107);
  gaps.leads(2, 5, 105);
  EXPECT_EQ(gaps.take().value_or(LeaderGap()).elapsed, 7);
}

TEST(LeaderGaps, WaitsOnlyForServersThatCanHearTheLeader) {
  LeaderGaps gaps = three_servers();
  gaps.add(4);
  gaps.add(5);
  gaps.cut(2, 5, 20);
  gaps.fails(1, "silence", 100);
  gaps.leads(2, 5, 300);
  gaps.follows(3, 5, 301);
  EXPECT_FALSE(gaps.take()) << "server 4 can hear it, too";
  gaps.follows(4, 5, 301);
  EXPECT_EQ(gaps.take().value_or(LeaderGap()).elapsed, 201);
}

TEST(LeaderGaps, ALeaderWithoutAMajorityCountsAsLost) {
  LeaderGaps gaps = three_servers();
  gaps.cut(1, 2, 100);
  gaps.leads(1, 4, 100);
  EXPECT_TRUE(gaps.is_settled()) << "it still reaches server 3";
  gaps.cut(3, 1, 110);
  EXPECT_FALSE(gaps.is_settled());
  gaps.leads(3, 5, 300);
  gaps.follows(2, 5, 301);
  const auto gap = gaps.take();
  ASSERT_TRUE(gap);
  EXPECT_EQ(gap->elapsed, 191);
  EXPECT_EQ(gap->cause, "cut");
}

TEST(LeaderGaps, ForgetsAFaultThatNobodyNoticed) {
  LeaderGaps gaps = three_servers();
  gaps.fails(1, "pause", 100);
  gaps.recovers(1);
  gaps.fails(1, "kill", 1000);
  gaps.leads(2, 5, 1005);
  gaps.follows(3, 5, 1006);
  EXPECT_EQ(gaps.take().value_or(LeaderGap()).elapsed, 6);
}

// A killed leader that is back at once has still lost its office.
TEST(LeaderGaps, ARestartedLeaderNoLongerLeads) {
  LeaderGaps gaps = three_servers();
  gaps.fails(1, "kill", 100);
  gaps.recovers(1);
  gaps.leads(2, 5, 110);
  EXPECT_FALSE(gaps.take()) << "server 3 has not heard of it";
  gaps.follows(3, 5, 111);
  EXPECT_EQ(gaps.take().value_or(LeaderGap()).elapsed, 11);
}

// Without a word about the old leader, the time begins when its successor misses it.
TEST(LeaderGaps, MeasuresWhatNobodyHasAnnounced) {
  LeaderGaps gaps = three_servers();
  gaps.misses_leader(3, "other", 50);
  gaps.follows(3, 4, 60);  // it was a false alarm
  gaps.misses_leader(2, "transfer", 100);
  gaps.misses_leader(2, "other", 101);
  gaps.leads(2, 5, 102);
  gaps.follows(1, 5, 103);
  gaps.follows(3, 5, 103);
  const auto gap = gaps.take();
  ASSERT_TRUE(gap);
  EXPECT_EQ(gap->elapsed, 3);
  EXPECT_EQ(gap->cause, "transfer");
}

TEST(LeaderGaps, StartsOver) {
  LeaderGaps gaps = three_servers();
  gaps.fails(1, "kill", 100);
  gaps.fails(3, "kill", 100);
  gaps.start_over();
  gaps.recovers(1);
  gaps.leads(2, 5, 500);
  EXPECT_FALSE(gaps.is_settled());
  gaps.follows(1, 5, 501);
  EXPECT_TRUE(gaps.is_settled()) << "server 3 is still down";
  EXPECT_FALSE(gaps.take());
}

}  // namespace
}  // namespace coracle::raft::service_detail
