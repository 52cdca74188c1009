// `measure`: its probes, the leader changes that it causes, and its report.
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <nlohmann/json.hpp>
#include <string>

#include <coracle/raft/service/elections/measurement_report.h>
#include <coracle/runtime/combinators.h>
#include "tests/apps/elections_fixture.h"

namespace coracle::app {
namespace {

class Measuring : public Elections {
 public:
  explicit Measuring(const MapWorld::Setup& setup = {}) : Elections(3, setup) {
    plan.servers = world.addresses;
    plan.duration = 2s;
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

  MeasurePlan plan;
  Measurement measured;
  std::vector<MeasurementReport::Pause> pauses;
  nlohmann::json json;
  std::string page;
};

class MeasuringWithOptions : public Measuring {
 public:
  MeasuringWithOptions() : Measuring(give_priorities) { wait(20s); }
};

TEST_F(Measuring, IsPacedAndChangesNothing) {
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
  EXPECT_GE(ask().stretches.front().incarnation->told.status.commit_index, 200U);
}

TEST_F(Measuring, ReportsEachPauseWithItsElection) {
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

TEST_F(Measuring, IncludesNoHandshakeInAFailover) {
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

TEST_F(Measuring, WaitsForAClusterThatIsStarting) {
  for (sim::Host* server : world.servers) server->crash();
  world.start([&] { return measure(plan, measured); });
  for (sim::Host* server : world.servers) {
    wait(500ms);
    server->restart();
  }
  world.run_to_the_end();
  EXPECT_GT(measured.commits.count(), 200U);
  EXPECT_EQ(caveats_of(measured.reports), std::vector<std::string>());
}

TEST_F(Measuring, GivesNoAdviceFromAFewProbes) {
  plan.duration = 0s;
  plan.interval = 100ms;
  EXPECT_EQ(measure_calmly(), "");
  EXPECT_TRUE(json["setting_fits"].is_null()) << text;
}

TEST_F(Measuring, AdvisesAgainstQuickFailoverAfterAStallOfAllServers) {
  measure_while([&]() -> Task<> {
    co_await sleep_for(500ms);
    for (sim::Host* server : world.servers) server->pause();
    co_await sleep_for(100ms);
    for (sim::Host* server : world.servers) server->resume();
    co_await sleep_for(10min);
  });
  EXPECT_TRUE(says("--quick-failover does not fit"));
}

TEST_F(Measuring, ReportsAPauseThatHasNotEnded) {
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

TEST_F(Measuring, CausesLeaderChangesAndTransfersBack) {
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

TEST_F(Measuring, CausesNothingWhileAVoterIsIll) {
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

TEST_F(Measuring, DoesNotTransferBackToAServerThatHasFallenIll) {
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

TEST_F(Measuring, TakesFullDisksForAPause) {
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

TEST_F(Measuring, ALongMeasurementKeepsOnlyTheProbesThatItNeeds) {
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

TEST_F(MeasuringWithOptions, SilencesOnlyIfAllVotersAreBreakable) {
  plan.silences = 1;
  EXPECT_NE(measure_calmly().find("--breakable"), std::string::npos);
  EXPECT_TRUE(measured.probes.empty());
}

TEST_F(MeasuringWithOptions, SaysWhichPriorityItOverrides) {
  world.run(
      [&]() -> Task<> { co_await call<raft::ServerId>(3, "coracle.transfer_leadership", 2); });
  plan.transfers = 1;
  EXPECT_EQ(measure_calmly(), "");
  EXPECT_TRUE(says("Server 2 leads again."));
  EXPECT_TRUE(says("also the higher one of server 3."));
}

// From before the silence begins until after the election.
TEST_F(Measuring, UndoesItsSilenceWhenItIsCanceled) {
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
    for (const ServerReport& incarnation : told.incarnations)
      EXPECT_EQ(incarnation.told.status.leader, old_id) << text;
  }
}

TEST_F(Measuring, SpeakEndsASilenceThatHasNotBegun) {
  world.run([&]() -> Task<> {
    net::RpcClient server = co_await net::RpcClient::connect(world.addresses.at(old_id - 1));
    co_await when_all(server.call<std::int64_t>("silence", Duration(5s)),
                      server.call<void>("speak"));
  });
  wait(1s);
  EXPECT_EQ(&world.leader(), old);
}

TEST_F(Measuring, ASilenceEndsByItselfIfMeasureIsKilled) {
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
