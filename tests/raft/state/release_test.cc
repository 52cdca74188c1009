// How a cluster goes on to the next release: U1 to U4, U7.
#include <gtest/gtest.h>

#include "tests/raft/state/server.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

constexpr Release kNext{.number = kNewestRelease, .behaviour = 3};

// A leader of a cluster that works by release 1, and whose program knows the next one.
struct Leader : Server {
  explicit Leader(std::vector<ServerId> voters = {1, 2, 3})
      : Server({.voters = std::move(voters),
                .release = kUnnamedRelease,
                .newest_behaviour = kNext.behaviour}),
        now(become_leader(*this)) {}

  void meet(ServerId peer, Release knows, std::optional<Release> accepts = {}) {
    const Hello hello{.header = from(peer),
                      .timing = state.options().timing,
                      .knows = knows,
                      .accepts = accepts.value_or(knows)};
    answered = state.handle(hello, now);
    sync(now);
  }
  void catch_up(ServerId follower) {
    while (state.may_send_entries(follower)) {
      const auto asked = state.compose_entries(follower);
      state.handle(asked, acknowledge(asked), now);
      state.entries_ended(asked);
      apply();
    }
  }
  void apply() {
    state.applied_up_to(state.commit_index());
    state.finalize_upgrade(now);
  }
  void refuse_entries(ServerId follower) {
    const auto asked = state.compose_entries(follower);
    AppendEntriesReply refused = refuse(asked, {});
    refused.refusal = Refusal::unreadable;
    state.handle(asked, refused, now);
    state.entries_ended(asked);
  }

  TimePoint now;
  Reply<HelloReply> answered;
};

TEST(ClusterRelease, ChangesOnceAllMembersKnowTheNextOne) {
  Leader leader;
  leader.meet(2, kNext);
  leader.meet(3, kNext, Release{.number = 2, .behaviour = 2});
  leader.catch_up(2);
  EXPECT_EQ(leader.state.release(), kUnnamedRelease) << "server 3 has not answered this leader";
  EXPECT_EQ(leader.state.release_waits_for(leader.now).members, std::vector<ServerId>{3});
  leader.take_events();
  leader.catch_up(3);
  EXPECT_EQ(leader.state.release(), (Release{.number = 2, .behaviour = 2}));
  EXPECT_EQ(leader.take_events(),
            std::vector<std::string>{"event=changed_release release=2 behaviour=2"});
  EXPECT_EQ(leader.state.members().version, 0U) << "the members are still those that founded it";
}

// It may come back with an earlier binary. (U2, C11)
TEST(ClusterRelease, StaysWhileAMemberHasFallenSilent) {
  Leader leader;
  leader.meet(2, kNext);
  leader.meet(3, kNext);
  leader.catch_up(2);
  leader.now += leader.state.options().timing.timeout_max;
  leader.catch_up(3);
  EXPECT_EQ(leader.state.release(), kUnnamedRelease);
  EXPECT_EQ(leader.state.release_waits_for(leader.now).reasons, "server 2 does not answer");
}

TEST(ClusterRelease, StaysWhileAMemberAcceptsOnlyAnEarlierOne) {
  Leader leader;
  leader.meet(2, kNext);
  leader.meet(3, kNext, kUnnamedRelease);
  leader.catch_up(2);
  leader.catch_up(3);
  EXPECT_EQ(leader.state.release(), kUnnamedRelease);
  EXPECT_EQ(leader.state.release_waits_for(leader.now).reasons,
            "server 3 runs with --keep-release 1");
}

TEST(ClusterRelease, NamesWhatEachMemberLacks) {
  Leader leader;
  leader.meet(2, Release{.number = kNext.number, .behaviour = 2});
  leader.meet(3, kNext, Release{.number = kNext.number, .behaviour = 1});
  leader.catch_up(2);
  leader.catch_up(3);
  EXPECT_EQ(leader.state.release_waits_for(leader.now).reasons,
            "server 2 runs an earlier binary, which knows only release " +
                std::to_string(kNext.number) +
                ", behaviour 2; server 3 runs with --keep-behaviour 1");
}

TEST(ClusterRelease, NamesALeaderWithAnEarlierBinary) {
  Leader leader;
  const Release later{.number = kNext.number, .behaviour = kNext.behaviour + 1};
  for (const ServerId peer : {2U, 3U}) leader.meet(peer, later);
  for (const ServerId peer : {2U, 3U, 2U, 3U}) leader.catch_up(peer);
  EXPECT_EQ(leader.state.release(), kNext);
  EXPECT_EQ(leader.state.release_waits_for(leader.now).members, std::vector<ServerId>{1});
}

TEST(ClusterRelease, StaysWhileAMemberKeepsIt) {
  Options keeps;
  keeps.keep_release = 1;
  Server one({.voters = {1}, .options = keeps, .release = kUnnamedRelease});
  const TimePoint now = become_leader(one);
  one.sync(now);
  EXPECT_EQ(one.state.release(), kUnnamedRelease);
  EXPECT_EQ(one.state.handshake().version().binary().knows.number, kNewestRelease);
}

TEST(ClusterRelease, ChangesInAClusterOfOneOnceItsBinaryHasAppliedTheLog) {
  Leader leader({1});
  EXPECT_EQ(leader.state.release(), kUnnamedRelease);
  leader.apply();
  EXPECT_EQ(leader.state.release(), kNext);
}

TEST(ClusterRelease, RefusesAProgramThatDoesNotKnowIt) {
  Leader leader;
  leader.meet(2, kNext);
  leader.meet(3, kNext);
  leader.catch_up(2);
  leader.catch_up(3);
  ASSERT_EQ(leader.state.release(), kNext);
  leader.meet(3, Release{.behaviour = 2});
  EXPECT_EQ(leader.answered->message.status, HelloStatus::member) << "it is not committed yet";
  leader.catch_up(2);
  leader.sync(leader.now);
  leader.meet(3, Release{.behaviour = 2});
  EXPECT_EQ(leader.answered->message.status, HelloStatus::outdated);
  EXPECT_EQ(leader.answered->message.needs, kNext);
  EXPECT_TRUE(leader.state.is_outdated(3));
}

// Although it knows the version of the cluster. It gets no answer that could make it exit.
TEST(TooOld, APeerIsNotAnsweredAndIsNamedOnce) {
  Leader leader;
  leader.take_events();
  for (int attempt = 0; attempt < 2; ++attempt) leader.meet(3, Release{.number = 3});
  EXPECT_FALSE(leader.answered);
  const std::vector<std::string> events = leader.take_events();
  ASSERT_EQ(events.size(), 1U);
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "sender=3 reason=too_old advice=", events[0]);
  leader.meet(3, Release{.number = 4});
  EXPECT_EQ(leader.answered->message.status, HelloStatus::member)
      << "0.4 and 0.5 introduce themselves so";
}

TEST(TooOld, ItsAnswersCountForNothing) {
  for (const HelloStatus status : {HelloStatus::member, HelloStatus::lost_directory}) {
    Server server({.release = kUnnamedRelease});
    const Hello hello = server.state.compose_hello(2);
    HelloReply reply{
        .header = answer(hello.header), .status = status, .knows = Release{.number = 3}};
    reply.is_final = true;
    EXPECT_EQ(server.state.handle(hello, reply, at({})), Meeting::refused);
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "reason=too_old", server.take_events().back());
    EXPECT_EQ(server.state.handshake().verdict().fatal_refusal(), "");
  }
}

// A majority that went back to an earlier program at the last moment goes on without this leader.
TEST(ClusterRelease, ALeaderStepsDownIfMostServersCannotReadItsEntries) {
  Leader leader({1, 2, 3, 4, 5});
  for (const ServerId peer : leader.state.peers()) leader.meet(peer, kNext);
  for (const ServerId peer : leader.state.peers()) leader.catch_up(peer);
  ASSERT_EQ(leader.state.release(), kNext);
  leader.refuse_entries(2);
  leader.refuse_entries(3);
  EXPECT_EQ(leader.state.role(), Role::leader);
  leader.refuse_entries(4);
  EXPECT_EQ(leader.state.role(), Role::follower);
  const Duration wait = leader.state.timer().deadline() - leader.now;
  EXPECT_GT(wait, 3 * leader.state.options().timing.timeout_max) << "others get a chance to lead";
}

// No correct follower says both. Such a reply may depose the leader, which then has no followers.
TEST(ClusterRelease, AReplyThatRefusesEntriesAsUnreadableAcknowledgesNothing) {
  Leader leader;
  for (const ServerId peer : leader.state.peers()) {
    const auto asked = leader.state.compose_entries(peer);
    AppendEntriesReply reply = acknowledge(asked);
    reply.refusal = Refusal::unreadable;
    EXPECT_FALSE(leader.state.handle(asked, reply, leader.now));
  }
  EXPECT_EQ(leader.state.role(), Role::follower);
  EXPECT_EQ(leader.state.commit_index(), 0U);
}

TEST(ClusterRelease, AFollowerRefusesEntriesThatItCannotRead) {
  Server follower({.release = kUnnamedRelease});
  AppendEntries request = append_request(2, 1, {}, {1});
  request.entries[0].kind = EntryKind::configuration;
  request.entries[0].data = encode(with_release(members_of({1, 2, 3}), kNext));
  const auto reply = follower.state.handle(request, at({}));
  EXPECT_EQ(reply->message.refusal, Refusal::unreadable);
  EXPECT_EQ(follower.state.log().last().index, 0U);
  EXPECT_EQ(follower.state.handshake().verdict().fatal_refusal(), "") << "the change may be undone";
  request.commit = 1;
  (void)follower.state.handle(request, at({}));
  EXPECT_NE(follower.state.handshake().verdict().fatal_refusal().find("behaviour 3 of its service"),
            std::string::npos);
}

// A snapshot has only committed entries, so the release in it will stay. (U3, S5)
TEST(ClusterRelease, ASnapshotOfAnUnknownReleaseIsNotInstalled) {
  Server follower({.release = kUnnamedRelease});
  const Membership members = with_release(members_of({1, 2, 3}), kNext);
  follower.state.install({1, 5}, kWallTime, encode(members), at({}));
  EXPECT_EQ(follower.state.log().last().index, 0U);
  EXPECT_NE(follower.state.handshake().verdict().fatal_refusal().find("behaviour 3 of its service"),
            std::string::npos);
}

TEST(ClusterRelease, AnEarlierProgramDoesNotStart) {
  const Server old({.release = kNext, .newest_behaviour = 2});
  EXPECT_NE(old.state.handshake().verdict().fatal_refusal(), "");
}

}  // namespace
}  // namespace coracle::raft
