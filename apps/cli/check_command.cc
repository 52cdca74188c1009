// `coracle check`: whether a history of key-value operations is linearizable.
#include <spdlog/fmt/fmt.h>

#include <memory>
#include <string>
#include <vector>

#include <coracle/raft/sim/linearizability/linearizability.h>
#include <coracle/runtime/file.h>
#include "apps/cli/commands.h"

namespace coracle::app {
namespace {

constexpr int kLinearizable = 0;
constexpr int kNotLinearizable = 1;
constexpr int kUndecided = 2;

int check(const std::string& file) {
  using raft::sim::Linearizability;
  const std::string text = run_command(read_file(file, kAnySize));
  const std::vector<raft::sim::ClientOperation> history = raft::sim::parse_json_lines(text);
  if (history.empty()) {  // else a test that recorded nothing would pass
    fmt::print("{} contains no operations\n", file);
    return kNotLinearizable;
  }
  const raft::sim::LinearizabilityReport report = raft::sim::check_linearizability(history);
  switch (report.verdict) {
    case Linearizability::linearizable:
      fmt::print("linearizable: {} operations\n", history.size());
      return kLinearizable;
    case Linearizability::not_linearizable:
      fmt::print("not linearizable: no order of the operations on {} explains\n{}", report.key,
                 report.excerpt);
      return kNotLinearizable;
    case Linearizability::undecided: break;
  }
  fmt::print("undecided: too many operations on {} overlap\n{}", report.key, report.excerpt);
  return kUndecided;
}

}  // namespace

void add_check(Flags& program) {
  Flags command = program.add_command(
      "check", "Checks whether a history of key-value operations is linearizable");
  const auto file = std::make_shared<std::string>();
  command.add("FILE", *file, "The history, as JSON lines").required();
  command.on_chosen([file] { return check(*file); });
  command.explain(
      "Each line is one operation, as `coracle simulate --history FILE` writes it. Its fields:\n"
      "  client     a number\n"
      "  op         get, put, append, cas (compare and set) or delete\n"
      "  key        a string\n"
      "  value      the value that put or cas writes, or append adds; absent for get and delete\n"
      "  expected   cas only: the value to compare with; null if the key must not exist\n"
      "  invoked    when the operation started, in nanoseconds\n"
      "  completed  when the answer arrived; null if the outcome is unknown\n"
      "  outcome    ok, failed (it never takes effect) or unknown\n"
      "  found      the value before the operation; null if there was none; required for get\n"
      "  swapped    cas only: whether the value was the expected one\n"
      "A string that is not valid UTF-8 is written as {\"hex\": \"00ff\"}.\n"
      "Exit codes: 0 linearizable; 1 not linearizable, or not a valid history; 2 undecided.");
}

}  // namespace coracle::app
