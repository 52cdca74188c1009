// Changes of the membership, one server at a time: M1 to M11.
#include <gtest/gtest.h>

#include <coracle/raft/peers/liveness.h>
#include "tests/raft/state/server.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

Member member(ServerId id, bool joins = false) {
  return {.id = id, .directory = life(id).directory, .votes = !joins, .joins = joins};
}

void catch_up(Server& server, ServerId follower, TimePoint now) {
  while (server.state.may_send_entries(follower)) {
    const auto asked = server.state.compose_entries(follower);
    server.state.handle(asked, acknowledge(asked), now);
    server.state.entries_ended(asked);
  }
}

// A leader that has committed an entry of its own term.
TimePoint lead(Server& server) {
  const TimePoint now = become_leader(server);
  for (const ServerId peer : server.state.voting_peers()) catch_up(server, peer, now);
  server.take_events();
  return now;
}

void change(Server& server, const Membership& next, TimePoint now) {
  server.state.change_members(next, now, kWallTime);
}

TEST(ConfigurationsOfALog, FollowTheLog) {
  const Membership one = members_of({1});
  const Membership two = one.with(member(2));
  const Membership three = two.with(member(3));
  Configurations all(one);
  all.append(5, two);
  all.append(9, three);
  EXPECT_EQ(all.latest(), three);
  EXPECT_EQ(all.at(4), one);
  EXPECT_EQ(all.at(5), two);
  EXPECT_EQ(all.at(100), three);
  all.truncate_after(8);
  EXPECT_EQ(all.latest(), two);
  all.begin_at(7);
  EXPECT_EQ(all.at(7), two);
  EXPECT_EQ(all.latest_index(), 7U);
  all.truncate_after(7);
  EXPECT_EQ(all.latest(), two) << "the log's own beginning stays";
  all.restart_at(20, three);
  EXPECT_EQ(all.at(20), three);
}

// M2, M1, B41
TEST(MemberChanges, WaitForAnOwnEntryAndForTheLastChange) {
  Server server;
  const TimePoint now = become_leader(server);
  EXPECT_FALSE(server.state.may_change_members()) << "its first entry is not committed yet";
  catch_up(server, 2, now);
  ASSERT_TRUE(server.state.may_change_members());
  change(server, server.state.members().with(member(4, true)), now);
  EXPECT_FALSE(server.state.may_change_members());
  server.sync(now);
  catch_up(server, 2, now);
  EXPECT_TRUE(server.state.may_change_members());
  server.state.begin_transfer(2);
  EXPECT_FALSE(server.state.may_change_members()) << "M12";
}

// M3: it applies as soon as it is appended, and no longer once its entry is deleted.
TEST(MemberChanges, ApplyAtOnceAndAreRolledBack) {
  Server server;
  const TimePoint now = lead(server);
  change(server, server.state.members().without(3), now);
  EXPECT_EQ(server.state.configuration(), Configuration({1, 2}));
  EXPECT_EQ(server.state.peers(), std::vector<ServerId>{2}) << "nothing more is sent to it";
  EXPECT_EQ(server.take_events(),
            std::vector<std::string>{"event=changed_members voters=1,2 version=1"});
  AppendEntries request = append_request(2, 2, {1, 1}, {2});
  (void)server.state.handle(request, now);
  EXPECT_EQ(server.state.configuration(), Configuration({1, 2, 3}));
}

// M4
TEST(MemberChanges, ALearnerVotesOnceItHasCaughtUp) {
  Server server({.voters = {1}});
  const TimePoint now = become_leader(server);
  change(server, server.state.members().with(member(2, true)), now);
  server.sync(now);
  EXPECT_EQ(server.state.configuration(), Configuration({1}, {2}));
  const auto beat = server.state.compose_heartbeat(2);
  server.state.handle(beat, refuse(beat, {.term = 0, .index = 1}), now + 1ms);
  EXPECT_EQ(server.state.configuration(), Configuration({1}, {2}));
  catch_up(server, 2, now + 2ms);
  EXPECT_EQ(server.state.configuration(), Configuration({1, 2}));
  EXPECT_EQ(server.state.role(), Role::leader) << "the new voter counts as heard";
  server.state.check_leadership(now + 200ms);
  EXPECT_EQ(server.state.role(), Role::leader);
}

// The leader's clock may have started a moment ago.
TEST(MemberChanges, ALearnerCatchesUpAlsoAfterABoot) {
  Server server({.voters = {1}}, TimePoint(1ms));
  const TimePoint now = become_leader(server);
  change(server, server.state.members().with(member(2, true)), now);
  server.sync(now);
  const auto beat = server.state.compose_heartbeat(2);
  server.state.handle(beat, refuse(beat, {.term = 0, .index = 1}), now);
  const auto batch = server.state.compose_entries(2);
  AppendEntriesReply some = acknowledge(batch);
  some.matched = some.durable = {.term = 1, .index = 1};
  server.state.handle(batch, some, now);
  EXPECT_EQ(server.state.configuration(), Configuration({1}, {2}));
}

// M10
TEST(MemberChanges, NeedAMajorityAfterwards) {
  Server server;
  const TimePoint elected = lead(server);
  const TimePoint now = elected + server.state.options().timing.timeout_max;
  const auto beat = server.state.compose_heartbeat(2);
  server.state.handle(beat, acknowledge(beat), now);
  const auto has_majority_without = [&](ServerId removed) {
    return server.state.liveness().majority_seems_alive(
        server.state.members().without(removed).configuration(),
        server.state.options().timing.timeout_max - 1ms, now);
  };
  EXPECT_TRUE(has_majority_without(3));
  EXPECT_FALSE(has_majority_without(2));
}

// M12, B29
TEST(MemberChanges, AreCommittedBeforeAHandOver) {
  Server server({.voters = {1, 2, 3, 4, 5}});
  const TimePoint now = lead(server);
  change(server, server.state.members().without(5), now);
  server.sync(now);
  server.state.begin_transfer(2);
  catch_up(server, 2, now);
  EXPECT_FALSE(server.state.successor_is_ready()) << "only two of four voters have the change";
  catch_up(server, 3, now);
  EXPECT_TRUE(server.state.successor_is_ready());
}

// M10, M4: a learner does not become a voter while too few of the others answer.
TEST(MemberChanges, WaitForAMajorityBeforeAPromotion) {
  Server server;
  const TimePoint elected = lead(server);
  change(server, server.state.members().with(member(4, true)), elected);
  server.sync(elected);
  catch_up(server, 2, elected);
  const TimePoint now = elected + server.state.options().timing.timeout_max;
  const auto answers = [&](ServerId member_id) {
    const auto beat = server.state.compose_heartbeat(member_id);
    server.state.handle(beat, acknowledge(beat), now);
  };
  answers(4);
  EXPECT_EQ(server.state.configuration(), Configuration({1, 2, 3}, {4})) << "2 and 3 are silent";
  answers(2);
  answers(4);
  EXPECT_EQ(server.state.configuration(), Configuration({1, 2, 3, 4}));
}

// L7
TEST(MemberChanges, KeepTheLeader) {
  Server server;
  const TimePoint now = lead(server);
  EXPECT_DEATH(change(server, server.state.members().without(1), now), "must be a voter");
}

// ---- Who is removed, and who is only unknown ----

Hello hello_with(ServerId sender, std::uint64_t version, std::uint64_t directory = 0) {
  Hello hello{.header = from(sender), .timing = {}, .draws = {1}, .version = version};
  if (directory != 0) hello.header.incarnation.directory = directory;
  return hello;
}

// M11
TEST(Removal, IsToldToWhoeverMissedIt) {
  Server server;
  const TimePoint now = lead(server);
  change(server, server.state.members().without(3), now);
  server.sync(now);
  EXPECT_EQ(server.state.handle(hello_with(3, 0), now)->message.status, HelloStatus::member)
      << "not before it is committed";
  catch_up(server, 2, now);
  const auto reply = server.state.handle(hello_with(3, 0), now);
  EXPECT_EQ(reply->message.status, HelloStatus::removed);
  EXPECT_EQ(server.state.handle(hello_with(4, 2), now)->message.status, HelloStatus::member)
      << "it was added later: this server does not know it yet";

  Server removed({.id = 3});
  const Hello asked = removed.state.compose_hello(1);
  HelloReply told = reply->message;
  told.header = answer(asked.header);
  EXPECT_EQ(removed.state.handle(asked, told, now), Meeting::refused);
  EXPECT_NE(
      removed.state.handshake().verdict().fatal_refusal().find("was removed from its cluster"),
      std::string::npos);
}

// A member that lags behind must accept a server that has replaced another one under the same id.
TEST(Replacement, IsAcceptedByALaggingMember) {
  Server server;
  EXPECT_EQ(server.state.handle(hello_with(3, 0, 77), at({}))->message.status,
            HelloStatus::lost_directory);
  ASSERT_EQ(server.state.handle(hello_with(3, 2, 77), at({}))->message.status, HelloStatus::member);
  AppendEntries request = append_request(3, 1, {}, {1});
  request.header.incarnation.directory = 77;
  EXPECT_TRUE(server.state.handle(request, at({}))) << "it may lead by now";
}

TEST(Replacement, IgnoresALateObjectionOfALaggingMember) {
  Options joins;
  joins.joins = true;
  Server server({.id = 2, .voters = {}, .options = joins});
  const Hello early = server.state.compose_hello(3);
  const Hello asked = server.state.compose_hello(1);
  HelloReply reply{.header = answer(asked.header), .draws = {1}, .version = 2, .knows = Release()};
  reply.header.cluster = kCluster;
  Membership members = members_of({1, 2, 3});
  members.version = 2;
  reply.configuration = encode(members);
  ASSERT_EQ(server.state.handle(asked, reply, at({})), Meeting::accepted);

  HelloReply lost{
      .header = answer(early.header), .status = HelloStatus::lost_directory, .is_final = true};
  EXPECT_EQ(server.state.handle(early, lost, at({})), Meeting::refused);
  EXPECT_EQ(server.state.handshake().verdict().fatal_refusal(), "");
  const Hello later = server.state.compose_hello(3);  // it has been replaced again
  lost.header = answer(later.header);
  EXPECT_EQ(server.state.handle(later, lost, at({})), Meeting::refused);
  EXPECT_NE(server.state.handshake().verdict().fatal_refusal(), "");
}

// M8, D8: under its id, another server may have voted in this term.
TEST(Replacement, DoesNotVoteInTheTermInWhichItJoins) {
  Options joins;
  joins.joins = true;
  Server server({.id = 2, .voters = {}, .options = joins});
  EXPECT_EQ(server.take_events().back(), "event=awaits_addition");
  const Hello asked = server.state.compose_hello(1);
  HelloReply reply{
      .header = answer(asked.header), .draws = {1}, .term = 7, .version = 2, .knows = Release()};
  reply.header.cluster = kCluster;
  Membership members = members_of({1, 2, 3});
  members.version = 2;
  reply.configuration = encode(members);
  EXPECT_EQ(server.state.handle(asked, reply, at({})), Meeting::accepted);
  RequestVote vote = vote_request(3, 7, {7, 9});
  vote.header.to = 2;
  EXPECT_FALSE(server.state.handle(vote, at(1s))->message.granted);
  vote.term = 8;
  EXPECT_TRUE(server.state.handle(vote, at(1s))->message.granted);
}

TEST(Joining, NeverFoundsAClusterAndWaitsToBeAdded) {
  Options joins;
  joins.joins = true;
  Server server({.id = 1, .voters = {}, .options = joins, .started_with = {{1, "a:1"}}});
  EXPECT_FALSE(server.state.has_configuration());
  const Hello asked = server.state.compose_hello(2);
  HelloReply lost{.header = answer(asked.header), .status = HelloStatus::lost_directory};
  EXPECT_EQ(server.state.handle(asked, lost, at({})), Meeting::refused);
  EXPECT_EQ(server.state.handshake().verdict().fatal_refusal(), "")
      << "its predecessor is still a member";
}

}  // namespace
}  // namespace coracle::raft
