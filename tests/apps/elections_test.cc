// `elections` and `measure`, with the servers of `coracle serve`, on virtual time.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <nlohmann/json.hpp>
#include <string>

#include <coracle/raft/service/elections/account_page.h>
#include <coracle/raft/service/elections/account_text.h>
#include <coracle/raft/service/elections/measurement_report.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>
#include "tests/apps/map_world.h"

namespace coracle::app {
namespace {

using namespace std::chrono_literals;

raft::ServerId id_of(const sim::Host& server) { return std::stoull(server.name().substr(1)); }

class Elections : public testing::Test {
 public:
  explicit Elections(std::size_t count = 3, const MapWorld::Setup& setup = {})
      : world(1, count, setup) {
    old = &world.elect();
    old_id = id_of(*old);
    plan.servers = world.addresses;
    plan.duration = 2s;
  }

  // Returns    the latest account, and keeps the text of all.
  const Account& ask() {
    world.run([&]() -> Task<> {
      told = co_await ask_for_testimonies(world.addresses, 2s, nullptr);
      accounts = accounts_of(told);
      text.clear();
      for (const Account& account : accounts) text += describe(account, told);
      for (const std::string& line : caveats_of(told)) text += line + "\n";
      for (const std::string& line : failed_attempts_of(told)) text += line + "\n";
    });
    return accounts.at(accounts.size() - 1);
  }
  std::string cause() { return std::string(to_string(ask().finding.cause)); }
  [[nodiscard]] testing::AssertionResult says(std::string_view part) const {
    return testing::AssertionResult(text.find(part) != text.npos) << text;
  }

  void wait(Duration span) { world.world.run_for(span); }
  void isolate(sim::Host& host) {
    for (sim::Host* other : world.servers) {
      if (other != &host) world.network.partition({&host}, {other});
    }
  }
  template <class Result = void, class... Args>
  Task<Result> call(raft::ServerId server, std::string method, Args... args) {
    net::RpcClient client = co_await net::RpcClient::connect(world.addresses.at(server - 1));
    co_return co_await client.call<Result>(method, args...);
  }
  Task<> write_for(Duration span) {
    MapClient client(world.addresses);
    const auto write = [&]() -> Task<> {
      for (;; co_await sleep_for(10ms)) co_await client.put("x", "1");
    };
    co_await try_for(span, write());
  }

  // Measures, while `meanwhile` runs.
  //   Returns    what it has thrown.
  std::string measure_while(const std::function<Task<>()>& meanwhile) {
    std::string failure;
    world.run([&]() -> Task<> {
      try {
        const auto once_it_probes = [&]() -> Task<> {
          while (measured.probes.empty()) co_await sleep_for(1ms);
          co_await meanwhile();
        };
        co_await when_any(measure(plan, measured), once_it_probes());
      } catch (const Error& error) {
        failure = error.what();
      }
      if (measured.probes.empty()) co_return;
      const MeasurementReport report(plan, measured);
      pauses = report.pauses();
      text = report.text();
      json = nlohmann::json::parse(report.json());
      page = report.page();
    });
    return failure;
  }
  std::string measure_calmly() {
    return measure_while([]() -> Task<> { co_await sleep_for(10min); });
  }

  MapWorld world;
  sim::Host* old = nullptr;
  raft::ServerId old_id = 0;
  Testimonies told;
  std::vector<Account> accounts;
  std::string text;
  MeasurePlan plan;
  Measurement measured;
  std::vector<MeasurementReport::Pause> pauses;
  nlohmann::json json;
  std::string page;
};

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
  EXPECT_TRUE(says("a hung leader and a cut link look the same"));
  EXPECT_NEAR(accounts.back().gap.value().noticed, 150, 1);
  old->resume();
  wait(1s);
  EXPECT_EQ(cause(), "paused");
  EXPECT_TRUE(says("did not run for at least 6"));
  EXPECT_FALSE(says(" refused ")) << "that was after the election";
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
}

TEST_F(Elections, NameASlowDiskAndItsWrite) {
  old->disk().hold();
  world.run([&] { return write_for(3s); });
  EXPECT_EQ(cause(), "slow_disk");
  EXPECT_TRUE(says(" has waited for its disk for "));
}

class ElectionsWithOptions : public Elections {
 public:
  ElectionsWithOptions()
      : Elections(3, [](raft::ServerSetup& setup) {
          setup.options.apply_timeout = 1s;
          setup.options.priority = static_cast<std::uint32_t>(setup.id);
          setup.breakable = setup.id == 3;
        }) {
    wait(20s);
  }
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
  EXPECT_EQ(cause(), "silent") << text;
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
  EXPECT_EQ(cause(), "silent") << text;
  others.front()->restart();
  wait(10s);
  EXPECT_EQ(cause(), "silent") << text;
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
    told = co_await ask_for_testimonies(one, 2s, nullptr);
  });
  EXPECT_EQ(told.lives.size(), 3U);
}

TEST_F(Elections, ServersBefore05TellWhatTheyCan) {
  old->signal(SIGTERM);
  wait(3s);
  old->restart();
  wait(1s);
  world.leader().crash();
  wait(1s);
  ask();
  for (Testimony& life : std::exchange(told.lives, {})) {
    life.told.date.reset();
    for (ObservedEvent& e : life.told.events)
      e = {e.number, e.at, e.kind, e.about, e.text, e.role, e.term};
    told.take(life.told, 0);
  }
  accounts = accounts_of(told);
  ASSERT_EQ(accounts.size(), 3U);
  EXPECT_EQ(accounts[0].after.server, old_id) << "only the sentence of a follower names it";
  EXPECT_EQ(accounts[2].finding.cause, Cause::ended);
  EXPECT_NE(caveats_of(told).back().find("before 0.5"), std::string::npos);
}

TEST_F(Elections, TheReplayHasEachVoteBetweenItsRequestAndItsCount) {
  old->crash();
  wait(1s);
  for (sim::Host* server : world.servers) {
    if (server != &world.leader()) server->set_clock_rate(1'000'200);
  }
  wait(10min);
  ask();
  page = page_of(std::span(accounts).last(1), told, "<title>");
  std::size_t at = page.find("id=\"recording\"");
  for (const char* part :
       {"\"remembered\":true", "\"state\":\"down\"", "votes for itself",
        "\"kind\":\"request_vote\"", "votes for server", "\"kind\":\"request_vote_reply\"",
        "has a majority", "\"is\":\"gap\"", "as the leader of term 2", "\"is\":\"end\""}) {
    at = page.find(part, at);
    ASSERT_NE(at, page.npos) << part;
  }
}

// ---- Measuring ----

TEST_F(Elections, MeasureIsPacedAndChangesNothing) {
  const net::sim::Link slow{.latency = {.min = 20ms, .max = 20ms}};
  const raft::ServerId far = id_of(world.follower());
  world.network.link(*old, world.follower(), slow);
  plan.servers = {world.addresses.at(old_id - 1)};
  EXPECT_EQ(measure_calmly(), "");
  EXPECT_NEAR(static_cast<double>(measured.commits.count()), 225, 2);
  EXPECT_NEAR(static_cast<double>(measured.reads.count()), 225, 2);
  EXPECT_NEAR(measured.round_trips.at({old_id, far}).quantile(0.5), 40, 1);
  EXPECT_NEAR(static_cast<double>(measured.syncs.at(old_id).count()), 225, 20);
  EXPECT_TRUE(says("Writes did not pause."));
  EXPECT_TRUE(says("apply() and database are not included"));
  EXPECT_EQ(json["setting_fits"], false);
  EXPECT_EQ(json["recommended_setting"]["flags"], "--election-timeout 500ms-1s --heartbeat 100ms");
  EXPECT_NE(page.find("\"name\":\"linearizable read\""), page.npos);
  EXPECT_EQ(&world.leader(), old);
  EXPECT_GE(ask().stretches.front().life->told.status.commit_index, 200U);
}

TEST_F(Elections, MeasureReportsEachPauseWithItsElection) {
  plan.duration = 12s;
  const std::string failure = measure_while([&]() -> Task<> {
    co_await sleep_for(1s);
    world.leader().pause();
    co_await sleep_for(2s);
    old->resume();
    co_await sleep_for(2s);
    sim::Host& second = world.leader();
    second.crash();
    co_await sleep_for(2s);
    second.restart();
    co_await sleep_for(2s);
    for (sim::Host* server : world.servers) server->disk().hold();
    co_await sleep_for(100ms);
    for (sim::Host* server : world.servers) server->disk().release();
    co_await sleep_for(10min);
  });
  EXPECT_EQ(failure, "");
  ASSERT_EQ(pauses.size(), 3U) << text;
  EXPECT_EQ(json["pauses"][0]["elections"][0]["cause"], "paused");
  EXPECT_NEAR(in_milliseconds(pauses[0].probe.took()), 155, 15);
  EXPECT_EQ(json["pauses"][1]["elections"][0]["cause"], "ended");
  EXPECT_LT(pauses[1].probe.took(), 10ms);
  EXPECT_EQ(json["setting_fits"], true) << "the heartbeats to a paused server count once";
  EXPECT_FALSE(json.dump().find("waited for its disk") != std::string::npos) << json;
  EXPECT_TRUE(says("no election: sync on 1 took "));
  EXPECT_TRUE(says("Leaders that did not run have caused 1 of the pauses."));
  EXPECT_TRUE(says("--quick-failover does not fit"));
  EXPECT_NEAR(in_milliseconds(pauses[2].probe.took()), 95, 10);
}

TEST_F(Elections, MeasureIncludesNoHandshakeInAFailover) {
  std::swap(plan.servers.front(), plan.servers.at(old_id - 1));
  for (sim::Host* server : world.servers)
    world.network.link(world.clients, *server, {.latency = {.min = 10ms, .max = 10ms}});
  measure_while([&]() -> Task<> {
    co_await sleep_for(1s);
    old->crash();
    co_await sleep_for(10min);
  });
  ASSERT_EQ(pauses.size(), 1U) << text;
  EXPECT_LT(pauses[0].probe.took(), 55ms) << "two round trips, not four";
}

TEST_F(Elections, MeasureWaitsForAClusterThatIsStarting) {
  for (sim::Host* server : world.servers) server->crash();
  world.start([&] { return measure(plan, measured); });
  for (sim::Host* server : world.servers) {
    wait(500ms);
    server->restart();
  }
  world.run_to_the_end();
  EXPECT_GT(measured.commits.count(), 200U);
  EXPECT_EQ(caveats_of(measured.testimonies), std::vector<std::string>());
}

TEST_F(Elections, MeasureGivesNoAdviceFromAFewProbes) {
  plan.duration = 0s;
  plan.interval = 100ms;
  EXPECT_EQ(measure_calmly(), "");
  EXPECT_TRUE(json["setting_fits"].is_null()) << text;
}

TEST_F(Elections, MeasureAdvisesAgainstQuickFailoverAfterAStallOfAllServers) {
  measure_while([&]() -> Task<> {
    co_await sleep_for(500ms);
    for (sim::Host* server : world.servers) server->pause();
    co_await sleep_for(100ms);
    for (sim::Host* server : world.servers) server->resume();
    co_await sleep_for(10min);
  });
  EXPECT_TRUE(says("--quick-failover does not fit"));
}

TEST_F(Elections, MeasureReportsAPauseThatHasNotEnded) {
  measure_while([&]() -> Task<> {
    co_await sleep_for(1s);
    world.follower().crash();
    old->crash();
    co_await sleep_for(10min);
  });
  ASSERT_EQ(pauses.size(), 1U) << text;
  EXPECT_TRUE(says("  over 12"));
  EXPECT_TRUE(says("-> no leader yet  cause=ended"));
}

TEST_F(Elections, MeasureCausesLeaderChangesAndTransfersBack) {
  plan.transfers = 3;
  plan.silences = 4;
  EXPECT_EQ(measure_calmly(), "");
  ASSERT_EQ(pauses.size(), 7U) << text;
  for (std::size_t i = 0; i < 7; ++i)
    EXPECT_EQ(json["pauses"][i]["elections"][0]["cause"], i < 3 ? "operator" : "lost_majority");
  for (const auto& pause : pauses) EXPECT_LT(pause.probe.took(), 200ms) << text;
  EXPECT_LT(measured.commits.quantile(1), 20) << "the row `commit` is without these";
  EXPECT_EQ(&world.leader(), old);
  EXPECT_TRUE(says("but no voter has a higher one."));
}

TEST_F(Elections, MeasureCausesNothingWhileAVoterIsIll) {
  plan.transfers = 1;
  sim::Host& ill = world.follower();
  plan.servers = {world.addresses.at(old_id - 1)};
  ill.disk().hold();
  EXPECT_NE(measure_calmly().find(" is behind"), std::string::npos);
  ill.disk().release();
  ill.pause();
  EXPECT_NE(measure_calmly().find(" does not answer"), std::string::npos);
  EXPECT_EQ(&world.leader(), old);
}

TEST_F(Elections, MeasureDoesNotTransferBackToAServerThatHasFallenIll) {
  plan.transfers = 2;
  const std::string failure = measure_while([&]() -> Task<> {
    while (&world.leader() == old) co_await sleep_for(1ms);
    co_await call(old_id, "stall", false, true);
    co_await write_for(10min);
  });
  EXPECT_NE(failure.find(" is behind"), std::string::npos);
  EXPECT_NE(&world.leader(), old);
  EXPECT_TRUE(says("Leadership was not transferred back"));
}

TEST_F(Elections, MeasureTakesFullDisksForAPause) {
  plan.duration = 20s;
  plan.interval = 100ms;
  const std::string failure = measure_while([&]() -> Task<> {
    co_await sleep_for(1s);
    for (sim::Host* server : world.servers) server->disk().set_capacity(1);
    MapClient client(world.addresses);
    const std::string large(900'000, 'x');
    try {
      for (int i = 0; i < 100; ++i) co_await client.put("x", large);
    } catch (const net::RpcError& refusal) {
      EXPECT_EQ(refusal.fault().code, raft::kDiskFull);
    }
    co_await sleep_for(5s);
    for (sim::Host* server : world.servers) server->disk().set_capacity(std::nullopt);
    co_await sleep_for(10min);
  });
  EXPECT_EQ(failure, "");
  EXPECT_GT(measured.longest_wait, 4s) << text;
}

TEST_F(Elections, ALongMeasurementKeepsOnlyTheProbesThatItNeeds) {
  plan.duration = 2min;
  measure_while([&]() -> Task<> {
    co_await sleep_for(5s);
    old->signal(SIGTERM);
    co_await sleep_for(10min);
  });
  EXPECT_GT(measured.commits.count(), 11'000U);
  EXPECT_LT(measured.probes.size(), 2100U);
  ASSERT_EQ(pauses.size(), 1U);
  EXPECT_EQ(json["pauses"][0]["elections"][0]["cause"], "shutdown");
}

TEST_F(ElectionsWithOptions, MeasureSilencesOnlyIfAllVotersAreBreakable) {
  plan.silences = 1;
  EXPECT_NE(measure_calmly().find("--breakable"), std::string::npos);
  EXPECT_TRUE(measured.probes.empty());
}

TEST_F(ElectionsWithOptions, MeasureSaysWhichPriorityItOverrides) {
  world.run(
      [&]() -> Task<> { co_await call<raft::ServerId>(3, "coracle.transfer_leadership", 2); });
  plan.transfers = 1;
  EXPECT_EQ(measure_calmly(), "");
  EXPECT_TRUE(says("Server 2 leads again."));
  EXPECT_TRUE(says("also the higher one of server 3."));
}

// From before the silence begins until after the election.
TEST_F(Elections, MeasureUndoesItsSilenceWhenItIsCanceled) {
  plan.duration = 0s;
  plan.silences = 1;
  Event is_silencing;
  plan.on_progress = [&](const std::string& line) {
    if (line.find("silencing") != line.npos) is_silencing.set();
  };
  for (const Duration after : {1ms, 30ms, 100ms, 200ms}) {
    measured = {};
    is_silencing.reset();
    measure_while([&]() -> Task<> {
      co_await is_silencing.wait();
      co_await sleep_for(after);
    });
    wait(1s);
    ask();
    for (const Testimony& life : told.lives) EXPECT_EQ(life.told.status.leader, old_id) << text;
  }
}

TEST_F(Elections, SpeakEndsASilenceThatHasNotBegun) {
  world.run([&]() -> Task<> {
    net::RpcClient server = co_await net::RpcClient::connect(world.addresses.at(old_id - 1));
    co_await when_all(server.call<std::int64_t>("silence", Duration(5s)),
                      server.call<void>("speak"));
  });
  wait(1s);
  EXPECT_EQ(&world.leader(), old);
}

TEST_F(Elections, ASilenceEndsByItselfIfMeasureIsKilled) {
  plan.duration = 0s;
  plan.silences = 1;
  world.start([&] { return measure(plan, measured); });
  ASSERT_TRUE(world.world.run_until([&] { return &world.leader() != old; }, 1min));
  world.clients.crash();
  wait(2s);
  ask();
  EXPECT_EQ(told.latest_of(old_id)->told.status.leader, raft::kNobody);
  wait(4s);
  ask();
  EXPECT_EQ(told.latest_of(old_id)->told.status.leader, id_of(world.leader()));
}

TEST(TimeoutAdvice, FollowsTheManual) {
  const auto advice = [](Duration round_trip, Duration sync, Duration slowest = {}) {
    return flags_for(recommended_for({round_trip, sync, slowest}));
  };
  EXPECT_EQ(advice(1ms, 8ms), "--quick-failover");
  EXPECT_EQ(advice(1ms, 1ms, 30ms), "--election-timeout 150ms-300ms --heartbeat 50ms");
  EXPECT_EQ(advice(1ms, 31ms), "--election-timeout 500ms-1s --heartbeat 100ms");
  EXPECT_EQ(advice(61ms, 1ms), "--election-timeout 1s-2s --heartbeat 100ms");
  EXPECT_EQ(advice(300ms, 1ms), "--election-timeout 2s-4s --heartbeat 200ms");
  EXPECT_EQ(advice(1ms, 900ms), "--election-timeout 5s-10s --heartbeat 500ms");
}

TEST(Distribution, HasThreeSignificantDigits) {
  Distribution times;
  for (int i = 1; i <= 100; ++i) times.add(i * 1234us);
  EXPECT_EQ(times.quantile(0.01), 1.23);
  EXPECT_EQ(times.quantile(0.5), 61.7);
  EXPECT_EQ(times.quantile(0.99), 122);
  EXPECT_EQ(times.quantile(1), 123);
}

}  // namespace
}  // namespace coracle::app
