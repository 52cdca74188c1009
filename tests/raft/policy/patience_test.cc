// Timeouts grow with what was measured, and shrink again. (C10)
#include <coracle/raft/policy/patience.h>

#include <gtest/gtest.h>

#include <chrono>

#include <coracle/raft/delays/lag.h>

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

constexpr TimePoint kBegin = TimePoint() + 1h;

TEST(Patience, PunctualHeartbeatsChangeNothing) {
  Patience patience({});
  patience.heard_after(70ms, kBegin);
  EXPECT_EQ(patience.silence_max(), 150ms);
}

TEST(Patience, GrowsBeforeAHeartbeatIsTooLate) {
  Patience patience({});
  patience.heard_after(90ms, kBegin);
  EXPECT_EQ(patience.silence_max(), 250ms);
}

TEST(Patience, AnInterruptionChangesNothing) {
  Patience patience({});
  patience.heard_after(151ms, kBegin);
  EXPECT_EQ(patience.silence_max(), 150ms);
}

TEST(Patience, AtMostDoublesUpToTwoSecondsAndHalvesAgain) {
  Patience patience({});
  patience.heard_after(150ms, kBegin);
  EXPECT_EQ(patience.silence_max(), 300ms);
  for (int i = 0; i < 10; ++i) patience.heard_after(patience.silence_max(), kBegin);
  EXPECT_EQ(patience.silence_max(), 2s);
  patience.heard_after(50ms, kBegin + 15s);
  EXPECT_EQ(patience.silence_max(), 1s);
  patience.heard_after(50ms, kBegin + 60s);
  EXPECT_EQ(patience.silence_max(), 150ms);
}

TEST(Patience, OneStallOfTheDiskDoesNotCount) {
  Patience patience({});
  patience.wrote_in(1ms);
  patience.wrote_in(4s);
  EXPECT_EQ(patience.election_time(1), 2ms);
  patience.wrote_in(2s);
  EXPECT_EQ(patience.election_time(1), 4s);
  patience.wrote_in(1ms);
  EXPECT_EQ(patience.election_time(1), 2ms);
}

TEST(Patience, TheQuickestMajorityDecidesUntilOneOfItFallsSilent) {
  Patience patience({});
  patience.pre_vote_took(2, 1ms, kBegin);
  patience.pre_vote_took(3, 1s, kBegin);
  EXPECT_EQ(patience.pre_vote_time(1), 1ms);
  EXPECT_EQ(patience.pre_vote_time(3), 1s);
  patience.forget_silent(kBegin + 6s);
  EXPECT_EQ(patience.pre_vote_time(1), 1s);
}

TEST(Patience, LongerTimeoutsStayAsRandom) {
  const Patience patience({});
  EXPECT_EQ(patience.extension(300ms, 100ms), 0ms);
  EXPECT_EQ(150ms + patience.extension(150ms, 2s), 3s);
  EXPECT_EQ(300ms + patience.extension(300ms, 2s), 6s);
}

TEST(Lag, IsShortForWhoeverKeepsUpWithAStream) {
  Lag lag;
  for (LogIndex i = 0; i < 1000; ++i) lag.update(i, i + 5, kBegin + i * 1ms);
  EXPECT_EQ(lag.at(kBegin + 1000ms), 5ms);
  EXPECT_EQ(lag.at(kBegin + 2000ms), 1005ms);
  lag.update(1004, 1004, kBegin + 2000ms);
  EXPECT_EQ(lag.at(kBegin + 1h), 0ms);
}

TEST(Lag, StaysLongForWhoeverReachesEachGoalLate) {
  Lag lag = Lag::unknown();
  lag.update(0, 10, kBegin);
  EXPECT_GT(lag.at(kBegin), 1h);
  lag.update(10, 20, kBegin + 1s);
  EXPECT_EQ(lag.at(kBegin + 1s), 1s);
}

}  // namespace
}  // namespace coracle::raft
