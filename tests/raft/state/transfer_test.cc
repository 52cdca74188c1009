// How a leader hands over, and how a server that will stop behaves. (Dissertation §3.10; P7)
#include <gtest/gtest.h>

#include <coracle/raft/policy/succession.h>
#include "tests/raft/state/server.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

// The follower gets and acknowledges everything that the leader has.
void acknowledge_all(Server& server, ServerId follower, TimePoint now) {
  const auto asked = server.state.compose_entries(follower);
  server.state.handle(asked, acknowledge(asked), now);
  server.state.entries_ended(asked);
}

TEST(Transfer, GoesToTheVoterWithTheMostUpToDateLogThatAnswers) {
  Server server({.voters = {1, 2, 3, 4}, .learners = {5}});
  const TimePoint elected = become_leader(server);
  const TimePoint now = elected + server.state.options().timing.timeout_min;
  acknowledge_all(server, 3, now);
  const auto beat = server.state.compose_heartbeat(2);
  server.state.handle(beat, acknowledge(beat), now);
  acknowledge_all(server, 5, now);
  EXPECT_EQ(server.state.succession().successors(now), (std::vector<ServerId>{3, 2}))
      << "4 has not answered for a shortest timeout, and 5 is a learner";
}

TEST(Transfer, WaitsForEntriesThatOthersHaveCommitted) {
  Server server;
  const TimePoint now = become_leader(server);
  acknowledge_all(server, 3, now);
  server.state.begin_transfer(2);
  EXPECT_FALSE(server.state.successor_is_ready());
  acknowledge_all(server, 2, now);
  EXPECT_TRUE(server.state.successor_is_ready());
}

TEST(Transfer, WaitsForTheSuccessorsLogAndForAllResults) {
  Server server;
  const TimePoint now = become_leader(server);
  Proposal proposal;
  const LogPosition at = server.state.append(EntryKind::command, {}, now, kWallTime);
  server.state.proposals().add(at.index, 0, proposal);
  server.state.begin_transfer(2);
  EXPECT_EQ(server.take_events(), std::vector<std::string>{"event=began_transfer to=2"});
  EXPECT_TRUE(server.state.is_transferring());
  EXPECT_FALSE(server.state.successor_is_ready()) << "it lacks entries";
  acknowledge_all(server, 2, now);
  EXPECT_FALSE(server.state.successor_is_ready()) << "a client waits for its result";
  server.state.proposals().complete(at.index, Outcome::applied, {});
  ASSERT_TRUE(server.state.successor_is_ready());
  const Outgoing<TimeoutNow> asked = server.state.compose_timeout_now();
  EXPECT_EQ(asked.message.header.to, 2U);
  EXPECT_EQ(asked.message.term, 1U);
}

TEST(Transfer, EndsWithItsLeadershipOrWhenItFails) {
  Server server;
  TimePoint now = become_leader(server);
  server.state.begin_transfer(2);
  server.state.end_transfer();
  EXPECT_FALSE(server.state.is_transferring());
  server.state.append(EntryKind::command, {}, now, kWallTime);  // it accepts commands again

  server.state.begin_transfer(2);
  (void)server.state.handle(heartbeat(3, 2), now);  // another leader, of a later term
  EXPECT_FALSE(server.state.is_transferring());
  now = become_leader(server);
  EXPECT_FALSE(server.state.is_transferring())
      << "an earlier transfer means nothing to a new leader";
}

TEST(Transfer, ARefusalChangesNothing) {
  Server server;
  const TimePoint now = become_leader(server);
  acknowledge_all(server, 2, now);
  server.state.begin_transfer(2);
  const Outgoing<TimeoutNow> asked = server.state.compose_timeout_now();
  const TimeoutNowReply reply{
      .header = answer(asked.message.header), .term = 1, .refusal = Refusal::stopping};
  EXPECT_FALSE(server.state.handle(asked, reply, now));
  EXPECT_EQ(server.state.role(), Role::leader);
}

TEST(Transfer, AServerThatWillStopDoesNotTakeOver) {
  Server server;
  (void)server.state.handle(heartbeat(2, 1), at({}));
  server.state.stop_standing(at({}));
  const auto reply = server.state.handle(TimeoutNow{.header = from(2), .term = 1}, at({}));
  ASSERT_TRUE(reply);
  EXPECT_FALSE(reply->message.accepted);
  EXPECT_EQ(reply->message.refusal, Refusal::stopping);
  server.time_out();
  EXPECT_FALSE(server.state.asks_for_pre_votes());
  EXPECT_EQ(server.state.role(), Role::follower);
  const auto vote = server.state.handle(vote_request(3, 2), at(1h));
  EXPECT_TRUE(vote->message.granted) << "others may need its vote";
}

TEST(Transfer, ACandidateThatWillStopGivesUp) {
  Server server;
  const TimePoint now = become_candidate(server);
  server.state.stop_standing(now);
  EXPECT_EQ(server.state.role(), Role::follower);
  EXPECT_EQ(server.state.vote(), 1U) << "it keeps its vote";
}

// (L11)
TEST(TrialOfATransfer, WaitsForTheVotersDiskAndChangesNoVote) {
  Server voter({.hard_state = {.term = 1, .vote = 2}});
  ASSERT_TRUE(voter.state.handle(heartbeat(2, 1), at({})));
  PreVote request = pre_vote_request(3, 2);
  request.is_trial = true;
  const Outgoing<PreVoteReply> reply = voter.state.handle(request, at({})).value();
  EXPECT_TRUE(reply.message.granted);
  EXPECT_FALSE(voter.state.changes().is_durable(reply.durable_first));
  EXPECT_EQ(voter.state.hard_state(), (HardState{.term = 1, .vote = 2}));
  voter.state.set_space(Space::exhausted);
  EXPECT_FALSE(voter.state.handle(request, at({})).value().message.granted);
}

TEST(TrialOfATransfer, CountsOnlyAVoterThatGrants) {
  Server successor;
  const Outgoing<PreVote> asked = successor.state.compose_trial_vote(3);
  EXPECT_TRUE(successor.state.counts_in_trial(asked, grant(asked)));
  EXPECT_FALSE(successor.state.counts_in_trial(asked, refuse(asked, 0, Refusal::leader_alive)));
  EXPECT_FALSE(successor.state.counts_in_trial(asked, refuse(asked, 0, Refusal::disk_full)));
  EXPECT_FALSE(successor.state.counts_in_trial(asked, refuse(asked, 5, Refusal::stale_term)));
}

// (L6)
TEST(StalledLeader, StaysWhileItsFollowersCommitAndMemoryLasts) {
  Options options;
  options.replication.cache_bytes = 1000;
  Server server({.options = options});
  const TimePoint stalled = win_election(server);
  const auto commit = [&](std::size_t bytes, TimePoint now) {
    server.state.append(EntryKind::command, SharedBytes(std::string(bytes, 'x')), now, {});
    for (const ServerId follower : {2U, 3U}) {
      const Outgoing<AppendEntries> batch = server.state.compose_entries(follower);
      server.state.handle(batch, acknowledge(batch), now);
      server.state.entries_ended(batch);
    }
    server.state.check_leadership(now);
  };
  commit(1, stalled + std::chrono::seconds(20));
  ASSERT_EQ(server.state.role(), Role::leader);
  commit(1000, stalled + std::chrono::seconds(21));
  EXPECT_EQ(server.state.role(), Role::follower);
}

}  // namespace
}  // namespace coracle::raft
