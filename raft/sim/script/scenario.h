// A scenario is a script that sets up a cluster, injects faults, and states what must happen. The
// statements are in statements.cc, the conditions in condition.cc.
//
//   cluster 3 seed=7
//   elect 1
//   partition 1 | 2,3
//   run until leader among 2,3 within 2s
//   expect on 1: role=leader
//
// A word that begins with `#` begins a comment.
// Servers are called 1, 2, 3, ... unless `cluster` names them. With `at
// 12s` before a statement, time passes until then. With `try` before it, a statement that is not
// possible is skipped, such as the restart of a server that still runs.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/raft/sim/script/scenario_run.h>
#include <coracle/raft/sim/script/script.h>

namespace coracle::raft::sim {

class Scenario {
 public:
  // Reads a script. `name` is the file name for error messages.
  //   Throws     ScriptError for a line that is not a valid statement.
  Scenario(std::string name, std::string_view text);

  [[nodiscard]] const std::string& name() const { return name_; }
  // Returns    what the script proves: the comment at its beginning.
  [[nodiscard]] const std::string& claim() const { return claim_; }

  struct Outcome {
    bool passed = false;
    std::string failure;  // file and line, what was expected and what was found
  };

  // Is called with each line before it runs: its number, and its text without a comment.
  using BeforeLine = std::function<void(std::size_t number, std::string_view text)>;

  // Runs the script to its end, or to the first line that fails. It also fails if a planned fault
  // met no message.
  //   Returns    the outcome. The cluster stays in `run`, for its trace.
  [[nodiscard]] Outcome run(ScenarioRun& run, const BeforeLine& before_line = {}) const;

  // Returns    whether it is for a program's own server: it says `service`, or has clients.
  [[nodiscard]] bool uses_service() const { return uses_service_; }

 private:
  struct Step {
    std::size_t line;
    std::string text;
    Action act;
  };

  [[nodiscard]] std::string at(std::size_t line) const;

  std::string name_;
  std::string claim_;
  std::vector<Step> steps_;
  bool uses_service_ = false;
};

}  // namespace coracle::raft::sim
