// Migrations on simulated servers, and in the tools that check a service.
#include <gtest/gtest.h>

#include <coracle/raft/service/ask/server_status.h>
#include <coracle/raft/service/sim/baseline.h>
#include <coracle/raft/service/sim/simulated_program.h>
#include <coracle/raft/service/sim/simulated_service.h>
#include <coracle/raft/sim/rehearsal.h>

#include "tests/raft/service/prices.h"
#include "tests/raft/service/typed_world.h"
#include "tests/raft/service/verdicts.h"

namespace coracle::raft::prices {
namespace {

using namespace std::chrono_literals;
using testing::IsNotSubstring;
using testing::IsSubstring;

constexpr int kRecords = 400;

class Migration : public testing::Test {
 protected:
  Migration() { flaw = Flaw::none; }

  void begin_with(const Service<Released>& binary) {
    cluster_.start_all(binary);
    ASSERT_EQ(cluster_.call(binary, Fill{kRecords}).sum, kRecords);
    cluster_.world.run_for(1s);
  }
  MigrationStatus progress(ServerId id) {
    return cluster_.status(id).migration.value_or(MigrationStatus{.finished = 0});
  }
  void await_calls(std::uint64_t calls) {
    for (int attempt = 0; progress(cluster_.leader()).calls < calls; ++attempt)
      ASSERT_LT(attempt, 10'000);
  }
  Seen settled() {
    cluster_.world.run_for(10s);
    EXPECT_TRUE(cluster_.replicas_agree()) << cluster_.error;
    return cluster_.call(v2_, Look());
  }
  void take_snapshot(ServerId id) {
    cluster_.ask<net::Packed>(id, "take_backup");
    ASSERT_EQ(cluster_.error, "");
  }
  std::string status_of(ServerId id) { return service_detail::describe_log(cluster_.status(id)); }

  const Service<Released> v1_ = released();
  const Service<Released> v2_without_ = released(2);
  const Service<Current> v2_ = current(2, {2});
  const Service<Current> v3_ = current(3, {2, 3});
  const Service<Current> v4_ = current(4, {2, 3});
  std::list<Service<ReleasedDatabase>> old_databases_;
  std::list<Service<CurrentDatabase>> databases_;
  TypedWorld cluster_;
};

TEST_F(Migration, WaitsUntilTheUpgradeIsFinalized) {
  begin_with(v1_);
  EXPECT_PRED_FORMAT2(IsNotSubstring, "migrated", status_of(1));
  cluster_.start(1, v2_);
  cluster_.start(2, v2_);
  cluster_.world.run_for(5s);
  EXPECT_PRED_FORMAT2(IsSubstring, "\nmigrated=1 migration=2 state=waits_for_upgrade calls=0\n",
                      status_of(1));
  EXPECT_EQ(cluster_.call(v2_, Look()).sum, kRecords);
  cluster_.start(3, v2_);
  const Seen seen = settled();
  EXPECT_EQ(seen.sum, 10 * kRecords);
  EXPECT_TRUE(seen.has_2);
  EXPECT_FALSE(seen.has_3);
  EXPECT_PRED_FORMAT2(IsSubstring, "\nmigrated=2\n", status_of(3));
  EXPECT_PRED_FORMAT2(IsSubstring, "coracle_service_migrated_version 2",
                      cluster_.page(3, "/metrics"));
  EXPECT_PRED_FORMAT2(IsSubstring, R"("state": "finished")", cluster_.page(3, "/status"));
}

TEST_F(Migration, LetsCommandsRunBetweenItsParts) {
  begin_with(v1_);
  cluster_.start_all(v2_);
  std::set<int> migrated;  // as commands have seen it
  const Put nothing{.key = -1, .price = 0};
  EXPECT_EQ(cluster_.run([&]() -> Task<> {
    ServiceClient client(v2_, cluster_.servers);
    for (Seen seen; !seen.has_2;) {
      seen = co_await client.call(nothing);
      migrated.insert((seen.sum - kRecords) / 9);
    }
    EXPECT_EQ(*migrated.rbegin(), kRecords);
  }),
            "");
  EXPECT_GE(migrated.size(), kRecords / 8 / 4);
}

TEST_F(Migration, SurvivesSnapshotsRestartsAndLeaderChanges) {
  begin_with(v1_);
  cluster_.start_all(v2_);
  await_calls(20);
  const ServerId first = cluster_.leader();
  cluster_.host(first).crash();
  for (const std::uint64_t calls : {80U, 160U}) {  // a server keeps the log of its last two
    await_calls(calls);
    for (const ServerId id : {first % 3 + 1, (first + 1) % 3 + 1}) take_snapshot(id);
  }
  cluster_.start_all(v2_);
  EXPECT_FALSE(cluster_.call(v2_, Look()).has_2);
  EXPECT_EQ(settled().sum, 10 * kRecords);
  EXPECT_PRED_FORMAT2(IsSubstring, "installed_snapshot", cluster_.logged);
}

TEST_F(Migration, BeginsAfterTheLastPartOfThePreviousOne) {
  begin_with(v1_);
  cluster_.start_all(v3_);
  const Seen seen = settled();
  EXPECT_EQ(seen.sum, 11 * kRecords);
  EXPECT_TRUE(seen.has_3);
}

TEST_F(Migration, CountsAsFinishedUpToTheFirstVersionOfACluster) {
  cluster_.start_all(v2_);
  EXPECT_TRUE(cluster_.call(v2_, Look()).has_2);
  EXPECT_EQ(cluster_.status(cluster_.leader()).last_index, 1U);  // so nothing has come before
  EXPECT_TRUE(cluster_.call(v2_, Fill{kRecords}).has_2);
  EXPECT_EQ(settled().sum, kRecords);
  cluster_.start_all(v3_);
  EXPECT_EQ(settled().sum, 2 * kRecords);
}

TEST_F(Migration, RunsIfTheClusterBeganWithAPinnedOrMixedVersion) {
  cluster_.start(1, v1_);
  cluster_.start(2, v3_);
  cluster_.start(3, v3_);
  EXPECT_EQ(cluster_.call(v1_, Fill{kRecords}).sum, kRecords);
  cluster_.world.run_for(1s);
  EXPECT_TRUE(cluster_.host(1).running());
  cluster_.start(1, v3_);
  EXPECT_EQ(settled().sum, 11 * kRecords);
}

TEST_F(Migration, ForAnOldVersionWaitsUntilNoServerCanLackIt) {
  begin_with(v2_without_);
  cluster_.start(1, v3_);
  cluster_.start(2, v3_);
  for (int restarts = 0; cluster_.leader() == 3 && restarts < 5; ++restarts)
    cluster_.start(3, v2_without_);
  ASSERT_NE(cluster_.leader(), 3U);
  cluster_.world.run_for(5s);
  EXPECT_TRUE(cluster_.host(3).running());
  EXPECT_PRED_FORMAT2(IsSubstring, "migration=2 state=waits_for_upgrade", status_of(1));
  cluster_.start(3, v3_);
  EXPECT_EQ(settled().sum, 11 * kRecords);
}

TEST_F(Migration, ForAnOldVersionGivesTheSameStateAfterAReplayAndAfterASnapshot) {
  begin_with(v1_);
  cluster_.start_all(v2_without_);
  cluster_.world.run_for(3s);
  ASSERT_EQ(cluster_.call(v1_, Put{.key = 0, .price = 2}).sum, kRecords + 1);
  take_snapshot(2);
  ASSERT_EQ(cluster_.status(2).release.behaviour, 2U);
  cluster_.start_all(v2_);
  EXPECT_EQ(settled().sum, 10 * (kRecords + 1));
}

TEST_F(Migration, CannotBeAddedToAVersionThatCountsAsMigrated) {
  const Service<Current> only_3 = current(3, {3});
  begin_with(v1_);
  cluster_.start_all(only_3);
  EXPECT_EQ(settled().sum, 2 * kRecords);
  EXPECT_TRUE(says(cluster_.refusal_of(3, v4_), "version 2 was released without a migration"));
}

TEST_F(Migration, CannotBeDropped) {
  const Service<Current> only_3 = current(3, {3});
  begin_with(v1_);
  cluster_.start_all(v2_);
  settled();
  EXPECT_TRUE(says(cluster_.refusal_of(3, only_3), "version 2 was released with a migration"));
  EXPECT_TRUE(says(cluster_.refusal_of(3, v2_without_), "version 2 was released with a migration"));
}

TEST_F(Migration, StopsAServerThatLacksItIfNoLayoutIsRecorded) {
  cluster_.options.keep_release = 4;
  begin_with(v1_);
  cluster_.start_all(v2_);
  settled();
  EXPECT_TRUE(says(cluster_.refusal_of(3, v2_without_), "lacks the migration to version 2"));
}

TEST_F(Migration, MustBeNamedForEachVersion) {
  Service<Current> service = current(1, {});
  service.version(20'270'105);
  service.migration(3, plus_one);
  EXPECT_TRUE(says(cluster_.refusal_of(1, service), "how data gets to version 2"));
  service.no_migration(2);
  EXPECT_TRUE(says(cluster_.refusal_of(1, service), "how data gets to version 4"));
  service.no_migration(4, 20'270'105);
  EXPECT_EQ(cluster_.refusal_of(1, service), "");
}

class RetiredMigration : public Migration {
 protected:
  RetiredMigration() {
    retired_.version(3);
    retired_.retire_migrations(2);
    retired_.migration(3, plus_one);
  }
  ~RetiredMigration() override {
    for (ServerId id = 1; id <= 3; ++id) cluster_.host(id).end_all();
  }

  Service<Current> retired_ = current(1, {});
};

TEST_F(RetiredMigration, IsNotNeededOnceSnapshotsIncludeIt) {
  begin_with(v1_);
  cluster_.start_all(v2_);
  settled();
  EXPECT_TRUE(says(cluster_.refusal_of(3, retired_), "has retired")) << "its log has the parts";
  cluster_.start(3, v2_);
  settled();
  for (ServerId id = 1; id <= 3; ++id) take_snapshot(id);
  cluster_.start_all(retired_);
  EXPECT_EQ(settled().sum, 11 * kRecords);
}

TEST_F(RetiredMigration, TooEarlyIsRefusedBeforeAnyVoteAndLeavesTheWayBack) {
  begin_with(v1_);
  for (ServerId id = 1; id <= 3; ++id) take_snapshot(id);
  cluster_.start_all(v2_);
  settled();
  cluster_.logged.clear();
  cluster_.start_all(retired_);
  cluster_.world.run_for(2s);
  for (ServerId id = 1; id <= 3; ++id)
    EXPECT_TRUE(says(describe_exception(cluster_.host(id).failure()), "has retired"));
  EXPECT_PRED_FORMAT2(IsSubstring, "event=dismissed", cluster_.logged);
  EXPECT_PRED_FORMAT2(IsNotSubstring, "restored_snapshot", cluster_.logged);
  cluster_.start_all(v2_);
  EXPECT_EQ(settled().sum, 10 * kRecords);
}

TEST_F(RetiredMigration, IsOneThatThereWas) {
  const Service<Current> only_3 = current(3, {3});
  cluster_.start_all(only_3);
  settled();
  EXPECT_TRUE(says(cluster_.refusal_of(3, retired_), "the last version that had one"));
}

TEST_F(RetiredMigration, IsNotNeededByANewCluster) {
  cluster_.options.keep_behaviour = 2;
  cluster_.start_all(retired_);
  EXPECT_TRUE(cluster_.call(v2_, Fill{kRecords}).has_2) << cluster_.error;
}

TEST_F(RetiredMigration, KeepsTheBinaryFromDataThatNeedsIt) {
  constexpr const char* kRefusal = "has not finished the migration to version 2";
  begin_with(v1_);
  EXPECT_TRUE(says(cluster_.refusal_of(3, retired_), kRefusal));
  cluster_.start_all(v2_without_);
  settled();
  EXPECT_TRUE(says(cluster_.refusal_of(3, retired_), kRefusal)) << "at its first command";
  cluster_.call(v1_, Fill{kRecords});
  take_snapshot(2);
  EXPECT_TRUE(says(cluster_.refusal_of(2, retired_), kRefusal)) << "in its snapshot";
}

class FailedMigration : public Migration {
 protected:
  void fail_with(const Program& binary) {
    begin_with(v1_);
    cluster_.call(v1_, Put{.key = 100, .price = kPoison});
    cluster_.start_all(binary);
    const Seen seen = settled();
    EXPECT_EQ(seen.sum, 100 * 10 + kPoison + kRecords - 101);
    EXPECT_FALSE(seen.has_2);
  }
};

TEST_F(FailedMigration, StaysUnfinishedUntilACommandRepairsTheData) {
  fail_with(v2_);
  EXPECT_PRED_FORMAT2(IsSubstring, "migration=2 state=failed calls=100 error=\"negative_price\"",
                      status_of(2));
  EXPECT_PRED_FORMAT2(IsSubstring, "service_migration_failed 1", cluster_.page(2, "/metrics"));
  EXPECT_PRED_FORMAT2(IsSubstring, "command_threw command=coracle.migration.2", cluster_.logged);
  const LogIndex before = cluster_.status(1).last_index;
  cluster_.world.run_for(50s);
  EXPECT_LE(cluster_.status(1).last_index - before, 12U);

  cluster_.call(v2_, Put{.key = 100, .price = 1});
  EXPECT_EQ(settled().sum, 10 * kRecords);
  EXPECT_PRED_FORMAT2(IsSubstring, "service_migration_failed 0", cluster_.page(2, "/metrics"));
}

TEST_F(FailedMigration, HoldsUpTheNextOneUntilANewVersionCuresIt) {
  fail_with(v3_);
  take_snapshot(2);
  cluster_.start_all(v4_);
  EXPECT_EQ(settled().sum, 11 * (kRecords - 1) + 10 * kPoison + 1);
}

TEST_F(Migration, KeepsItsProgressInADatabase) {
  for (ServerId id = 1; id <= 3; ++id) {
    const auto disk = std::make_shared<Disk>();
    old_databases_.push_back(in_database<ReleasedDatabase>(1, disk));
    databases_.push_back(in_database<CurrentDatabase>(2, disk));
  }
  const auto start = [&](const auto& binaries, ServerId id) {
    cluster_.start(id, *std::next(binaries.begin(), static_cast<int>(id) - 1));
  };
  for (ServerId id = 1; id <= 3; ++id) start(old_databases_, id);
  cluster_.call(v1_, Fill{kRecords});
  start(databases_, 1);
  cluster_.call(v1_, Fill{kRecords});
  cluster_.world.run_for(1s);
  start(old_databases_, 1);  // a downgrade
  EXPECT_EQ(settled().sum, kRecords);

  for (ServerId id = 1; id <= 3; ++id) start(databases_, id);
  await_calls(100);
  for (ServerId id = 1; id <= 3; ++id) start(databases_, id);
  EXPECT_FALSE(cluster_.call(v2_, Look()).has_2);
  EXPECT_EQ(settled().sum, 10 * kRecords);
  for (ServerId id = 1; id <= 3; ++id) start(databases_, id);
  EXPECT_TRUE(cluster_.call(v2_, Look()).has_2);
  EXPECT_EQ(settled().sum, 10 * kRecords);
}

// ---- In the tools ----

std::string baseline_of(const Program& service, std::string_view script) {
  service_detail::SimulatedService load(service.definition());
  EXPECT_EQ(play_here(1, script, load), "");
  return make_baseline(service.definition(), {load.log()});
}

TEST_F(RetiredMigration, LeavesOutTheRunsOfABaselineThatNeedIt) {
  constexpr std::string_view kScript = "cluster 3\nclients 2\nrun 1s\n";
  const std::string before = baseline_of(v1_, kScript);
  const std::string both = service_detail::join_baselines({before, baseline_of(v2_, kScript)});
  EXPECT_EQ(check_baseline(retired_.definition(), both), "");
  EXPECT_PRED_FORMAT2(IsSubstring, "use the baseline of a later release",
                      check_baseline(retired_.definition(), before));
  const std::string empty_run = make_baseline(v1_.definition(), service_detail::RunLogs(1));
  EXPECT_PRED_FORMAT2(
      IsSubstring, "use the baseline of a later release",
      check_baseline(retired_.definition(), service_detail::join_baselines({before, empty_run})));
}

TEST_F(Migration, RunsInTheSimulator) {
  Service<Current> watched = current(2, {2});
  int commands_meanwhile = 0;
  watched.invariant("", [&](const Current& before, const Current& after) {
    commands_meanwhile += before.migrations.running == 2 && before.migrations == after.migrations;
    return true;
  });
  EXPECT_EQ(watched.simulate({.seeds = 4, .time = 15s}), "");
  EXPECT_GT(commands_meanwhile, 0);
  EXPECT_EQ(in_database<CurrentDatabase>(2).simulate({.seeds = 2, .time = 10s}), "");
}

TEST_F(Migration, InTinyPartsHasTimeEnoughInTheSimulator) {
  Service<Current> service = current(2, {});
  service.migration(
      2,
      [](Current&, const std::optional<int>& after, Step&) {
        return after == 1100 ? std::nullopt : std::optional(after.value_or(0) + 1);
      },
      /*calls_per_part=*/1);
  EXPECT_EQ(service.simulate({.seeds = 1, .time = 10s}), "");
  EXPECT_EQ(
      check_baseline(service.definition(), baseline_of(v1_, "cluster 3\nclients 2\nrun 1s\n")), "");
}

TEST_F(Migration, HasItsMistakesNamedByTheSimulator) {
  flaw = Flaw::random;
  EXPECT_TRUE(finds(v2_, "not deterministic: .*coracle.migration.2"));
  flaw = Flaw::throws;
  EXPECT_TRUE(finds(v2_, "coracle.migration.2 .* has thrown \"no such thing\""));
  flaw = Flaw::endless;
  EXPECT_TRUE(finds(v2_, "the check \"each migration finishes\" still fails"));
  flaw = Flaw::forgets_member;
  EXPECT_TRUE(finds(in_database<CurrentDatabase>(2), "snapshots lack the member `migrations`"));
  EXPECT_TRUE(finds(current(1, {2}), "migration\\(2\\), so the service needs version\\(2\\)"));
}

TEST_F(Migration, IsTriedOnTheDataOfABaseline) {
  const std::string baseline = baseline_of(v1_, "cluster 3\nclients 2 rate=40\nrun 5s\n");
  Service<Current> next = current(2, {2});
  next.invariant("all prices are tenfold", [](const Current& state) {
    return !state.migrations.has_finished(2) ||
           std::ranges::all_of(state.prices, [](const auto& each) { return each.second == 10; });
  });
  const auto check = [&](Flaw planted) {
    flaw = planted;
    return check_baseline(next.definition(), baseline);
  };
  EXPECT_EQ(check(Flaw::none), "");
  EXPECT_TRUE(says(check(Flaw::skips), "\"all prices are tenfold\" is broken by .*migration.2"));
  EXPECT_TRUE(says(check(Flaw::random), "not deterministic"));
  EXPECT_TRUE(says(check(Flaw::throws), "has thrown \"no such thing\""));
  EXPECT_TRUE(says(check(Flaw::endless), "version 2 has not finished after"));
}

TEST_F(Migration, MustNotChangeAfterItsRelease) {
  const std::string baseline =
      baseline_of(v2_,
                  "cluster 3 release=2\nclients 2 rate=40\nrun 5s\nprogram all behaviour=2\n"
                  "crash all\nstart all\nrun 8s\n");
  EXPECT_EQ(check_baseline(v3_.definition(), baseline), "");
  EXPECT_TRUE(says(check_baseline(current(3, {3}).definition(), baseline),
                   "logs contain the migration to version 2, so it must stay"));
  EXPECT_TRUE(says(
      check_baseline(v2_.definition(), baseline_of(v2_without_, "cluster 3\nclients 2\nrun 2s\n")),
      "lack the new migration\\(2\\).*make it migration\\(3\\)"));
  flaw = Flaw::skips;
  EXPECT_TRUE(says(check_baseline(v3_.definition(), baseline), "has changed .*migration.2"));
}

sim::UpgradeRehearsal::Serve server_of(const Program& binary) {
  return [&binary](ServerId self, std::map<ServerId, net::Address> servers,
                   std::string directory) -> Task<> {
    ServerSetup setup{.id = self, .data = directory, .insecure = true};
    setup.members.insert(servers.begin(), servers.end());
    co_await binary.serve(setup);
  };
}

TEST_F(Migration, IsPartOfARehearsal) {
  Seen last;
  const auto use = [&](std::vector<net::HostPort> servers) -> Task<> {
    ServiceClient client(v2_, servers);
    last = co_await client.call(Look());
    const Fill fill{20 * kRecords};
    if (last.sum == 0) co_await client.call(fill);
    co_await sleep_for(50ms);
  };
  const auto rehearse = [&](Flaw planted, std::uint64_t seed) -> std::string {
    flaw = planted;
    try {
      sim::rehearse_upgrade({.before = server_of(v1_), .after = server_of(v2_), .use = use}, seed);
    } catch (const std::runtime_error& failure) {
      return failure.what();
    }
    return "";
  };
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    EXPECT_EQ(rehearse(Flaw::none, seed), "");
    EXPECT_EQ(last.sum, 200 * kRecords);
  }
  EXPECT_TRUE(says(rehearse(Flaw::throws, 1), "version 2 has thrown \"no such thing\""));
  EXPECT_TRUE(says(rehearse(Flaw::random, 1), "different states"));
  EXPECT_TRUE(says(rehearse(Flaw::endless, 1), "has not finished"));
}

}  // namespace
}  // namespace coracle::raft::prices
