// InstallSnapshot, as a follower handles it: S5. The simulator rarely sends a snapshot that is not
// needed, because a heartbeat usually tells the leader first.
#include <gtest/gtest.h>

#include "tests/raft/state/server.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

InstallSnapshot snapshot_of(ServerId leader, Term term, LogPosition position) {
  InstallSnapshot piece{.term = term, .snapshot = 7, .position = position, .size = 4096};
  piece.header = from(leader);
  return piece;
}

void install(Server& server, LogPosition position) {
  server.state.install(position, kWallTime, encode(members_of({1, 2, 3})), at(2ms));
}

TEST(InstallSnapshot, IsTakenWhenTheLogLacksItsLastEntry) {
  Server server({.hard_state = {.term = 2}, .log = {1, 1}});
  EXPECT_EQ(server.state.handle(snapshot_of(2, 2, {2, 5}), at(1ms)), State::Piece::take);
  install(server, {2, 5});
  EXPECT_EQ(server.state.log().beginning(), (LogPosition{2, 5}));
  EXPECT_EQ(server.state.log().last(), (LogPosition{2, 5}));
  EXPECT_EQ(server.state.commit_index(), 5U);
}

// The entries after it may be acknowledged, so they must stay. (§7)
TEST(InstallSnapshot, KeepsALogThatHasItsLastEntry) {
  Server server({.hard_state = {.term = 1}, .log = {1, 1, 1, 1}});
  EXPECT_EQ(server.state.handle(snapshot_of(2, 1, {1, 3}), at(1ms)), State::Piece::is_complete);
  install(server, {1, 3});
  EXPECT_EQ(server.state.log().beginning(), LogPosition{});
  EXPECT_EQ(server.state.log().last(), (LogPosition{1, 4}));
}

TEST(InstallSnapshot, ReplacesALogWithAnotherEntryThere) {
  Server server({.hard_state = {.term = 3}, .log = {1, 2, 2, 2}});
  EXPECT_EQ(server.state.handle(snapshot_of(2, 3, {3, 3}), at(1ms)), State::Piece::take);
  install(server, {3, 3});
  EXPECT_EQ(server.state.log().last(), (LogPosition{3, 3}));
}

// A4: an older message may begin before the snapshot. Nothing is refused, stored twice or left out.
TEST(InstallSnapshot, EntriesFromBeforeItAreKnown) {
  Server server({.hard_state = {.term = 2}});
  install(server, {2, 5});
  const auto reply = server.state.handle(append_request(2, 2, {1, 3}, {2, 2, 2, 2}, 6), at(3ms));
  EXPECT_TRUE(reply->message.success);
  EXPECT_EQ(reply->message.matched, (LogPosition{2, 7}));
  EXPECT_EQ(server.state.log().beginning(), (LogPosition{2, 5}));
  EXPECT_EQ(server.state.log().last(), (LogPosition{2, 7}));
  EXPECT_EQ(server.state.commit_index(), 6U);
}

// V4, S2: a follower that gets only pieces of a snapshot hears its leader.
TEST(InstallSnapshot, StartsTheElectionTimerOver) {
  Server server;
  const TimePoint late = server.state.timer().deadline() - 1ms;
  (void)server.state.handle(snapshot_of(2, 1, {1, 5}), late);
  EXPECT_GE(server.state.timer().deadline(), late + server.state.options().timing.timeout_min);
  EXPECT_EQ(server.state.leader(), 2U);
}

// S5, A6: the log has the entry that the snapshot ends with, but is still writing it.
TEST(InstallSnapshot, IsConfirmedOnceItsEntriesAreDurable) {
  Server server({.hard_state = {.term = 1}});
  (void)server.state.handle(append_request(2, 1, {}, {1, 1}), at(1ms));
  const InstallSnapshot piece = snapshot_of(2, 1, {1, 2});
  ASSERT_EQ(server.state.handle(piece, at(2ms)), State::Piece::is_complete);
  const auto reply = server.state.compose_snapshot_reply(piece, State::Piece::is_complete, 0);
  EXPECT_FALSE(server.state.changes().is_durable(reply.durable_first));
  server.sync();
  EXPECT_TRUE(server.state.changes().is_durable(reply.durable_first));
}

// S5, D1: until then, a restart might find the log that was there before.
TEST(InstallSnapshot, IsBuiltUponOnceItsPlaceInTheLogIsDurable) {
  Server server({.hard_state = {.term = 2}});
  install(server, {2, 5});
  const auto reply = server.state.handle(append_request(2, 2, {2, 5}, {}), at(3ms));
  EXPECT_TRUE(reply->message.success);
  EXPECT_FALSE(server.state.changes().is_durable(reply->durable_first));
  server.sync();
  EXPECT_TRUE(server.state.changes().is_durable(reply->durable_first));
}

// K4
TEST(InstallSnapshot, MakesACandidateFollowTheLeaderOfItsTerm) {
  Server server;
  const TimePoint now = become_candidate(server);
  const Term term = server.state.term();
  EXPECT_EQ(server.state.handle(snapshot_of(2, term, {term, 5}), now), State::Piece::take);
  EXPECT_EQ(server.state.role(), Role::follower);
  EXPECT_EQ(server.state.leader(), 2U);
  EXPECT_EQ(server.state.term(), term);
}

TEST(InstallSnapshot, OfAnEarlierTermIsRefused) {
  Server server({.hard_state = {.term = 3}});
  EXPECT_EQ(server.state.handle(snapshot_of(2, 2, {2, 5}), at(1ms)), State::Piece::refuse);
}

}  // namespace
}  // namespace coracle::raft
