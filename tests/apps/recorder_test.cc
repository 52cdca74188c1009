// The records of a simulated run: complete, consistent, and the same for the same seed.
#include <coracle/raft/service/recorder/recorder.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/raft/sim/random_script.h>
#include <coracle/raft/sim/script/scenario.h>
#include <coracle/runtime/random.h>
#include <nlohmann/json.hpp>

#include <coracle/raft/service/recorder/recording.h>
#include <coracle/raft/service/recorder/tree_changes.h>
#include "apps/cli/map/map_load.h"

namespace coracle::app {

using namespace raft::service_detail;

namespace {

using Json = nlohmann::json;
using raft::ServerId;

// What a page knows after some records: a second, simpler model.js.
struct Shown {
  std::map<ServerId, Json> servers;
  std::map<ServerId, std::vector<std::string>> tasks;
  std::map<std::pair<ServerId, ServerId>, std::string> links;
  double time = 0;

  void apply(const Json& record) {
    EXPECT_GE(record["t"], time) << record;
    time = record["t"];
    const std::string is = record["is"];
    if (is == "server") {
      Json& server = servers[record["id"]];
      for (const auto& [name, value] : record.items()) server[name] = value;
    } else if (is == "tasks") {
      std::vector<std::string>& lines = tasks[record["id"]];
      const std::ptrdiff_t from = record["from"];
      const std::ptrdiff_t removed = record["removed"];
      ASSERT_LE(from, static_cast<std::ptrdiff_t>(lines.size())) << record;
      const auto begin = lines.begin() + from;
      lines.erase(begin, begin + std::min(removed, lines.end() - begin));
      const std::vector<std::string> added = record["lines"];
      lines.insert(lines.begin() + from, added.begin(), added.end());
    } else if (is == "link") {
      links[{record["from"], record["to"]}] = record["state"];
    }
  }
};

// A script, its records, and the cluster at its end.
class Recorded {
 public:
  explicit Recorded(const std::string& script, std::size_t bytes_between = 1'000'000)
      : recorder_([this](std::string_view record) { records.push_back(Json::parse(record)); },
                  bytes_between),
        stage(&recorder_, &clients_) {
    recorder_.follow(stage);
    const raft::sim::Scenario scenario("a.txt", script);
    outcome = scenario.run(
        stage, [this](std::size_t line, std::string_view text) { recorder_.line(line, text); });
    recorder_.end(outcome.failure);
  }

  [[nodiscard]] std::vector<Json> all(std::string_view is) const {
    std::vector<Json> found;
    std::ranges::copy_if(records, std::back_inserter(found),
                         [is](const Json& record) { return record["is"] == is; });
    return found;
  }

  [[nodiscard]] bool says(std::string_view text) const {
    return std::ranges::any_of(all("note"), [text](const Json& note) {
      return note["text"].get<std::string>().find(text) != std::string::npos;
    });
  }

  std::vector<Json> records;

 private:
  MapLoad clients_;
  Recorder recorder_;

 public:
  raft::sim::ScenarioRun stage;
  raft::sim::Scenario::Outcome outcome;
};

std::string random_script(std::uint64_t seed) {
  return raft::sim::RandomScript({.seed = seed,
                                  .servers = 3,
                                  .time = std::chrono::seconds(3),
                                  .kinds = *raft::sim::parse_fault_kinds("all"),
                                  .operations_per_second = 20})
      .text();
}

TEST(Recorder, TheSameSeedHasTheSameRecords) {
  const Recorded one(random_script(3));
  const Recorded other(random_script(3));
  EXPECT_GT(one.records.size(), 1000U);
  EXPECT_EQ(one.records, other.records);
}

void expect_same(const Recorded& run, const Shown& shown) {
  const raft::sim::RaftCluster& cluster = run.stage.cluster();
  for (const ServerId id : cluster.ids()) {
    const Json& server = shown.servers.at(id);
    EXPECT_EQ(server["state"], cluster.is_up(id) ? "up" : "down");
    if (!cluster.is_up(id)) continue;
    const raft::State& state = cluster.state(id);
    EXPECT_EQ(server["role"], state.role_name());
    EXPECT_EQ(server["term"], state.term());
    EXPECT_EQ(server["vote"], state.vote());
    EXPECT_EQ(server["leader"], state.leader());
    EXPECT_EQ(server["commit"], state.commit_index());
    EXPECT_EQ(server["applied"], state.applied_index());
    EXPECT_EQ(server["first"], state.log().beginning().index + 1);
    EXPECT_EQ(server["last"], state.log().last().index);
    EXPECT_EQ(server["voters"].size(), state.voting_peers().size() + (state.is_voter() ? 1 : 0));
    const auto [first, term] = server["log"].back().get<std::pair<raft::LogIndex, raft::Term>>();
    EXPECT_EQ(term, state.log().last().term);
    EXPECT_EQ(state.log().at(first).term, term);
  }
}

// With faults of every kind, also in the middle of a pass.
TEST(Recorder, TheLastPicturesShowTheClusterAsItIs) {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    const Recorded run(random_script(seed));
    EXPECT_TRUE(run.outcome.passed) << run.outcome.failure;
    Shown shown;
    for (const Json& record : run.records) shown.apply(record);
    expect_same(run, shown);
    EXPECT_EQ(run.records.back()["is"], "end");
    EXPECT_EQ(run.records.back()["passed"], true);
  }
}

TEST(Recorder, ShowsTheTasksOfEachServer) {
  const Recorded run(
      "cluster 3 names=A,B,C\nelect A\nrun 1s\nisolate A\nrun 2s\ncrash B\nrun 1ms\n");
  Shown shown;
  for (const Json& record : run.records) shown.apply(record);
  EXPECT_TRUE(shown.tasks.at(2).empty());
  const coracle::sim::Host& host = run.stage.cluster().host(3);
  // All but what has happened since its state changed for the last time.
  EXPECT_EQ(shown.tasks.at(3).front(), lines_of(coracle::sim::Simulation::tasks_of(host)).front());
  EXPECT_GT(shown.tasks.at(3).size(), 5U);
}

TEST(Recorder, MessagesArriveOrAreLost) {
  const Recorded run("cluster 3 names=A,B,C\nelect A\nrun 100ms\npartition A | B,C\nrun 200ms\n");
  std::size_t arrived = 0;
  std::size_t lost = 0;
  for (const Json& message : run.all("message")) {
    EXPECT_LE(message["sent"], message["t"]);
    const bool is_lost = message.value("lost", false);
    (is_lost ? lost : arrived) += 1;
    EXPECT_TRUE(!is_lost || message["from"] == 1 || message["to"] == 1) << message;
  }
  EXPECT_GT(arrived, 10U);
  EXPECT_GE(lost, 6U);  // heartbeats to both others
  const std::vector<Json> links = run.all("link");
  EXPECT_EQ(links.size(), 4U);
  EXPECT_TRUE(std::ranges::all_of(links, [](const Json& link) { return link["state"] == "cut"; }));
  EXPECT_TRUE(run.says("The network is cut: A on one side, B and C on the other."));
}

TEST(Recorder, ExplainsFaultsThatNoPictureShows) {
  const Recorded run(
      "cluster 3\nelect 1\ndisk 2 slow 20ms\nclock 3 rate=1.5\ntry stop 1,2\n"
      "at 1s messages drop=0.1\nmessages\ndisk 2 flip 7\nstrangers on\ncrash machine 3\n"
      "drop all pre_vote 1 -> 2\napply 2 slow 5ms\napply 2 hold\nrun 1s\n");
  std::vector<std::string> said;
  for (const Json& note : run.all("note")) {
    if (note["about"] == "fault" && note["t"] <= 1000) said.push_back(note["text"]);
  }
  const std::vector<std::string> expected{
      "Server 2's disk is slow: each operation takes 20ms longer.",
      "Server 3's clock runs at 1.5 times the right speed.",
      "Servers 1 and 2 are told to stop.",
  };
  EXPECT_EQ(std::vector<std::string>(said.begin(), said.begin() + 3), expected);
  EXPECT_TRUE(run.says("From now on, some messages are lost, delayed or repeated."));
  EXPECT_TRUE(run.says("From now on, no message is lost, delayed or repeated on purpose."));
  EXPECT_TRUE(run.says("On server 2, apply() takes 5ms."));
  EXPECT_TRUE(run.says("On server 2, apply() hangs."));
  EXPECT_TRUE(run.says("A bit on server 2's disk is flipped."));
  EXPECT_TRUE(run.says("Servers of another cluster send messages to this one."));
  EXPECT_TRUE(run.says("Server 3's machine loses power."));
  EXPECT_TRUE(run.says("The script: drop all pre_vote 1 -> 2"));
}

// ---- Times without a leader ----

std::optional<Json> gap_after(const std::string& fault) {
  const Recorded run("cluster 3 plain names=A,B,C\nelect A\nrun 100ms\n" + fault + "\nrun 2s\n");
  const std::vector<Json> gaps = run.all("gap");
  EXPECT_LE(gaps.size(), 1U) << fault;
  if (gaps.empty()) return std::nullopt;
  // It ends when the last one hears the new leader.
  const auto& events = run.stage.cluster().events();
  const auto last = std::find_if(events.rbegin(), events.rend(), [](const auto& happened) {
    return happened.event.kind == raft::EventKind::heard_leader;
  });
  const double heard = static_cast<double>(last->when.time_since_epoch().count()) / 1e6;
  EXPECT_NEAR(gaps.front()["t"], heard, 0.02) << fault;
  return std::optional<Json>(std::in_place, gaps.front());
}

TEST(Recorder, MeasuresHowLongThereIsNoLeader) {
  for (const auto& [fault, cause] : std::map<std::string, std::string>{{"crash A", "kill"},
                                                                       {"crash machine A", "kill"},
                                                                       {"pause A", "pause"},
                                                                       {"isolate A", "cut"}}) {
    const std::optional<Json> gap = gap_after(fault);
    ASSERT_TRUE(gap) << fault;
    EXPECT_EQ((*gap)["cause"], cause);
    EXPECT_EQ((*gap)["lost"], 1);
    EXPECT_NE((*gap)["leader"], 1);
    EXPECT_GE((*gap)["elapsed"], 100) << fault;  // timeouts of 150 ms, less the last heartbeat
    EXPECT_LE((*gap)["elapsed"], 1000) << fault;
    EXPECT_EQ((*gap)["timeouts"], "150-300");
  }
}

TEST(Recorder, AShortPauseIsNoTimeWithoutALeader) {
  EXPECT_FALSE(gap_after("pause A\nrun 20ms\nresume A"));
  EXPECT_FALSE(gap_after("crash B"));
}

// ---- Failures ----

TEST(Recorder, AFailedExpectationEndsTheRecording) {
  const Recorded run("cluster 3 names=A,B,C\nelect A\nexpect leader B\nrun 1s\n");
  EXPECT_FALSE(run.outcome.passed);
  const std::vector<Json> violations = run.all("violation");
  ASSERT_EQ(violations.size(), 1U);
  EXPECT_EQ(violations.front()["text"].get<std::string>().substr(0, 30),
            "a.txt:3: expected leader B\n  f");
  EXPECT_EQ(run.all("line").back()["number"], 3);
  EXPECT_EQ(run.records.back()["passed"], false);
}

// ---- Long recordings ----

// After `anew`, the records describe everything, so that the page may begin there.
TEST(Recorder, DescribesEverythingAnew) {
  const Recorded run("cluster 5\nclients 4 rate=20\nrun 1s\npartition 1,2 | 3,4,5\nrun 1s\n",
                     100'000);
  Shown all;
  std::optional<Shown> rest;
  std::size_t times = 0;
  for (const Json& record : run.records) {
    if (record["is"] == "anew") {
      rest.emplace();
      ++times;
    }
    all.apply(record);
    if (rest) rest->apply(record);
  }
  ASSERT_GT(times, 0U);
  for (const auto& [id, server] : rest->servers) {
    for (const auto& [field, value] : all.servers[id].items()) {
      EXPECT_TRUE(field == "t" || server[field] == value) << field;
    }
  }
  EXPECT_EQ(rest->tasks, all.tasks);
  EXPECT_EQ(rest->links, all.links);
}

TEST(Recording, KeepsTheEndOfALongRun) {
  Recording recording("a", "cluster 3\n", /*bytes_max=*/1000);
  for (int part = 0; part < 20; ++part) {
    recording.add(R"({"is":"anew","t":)" + std::to_string(part) + "}");
    recording.add(R"({"is":"note","t":)" + std::to_string(part) + R"(,"text":")" +
                  std::string(200, 'x') + R"("})");
  }
  const std::string page = recording.page();
  EXPECT_EQ(page.find(R"({"is":"anew","t":0})"), std::string::npos);
  EXPECT_NE(page.find(R"({"is":"anew","t":19})"), std::string::npos);
  const std::size_t first = page.find(R"({"is":"anew","t":)");
  const std::string time = page.substr(first + 17, page.find('}', first) - first - 17);
  EXPECT_NE(page.find(R"({"is":"start","t":)" + time + ".0,"), std::string::npos) << time;
  EXPECT_NE(page.find("the whole run is too long"), std::string::npos);
}

TEST(Recording, OfAProcessThatDiedEndsWithTheReason) {
  Recording recording("a", "cluster 3\n");
  recording.add(
      R"({"is":"server","t":2.5,"id":7,"name":"7","role":"candidate","vote":7,"term":2})");
  recording.add(R"({"is":"server","t":11.5,"id":7,"term":3})");
  recording.add(R"({"is":"server","t":12.5,"id":7,"vote":0})");
  recording.add(R"({"is":"server","t":12.5,"id":8,"name":"8","vote":0})");
  EXPECT_FALSE(recording.ended());
  recording.died("a vote must not change", "7", "all of it");
  EXPECT_TRUE(recording.ended());
  const std::string page = recording.page();
  EXPECT_NE(
      page.find(R"({"is":"violation","t":12.5,"text":"Server 7 breaks a rule: a vote must not )"
                R"(change. It has just changed its vote from server 7 to nobody."})"),
      std::string::npos)
      << page.substr(page.size() - 500);
  EXPECT_NE(page.find(R"({"is":"end","t":12.5,"passed":false,"text":"all of it"})"),
            std::string::npos);
}

TEST(Recording, NamesTheEntryThatTwoServersCommittedDifferently) {
  Recording recording("a", "cluster 3\n");
  recording.add(
      R"({"is":"server","t":1,"id":1,"name":"A","commit":9,"last":9,"log":[[1,2],[8,3]]})");
  recording.add(R"({"is":"server","t":1,"id":2,"name":"B","commit":7,"last":9,"log":[[1,2]]})");
  recording.add(R"({"is":"server","t":2,"id":2,"commit":9})");
  recording.died("a rule", "B", "");
  EXPECT_NE(recording.page().find("It has just changed its commit index from 7 to 9. Its entry 8 "
                                  "is from term 2, but A has committed one from term 3 there."),
            std::string::npos);
}

TEST(Recording, OfAProcessThatDiedWithoutAServer) {
  Recording recording("a", "cluster 3\n");
  recording.add(R"({"is":"line","t":12.5,"number":1})");
  recording.died("a rule", "", "");
  EXPECT_NE(recording.page().find(R"({"is":"violation","t":12.5,"text":"a rule"})"),
            std::string::npos);
}

// ---- Trees of tasks ----

TEST(TreeChanges, MakeTheNewTextOfTheOldOne) {
  Random random(1);
  std::vector<std::string> before;
  for (int round = 0; round < 2000; ++round) {
    std::vector<std::string> after = before;
    for (std::uint64_t edit = random.below(4); edit > 0; --edit) {
      const auto at = static_cast<std::ptrdiff_t>(random.below(after.size() + 1));
      if (random.below(2) == 0 || after.size() > 60) {
        const auto end = std::min(after.end() - after.begin(), at + 3);
        after.erase(after.begin() + at, after.begin() + end);
      } else {
        after.insert(after.begin() + at, std::to_string(random.below(5)));
      }
    }
    std::vector<std::string> made = before;
    for (const LinesChange& change : changes_between(before, after)) {
      const auto from = made.begin() + static_cast<std::ptrdiff_t>(change.from);
      const auto next = made.erase(from, from + static_cast<std::ptrdiff_t>(change.removed));
      made.insert(next, change.lines.begin(), change.lines.end());
    }
    ASSERT_EQ(made, after);
    before = std::move(after);
  }
}

TEST(TreeChanges, AreShort) {
  const std::vector<std::string> before{"a", "b", "c", "d", "e", "f", "g", "h"};
  const std::vector<std::string> after{"a", "x", "c", "d", "e", "f", "new", "g", "h"};
  const std::vector<LinesChange> changes = changes_between(before, after);
  ASSERT_EQ(changes.size(), 2U);
  EXPECT_EQ(changes[0].from, 1U);
  EXPECT_EQ(changes[0].lines, std::vector<std::string>{"x"});
  EXPECT_EQ(changes[1].from, 6U);
  EXPECT_EQ(changes[1].removed, 0U);
}

}  // namespace
}  // namespace coracle::app
