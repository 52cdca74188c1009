#include <coracle/raft/service/sim/baseline_files.h>

#include <spdlog/fmt/fmt.h>

#include <coracle/raft/service/commands/whole_file.h>
#include <coracle/raft/service/program_name.h>
#include <coracle/raft/service/sim/baseline.h>
#include <coracle/raft/service/sim/service_load.h>
#include <coracle/raft/service/sim/simulated_program.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/process.h>
#include <coracle/runtime/run_command.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/sleep.h>

namespace coracle::service_detail {
namespace {

constexpr std::string_view kSeedHasFailed = "all seeds must pass first: ";

struct ChildRun {
  std::string baseline;
  std::string failure;
};

// The service may have printed much before.
std::string failure_of_child(const ProcessOutput& child) {
  const std::string said = child.error.substr(0, child.error.find_last_not_of('\n') + 1);
  if (const std::size_t at = said.rfind(kSeedHasFailed); at != said.npos)
    return "in one of two runs: " + said.substr(at + kSeedHasFailed.size());
  const bool is_killed = child.status.signal != 0;
  return fmt::format("the second process has ended with {} {}: {}", is_killed ? "signal" : "status",
                     is_killed ? child.status.signal : child.status.code,
                     said.substr(said.rfind('\n') + 1));
}

Task<ChildRun> baseline_of_child(std::vector<std::string> arguments, std::string path) {
  arguments.push_back("--save-baseline=" + path);
  ProcessOptions options(this_program(), arguments);
  options.own_group = true;
  const std::string no_input;
  const ProcessOutput child = co_await run_process(options, no_input, kAnySize);
  ChildRun run;
  if (child.status.success()) {
    co_await sleep_for(std::chrono::seconds(1));
    run.baseline = co_await read_file(path, kAnySize);
  } else {
    run.failure = failure_of_child(child);
  }
  co_return run;
}

Task<ChildRun> baseline_of_child(std::vector<std::string> arguments) {
  const std::string directory = co_await make_temporary_directory(program_name() + "-simulate-");
  co_return co_await with_cleanup(baseline_of_child(arguments, directory + "/baseline"),
                                  remove_tree(directory));
}

}  // namespace

int save_baseline(const Definition& service, const std::vector<std::string>& scripts,
                  const std::string& path) {
  RunLogs runs;
  std::size_t commands = 0;
  for (const std::string& script : scripts) {
    ServiceLoad load(service);
    const std::string failure = play_here(script, load);
    if (!failure.empty()) throw Mistake(std::string(kSeedHasFailed) + failure);
    commands += runs.emplace_back(load.log()).size();
  }
  const std::string content = make_baseline(service, std::move(runs));
  run_command(write_whole_file(path, content));
  fmt::print("{}: {} commands\n", path, commands);
  return 0;
}

int compare_with_baseline(const Definition& service, const std::string& path) {
  const std::string mistake = check_baseline(service, run_command(read_file(path, kAnySize)));
  fmt::print("{}: {}\n", path, mistake.empty() ? "all commands do what they did" : mistake);
  return mistake.empty() ? 0 : 1;
}

Comparison compare_with_another_process(const Definition& service,
                                        std::vector<std::string> arguments) {
  const auto [baseline, failure] = run_command(baseline_of_child(std::move(arguments)));
  if (!failure.empty()) return {.difference = {}, .failure = failure};
  for (const std::string& name : commands_without_success(service, baseline)) {
    fmt::print(stderr, "{}: `{}` has never succeeded in the first seeds: see random_request()\n",
               program_name(), name);
  }
  return {.difference = check_baseline(service, baseline, Author::same_program), .failure = {}};
}

}  // namespace coracle::service_detail
