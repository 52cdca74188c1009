#include <coracle/raft/service/sim/baseline_files.h>

#include <spdlog/fmt/fmt.h>

#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/client_codec.h>
#include <coracle/raft/service/commands/whole_file.h>
#include <coracle/raft/service/sim/baseline.h>
#include <coracle/raft/service/sim/simulated_program.h>
#include <coracle/raft/service/sim/simulated_service.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/run_command.h>

namespace coracle::raft::service_detail {
namespace {

struct RunRecord {
  std::string baseline;
  LowestStatuses statuses;
};
CORACLE_FIELDS(RunRecord, baseline, statuses)

// What these runs have not tested.
void warn_of_gaps(const Definition& service, std::string_view baseline,
                  const LowestStatuses& statuses) {
  const auto warn = [](const std::string& what, const std::string& detail) {
    fmt::print(stderr, "{}: {} in the first seeds: {}\n", program_name(), what, detail);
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

}  // namespace

int save_baseline(const Definition& service, std::uint64_t first_seed,
                  const std::vector<std::string>& scripts, const std::string& path) {
  RunLogs runs;
  LowestStatuses statuses;
  std::size_t commands = 0;
  for (const std::string& script : scripts) {
    fmt::print(stderr, "recording seed {}\n", first_seed + runs.size());
    SimulatedService load(service);
    const std::string failure = play_here(first_seed + runs.size(), script, load);
    if (!failure.empty()) throw Mistake("all seeds must pass first: " + failure);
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

std::string record_of(const Definition& service, const SimulatedService& run) {
  const RunRecord record{.baseline = make_baseline(service, {run.log()}),
                         .statuses = run.statuses()};
  return std::string(pack(record).text());
}

std::string compare_with_records(const Definition& service, std::uint64_t first_seed,
                                 const std::vector<std::string>& records) {
  std::vector<std::string> baselines;
  LowestStatuses statuses;
  for (const std::string& packed : records) {
    auto record = unpacked<RunRecord>(std::as_bytes(std::span(packed)));
    baselines.push_back(std::move(record.baseline));
    for (const auto& [kind, status] : record.statuses) add_status(statuses, kind, status);
  }
  const std::string baseline = join_baselines(baselines);
  warn_of_gaps(service, baseline, statuses);
  return check_baseline(service, baseline, Author::same_program, first_seed);
}

}  // namespace coracle::raft::service_detail
