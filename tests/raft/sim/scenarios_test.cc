// Each script in tests/raft/scenarios is a test, and so is each lesson in raft/lessons.
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include <coracle/raft/sim/script/narrator.h>
#include <coracle/raft/sim/script/scenario.h>

namespace coracle::raft::sim {
namespace {

constexpr std::size_t kEventsShown = 60;

using Path = std::filesystem::path;

std::vector<Path> scripts(const Path& folder) {
  std::vector<Path> found;
  for (const auto& file : std::filesystem::directory_iterator(folder)) {
    if (file.path().extension() == ".txt") found.push_back(file.path());
  }
  std::ranges::sort(found);
  return found;
}

std::string read(const Path& script) {
  std::ifstream file(script);
  std::stringstream text;
  text << file.rdbuf();
  return text.str();
}

std::string name_of(const testing::TestParamInfo<Path>& script) {
  return script.param.stem().string();
}

class Scenarios : public testing::TestWithParam<Path> {};

TEST_P(Scenarios, Hold) {
  const Scenario scenario(GetParam().string(), read(GetParam()));
  EXPECT_FALSE(scenario.claim().empty())
      << "a script must begin with a comment that says what it proves";
  ScenarioRun run(nullptr);
  const Scenario::Outcome outcome = scenario.run(run);
  std::ostringstream trace;
  if (!outcome.passed) run.cluster().world().trace().write_tail(trace, kEventsShown);
  EXPECT_TRUE(outcome.passed) << outcome.failure << "\n" << trace.str();
}

INSTANTIATE_TEST_SUITE_P(Raft, Scenarios, testing::ValuesIn(scripts(SCENARIOS)), name_of);
INSTANTIATE_TEST_SUITE_P(Lessons, Scenarios, testing::ValuesIn(scripts(LESSONS)), name_of);

}  // namespace
}  // namespace coracle::raft::sim
