// How a follower notices that the leader's process has ended. (H1 to H7)
#include <gtest/gtest.h>

#include "tests/raft/state/server.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

// A follower of server 2 in term 1, the next in line.
TimePoint follow_2(Server& server, std::uint32_t rank = 0) {
  AppendEntries beat = heartbeat(2, 1);
  beat.rank = rank;
  (void)server.state.handle(beat, at(1ms));
  server.sync(at(1ms));
  server.take_events();
  return at(2ms);
}

bool would_vote(Server& server, TimePoint now) {
  return server.state.handle(pre_vote_request(3, 2), now)->message.granted;
}

TEST(ConnectionHint, NeedsBothTheEndAndARefusal) {
  Server server;
  const TimePoint now = follow_2(server);
  server.state.connection_refused(2, now);
  EXPECT_EQ(server.state.leader(), 2U) << "a firewall may refuse connections";
  server.state.connection_ended(2);
  EXPECT_EQ(server.state.leader(), 2U) << "connections also end while the leader lives";
  EXPECT_FALSE(would_vote(server, now));
  server.state.connection_refused(3, now);
  EXPECT_EQ(server.state.leader(), 2U);
  server.state.connection_refused(2, now);
  EXPECT_EQ(server.state.leader(), kNobody);
  EXPECT_EQ(server.state.timer().deadline(), now + 500us);
  EXPECT_TRUE(would_vote(server, now));
}

TEST(ConnectionHint, TheNextInLineComesFirst) {
  Server server;
  const TimePoint now = follow_2(server, 2);
  server.state.connection_ended(2);
  server.state.connection_refused(2, now);
  EXPECT_EQ(server.state.timer().deadline(), now + 6ms);
}

// P12, P1
TEST(ConnectionHint, TheTurnWaitsForACandidateThatHasGotThePreVote) {
  Server server;
  const TimePoint now = follow_2(server, 2);
  const TimePoint ordinary = server.state.timer().deadline();
  server.state.connection_ended(2);
  server.state.connection_refused(2, now);
  EXPECT_FALSE(server.state.handle(pre_vote_request(3, 0), now)->message.granted);
  EXPECT_EQ(server.state.timer().deadline(), now + 6ms);
  EXPECT_TRUE(would_vote(server, now));
  EXPECT_EQ(server.state.timer().deadline(), now + 50ms + 4ms) << "the ranks keep their order";
  EXPECT_TRUE(would_vote(server, ordinary - 1ms));
  EXPECT_EQ(server.state.timer().deadline(), ordinary) << "never beyond the ordinary timeout";
}

TEST(ConnectionHint, IsForgottenWhenTheLeaderIsHeard) {
  Server server;
  const TimePoint now = follow_2(server);
  server.state.connection_ended(2);
  (void)server.state.handle(heartbeat(2, 1), now);
  server.state.connection_refused(2, now);
  EXPECT_EQ(server.state.leader(), 2U);
}

// H4
TEST(ConnectionHint, CountsOncePerTerm) {
  Server server;
  const TimePoint now = follow_2(server);
  for (const bool first : {true, false}) {
    (void)server.state.handle(heartbeat(2, 1), now);
    server.state.connection_ended(2);
    server.state.connection_refused(2, now);
    EXPECT_EQ(server.state.leader(), first ? kNobody : 2U);
  }
  (void)server.state.handle(heartbeat(3, 2), now);
  server.state.connection_ended(3);
  server.state.connection_refused(3, now);
  EXPECT_EQ(server.state.leader(), kNobody);
}

Hello hello_of(ServerId sender, std::uint64_t start) {
  Hello hello{.header = from(sender), .timing = {}, .draws = {start}};
  hello.header.incarnation = life(sender, start);
  return hello;
}

// H1
TEST(ConnectionHint, ARestartedServerDoesNotLead) {
  Server server;
  (void)server.state.handle(hello_of(2, 1), at({}));
  const TimePoint now = follow_2(server);
  (void)server.state.handle(hello_of(3, 2), now);
  EXPECT_EQ(server.state.leader(), 2U) << "another server was restarted";
  (void)server.state.handle(hello_of(2, 2), now);
  EXPECT_EQ(server.state.leader(), kNobody);
}

// H3
TEST(ConnectionHint, TheSameProcessIsTheLeaderAgain) {
  Server server;
  (void)server.state.handle(hello_of(2, 1), at({}));
  const TimePoint now = follow_2(server);
  const TimePoint deadline = server.state.timer().deadline();
  server.state.connection_ended(2);
  server.state.connection_refused(2, now);
  (void)server.state.handle(hello_of(2, 1), now);
  EXPECT_EQ(server.state.leader(), 2U);
  EXPECT_EQ(server.state.timer().deadline(), deadline);
  EXPECT_FALSE(would_vote(server, now));
}

const raft::Setup kOfThePaper{.options = kPlain};
const raft::Setup kOfALearner{.voters = {2, 3}, .learners = {1}};

TEST(ConnectionHint, IsOffInThePapersRaftAndForLearners) {
  for (const auto& setup : {kOfThePaper, kOfALearner}) {
    Server server(setup);
    const TimePoint now = follow_2(server);
    server.state.connection_ended(2);
    server.state.connection_refused(2, now);
    EXPECT_EQ(server.state.leader(), 2U);
  }
}

}  // namespace
}  // namespace coracle::raft
