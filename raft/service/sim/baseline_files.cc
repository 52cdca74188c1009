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

Task<std::string> baseline_of_child(std::vector<std::string> arguments, std::string path) {
  arguments.push_back("--save-baseline=" + path);
  ProcessOptions options(this_program(), arguments);
  options.input = options.output = options.error = ChildStream::null;
  options.own_group = true;
  // A clock that ticks during its run makes it fail, and may not tick during ours.
  constexpr int kAttempts = 5;
  for (int attempt = 1;; ++attempt) {
    Process process = Process::spawn(options);
    const ExitStatus status = co_await process.wait();
    if (status.success()) break;
    if (attempt == kAttempts) co_return "";
  }
  co_await sleep_for(std::chrono::seconds(1));
  co_return co_await read_file(path, kAnySize);
}

Task<std::string> baseline_of_child(std::vector<std::string> arguments) {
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
    if (!failure.empty()) throw Mistake("all seeds must pass first: " + failure);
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

std::string compare_with_another_process(const Definition& service,
                                         std::vector<std::string> arguments) {
  const std::string baseline = run_command(baseline_of_child(std::move(arguments)));
  if (baseline.empty()) return {};
  for (const std::string& name : commands_without_success(service, baseline)) {
    fmt::print(stderr, "{}: `{}` has never succeeded in the first seeds: see random_request()\n",
               program_name(), name);
  }
  return check_baseline(service, baseline, Author::same_program);
}

}  // namespace coracle::service_detail
