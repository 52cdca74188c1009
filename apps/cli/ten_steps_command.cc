#include <spdlog/fmt/fmt.h>

#include <memory>
#include <string>

#include <coracle/runtime/file.h>
#include <coracle/runtime/shielded.h>
#include "apps/cli/commands.h"
#include "apps/cli/flags/timing_flags.h"
#include "apps/cli/ten_steps.h"

namespace coracle::app {
namespace {

//   Returns    whether all steps passed.
Task<bool> play_ten_steps(const TimingFlags& timing, const std::string& directory) {
  bool passed = false;
  DemoLog log(false);
  log.set_detail(LogDetail::quiet);
  const Members members = free_members(1);
  DemoCluster cluster(this_program(), members, timing, directory, log);
  Task<> playing = task_group([&](TaskGroup& group) -> Task<> {
    TenSteps steps(cluster, group);
    passed = co_await steps.play();
    group.cancel();
  });
  co_await with_cleanup(std::move(playing), cluster.shut_down());
  co_return passed;
}

Task<int> run_ten_steps(const TimingFlags& timing) {
  const TimePoint begun = now();
  const std::string directory = co_await make_temporary_directory("coracle-ten-steps-");
  const bool passed =
      co_await with_cleanup(play_ten_steps(timing, directory), remove_tree(directory));
  const auto took = std::chrono::duration_cast<std::chrono::milliseconds>(now() - begun);
  DemoLog::answer(fmt::format("{} after {:.1f}s", passed ? "all ten passed" : "failed",
                              static_cast<double>(took.count()) / 1000));
  co_return passed ? 0 : 1;
}

}  // namespace

void add_ten_steps(Flags& program) {
  Flags command = program.add_command(
      "ten-steps", "Kills servers of a real cluster and checks that nothing is lost");
  const auto timing = std::make_shared<TimingFlags>();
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
