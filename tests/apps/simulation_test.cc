// The commands `coracle scenario` and `coracle simulate` from their user's point of view.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/raft/sim/linearizability/linearizability.h>
#include <coracle/raft/sim/random_script.h>
#include <coracle/raft/sim/script/scenario.h>
#include "apps/cli/map/map_load.h"
#include "tests/apps/program.h"

namespace coracle {
namespace {

// A file in a temporary folder that is removed at the end.
class TextFile {
 public:
  TextFile(const std::string& name, std::string_view content) {
    std::string folder = testing::TempDir() + "/simulation-XXXXXX";
    if (mkdtemp(folder.data()) == nullptr) ADD_FAILURE() << "no folder";
    folder_ = folder;
    path_ = folder + "/" + name;
    std::ofstream(path_) << content;
  }
  TextFile(const TextFile&) = delete;
  TextFile& operator=(const TextFile&) = delete;
  ~TextFile() { std::filesystem::remove_all(folder_); }

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] std::string content() const {
    std::ifstream file(path_);
    return {std::istreambuf_iterator<char>(file), {}};
  }

 private:
  std::string folder_;
  std::string path_;
};

bool contains(std::string_view text, std::string_view part) {
  return text.find(part) != std::string_view::npos;
}

constexpr std::string_view kGood =
    "# One is elected. (§5.2)\ncluster 3 plain names=A,B,C\ntimeouts A 202ms\ntimeouts B 293ms\n"
    "timeouts C 282ms\nrun until leader A within 1s\n";

TEST(ScenarioCommand, PlaysScriptsAndSaysWhichFail) {
  const TextFile good("good.txt", kGood);
  const TextFile bad("bad.txt", "cluster 3\nelect 1\nexpect leader 2\n");
  EXPECT_EQ(coracle({"scenario", good.path()}).status, 0);
  const Ended ended = coracle({"scenario", good.path(), bad.path()});
  EXPECT_EQ(ended.status, 1);
  EXPECT_TRUE(contains(ended.printed, "passed " + good.path())) << ended.printed;
  EXPECT_TRUE(contains(ended.printed, bad.path() + ":3: expected leader 2")) << ended.printed;
  EXPECT_TRUE(contains(ended.printed, "became_leader")) << ended.printed;  // the trace
}

// The scripts in tests/apps/scenarios have clients, which the library alone does not offer.
TEST(ScenarioCommand, PlaysScriptsWithClients) {
  std::vector<std::string> arguments{"scenario"};
  for (const auto& file : std::filesystem::directory_iterator(SCENARIOS_WITH_CLIENTS)) {
    arguments.push_back(file.path().string());
  }
  EXPECT_GT(arguments.size(), 1U);
  const Ended ended = coracle(arguments);
  EXPECT_EQ(ended.status, 0) << ended.printed;
}

TEST(ScenarioCommand, SaysWhatIsWrongWithAScript) {
  const TextFile wrong("wrong.txt", "cluster 3\nexplode\n");
  const Ended ended = coracle({"scenario", wrong.path()});
  EXPECT_EQ(ended.status, 1);
  EXPECT_TRUE(contains(ended.printed, wrong.path() + ":2: ")) << ended.printed;
  EXPECT_TRUE(contains(ended.printed, "there is no statement `explode`")) << ended.printed;
}

TEST(ScenarioCommand, ExplainsAndTraces) {
  const TextFile good("good.txt", kGood);
  const TextFile trace("trace.txt", "");
  const TextFile json("trace.ndjson", "");
  const Ended ended = coracle({"scenario", "--explain", "--trace", trace.path(), good.path()});
  EXPECT_TRUE(contains(ended.printed, "One is elected. (§5.2)")) << ended.printed;
  EXPECT_TRUE(contains(ended.printed, "A's timeout of 202 ms ran out")) << ended.printed;
  EXPECT_TRUE(contains(trace.content(), "host=A became_leader role=leader")) << trace.content();
  EXPECT_EQ(coracle({"scenario", "--trace", json.path(), good.path()}).status, 0);
  EXPECT_TRUE(contains(json.content(), "\"event\":\"became_leader\"")) << json.content();
}

TEST(ScenarioCommand, RefusesAMissingFolderBeforeItRuns) {
  const TextFile good("good.txt", kGood);
  const std::string path = good.path() + ".missing/file";
  for (const char* flag : {"--trace", "--history"}) {
    const Ended ended = coracle({"scenario", "--explain", flag, path, good.path()});
    EXPECT_EQ(ended.status, 1);
    EXPECT_TRUE(contains(ended.printed, path)) << ended.printed;
    EXPECT_FALSE(contains(ended.printed, "One is elected")) << ended.printed;
  }
}

TEST(ScenarioCommand, GivesItsVerdictEvenIfAFileCannotBeWritten) {
  const TextFile bad("bad.txt", "# B.\ncluster 3 names=A,B,C\nelect A\nexpect leader B\n");
  const std::string folder = std::filesystem::path(bad.path()).parent_path();
  for (const char* flag : {"--trace", "--history", "--html"}) {
    const Ended ended = coracle({"scenario", flag, folder, bad.path()});
    EXPECT_EQ(ended.status, 1);
    EXPECT_TRUE(contains(ended.printed, "expected leader B")) << ended.printed;
    EXPECT_TRUE(contains(ended.printed, "Is a directory")) << ended.printed;
  }
}

TEST(SimulateCommand, RunsSeedsInProcessesOfTheirOwn) {
  const Ended ended = coracle({"simulate", "--seeds", "12", "--time", "3s", "--jobs", "2"});
  EXPECT_EQ(ended.status, 0) << ended.printed;
  EXPECT_TRUE(contains(ended.printed, "12 passed, 0 failed")) << ended.printed;
}

TEST(SimulateCommand, TracesOneSeedAlwaysTheSame) {
  const TextFile one("one.txt", "");
  const TextFile two("two.txt", "");
  for (const TextFile* file : {&one, &two}) {
    EXPECT_EQ(coracle({"simulate", "--seed", "7", "--time", "2s", "--trace", file->path()}).status,
              0);
  }
  EXPECT_TRUE(contains(one.content(), "became_leader"));
  EXPECT_EQ(one.content(), two.content());
}

// ---- Pages that replay a run ----

// Two leaders in one term: an invariant aborts the process that plays this script.
constexpr std::string_view kTwoLeaders =
    "# A forged leader.\ncluster 3 plain names=A,B,C\nelect A\nrun 100ms\n"
    "send append_entries B -> C term=1\n";

TEST(ReplayPages, EndWithTheExpectationThatFailed) {
  const TextFile script("bad.txt", "# B.\ncluster 3 names=A,B,C\nelect A\nexpect leader B\n");
  const TextFile page("page.html", "");
  const Ended ended = coracle({"scenario", script.path(), "--html", page.path()});
  EXPECT_EQ(ended.status, 1);
  EXPECT_TRUE(contains(ended.printed, "expected leader B")) << ended.printed;
  const std::string html = page.content();
  EXPECT_TRUE(contains(html, R"({"is":"violation",)"));
  EXPECT_TRUE(contains(html, "script:4: expected leader B"));
  EXPECT_TRUE(contains(html, R"("role":"leader")"));
}

TEST(ReplayPages, ExistEvenIfACheckAborts) {
  const TextFile script("two.txt", kTwoLeaders);
  const TextFile page("page.html", "");
  const Ended ended = coracle({"scenario", script.path(), "--html", page.path()});
  EXPECT_EQ(ended.status, 1);
  EXPECT_TRUE(contains(ended.printed, "check failed")) << ended.printed;
  const std::string html = page.content();
  const std::size_t begin = html.find(R"({"is":"violation",)");
  ASSERT_NE(begin, std::string::npos);
  const std::string violation = html.substr(begin, html.find('\n', begin) - begin);
  EXPECT_TRUE(
      contains(violation, R"("text":"C breaks a rule: a term must have at most one leader)"))
      << violation;
  EXPECT_TRUE(contains(html.substr(begin), R"({"is":"end",)"));
  // The page still shows what led to it.
  EXPECT_TRUE(contains(html.substr(0, begin), "C ignores a message from B: another server leads"));
  EXPECT_EQ(html.find(R"({"is":"server",)", begin), std::string::npos);
}

TEST(ReplayPages, ReplaceTheirOwnPagesButNoOthers) {
  const TextFile good("good.txt", kGood);
  const TextFile foreign("index.html", "<h1>My site</h1>");
  const std::string site = std::filesystem::path(foreign.path()).parent_path() / "";
  const Ended refused = coracle({"scenario", good.path(), "--html", site});
  EXPECT_EQ(refused.status, 1);
  EXPECT_TRUE(contains(refused.printed, "index.html (coracle did not write it")) << refused.printed;
  EXPECT_EQ(std::filesystem::file_size(foreign.path()), 16U);
  for (int run = 0; run < 2; ++run) {
    EXPECT_EQ(coracle({"scenario", good.path(), "--html", site + "pages/"}).status, 0);
  }
}

TEST(ReplayPages, OfSeveralScriptsHaveAnIndex) {
  const TextFile good("05_good.txt", kGood);
  const TextFile bad("bad.txt", "# B < A.\ncluster 3 names=A,B,C\nelect A\nexpect leader B\n");
  const TextFile folder("unused", "");
  const std::string pages = std::filesystem::path(folder.path()).parent_path() / "pages/";
  const Ended ended = coracle({"scenario", good.path(), bad.path(), "--html", pages});
  EXPECT_EQ(ended.status, 1);
  EXPECT_TRUE(contains(ended.printed, "1 passed, 1 failed")) << ended.printed;
  EXPECT_TRUE(std::filesystem::exists(pages + "05_good.html"));
  std::ifstream index(pages + "index.html");
  const std::string html{std::istreambuf_iterator<char>(index), {}};
  EXPECT_TRUE(contains(html, R"(<a href="./05_good.html">5. Good</a><p>One is elected.)")) << html;
  EXPECT_TRUE(contains(html, "<strong>failed</strong><p>B &lt; A.</p>")) << html;
  std::ifstream first(pages + "05_good.html");
  const std::string first_html{std::istreambuf_iterator<char>(first), {}};
  EXPECT_TRUE(contains(first_html, R"("next":{"path":"bad.html","title":"Bad"})"));

  const Ended one_file = coracle({"scenario", good.path(), bad.path(), "--html", pages + "a.html"});
  EXPECT_NE(one_file.status, 0);
  EXPECT_TRUE(contains(one_file.printed, "several scripts need a folder")) << one_file.printed;
  const Ended twice = coracle({"scenario", good.path(), good.path(), "--html", pages});
  EXPECT_TRUE(contains(twice.printed, "would replace another one")) << twice.printed;
  EXPECT_NE(coracle({"scenario", good.path(), "--explain", "--html", pages}).status, 0);
}

TEST(ReplayPages, ShowASeed) {
  const TextFile page("page.html", "");
  const Ended ended = coracle({"simulate", "--seed", "3", "--time", "3s", "--html", page.path()});
  EXPECT_EQ(ended.status, 0) << ended.printed;
  const std::string html = page.content();
  EXPECT_TRUE(contains(html, R"("title":"Seed 3")"));
  EXPECT_TRUE(contains(html, R"("passed":true)"));
  EXPECT_LT(html.size(), 20'000'000U);
  EXPECT_NE(coracle({"simulate", "--seed", "3", "--print", "--html", page.path()}).status, 0);
}

// Returns    the script that `simulate --seed N --time 5s` plays.
std::string script_of(std::uint64_t seed) {
  return raft::sim::RandomScript({.seed = seed,
                                  .servers = raft::sim::servers_of_seed(seed),
                                  .time = std::chrono::seconds(5),
                                  .kinds = *raft::sim::parse_fault_kinds("all")})
      .text();
}

// So the output of --shrink can be saved, and fails again.
TEST(SimulateCommand, PlaysWhatAScenarioPlays) {
  const TextFile script("drawn.txt", script_of(7));
  const TextFile simulated("one.txt", "");
  const TextFile replayed("two.txt", "");
  EXPECT_EQ(
      coracle({"simulate", "--seed", "7", "--time", "5s", "--trace", simulated.path()}).status, 0);
  EXPECT_EQ(coracle({"scenario", "--trace", replayed.path(), script.path()}).status, 0);
  EXPECT_TRUE(contains(simulated.content(), "became_leader"));
  EXPECT_EQ(simulated.content(), replayed.content());
}

// The file contains the history of its clients, one operation per line, and can be checked
// separately.
TEST(SimulateCommand, WritesTheHistoryOfItsClients) {
  const TextFile file("history.jsonl", "");
  const Ended ended =
      coracle({"simulate", "--seed", "4", "--time", "5s", "--history", file.path()});
  EXPECT_EQ(ended.status, 0) << ended.printed;
  const std::string written = file.content();
  const std::vector<raft::sim::ClientOperation> operations = raft::sim::parse_json_lines(written);
  EXPECT_EQ(operations.size(), static_cast<std::size_t>(std::ranges::count(written, '\n')));
  EXPECT_TRUE(raft::sim::check_linearizability(operations).linearizable());

  app::MapLoad clients;
  raft::sim::ScenarioRun run(nullptr, &clients);
  EXPECT_TRUE(raft::sim::Scenario("seed 4", script_of(4)).run(run).passed);
  EXPECT_EQ(operations, clients.history().operations());
  EXPECT_GT(std::ranges::count(operations, raft::sim::OperationOutcome::ok,
                               &raft::sim::ClientOperation::outcome),
            20);
}

TEST(SimulateCommand, RefusesTheHistoryOfSeveralSeeds) {
  EXPECT_NE(coracle({"simulate", "--seeds", "2", "--history", "a"}).status, 0);
}

TEST(SimulateCommand, ShrinksOnlyWhatFails) {
  const TextFile trace("trace.txt", "");
  const Ended ended =
      coracle({"simulate", "--seed", "3", "--time", "2s", "--shrink", "--trace", trace.path()});
  EXPECT_EQ(ended.status, 0) << ended.printed;
  EXPECT_TRUE(contains(ended.printed, "there is nothing to shrink")) << ended.printed;
  EXPECT_TRUE(contains(trace.content(), "became_leader"));
}

TEST(SimulateCommand, RefusesWhatDoesNotFitTogether) {
  EXPECT_NE(coracle({"simulate", "--faults", "earthquake"}).status, 0);
  EXPECT_NE(coracle({"simulate", "--seeds", "2", "--trace", "a"}).status, 0);
  EXPECT_NE(coracle({"simulate", "--seeds", "2", "--shrink"}).status, 0);
  EXPECT_TRUE(contains(coracle({"simulate", "--shrink", "--html", "a/"}).printed, "not a folder"));
}

// ---- check ----

constexpr std::string_view kWrite =
    R"({"client":1,"op":"put","key":"x","value":"1","invoked":1,"completed":2,"outcome":"ok"})"
    "\n";
constexpr std::string_view kReadAfter =
    R"({"client":2,"op":"get","key":"x","invoked":3,"completed":4,"outcome":"ok","found":)";

TEST(CheckCommand, SaysWhetherAHistoryIsLinearizable) {
  const TextFile good("good.jsonl", std::string(kWrite) + std::string(kReadAfter) + "\"1\"}\n");
  const Ended passed = coracle({"check", good.path()});
  EXPECT_EQ(passed.status, 0);
  EXPECT_TRUE(contains(passed.printed, "linearizable: 2 operations")) << passed.printed;
  const TextFile stale("stale.jsonl", std::string(kWrite) + std::string(kReadAfter) + "null}\n");
  const Ended failed = coracle({"check", stale.path()});
  EXPECT_EQ(failed.status, 1);
  EXPECT_TRUE(contains(failed.printed, "not linearizable: no order")) << failed.printed;
  EXPECT_TRUE(contains(failed.printed, "put \"x\" = \"1\"")) << failed.printed;
}

TEST(CheckCommand, SaysWhichLineIsWrong) {
  const TextFile wrong("wrong.jsonl", std::string(kWrite) + "put x 1\n");
  const Ended ended = coracle({"check", wrong.path()});
  EXPECT_EQ(ended.status, 1);
  EXPECT_TRUE(contains(ended.printed, "line 2")) << ended.printed;
  EXPECT_EQ(coracle({"check", "/no/such/file"}).status, 1);
  const TextFile empty("empty.jsonl", "");
  EXPECT_EQ(coracle({"check", empty.path()}).status, 1) << "an empty history must be an error";
}

}  // namespace
}  // namespace coracle
