// Pauses of the process, and the two strengths of being alive. (C3, C11)
#include <coracle/raft/peers/liveness.h>
#include <coracle/raft/policy/election_timer.h>

#include <gtest/gtest.h>

#include "tests/raft/state/server.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

void run_without_pause(Pauses& pauses, TimePoint from, TimePoint until) {
  for (TimePoint due = from; due < until;) due = pauses.report_running(due);
}

void answer_heartbeat_of(State& leader, ServerId follower, TimePoint now) {
  const Outgoing<AppendEntries> request = leader.compose_heartbeat(follower);
  leader.handle(request, acknowledge(request), now);
}

TEST(PausesOfAProcess, AreNoneWhileReportsArePunctual) {
  Pauses pauses(50ms);
  run_without_pause(pauses, at(0s), at(10s));
  EXPECT_EQ(pauses.running_since(at(0s), at(10s)), 10s);
  EXPECT_EQ(pauses.running_since(kNever, at(10s)), 0s);
  EXPECT_EQ(pauses.deadline(kNever, 1s), kNever);
}

TEST(PausesOfAProcess, AreKnownBeforeAndAfterTheNextReport) {
  Pauses pauses(50ms);
  pauses.report_running(at(0s));
  for (int report = 0; report < 2; ++report) {
    EXPECT_EQ(pauses.running_since(at(0s), at(10s)), 75ms);
    EXPECT_EQ(pauses.running_time(at(10s)), at(75ms));
    EXPECT_EQ(pauses.age_of_input(at(10s)), 10s - 75ms);
    pauses.report_running(at(10s));
  }
  EXPECT_EQ(pauses.deadline(at(0s), 300ms), at(10s + 225ms));
  EXPECT_EQ(pauses.deadline(at(10s), 300ms), at(10s + 300ms));
}

TEST(PausesOfAProcess, DoNotExcuseAnApplyThatKeepsBlockingTheLoop) {
  Pauses pauses(50ms);
  TimePoint now = at(0s);
  const auto counted_of = [&](Duration batch) {
    pauses.report_running(now);
    const TimePoint before = pauses.applying_time(now);
    pauses.begin_batch();
    now += batch;
    pauses.end_batch(now);
    return pauses.applying_time(now) - before;
  };
  for (const Duration batch : {100ms, 1500ms, 100ms}) EXPECT_EQ(counted_of(batch), 75ms);
  for (const Duration batch : {1500ms, 1ms, 1500ms, 1ms, 1ms}) EXPECT_EQ(counted_of(batch), batch);
  EXPECT_EQ(counted_of(10s), 75ms);
}

TEST(PausesOfAProcess, DoNotExcuseOneLongBatchWhoseCommandsEachBlockTheLoop) {
  Pauses pauses(50ms);
  pauses.report_running(at(0s));
  pauses.begin_batch();
  for (int command = 1; command <= 16; ++command) pauses.report_running(at(command * 200ms));
  EXPECT_EQ(pauses.applying_time(at(16 * 200ms)), at(3 * 75ms + 13 * 200ms));
}

TEST(PausesOfAProcess, MakeAFollowerMorePatientIfTheyAreShort) {
  Server server;
  Pauses& pauses = server.state.liveness().pauses();
  for (const Duration time : {0ms, 95ms, 10'000ms}) {
    pauses.report_running(at(time));
    ASSERT_TRUE(server.state.handle(heartbeat(2, 1), at(time)));
  }
  EXPECT_EQ(server.state.timer().patience().silence_max(), 50ms + 5 * 45ms);
}

TEST(BeingAlive, IsNotProvenByAnElectionOrAPartOfAMessage) {
  Server server;
  const TimePoint now = become_leader(server);
  const Liveness& liveness = server.state.liveness();
  server.state.heard_part_of_message(2, now);
  EXPECT_TRUE(liveness.seems_alive(2, 300ms, now));
  EXPECT_FALSE(liveness.is_proven_alive(2, now));
  answer_heartbeat_of(server.state, 2, now);
  EXPECT_TRUE(liveness.is_proven_alive(2, now + 299ms));
  EXPECT_FALSE(liveness.is_proven_alive(2, now + 300ms));
}

TEST(BeingAlive, IsNotProvenByAReplyThatWaitedDuringAPause) {
  Server server;
  const TimePoint paused = become_leader(server);
  const TimePoint resumed = paused + 10s;
  Liveness& liveness = server.state.liveness();
  liveness.pauses().report_running(paused);
  answer_heartbeat_of(server.state, 2, paused);
  answer_heartbeat_of(server.state, 3, resumed);
  for (const ServerId follower : {2U, 3U}) {
    EXPECT_TRUE(liveness.seems_alive(follower, 300ms, resumed));
    EXPECT_FALSE(liveness.is_proven_alive(follower, resumed));
  }
  liveness.answered_request_of(resumed, 2);
  EXPECT_TRUE(liveness.is_proven_alive(2, resumed));
  run_without_pause(liveness.pauses(), resumed, resumed + 150ms);
  answer_heartbeat_of(server.state, 3, resumed + 150ms);
  EXPECT_TRUE(liveness.is_proven_alive(3, resumed + 150ms));
}

TEST(BeingAlive, IsNotProvenByAHeartbeatThatWaitedDuringAPause) {
  Server server;
  Liveness& liveness = server.state.liveness();
  liveness.pauses().report_running(at(0s));
  ASSERT_TRUE(server.state.handle(heartbeat(2, 1), at(0s)));
  EXPECT_TRUE(liveness.leader_is_proven_alive(at(0s)));
  ASSERT_TRUE(server.state.handle(heartbeat(2, 1), at(10s)));
  EXPECT_TRUE(liveness.leader_seems_alive(at(10s)));
  EXPECT_FALSE(liveness.leader_is_proven_alive(at(10s)));
}

// Such a server must still be able to change its members.
TEST(BeingAlive, IsProvenOnALoopThatIsOftenBlockedBriefly) {
  Server server;
  TimePoint now = become_leader(server);
  for (int i = 0; i < 100; ++i) server.state.liveness().pauses().report_running(now += 140ms);
  answer_heartbeat_of(server.state, 2, now);
  EXPECT_TRUE(server.state.liveness().is_proven_alive(2, now));
}

}  // namespace
}  // namespace coracle::raft
