// The members of a cluster: how it is bootstrapped, and which servers must not run. (M9, D8, V9)
#include <coracle/raft/membership.h>

#include <gtest/gtest.h>
#include <rapidcheck.h>

#include <string>
#include <utility>
#include <vector>

#include "tests/raft/state/server.h"
#include "tests/raft/transport/any_bytes.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

// ---- As bytes ----

TEST(MembershipTest, ComesBackAsItWas) {
  Membership members = members_of({1, 2, 7}, {4});
  members.members[1].address = "db-2.example.com:7000";
  EXPECT_EQ(decode_membership(encode(members)), members);
  EXPECT_EQ(members.configuration(), Configuration({1, 2, 7}, {4}));
}

TEST(MembershipTest, NamesItsStateMachineOrDoesNot) {
  Membership members = members_of({1});
  for (const std::string name : {"jobs", ""}) {
    members.state_machine = name;
    EXPECT_EQ(decode_membership(encode(members)), members);
  }
}

TEST(MembershipTest, OtherBytesAreRefused) {
  const SharedBytes good = encode(members_of({1, 2, 3}));
  for (std::size_t size = 0; size < good.size(); ++size) {
    const std::optional<Membership> cut = decode_membership(good.view().first(size));
    EXPECT_TRUE(!cut || cut->members.size() < 3) << size;
  }
  EXPECT_TRUE(rc::check([] {
    const std::optional<Membership> any = decode_membership(any_bytes());
    if (any) RC_ASSERT(decode_membership(encode(*any)) == any);
  }));
}

// ---- Starts ----

// D8: a copy that was started as often, or more often, drew different numbers.
TEST(Starts, AreRememberedByTheDirectoryThatMadeThem) {
  const std::vector<std::uint64_t> draws{11, 12, 13};  // of starts 8, 9 and 10
  EXPECT_TRUE(remembers(10, draws, {.start = 10, .drawn = 13}));
  EXPECT_TRUE(remembers(10, draws, {.start = 8, .drawn = 11}));
  EXPECT_FALSE(remembers(10, draws, {.start = 10, .drawn = 14}));
  EXPECT_FALSE(remembers(10, draws, {.start = 9, .drawn = 13}));
  EXPECT_FALSE(remembers(10, draws, {.start = 11, .drawn = 13})) << "a later start";
  EXPECT_TRUE(remembers(10, draws, {.start = 7, .drawn = 99}))
      << "earlier than all starts that are kept";
  EXPECT_TRUE(remembers(10, draws, {})) << "no start is known";
}

// ---- A new cluster ----

const Addresses kThree{{1, "a:1"}, {2, "b:2"}, {3, "c:3"}};

Server new_server(ServerId id, const Addresses& started_with = kThree) {
  return Server({.id = id, .voters = {}, .started_with = started_with});
}

// `from` introduces itself to `to`, and handles the reply.
Meeting introduce(Server& from, Server& to, TimePoint now = at(1ms)) {
  const Hello hello = from.state.compose_hello(to.state.identity().self);
  const auto reply = to.state.handle(hello, now);
  return reply ? from.state.handle(hello, reply->message, now) : Meeting::refused;
}

// Returns the event of a server that waits for these members.
std::string awaits(const std::string& missing) {
  return "event=awaits_members missing=" + missing +
         " note=\"a new cluster starts when all its members are there\"";
}

// M9
TEST(FoundingTest, BeginsOnceAllHaveMet) {
  Server one = new_server(1);
  Server two = new_server(2);
  Server three = new_server(3);
  EXPECT_EQ(one.take_events().back(), awaits("2,3"));
  EXPECT_EQ(one.state.handshake().awaited_members(), (std::vector<ServerId>{2, 3}));
  EXPECT_EQ(introduce(one, two), Meeting::waits);
  EXPECT_EQ(one.take_events(), std::vector{awaits("3")});
  EXPECT_EQ(introduce(two, three), Meeting::waits);
  EXPECT_EQ(introduce(two, one), Meeting::waits);
  EXPECT_EQ(two.take_events().back(), awaits("1")) << "server 1 founds the cluster";
  EXPECT_FALSE(one.state.has_configuration());
  EXPECT_EQ(one.state.timer().deadline(), kNever);

  EXPECT_EQ(introduce(one, three), Meeting::waits);
  EXPECT_EQ(one.take_events(), (std::vector<std::string>{"event=founded_cluster"}));
  EXPECT_TRUE(one.state.has_configuration());
  EXPECT_TRUE(one.state.handshake().awaited_members().empty());
  EXPECT_NE(one.state.identity().cluster, 0U);
  EXPECT_EQ(one.state.members().members[2],
            (Member{.id = 3, .directory = life(3).directory, .address = "c:3"}));
  EXPECT_LE(one.state.timer().deadline(), at(1ms) + 300ms);

  const Hello hello = two.state.compose_hello(1);
  const auto reply = one.state.handle(hello, at(2ms));
  EXPECT_GE(reply->durable_first, 1U) << "the reply is sent once the configuration is durable";
  EXPECT_EQ(two.state.handle(hello, reply->message, at(2ms)), Meeting::accepted);
  EXPECT_EQ(two.take_events(), (std::vector<std::string>{"event=joined_cluster peer=1"}));
  EXPECT_EQ(two.state.members(), one.state.members());
  EXPECT_EQ(introduce(three, two), Meeting::accepted) << "any member passes the configuration on";
  EXPECT_EQ(three.state.members(), one.state.members());
}

TEST(FoundingTest, OfOneServerNeedsNobody) {
  Server alone = new_server(4, {{4, "d:4"}});
  EXPECT_EQ(alone.take_events().back(), "event=founded_cluster");
  EXPECT_EQ(alone.state.timer().deadline(), at({}));
}

TEST(FoundingTest, WaitsWhileServersWereStartedWithOtherMembers) {
  Server one = new_server(1, {{1, "a:1"}, {2, "b:2"}});
  Server two = new_server(2);
  one.take_events();
  EXPECT_EQ(introduce(one, two), Meeting::waits);
  EXPECT_EQ(introduce(one, two), Meeting::waits);
  EXPECT_EQ(one.take_events(),
            (std::vector<std::string>{"event=found_other_members peer=2 members=1,2,3"}));
  EXPECT_FALSE(one.state.has_configuration());
}

// V9, D8: the server may have lost its directory, and with it earlier votes.
TEST(FoundingTest, NobodyVotesBefore) {
  Server server({.voters = {}, .options = kPlain});
  EXPECT_FALSE(server.state.handle(vote_request(2, 1), at(1ms)));
  EXPECT_FALSE(server.state.handle(pre_vote_request(2, 1), at(1ms)));
  EXPECT_EQ(server.state.timer().deadline(), kNever) << "nor does it stand for election";
  EXPECT_EQ(server.state.term(), 0U);
}

// M9: so two servers that lost everything cannot found the cluster again.
TEST(FoundingTest, AMemberWithDataIsNotNew) {
  Server member({.id = 3});
  Server wiped({.id = 1, .voters = {}, .start = 1, .started_with = kThree});
  const Hello hello = [&] {
    Hello other = wiped.state.compose_hello(3);
    other.header.incarnation.directory = 5555;
    return other;
  }();
  const auto reply = member.state.handle(hello, at(1ms));
  ASSERT_TRUE(reply);
  EXPECT_EQ(reply->message.status, HelloStatus::lost_directory);
  EXPECT_EQ(reply->message.header.cluster, 0U) << "strangers must not learn the cluster's number";
  EXPECT_TRUE(reply->message.configuration.empty());
}

// ---- A restored cluster ----

// M13: a server whose data ends with entry 9, and was restored from this source.
Server server_with_copy(ServerId id, std::uint64_t source, const Options& options = {}) {
  return Server({.id = id,
                 .voters = {},
                 .options = options,
                 .hard_state = {.term = 4},
                 .beginning = {4, 9},
                 .started_with = kThree,
                 .source = source,
                 .restored_for = kThree});
}

TEST(RestoredCluster, IsFoundedByTheServerWithTheData) {
  Server one = new_server(1);
  Server two = server_with_copy(2, 7);
  Server three = new_server(3);
  for (Server* const server : {&one, &three}) {
    introduce(*server, two);
    introduce(*server, server == &one ? three : one);
    EXPECT_EQ(server->state.handshake().awaited_members(), std::vector<ServerId>{2});
  }
  introduce(two, one);
  EXPECT_EQ(two.state.handshake().awaited_members(), std::vector<ServerId>{3})
      << "all must be there";
  EXPECT_EQ(two.state.timer().deadline(), kNever);
  introduce(two, three);
  EXPECT_EQ(two.take_events().back(), "event=founded_cluster");
  EXPECT_EQ(two.state.configuration(), Configuration({2}, {1, 3})) << "the others have no data yet";
  EXPECT_TRUE(two.state.members().find(1)->joins) << "but will vote when they have it";
  const auto changes = two.state.take_changes();
  const auto& beginning = std::get<Beginning>(changes.back().what);
  EXPECT_EQ(beginning.position, (LogPosition{4, 9})) << "its log goes on";
  EXPECT_EQ(introduce(one, two), Meeting::accepted);
  EXPECT_EQ(one.state.members(), two.state.members());
}

TEST(RestoredCluster, IsFoundedByAllThatHaveTheSameData) {
  Server one = server_with_copy(1, 7);
  Server two = new_server(2);
  Server three = server_with_copy(3, 7);
  introduce(one, two);
  introduce(one, three);
  EXPECT_EQ(one.state.configuration(), Configuration({1, 3}, {2}));
  EXPECT_EQ(introduce(three, one), Meeting::accepted);
  EXPECT_EQ(three.state.log().last(), (LogPosition{4, 9}));
}

TEST(RestoredCluster, IsNotFoundedWithDifferentData) {
  Server one = server_with_copy(1, 7);
  Server two = server_with_copy(2, 8);
  Server three = new_server(3);
  one.take_events();
  introduce(one, two);
  introduce(one, two);
  const std::vector<std::string> events = one.take_events();
  ASSERT_EQ(events.size(), 1U) << "it is reported once";
  EXPECT_TRUE(events[0].starts_with(
      "event=found_other_data peer=2 advice=\"server 2 was restored from another backup"))
      << events[0];
  EXPECT_TRUE(one.state.handshake().bootstrap_problem().starts_with(
      "server 2 was restored from another backup"));
  introduce(one, three);
  introduce(two, one);
  introduce(two, three);
  introduce(three, one);
  introduce(three, two);
  for (Server* const server : {&one, &two, &three}) {
    EXPECT_FALSE(server->state.has_configuration());
  }
  EXPECT_EQ(one.state.handshake().awaited_members(), std::vector<ServerId>{2});
  Server emptied = new_server(2);  // the operator has chosen
  introduce(one, emptied);
  EXPECT_TRUE(one.state.has_configuration());
}

// Server 2 waits, empty, while server 3 is down. Then it is restored.
TEST(RestoredCluster, DoesNotRelyOnWhatAMemberSaidBeforeItWentAway) {
  for (const bool refuses : {true, false}) {
    Server one = new_server(1);
    Server two = new_server(2);
    Server three = new_server(3);
    introduce(one, two);
    refuses ? one.state.connection_refused(2, at(2ms)) : one.state.connection_ended(2);
    introduce(one, three);
    EXPECT_FALSE(one.state.has_configuration());
    EXPECT_EQ(one.state.handshake().awaited_members(), std::vector<ServerId>{2});
  }
}

// The cluster had grown since it was bootstrapped with these lists, and server 3 was added with
// --join.
TEST(RestoredCluster, HasTheMembersOfItsDataWhateverTheOthersWereStartedWith) {
  Options joins;
  joins.joins = true;
  Server one({.id = 1,
              .voters = {},
              .hard_state = {.term = 4},
              .beginning = {4, 9},
              .started_with = {{1, "a:1"}, {2, "b:1"}},
              .source = 7,
              .restored_for = kThree});
  Server two({.id = 2, .voters = {}, .started_with = {{1, "a:1"}, {2, "b:1"}}});
  Server three({.id = 3, .voters = {}, .options = joins});
  introduce(two, one);
  EXPECT_EQ(two.state.handshake().bootstrap_problem(), "");
  introduce(one, two);
  EXPECT_EQ(one.state.handshake().awaited_members(), std::vector<ServerId>{3})
      << "those of its data";
  introduce(one, three);
  EXPECT_EQ(one.state.configuration(), Configuration({1}, {2, 3}));
  EXPECT_EQ(introduce(two, one), Meeting::accepted);
  EXPECT_EQ(introduce(three, one), Meeting::accepted);
}

// M9
TEST(LoneCommand, IsOnlyForTheOnlyMember) {
  const Addresses alone = {{1, "a:1"}};
  Options joins;
  joins.joins = true;
  const auto fatal_refusal = [](const Server& server) {
    return server.state.handshake().verdict().fatal_refusal();
  };
  EXPECT_EQ(fatal_refusal(Server({.id = 1, .voters = {1}, .started_with = alone})), "");
  EXPECT_EQ(fatal_refusal(Server({.id = 1, .voters = {1}, .started_with = kThree})), "");
  EXPECT_EQ(fatal_refusal(Server({.id = 1, .options = joins, .started_with = alone})), "");
  EXPECT_NE(fatal_refusal(Server({.id = 1, .started_with = alone})), "");
  EXPECT_PRED_FORMAT2(
      testing::IsSubstring, "names only this server",
      fatal_refusal(Server(
          {.id = 1, .voters = {}, .started_with = alone, .source = 7, .restored_for = kThree})));
}

TEST(RestoredCluster, DoesNotTakeAServerThatIsMeantForAnother) {
  Server one = server_with_copy(1, 7);
  Server two({.id = 2, .voters = {}, .started_with = {{2, "b:1"}, {3, "c:1"}}});
  introduce(one, two);
  EXPECT_EQ(one.state.handshake().bootstrap_problem(), "server 2 was started with other members");
}

TEST(RestoredCluster, BeginsWithAllThatWasRestored) {
  const Server one({.id = 1,
                    .voters = {},
                    .hard_state = {.term = 4},
                    .log = {3, 4, 4},
                    .started_with = kThree,
                    .source = 7,
                    .restored_for = kThree});
  EXPECT_EQ(one.state.commit_index(), 2U) << "all but the entry that raises the tokens";
}

TEST(RestoredCluster, IsNeverMixedWithAnExistingOne) {
  Options joins;
  joins.joins = true;
  Server leader({.id = 1, .voters = {1}});
  become_leader(leader);
  Server restored = server_with_copy(2, 7, joins);
  EXPECT_EQ(restored.take_events().back(), awaits("1,3")) << "it founds a cluster of its own";
  leader.state.handshake().look_for(2);
  EXPECT_EQ(introduce(leader, restored), Meeting::waits);
  EXPECT_EQ(leader.state.handshake().directory_of(2), 0U)
      << "it cannot be added: it has other entries";
  Server empty({.id = 2, .voters = {}, .options = joins});
  introduce(leader, empty);
  EXPECT_NE(leader.state.handshake().directory_of(2), 0U);
}

// Its program could not read the restored data.
TEST(RestoredCluster, NeedsServersThatKnowTheVersionOfItsData) {
  Server one({.voters = {},
              .hard_state = {.term = 4},
              .beginning = {4, 9},
              .started_with = kThree,
              .release = {.behaviour = 2},
              .source = 7,
              .restored_for = kThree,
              .newest_behaviour = 2});
  Server two = new_server(2);
  one.take_events();
  introduce(one, two);
  EXPECT_NE(one.take_events().front().find("start a newer binary there"), std::string::npos);
  EXPECT_FALSE(one.state.has_configuration());
}

// Another cluster still has server 2; perhaps it even works.
TEST(RestoredCluster, WaitsForAMemberThatStillHasItsOldData) {
  Server one = server_with_copy(1, 7);
  Server three = new_server(3);
  introduce(one, three);
  one.take_events();
  for (int i = 0; i < 2; ++i) {
    const Hello hello = one.state.compose_hello(2);
    HelloReply reply{.header = answer(hello.header), .status = HelloStatus::lost_directory};
    EXPECT_EQ(one.state.handle(hello, reply, at(1ms)), Meeting::refused);
  }
  const std::vector<std::string> events = one.take_events();
  ASSERT_EQ(events.size(), 1U);
  EXPECT_NE(events[0].find("server 2 still has the data of another cluster"), std::string::npos);
  EXPECT_EQ(one.state.handshake().verdict().fatal_refusal(), "") << "it need not be started again";
  Server emptied = new_server(2);
  introduce(one, emptied);
  EXPECT_TRUE(one.state.has_configuration());
}

// ---- Servers that must not run ----

// M9
TEST(Dismissal, OfAServerThatIsStartedWithOtherMembers) {
  Server server({.started_with = {{1, "a:1"}}});
  EXPECT_TRUE(server.state.handshake().verdict().fatal_refusal().starts_with(
      "the members of its cluster are 1,2,3, but the server was started with 1. "))
      << server.state.handshake().verdict().fatal_refusal();
  EXPECT_FALSE(server.state.handle(vote_request(2, 1), at(1ms)));
  Server moved({.started_with = {{1, "x:1"}, {2, "y:2"}, {3, "z:3"}}});
  EXPECT_EQ(moved.state.handshake().verdict().fatal_refusal(), "") << "addresses may change";
}

// D8
TEST(Dismissal, OfAServerThatLostItsDirectory) {
  Server member({.id = 2});
  Server lost({.id = 1, .voters = {}, .started_with = kThree});
  const Hello hello = lost.state.compose_hello(2);
  const HelloReply reply{
      .header = answer(hello.header), .status = HelloStatus::lost_directory, .is_final = true};
  EXPECT_EQ(lost.state.handle(hello, reply, at(1ms)), Meeting::refused);
  EXPECT_TRUE(lost.state.handshake().verdict().fatal_refusal().starts_with(
      "server 2 knows a different data directory of server 1"))
      << lost.state.handshake().verdict().fatal_refusal();
  EXPECT_EQ(lost.take_events().back(), "event=dismissed peer=2 reason=lost_directory");
}

// D12: an image of server 1 is started while that runs.
TEST(Dismissal, OfACopyWhoseOriginalRuns) {
  Server peer({.id = 2});
  Server original({.start = 5});
  EXPECT_EQ(introduce(original, peer), Meeting::accepted);
  Server copy({.start = 6});
  Hello hello = original.state.compose_hello(2);
  EXPECT_FALSE(peer.state.envelopes().announces_restart(hello));
  hello = copy.state.compose_hello(2);
  EXPECT_TRUE(peer.state.envelopes().announces_restart(hello));
  const HelloReply refusal = peer.state.refuse_copy(hello);
  EXPECT_EQ(copy.state.handle(hello, refusal, at(1ms)), Meeting::refused);
  const std::string objection = copy.state.handshake().verdict().objection();
  EXPECT_NE(objection.find("this is a copy of the directory of server 1"), objection.npos);
  EXPECT_FALSE(copy.state.handle(vote_request(3, 1), at(1ms)));
  Server without_it({.id = 2, .voters = {2, 3}});
  EXPECT_EQ(without_it.state.refuse_copy(hello).status, HelloStatus::copy)
      << "server 1 was removed while its original was asked";
  EXPECT_EQ(introduce(original, peer), Meeting::accepted);
}

// D12: a server that listens on 0.0.0.0 reaches itself at its own address.
TEST(Dismissal, NotOfAServerThatFindsItself) {
  Server server({.start = 5});
  server.take_events();
  EXPECT_FALSE(server.state.handle(server.state.compose_hello(1), at(1ms)));
  EXPECT_TRUE(server.take_events().empty());
}

// D8: the copy has been started as often as the original, or more often.
TEST(Dismissal, OfAnOldCopyIsNotForgotten) {
  Server peer({.id = 2,
               .starts = {.draws = {1},
                          .known = {{.server = 1, .directory = 1001, .start = 5, .drawn = 50}}}});
  Server copy({.start = 6, .starts = {.draws = {40, 51, 60}}});
  EXPECT_EQ(introduce(copy, peer), Meeting::refused);
  EXPECT_TRUE(
      copy.take_events().back().starts_with("event=objection_raised peer=2 reason=old_copy"));
  EXPECT_FALSE(copy.state.handle(vote_request(3, 1), at(1ms))) << "it must not vote any more";

  Server refused(
      {.start = 7,
       .starts = {.draws = {40, 51, 60, 70},
                  .known = {{.server = 1, .directory = 1001, .start = 5, .drawn = 50}}}});
  EXPECT_NE(refused.state.handshake().verdict().fatal_refusal(), "") << "as 0.2 has stored it";

  Server original({.start = 6, .starts = {.draws = {40, 50, 61}}});
  EXPECT_EQ(introduce(original, peer), Meeting::accepted);
}

// D8: this server may have crashed when it had stored that another one was replaced, but before it
// had forgotten the starts of the old one.
TEST(Introductions, DoNotHoldAStartOfThePredecessorAgainstAServer) {
  const KnownStart of_predecessor{.server = 2, .directory = 7, .start = 5, .drawn = 50};
  Server server({.starts = {.draws = {1}, .known = {of_predecessor}}});
  Server peer({.id = 2, .start = 1, .starts = {.draws = {8}}});
  EXPECT_EQ(introduce(peer, server), Meeting::accepted);
}

// D8: a peer that counts no checkpoints does not introduce itself again.
TEST(Introductions, StoreThePeersStartAtOnceIfItCountsNoCheckpoints) {
  Server server;
  Server peer({.id = 2, .start = 3, .starts = {.draws = {7, 8, 9}}});
  const Hello hello = peer.state.compose_hello(1);
  const auto reply = server.state.handle(hello, at(1ms));
  ASSERT_TRUE(reply);
  const std::vector<Change> changes = server.state.take_changes();
  ASSERT_EQ(changes.size(), 1U);
  EXPECT_EQ(std::get<KnownStart>(changes[0].what),
            (KnownStart{.server = 2, .directory = 1002, .start = 3, .drawn = 9}));
  EXPECT_TRUE(server.state.handle(hello, at(2ms)));
  EXPECT_FALSE(server.state.changes().has_news()) << "the start is already known";
}

// A server believes statements about itself only in replies to its own requests.
TEST(Introductions, OfOthersNeverEndAServer) {
  Server server({.start = 5, .starts = {.draws = {1, 2}}});
  Hello hello{.header = from(2), .timing = {}, .draws = {1}, .knows = Release()};
  EXPECT_TRUE(server.state.handle(hello, at(1ms)));
  hello.header.cluster = 99;
  EXPECT_FALSE(server.state.handle(hello, at(1ms)));
  const Hello asked = server.state.compose_hello(2);
  HelloReply reply{.header = answer(asked.header), .status = HelloStatus::old_copy};
  reply.known = {.server = 1, .start = 4, .drawn = 1};
  EXPECT_EQ(server.state.handle(asked, reply, at(1ms)), Meeting::refused);
  EXPECT_EQ(server.state.handshake().verdict().fatal_refusal(), "")
      << "it does remember that start";
}

}  // namespace
}  // namespace coracle::raft
