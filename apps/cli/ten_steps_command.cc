#include <spdlog/fmt/fmt.h>

#include <memory>
#include <string>

#include <coracle/raft/timing_flags.h>
#include "apps/cli/commands.h"
#include "apps/cli/ten_steps.h"

namespace coracle::app {
namespace {

Task<int> run_ten_steps(const raft::TimingFlags& timing) {
  const TimePoint begun = now();
  bool passed = false;
  const std::function<Task<>(raft::LocalCluster&)> play =
      [&](raft::LocalCluster& cluster) -> Task<> {
    TenSteps steps(cluster);
    passed = co_await steps.play();
  };
  co_await raft::LocalCluster::with(1, timing, play);
  const auto took = std::chrono::duration_cast<std::chrono::milliseconds>(now() - begun);
  fmt::print("{} after {:.1f}s\n", passed ? "all ten passed" : "failed",
             static_cast<double>(took.count()) / 1000);
  co_return passed ? 0 : 1;
}

}  // namespace

void add_ten_steps(Flags& program) {
  Flags command = program.add_command(
      "ten-steps", "Kills servers of a real cluster and checks that nothing is lost");
  const auto timing = std::make_shared<raft::TimingFlags>();
  timing->add_to(command);
  command.on_chosen([timing] {
    static_cast<void>(timing->options());  // rejects invalid combinations of times
    return run_command(run_ten_steps(*timing));
  });
  command.explain(
      "Runs up to three servers of the key-value store on this machine, in a temporary directory.\n"
      "Exit codes: 0 all steps passed; 1 a step failed.");
}

}  // namespace coracle::app
