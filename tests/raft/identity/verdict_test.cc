// Whose word ends a server, and whose only keeps it from voting. (D8, D12, M11)
#include <gtest/gtest.h>

#include "tests/raft/state/server.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

// Server 1 in its second start. It knows the fourth checkpoint of server 3.
Setup second_start() {
  const KnownStart three{
      .server = 3, .directory = life(3).directory, .start = 1, .drawn = 31, .checkpoint = 4};
  return {.start = 2, .starts = {.draws = {11, 12}, .known = {three}, .checkpoints = {3, 1}}};
}

constexpr KnownStart kForgotten{.server = 1, .start = 1, .drawn = 11, .checkpoint = 9};

// `peer` answers a hello. Server 3 is in its second start, after `reached` checkpoints.
Meeting hear_from(Server& server, ServerId peer, HelloStatus status, bool is_final = false,
                  std::uint32_t reached = 4) {
  const Hello hello = server.state.compose_hello(peer);
  HelloReply reply{.header = answer(hello.header),
                   .draws = {31, 32},
                   .status = status,
                   .known = kForgotten,
                   .version = 5,
                   .knows = Release(),
                   .checkpoints = std::vector<std::uint32_t>{reached, 2},
                   .is_final = is_final};
  reply.header.incarnation = life(peer, 2);
  return server.state.handle(hello, reply, at(1ms));
}

bool answers_a_candidate(Server& server) {
  RequestVote request = vote_request(2, 1);
  request.header.incarnation = life(2, 2);
  return server.state.handle(request, at(2ms)).has_value();
}

// Returns    the server after a restart on what it has stored.
Setup after_restart(Server& server, Setup setup) {
  for (const Change& change : server.state.take_changes()) {
    if (const auto* known = std::get_if<KnownStart>(&change.what)) setup.starts.note(*known, 1);
  }
  ++setup.start;
  setup.starts.draws.push_back(13);
  setup.starts.checkpoints.push_back(1);
  return setup;
}

TEST(Objections, OfOneMemberStopTheVoteUntilItWithdrawsThem) {
  auto setup = second_start();
  Server server(setup);
  server.state.handshake().count_checkpoints();
  EXPECT_EQ(hear_from(server, 3, HelloStatus::old_copy), Meeting::refused);
  EXPECT_EQ(server.state.handshake().verdict().fatal_refusal(), "");
  EXPECT_FALSE(answers_a_candidate(server));
  EXPECT_TRUE(server.state.handshake().verdict().objection().starts_with(
      "server 3 objects, so this server does not vote: this is an old copy"));

  setup = after_restart(server, setup);
  Server again(setup);
  again.time_out();
  EXPECT_FALSE(again.state.asks_for_pre_votes());
  EXPECT_EQ(hear_from(again, 2, HelloStatus::member), Meeting::accepted);
  EXPECT_FALSE(answers_a_candidate(again)) << "server 2 does not know what server 3 knows";
  EXPECT_EQ(hear_from(again, 3, HelloStatus::member), Meeting::accepted);
  EXPECT_TRUE(answers_a_candidate(again));

  Server third(after_restart(again, setup));
  EXPECT_TRUE(answers_a_candidate(third));
}

TEST(Objections, OfALeaderOrOfAMajorityArePermanent) {
  for (const bool leads : {true, false}) {
    Server server(second_start());
    hear_from(server, 2, HelloStatus::old_copy, leads);
    if (!leads) hear_from(server, 3, HelloStatus::old_copy);
    EXPECT_NE(server.state.handshake().verdict().fatal_refusal(), "");
    const Server again(after_restart(server, second_start()));
    EXPECT_NE(again.state.handshake().verdict().fatal_refusal(), "") << "also if no peer is up";
  }
}

TEST(Objections, OfAProcessThatIsAnOldCopyItselfDoNotCount) {
  for (const HelloStatus status :
       {HelloStatus::old_copy, HelloStatus::removed, HelloStatus::lost_directory}) {
    Server server(second_start());
    hear_from(server, 3, status, /*is_final=*/true, /*reached=*/3);
    EXPECT_EQ(server.state.handshake().verdict().fatal_refusal(), "");
    EXPECT_TRUE(answers_a_candidate(server));
  }
}

TEST(Objections, WithoutProofOrALeaderChangeNothing) {
  for (const HelloStatus status :
       {HelloStatus::removed, HelloStatus::lost_directory, HelloStatus::outdated}) {
    Server server(second_start());
    hear_from(server, 3, status);
    EXPECT_EQ(server.state.handshake().verdict().fatal_refusal(), "");
    EXPECT_NE(server.state.handshake().verdict().objection(), "");
    EXPECT_TRUE(answers_a_candidate(server));
    hear_from(server, 3, status, /*is_final=*/true);
    EXPECT_NE(server.state.handshake().verdict().fatal_refusal(), "");
  }
}

TEST(Objections, DeposeALeader) {
  Server server(second_start());
  become_leader(server);
  hear_from(server, 3, HelloStatus::old_copy);
  EXPECT_EQ(server.state.role(), Role::follower);
}

// The server was moved, and its earlier process has come back to life at the old address.
TEST(Original, DoesNotRefuseASuccessorThatHasTakenPart) {
  Server earlier({.start = 1, .starts = {.draws = {11}, .checkpoints = {3}}});
  for (const std::uint32_t checkpoint : {1U, 2U}) {
    Server later(
        {.start = 3, .starts = {.draws = {11, 12, 13}, .checkpoints = {3, checkpoint, 1}}});
    later.state.handshake().count_checkpoints();
    const auto reply = earlier.state.handle(later.state.compose_hello(1), at(1ms));
    EXPECT_EQ(reply.has_value(), checkpoint == 1);
  }
}

// The same if the starts in between have counted no checkpoints, as with 0.2.
TEST(Original, IsNoProcessThatLacksAStartWithoutCheckpoints) {
  Server earlier({.start = 1, .starts = {.draws = {11}}});
  Server later({.start = 3, .starts = {.draws = {11, 12, 13}}});
  later.state.handshake().count_checkpoints();
  const Hello hello = later.state.compose_hello(1);
  EXPECT_FALSE(earlier.state.handle(hello, at(1ms)));
}

// M13: there, a server may wait to join the cluster that the data is from.
TEST(RestoredServer, ThatHasMovedDialsNoAddressOfItsData) {
  const Addresses trial{{1, "trial:1"}, {2, "trial:2"}};
  const Server server({.voters = {},
                       .hard_state = {.term = 4},
                       .beginning = {4, 9},
                       .started_with = trial,
                       .source = 7,
                       .restored_for = {{1, "production:1"}, {2, "production:2"}}});
  EXPECT_EQ(server.state.handshake().bootstrap_members(), trial);
}

TEST(Checkpoints, AreIndelibleOnceTheUpgradeIsFinalizedIfTheStorageKeepsThem) {
  const auto next_checkpoint = [](std::uint64_t release, std::vector<std::uint32_t> stored) {
    Server server({.starts = {.draws = {11}, .checkpoints = std::move(stored)},
                   .release = {.number = release}});
    server.state.handshake().count_checkpoints();
    become_leader(server);
    EXPECT_TRUE(server.state.begin_checkpoint(at(1s)));
    return std::get<KnownStart>(server.state.take_changes().back().what).checkpoint;
  };
  EXPECT_EQ(next_checkpoint(3, {1}), 2 | kIndelible);
  EXPECT_EQ(next_checkpoint(2, {1}), 2U);
  EXPECT_EQ(next_checkpoint(3, {}), 2U);
}

TEST(Hints, NameTheAddressWhereAMemberHasAnswered) {
  Server server;
  const Hello hello = server.state.compose_hello(2);
  const HelloReply reply{.header = answer(hello.header), .knows = Release(), .address = "moved:2"};
  EXPECT_EQ(server.state.handle(hello, reply, at(1ms)), Meeting::accepted);
  EXPECT_EQ(server.state.address_of(2), "moved:2");
}

}  // namespace
}  // namespace coracle::raft
