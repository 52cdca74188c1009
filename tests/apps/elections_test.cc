// `elections`: the accounts of leader changes.
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <string>

#include <coracle/raft/service/elections/account_page.h>
#include <coracle/runtime/combinators.h>
#include "tests/apps/elections_fixture.h"

namespace coracle::app {
namespace {

// ---- Causes ----

TEST_F(Elections, ANewClusterHadNoLeaderBefore) {
  EXPECT_EQ(cause(), "first");
  EXPECT_EQ(accounts.size(), 1U);
  EXPECT_TRUE(says("no leader -> server "));
}

TEST_F(Elections, NameAnEndedProcessAndWhereTheTimeWent) {
  old->crash();
  const raft::ServerId next = id_of(world.elect());
  EXPECT_EQ(cause(), "ended");
  const Account& account = accounts.back();
  EXPECT_EQ(account.before.server, old_id);
  EXPECT_EQ(account.after.server, next);
  EXPECT_EQ(account.after.term, account.before.term + 1);
  ASSERT_TRUE(account.gap && account.first_commit);
  EXPECT_GT(account.gap->won, 0.5);
  EXPECT_LT(account.gap->won, 20);
  EXPECT_TRUE(says(" does not answer"));
  old->restart();
  wait(1s);
  EXPECT_EQ(cause(), "ended");
  EXPECT_TRUE(says(" has restarted, and forgotten."));
}

TEST_F(Elections, AHungLeaderIsSilentUntilItTells) {
  old->pause();
  wait(5s);
  EXPECT_EQ(cause(), "silent");
  EXPECT_TRUE(says("Its address answered a knock")) << text;
  EXPECT_FALSE(says("look the same"));
  EXPECT_NEAR(accounts.back().gap.value().noticed, 150, 1);
  old->resume();
  wait(1s);
  EXPECT_EQ(cause(), "paused");
  EXPECT_TRUE(says("did not run for at least 6"));
  EXPECT_FALSE(says("Server " + std::to_string(old_id) + " refused "))
      << "that was after the election";
}

TEST_F(Elections, ADeadMachineIsUnreachable) {
  old->crash_machine();
  wait(5s);
  EXPECT_EQ(cause(), "unreachable") << text;
  EXPECT_TRUE(says("a dead machine and a cut link look the same"));
  EXPECT_LT(accounts.back().gap.value().noticed, 72);
}

TEST_F(Elections, ALeaderThatWasCutOffTellsThatItRan) {
  for (const Duration cut : {200ms, 5000ms}) {
    isolate(world.leader());
    wait(cut);
    world.network.heal();
    wait(10s);
    EXPECT_EQ(cause(), "lost_majority") << text;
  }
  EXPECT_EQ(accounts.size(), 3U);
}

TEST_F(Elections, WhatHappensToALeaderAfterItsSuccessorIsElectedIsNoCause) {
  isolate(*old);
  wait(250ms);
  old->pause();
  wait(2s);
  old->resume();
  wait(1s);
  EXPECT_EQ(cause(), "lost_majority") << text;
  EXPECT_TRUE(says("'s process did not run for at least"));
}

TEST_F(Elections, ALaterPauseDoesNotHideTheDecisiveOne) {
  old->crash();
  ASSERT_TRUE(world.world.run_until([&] { return &world.leader() != old; }, 1s));
  sim::Host& leader = world.leader();
  const auto pause = [&](Duration span, Duration then) {
    leader.pause();
    wait(span);
    leader.resume();
    wait(then);
  };
  pause(120ms, 1s);  // before its first commit
  old->restart();
  wait(5s);
  isolate(leader);
  pause(1s, 1ms);
  pause(4s, 1s);
  pause(500ms, 1s);  // as a follower
  world.network.heal();
  wait(10s);
  EXPECT_EQ(cause(), "paused") << text;
}

TEST_F(Elections, AFirewallIsNoEndOfTheProcess) {
  for (const Duration span : {50ms, 2000ms}) {
    sim::Host& leader = world.leader();
    for (sim::Host* other : world.servers) {
      if (other == &leader) continue;
      world.network.reject(*other, leader);
      world.network.reject(leader, *other);
      world.network.reset(leader, *other);
    }
    wait(span);
    world.network.heal();
    wait(10s);
    EXPECT_EQ(cause(), "lost_majority") << text;
  }
  EXPECT_TRUE(says(" were refused."));
}

TEST_F(Elections, TheSuccessorRemembersAShutdown) {
  old->signal(SIGTERM);
  wait(3s);
  ASSERT_FALSE(old->running());
  EXPECT_EQ(cause(), "shutdown");
}

// After two requests with different causes, nobody knows which one the successor has accepted.
void add_earlier_request(auto& told) {
  for (auto& server : told.incarnations) {
    auto& events = server.told.events;
    const auto begun = std::ranges::find(events, "began_transfer", &ObservedEvent::kind);
    if (begun != events.end()) events.insert(begun, *begun)->cause = raft::TransferCause::priority;
  }
}

TEST_F(Elections, TheOldLeaderRemembersATransferThatItsSuccessorHasForgotten) {
  world.run([&]() -> Task<> {
    raft::Client client(world.addresses);
    co_await client.transfer_leadership();
  });
  wait(1s);
  EXPECT_EQ(cause(), "operator");
  world.leader().crash();
  wait(1s);
  EXPECT_EQ(cause(), "ended");
  EXPECT_EQ(accounts.at(1).finding.cause, Cause::requested);

  add_earlier_request(told);
  EXPECT_EQ(accounts_of(told).at(1).finding.cause, Cause::transfer);
}

TEST_F(Elections, TheOldLeaderTellsTheCauseOfARequestThatNamedNone) {
  world.run([&]() -> Task<> {
    raft::Client client(world.addresses);
    co_await client.transfer_leadership();
  });
  wait(1s);
  ask();
  for (auto& server : told.incarnations) {
    for (ObservedEvent& event : server.told.events) {
      if (event.kind == "accepted_transfer") event.cause.reset();
    }
  }
  EXPECT_EQ(accounts_of(told).at(1).finding.cause, Cause::requested);

  add_earlier_request(told);
  EXPECT_EQ(accounts_of(told).at(1).finding.cause, Cause::transfer);
}

class ElectionsWithoutPreVote : public Elections {
 public:
  ElectionsWithoutPreVote()
      : Elections(3, [](raft::ServerSetup& setup) {
          setup.options.pre_vote = false;
          setup.options.sticky_leader = false;
        }) {}
};

TEST_F(ElectionsWithoutPreVote, ATransferThatNeverReachedTheWinnerIsNotTheCause) {
  const raft::ServerId next = old_id % 3 + 1;
  wait(1s);
  world.network.cut(*old, *world.servers.at(next - 1));
  world.run([&]() -> Task<> {
    raft::Client client(std::vector{world.addresses.at(old_id - 1)});
    co_await try_for(400ms, client.transfer_leadership(next));
  });
  world.network.heal();
  wait(1s);
  ask();
  EXPECT_EQ(accounts.at(1).finding.cause, Cause::silent) << text;
  ASSERT_EQ(accounts.at(1).after.server, next);
  ASSERT_NE(accounts.at(1).stretch_of(old_id)->last(raft::EventKind::began_transfer), nullptr)
      << text;
  world.servers.at(next - 1)->crash();
  wait(1s);
  ask();
  EXPECT_EQ(accounts.at(1).finding.cause, Cause::unknown) << text;
}

TEST_F(Elections, NameASlowDiskAndItsWrite) {
  old->disk().hold();
  world.run([&] { return write_for(3s); });
  EXPECT_EQ(cause(), "slow_disk");
  EXPECT_TRUE(says(" has waited for its disk for "));
}

class ElectionsWithOptions : public Elections {
 public:
  ElectionsWithOptions() : Elections(3, give_priorities) { wait(20s); }
};

TEST_F(ElectionsWithOptions, NameASlowApplyAndAPriority) {
  ASSERT_EQ(id_of(world.leader()), 3U);
  world.run([&]() -> Task<> {
    co_await call(3, "stall", false, true);
    co_await write_for(3s);
    co_await call(3, "stall", false, false);
  });
  EXPECT_EQ(cause(), "slow_apply");
  wait(2min);
  EXPECT_EQ(cause(), "priority");
}

class ElectionsOfFive : public Elections {
 public:
  ElectionsOfFive() : Elections(5) {}
};

// That follower sees the process end, but the majority has elected before.
TEST_F(ElectionsOfFive, OnlyTheWinnerAndItsVotersAreWitnesses) {
  sim::Host& loyal = world.follower();
  std::vector<sim::Host*> others = world.servers;
  std::erase_if(others, [&](sim::Host* host) { return host == old || host == &loyal; });
  world.network.partition({old, &loyal}, others);
  wait(260ms);
  ASSERT_NE(&world.leader(), old);
  old->crash();
  wait(1s);
  EXPECT_EQ(cause(), "unreachable") << text;
}

TEST_F(ElectionsOfFive, ASlowFollowerThatSeesTheEndAfterAShutdownIsNoWitness) {
  sim::Host& slow = *world.servers.at(old_id == 5 ? 3 : 4);
  for (sim::Host* other : world.servers) {
    if (other != old && other != &slow)
      world.network.link(slow, *other, {.latency = {.min = 30ms, .max = 30ms}});
  }
  old->signal(SIGTERM);
  wait(1s);
  world.leader().crash();
  wait(2s);
  ask();
  EXPECT_EQ(accounts.at(1).finding.cause, Cause::unknown) << text;
}

TEST_F(ElectionsOfFive, AnOldFirewallIsNoCauseOfAnOutageOrItsEnd) {
  sim::Host& blocked = world.follower();
  world.network.reject(blocked, *old);
  world.network.reject(*old, blocked);
  world.network.reset(*old, blocked);
  wait(1min);
  old->crash_machine();
  std::vector<sim::Host*> others = world.servers;
  std::erase_if(others, [&](sim::Host* host) { return host == old || host == &blocked; });
  for (const std::size_t at : {0U, 1U}) others.at(at)->crash_machine();
  wait(2s);
  EXPECT_EQ(cause(), "unreachable") << text;
  others.front()->restart();
  wait(10s);
  EXPECT_EQ(cause(), "unreachable") << text;
  EXPECT_NE(accounts.back().after.server, raft::kNobody);
}

// ---- Memory and clocks ----

TEST_F(Elections, ALongOutageKeepsItsCause) {
  sim::Host& second = world.follower();
  second.crash();
  old->crash();
  wait(10min);
  EXPECT_EQ(cause(), "ended");
  EXPECT_TRUE(says("-> no leader yet"));
  second.restart();
  wait(5s);
  EXPECT_EQ(cause(), "ended");
  EXPECT_EQ(accounts.size(), 2U);
  EXPECT_TRUE(says(" rounds of pre-votes"));
  EXPECT_TRUE(says(" started at "));
}

TEST_F(Elections, AnOutageBeginsWhenTheLastFollowerLosesTheLeader) {
  isolate(world.follower());
  wait(5min);
  const std::string minute = print_wall_time(world.clients.wall_time()).substr(0, 17);
  old->pause();
  wait(1s);
  EXPECT_EQ(cause(), "silent");
  EXPECT_EQ(told.date_of(accounts.back().at).substr(0, 17), minute);
}

TEST_F(Elections, TheOldLeaderIsAWitnessIfAllOthersHaveForgotten) {
  isolate(*old);
  wait(200ms);
  world.network.heal();
  wait(10s);
  for (sim::Host* server : world.servers) {
    if (server != old) server->crash();
  }
  wait(1s);
  ask();
  EXPECT_EQ(accounts.at(1).finding.cause, Cause::lost_majority) << text;
  EXPECT_FALSE(says("has restarted"));
}

TEST_F(Elections, AClusterThatHasRestartedSaysThatItHasForgotten) {
  for (sim::Host* server : world.servers) server->crash();
  for (sim::Host* server : world.servers) server->restart();
  wait(2s);
  EXPECT_EQ(cause(), "unknown");
  EXPECT_TRUE(says("an unknown server (term 1) -> server "));
}

TEST_F(Elections, AFailedAttemptIsNoLeaderChange) {
  isolate(world.follower());
  wait(3s);
  ask();
  EXPECT_TRUE(says(" has known no leader since "));
  world.network.heal();
  wait(10s);
  EXPECT_EQ(cause(), "first");
  EXPECT_TRUE(says("missed its leader, and found it again: 1 time"));
}

TEST_F(Elections, NameWhatHasDelayedTheFirstCommit) {
  old->crash();
  ASSERT_TRUE(world.world.run_until([&] { return &world.leader() != old; }, 1s));
  world.leader().disk().hold();
  wait(100ms);
  world.leader().disk().release();
  wait(1s);
  EXPECT_GE(ask().first_commit.value(), 100);
  EXPECT_TRUE(says(" has waited for its disk for 10"));
}

TEST_F(Elections, DatesAreThoseOfWhoeverAsks) {
  for (sim::Host* server : world.servers) server->set_wall_time(server->number() * 3min);
  wait(1min);
  const std::string minute = print_wall_time(world.clients.wall_time()).substr(0, 17);
  old->crash();
  wait(10min);
  const Account& account = ask();
  EXPECT_EQ(told.date_of(account.at).substr(0, 17), minute);
  EXPECT_TRUE(says("0.0 s ahead of this machine's"));
}

TEST_F(Elections, OneAddressIsEnough) {
  world.run([&]() -> Task<> {
    const std::vector<net::HostPort> one(1, world.addresses.front());
    told = co_await ask_for_reports(one, 2s, nullptr);
  });
  EXPECT_EQ(told.incarnations.size(), 3U);
}

TEST_F(Elections, TheReplayHasEachVoteBetweenItsRequestAndItsCount) {
  old->crash();
  wait(1s);
  for (sim::Host* server : world.servers) {
    if (server != &world.leader()) server->set_clock_rate(1'000'200);
  }
  wait(10min);
  ask();
  const std::string page = page_of(std::span(accounts).last(1), told, "<title>");
  std::size_t at = page.find("id=\"recording\"");
  for (const char* part :
       {"\"remembered\":true", "\"state\":\"down\"", "votes for itself",
        "\"kind\":\"request_vote\"", "votes for server", "\"kind\":\"request_vote_reply\"",
        "has a majority", "\"is\":\"gap\"", "as the leader of term 2", "\"is\":\"end\""}) {
    at = page.find(part, at);
    ASSERT_NE(at, page.npos) << part;
  }
}

}  // namespace
}  // namespace coracle::app
