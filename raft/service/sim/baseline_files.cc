#include <coracle/raft/service/sim/baseline_files.h>

#include <spdlog/fmt/fmt.h>

#include <sstream>

#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/service/commands/whole_file.h>
#include <coracle/raft/service/sim/baseline.h>
#include <coracle/raft/service/sim/crash_report.h>
#include <coracle/raft/service/sim/simulated_program.h>
#include <coracle/raft/service/sim/simulated_service.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/process.h>
#include <coracle/runtime/run_command.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft::service_detail {
namespace {

constexpr std::string_view kSeedHasFailed = "all seeds must pass first: ";
constexpr std::string_view kRecordsSeed = "recording seed ";
constexpr std::string_view kInFirstSeeds = " in the first seeds: ";

struct ChildRun {
  std::string baseline;
  std::string failure;
};

// What these runs have not tested. The parent process passes these lines on.
void warn_of_gaps(const Definition& service, std::string_view baseline,
                  const LowestStatuses& statuses) {
  const auto warn = [](const std::string& what, const std::string& detail) {
    fmt::print(stderr, "{}: {}{}{}\n", program_name(), what, kInFirstSeeds, detail);
  };
  for (const std::string& name : commands_without_success(service, baseline))
    warn("`" + name + "` has never succeeded", "see random_request()");
  for (const auto& [kind, status] : statuses) {
    if (status < 400) continue;
    warn(kind + " has never succeeded",
         status == kNoAnswer ? "no answer in time" : fmt::format("status {}", status));
  }
  if (mostly_lacks_states(baseline))
    warn("image() has mostly thrown or returned nothing", "states are not compared");
}

// The service may have printed much before.
std::string failure_of_child(const ProcessOutput& child) {
  const std::string said = child.error.substr(0, child.error.find_last_not_of('\n') + 1);
  if (const std::size_t at = said.rfind(kSeedHasFailed); at != said.npos)
    return "in one of two runs: " + said.substr(at + kSeedHasFailed.size());
  if (const std::string report = crash_report_in(said); !report.empty())
    return "in one of two runs: " + report;
  const bool is_killed = child.status.signal != 0;
  const std::size_t at = said.rfind(kRecordsSeed);
  const std::string seed =
      at == said.npos ? "" : " while " + said.substr(at, said.find('\n', at) - at);
  return fmt::format(
      "the second process has ended with {} {}{}: {}", is_killed ? "signal" : "status",
      is_killed ? child.status.signal : child.status.code, seed, said.substr(said.rfind('\n') + 1));
}

Task<ChildRun> baseline_of_child(std::vector<std::string> arguments, std::string path) {
  arguments.push_back("--save-baseline=" + path);
  ProcessOptions options(this_program(), arguments);
  options.own_group = true;
  const std::string no_input;
  const ProcessOutput child = co_await run_process(options, no_input, kAnySize);
  ChildRun run;
  if (child.status.success()) {
    std::istringstream lines(child.error);
    for (std::string line; std::getline(lines, line);) {
      if (line.find(kInFirstSeeds) != line.npos) fmt::print(stderr, "{}\n", line);
    }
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

int save_baseline(const Definition& service, std::uint64_t first_seed,
                  const std::vector<std::string>& scripts, const std::string& path) {
  RunLogs runs;
  LowestStatuses statuses;
  std::size_t commands = 0;
  for (const std::string& script : scripts) {
    fmt::print(stderr, "{}{}\n", kRecordsSeed, first_seed + runs.size());
    SimulatedService load(service);
    const std::string failure = play_here(first_seed + runs.size(), script, load);
    if (!failure.empty()) throw Mistake(std::string(kSeedHasFailed) + failure);
    commands += runs.emplace_back(load.log()).size();
    for (const auto& [kind, status] : load.statuses()) add_status(statuses, kind, status);
  }
  const std::string content = make_baseline(service, std::move(runs));
  warn_of_gaps(service, content, statuses);
  run_command(write_whole_file(path, content));
  fmt::print("{}: {} commands\n", path, commands);
  return 0;
}

int compare_with_baseline(const Definition& service, const std::string& path) {
  const std::string mistake = check_baseline(service, run_command(read_file(path, kAnySize)));
  fmt::print("{}: {}\n", path, mistake.empty() ? "all commands do what they did" : mistake);
  return mistake.empty() ? 0 : 1;
}

Comparison compare_with_another_process(const Definition& service, std::uint64_t first_seed,
                                        std::vector<std::string> arguments) {
  const auto [baseline, failure] = run_command(baseline_of_child(std::move(arguments)));
  if (!failure.empty()) return {.difference = {}, .failure = failure};
  return {.difference = check_baseline(service, baseline, Author::same_program, first_seed),
          .failure = {}};
}

}  // namespace coracle::raft::service_detail
