// Random scripts: the same seed gives the same script, the scripts detect errors, and no seed finds
// one.
#include <coracle/raft/sim/random_script.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <map>
#include <sstream>
#include <string>
#include <variant>

#include <coracle/raft/sim/script/scenario.h>
#include "apps/cli/map/map_load.h"
#include "tests/apps/program.h"
#include "tests/sanitized.h"

namespace coracle::app {
namespace {

using namespace std::chrono_literals;
using raft::EventKind;
using raft::sim::FaultKind;
using raft::sim::kFaultKinds;
using raft::sim::parse_fault_kinds;
using raft::sim::RandomScript;
using raft::sim::RandomSetup;
using raft::sim::Scenario;
using raft::sim::ScenarioRun;

RandomSetup setup_of(std::uint64_t seed, Duration time, const std::set<FaultKind>& kinds) {
  return {.seed = seed, .servers = raft::sim::servers_of_seed(seed), .time = time, .kinds = kinds};
}

std::set<FaultKind> all_faults() { return *parse_fault_kinds("all"); }

bool contains(std::string_view text, std::string_view part) {
  return text.find(part) != std::string_view::npos;
}

// Plays a script with the clients of the product.
struct Played {
  explicit Played(const std::string& text) : run(nullptr, &clients) {
    failure = Scenario("drawn", text).run(run).failure;
  }

  MapLoad clients;
  ScenarioRun run;
  std::string failure;
};

TEST(RandomScripts, AreDecidedByTheirSeeds) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    const RandomSetup setup = setup_of(seed, 60s, all_faults());
    EXPECT_EQ(RandomScript(setup).text(), RandomScript(setup).text());
  }
  EXPECT_NE(RandomScript(setup_of(1, 60s, all_faults())).text(),
            RandomScript(setup_of(4, 60s, all_faults())).text());
}

TEST(RandomScripts, HoldEveryKindOfFaultThatIsAskedForAndNoOther) {
  std::map<FaultKind, int> seen;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    const RandomScript drawn(setup_of(seed, 60s, all_faults()));
    for (std::size_t fault = 0; fault < drawn.faults(); ++fault) ++seen[drawn.kind_of(fault)];
  }
  EXPECT_EQ(seen.size(), kFaultKinds);
  const RandomScript pauses(setup_of(1, 60s, {FaultKind::pause}));
  EXPECT_GT(pauses.faults(), 0U);
  for (std::size_t fault = 0; fault < pauses.faults(); ++fault) {
    EXPECT_EQ(pauses.kind_of(fault), FaultKind::pause);
  }
  EXPECT_EQ(RandomScript(setup_of(1, 60s, {})).faults(), 0U);
}

TEST(RandomScripts, NeverStopMoreThanAMinorityForGood) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    const RandomSetup setup = setup_of(seed, 60s, all_faults());
    const RandomScript drawn(setup);
    std::size_t stopped = 0;
    for (std::size_t fault = 0; fault < drawn.faults(); ++fault) {
      const FaultKind kind = drawn.kind_of(fault);
      const bool stops =
          kind == FaultKind::damage || kind == FaultKind::lost || kind == FaultKind::copy;
      if (stops) ++stopped;
    }
    EXPECT_LE(stopped, (setup.servers - 1) / 2);
  }
}

// A service drains its API for three seconds, and meanwhile `start` does nothing.
TEST(RandomScripts, StartAServerAgainOnceItHasStopped) {
  std::map<FaultKind, int> stops;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    const FaultKind kind = seed <= 20 ? FaultKind::stop : FaultKind::upgrade;
    RandomSetup setup = setup_of(seed, 60s, {kind});
    setup.is_service = true;
    std::map<int, int> stopping_until;  // in ms, by server
    std::istringstream lines(RandomScript(setup).text());
    for (std::string line; std::getline(lines, line);) {
      int at = 0;
      int id = 0;
      if (std::sscanf(line.c_str(), "at %dms try stop %d", &at, &id) == 2 && at < 50'000) {
        stopping_until.try_emplace(id, at + 5000);
        ++stops[kind];
      } else if (std::sscanf(line.c_str(), "at %dms start %d", &at, &id) == 2) {
        if (stopping_until.contains(id) && at >= stopping_until[id]) stopping_until.erase(id);
      }
    }
    EXPECT_TRUE(stopping_until.empty()) << "seed " << seed;
  }
  EXPECT_GT(stops[FaultKind::stop], 20);
  EXPECT_GT(stops[FaultKind::upgrade], 20);
}

// What is left out is gone, and the rest stays the same.
TEST(RandomScripts, CanDoWithoutSomeFaults) {
  const RandomScript drawn(setup_of(5, 20s, {FaultKind::pause}));
  ASSERT_GE(drawn.faults(), 2U);
  const std::string all = drawn.text();
  const std::string fewer = drawn.text({0});
  EXPECT_EQ(std::ranges::count(all, '\n'), std::ranges::count(fewer, '\n') + 2);
  std::set<std::size_t> each;
  for (std::size_t fault = 0; fault < drawn.faults(); ++fault) each.insert(fault);
  EXPECT_FALSE(contains(drawn.text(each), "pause"));
}

// Each kind of fault has its own statement.
TEST(RandomScripts, SayWhatTheirFaultsAre) {
  const std::map<std::string, std::string> statements = {{"crash", "crash "},
                                                         {"machine", "crash machine "},
                                                         {"network", " network=1 "},
                                                         {"pause", "pause "},
                                                         {"clock", "clock "},
                                                         {"partition", "partition "},
                                                         {"cut", "cut "},
                                                         {"links", "link all latency"},
                                                         {"messages", "messages drop"},
                                                         {"disk", "disk "},
                                                         {"flip", " flip "},
                                                         {"damage", "fail datasync"},
                                                         {"lost", " lost\n"},
                                                         {"copy", " restored\n"},
                                                         {"members", "voters "},
                                                         {"strangers", "strangers on"},
                                                         {"clients", "clients cut "},
                                                         {"stop", "try stop "},
                                                         {"replace", "operator replace "},
                                                         {"transfer", "operator transfer"},
                                                         {"load", " load="},
                                                         {"distance", "link 1,"},
                                                         {"moment", " at event "},
                                                         {"behind", " bytes="},
                                                         {"connections", " -> "},
                                                         {"upgrade", "program "},
                                                         {"restore", "restore "},
                                                         {"clone", "try clone "},
                                                         {"image", " latest\n"},
                                                         {"apply", " heal\n"},
                                                         {"priority", "priority 1 "},
                                                         {"slowness", " as slow0\n"},
                                                         {"service", " ttl="},
                                                         {"database", "database all on"},
                                                         {"overload", " waits=off"},
                                                         {"readers", " reader "},
                                                         {"space", " tight\n"}};
  EXPECT_EQ(statements.size(), kFaultKinds);
  for (const auto& [kind, statement] : statements) {
    const RandomScript drawn(setup_of(2, 60s, *parse_fault_kinds(kind)));
    ASSERT_GT(drawn.faults(), 0U) << kind;
    EXPECT_TRUE(contains(drawn.text(), statement)) << kind << "\n" << drawn.text();
  }
}

// A restored cluster begins with one voter, so it may need every server.
TEST(RandomScripts, StopNoServerOfARestoredClusterBeforeAllAreVoters) {
  const std::string text = RandomScript(setup_of(3546, 60s, all_faults())).text();
  const std::size_t voters = text.find(": voters=", text.rfind("\nrestore "));
  ASSERT_TRUE(contains(text, " as slow0\n"));
  EXPECT_LT(voters, text.find(" as slow0\n"));
}

TEST(FaultKinds, AreReadAsTheyAreWritten) {
  for (const std::string_view text : {"all", "none", "crash", "crash,machine,damage"}) {
    EXPECT_EQ(print_fault_kinds(*parse_fault_kinds(text)), text);
  }
  EXPECT_FALSE(parse_fault_kinds("crash,earthquake"));
}

TEST(RandomRun, RepeatsItself) {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    const std::string text = RandomScript(setup_of(seed, 10s, all_faults())).text();
    const Played first(text);
    const Played second(text);
    EXPECT_EQ(first.failure, second.failure);
    EXPECT_EQ(first.run.cluster().world().trace_hash(), second.run.cluster().world().trace_hash());
  }
}

// A run without faults has exactly one election, so its final checks can pass.
TEST(RandomRun, WithoutFaultsElectsOnce) {
  const Played played(RandomScript(setup_of(5, 10s, {})).text());
  EXPECT_EQ(played.failure, "");
  EXPECT_EQ(played.run.cluster().count(EventKind::became_leader), 1U);
  EXPECT_GT(played.clients.acknowledged_writes(), 5U);
}

// ---- Runs that must fail ----

constexpr std::string_view kWritten =
    "cluster 3 seed=3\nclients 4 rate=40\nrun 5s\nclients stop\n"
    "run until clients done within 15s\n";
constexpr std::string_view kJudged =
    "clients finish\nrun until clients done within 15s\nexpect linearizable\n";

TEST(Clients, AreDoneAndSatisfied) {
  const Played played(std::string(kWritten) + std::string(kJudged));
  EXPECT_EQ(played.failure, "");
}

// The map is changed behind the clients' backs.
TEST(Clients, MissWhatIsLost) {
  const Played played(std::string(kWritten) +
                      "run until leader among 1,2,3 within 1s\npropose 1 log0=\npropose 2 log0=\n"
                      "propose 3 log0=\nrun 100ms\n" +
                      std::string(kJudged));
  EXPECT_TRUE(contains(played.failure, "expected linearizable")) << played.failure;
  EXPECT_TRUE(contains(played.failure, "append \"log0\"")) << played.failure;
}

TEST(Clients, FailWhereNobodyAnswers) {
  const Played played(std::string(kWritten) + "crash 1,2\n" + std::string(kJudged));
  EXPECT_TRUE(contains(played.failure, "expected clients done within 15s")) << played.failure;
}

// The final reads go through each server, not only through the leader.
TEST(Clients, ReadThroughTheServerThatIsNamed) {
  const Played played(std::string(kWritten) + "elect 3\ndrop all read_index 1 -> 3\n" +
                      "clients finish 1\nrun until clients done within 15s\nexpect linearizable\n");
  EXPECT_TRUE(contains(played.failure, "expected clients done within 15s")) << played.failure;
}

TEST(Clients, BeginAgain) {
  const Played once{std::string(kWritten)};
  const Played twice(
      std::string(kWritten) +
      "clients 4 rate=40\nrun 5s\nclients stop\nrun until clients done within 15s\n" +
      std::string(kJudged));
  EXPECT_EQ(twice.failure, "");
  EXPECT_GT(twice.clients.acknowledged_writes(), once.clients.acknowledged_writes() * 3 / 2);
}

TEST(Clients, AreNeededForWhatTheySay) {
  EXPECT_TRUE(contains(Played("cluster 3\nexpect linearizable\n").failure, "there are no clients"));
  EXPECT_TRUE(contains(Played("cluster 3\nclients stop\n").failure, "there are no clients"));
  EXPECT_TRUE(contains(Played("cluster 3\nclients 2\nrun 1s\nclients 2\n").failure,
                       "the clients have not finished yet"));
}

// ---- Seeds ----

// Two hundred seeds, ten in each test, with 3, 5 and 7 servers in turn. Fewer with a sanitizer;
// `tests/long sanitizers` has a separate, longer run for that.
constexpr std::uint64_t kSeeds = kSanitized ? 1 : 10;

class RandomRuns : public testing::TestWithParam<int> {};

// Changes of the members are mixed with partitions, kills and pauses. (B46) In processes of their
// own, because a violated invariant aborts. Each seed that fails leaves a page that replays it.
TEST_P(RandomRuns, FindNothing) {
  const std::uint64_t first = 1 + kSeeds * static_cast<std::uint64_t>(GetParam());
  const std::string pages = std::filesystem::absolute("failed-seeds/");
  const Ended ended =
      coracle({"simulate", "--seed", std::to_string(first), "--seeds", std::to_string(kSeeds),
               "--time", "10s", "--jobs", "1", "--html", pages});
  EXPECT_EQ(ended.status, 0) << ended.printed;
}

// Enough writes must be acknowledged to make the results meaningful.
TEST(RandomRun, LetsClientsWrite) {
  constexpr std::size_t kWritesOfEach = kSanitized ? 3 : 15;  // in ten seconds, on average
  constexpr std::uint64_t kPlayed = 5;
  std::size_t writes = 0;
  for (std::uint64_t seed = 1; seed <= kPlayed; ++seed) {
    const Played played(RandomScript(setup_of(seed, 10s, all_faults())).text());
    EXPECT_EQ(played.failure, "") << "seed " << seed;
    writes += played.clients.acknowledged_writes();
  }
  EXPECT_GT(writes, kPlayed * kWritesOfEach);
}

INSTANTIATE_TEST_SUITE_P(Seeds, RandomRuns, testing::Range(0, 4));
INSTANTIATE_TEST_SUITE_P(LongSeeds, RandomRuns, testing::Range(4, 20));

}  // namespace
}  // namespace coracle::app
