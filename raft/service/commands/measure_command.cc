// `measure`: how long commits take, and for how long writes pause.
#include <spdlog/fmt/fmt.h>

#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/servers_flags.h>
#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/commands/result_files.h>
#include <coracle/raft/service/commands/whole_file.h>
#include <coracle/raft/service/elections/account_text.h>
#include <coracle/raft/service/elections/measurement_report.h>
#include <coracle/runtime/shielded.h>

namespace coracle::raft::service_detail {
namespace {

constexpr int kOverLimit = 2;

struct MeasureFlags {
  ServersFlags cluster;
  MeasurePlan plan;
  std::optional<Duration> pause_max;
  ResultFiles files;
};

Task<> report_on(const MeasureFlags& flags, const Measurement& measurement, int& status) {
  if (measurement.probes.empty()) co_return;
  const MeasurementReport report(flags.plan, measurement);
  const ResultFiles::Content json = [&] { return report.json(); };
  const ResultFiles::Content page = [&] { return report.page(); };
  co_await flags.files.write(report.text(), json, page);
  if (!flags.pause_max || measurement.longest_wait <= *flags.pause_max) co_return;
  fmt::print(stderr, "{}: a commit waited {} ms, longer than --max-pause {}\n", program_name(),
             print_milliseconds(in_milliseconds(measurement.longest_wait)),
             print_duration(*flags.pause_max));
  status = kOverLimit;
}

// Also reports after Ctrl-C or a failure.
Task<int> measure_cluster(const MeasureFlags& flags) {
  using namespace std::chrono_literals;
  MeasurePlan plan = flags.plan;
  if (plan.interval < 1ms || plan.interval > 1s)
    throw FlagError("--interval", "must be from 1ms to 1s");
  if (plan.duration > 24h) throw FlagError("--duration", "must be at most 24h");
  plan.servers = flags.cluster.addresses();
  plan.client = flags.cluster.options();
  plan.client.timeout = std::min<Duration>(plan.client.timeout, 24h);
  plan.on_progress = [](const std::string& line) { fmt::print(stderr, "{}\n", line); };
  co_await flags.files.demand_folders();
  Measurement measurement;
  int status = 0;
  co_await with_cleanup(measure(plan, measurement), report_on(flags, measurement, status),
                        kWriteTimeout);
  co_return status;
}

}  // namespace

void add_measure(Flags& program) {
  Flags command = program.add_command(
      "measure", "Measures commits and pauses in writes, and says which timeouts fit");
  const auto flags = std::make_shared<MeasureFlags>();
  flags->cluster.add_to(command);
  command.add("--duration", flags->plan.duration, "How long to probe");
  command.add("--interval", flags->plan.interval, "From one probe to the next, 1ms to 1s");
  command
      .add("--transfers", flags->plan.transfers,
           "Afterwards causes so many leader changes by transfers, and probes meanwhile")
      .between(0, 1000);
  command
      .add(
          "--silences", flags->plan.silences,
          "The same by silencing the leader; only on test clusters, whose servers have --breakable")
      .between(0, 1000);
  command.add("--max-pause", flags->pause_max, "Exits with 2 if a commit has waited longer");
  flags->files.add_to(command, "Writes a page with the distributions and the elections");
  command.explain(
      "The probes are commits that change nothing, and reads, one of each at a time: they are "
      "safe\n"
      "in production. Leader changes are caused only while all voters are healthy. If they are at "
      "the\n"
      "end, also after Ctrl-C, the first leader leads again. See docs/operate/elections.md.\n"
      "Exit codes: 0 done; 1 failed; 2 a commit waited longer than --max-pause.");
  run_when_chosen(command, flags, measure_cluster);
}

}  // namespace coracle::raft::service_detail
