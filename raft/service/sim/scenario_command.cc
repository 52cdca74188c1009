#include <spdlog/fmt/fmt.h>

#include <cstdio>
#include <iostream>
#include <iterator>
#include <map>
#include <memory>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/commands/whole_file.h>
#include <coracle/raft/service/recorder/recorder.h>
#include <coracle/raft/service/sim/baseline_files.h>
#include <coracle/raft/service/sim/crash_report.h>
#include <coracle/raft/service/sim/scenario_pages.h>
#include <coracle/raft/service/sim/simulated_program.h>
#include <coracle/raft/service/sim/simulated_service.h>
#include <coracle/raft/sim/script/condition.h>
#include <coracle/raft/sim/script/narrator.h>
#include <coracle/raft/sim/script/scenario.h>
#include <coracle/raft/sim/script/statements.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>

namespace coracle::raft::service_detail {
namespace {

constexpr std::size_t kEventsShown = 200;    // at the end of the trace, when a script fails
constexpr std::string_view kStandard = "-";  // standard input or output

struct ScenarioFlags {
  const Definition* service = nullptr;
  std::vector<std::string> files;
  bool explains = false;
  std::string trace;
  std::string history;
  std::string html;
  bool records = false;
  std::string run_record;
};

std::string trace_of(const sim::ScenarioRun& run, const std::string& path) {
  std::ostringstream text;
  const coracle::sim::Trace& trace = run.cluster().world().trace();
  path.ends_with("json") ? trace.write_ndjson(text) : trace.write_text(text);
  return text.str();
}

// Flushes each event, because the next step may abort.
void print_event(const coracle::sim::TraceEvent& event) {
  fmt::print("{}\n", event.to_text());
  std::fflush(stdout);
}

// Reads standard input outside a loop, which would not notice Ctrl-C meanwhile.
std::string read_script(const std::string& path) {
  if (path == kStandard) return {std::istreambuf_iterator<char>(std::cin), {}};
  return run_command(read_file(path));
}

// The same for records: script_process.h reads them.
void print_record(std::string_view record) {
  fmt::print("{}\n", record);
  std::fflush(stdout);
}

void explain_line(const sim::Scenario& scenario, std::string_view line) {
  if (line.starts_with("cluster")) fmt::print("{}\n\n", scenario.claim());
  fmt::print("            > {}\n", line);
}

void print_verdict(const sim::Scenario& scenario, const sim::Scenario::Outcome& outcome,
                   sim::ScenarioRun& stage) {
  fmt::print("{} {}\n", outcome.passed ? "passed" : "FAILED", scenario.name());
  if (outcome.passed) return;
  if (mistake_or_all(outcome.failure) != outcome.failure) {  // which the events do not explain
    fmt::print("{}\n", outcome.failure);
    return;
  }
  std::ostringstream tail;
  if (stage.begun()) stage.cluster().world().trace().write_tail(tail, kEventsShown);
  fmt::print("{}\n  the last events before the failure (--trace FILE writes all of them):\n{}",
             outcome.failure, tail.str());
}

// Plays one script.
//   Returns    whether it passed.
bool play_scenario(const ScenarioFlags& flags, const std::string& path, const std::string& text) {
  const sim::Scenario scenario(path == kStandard ? "script" : path, text);
  sim::Narrator narrator([](std::string_view sentence) { fmt::print("{}\n", sentence); });
  std::optional<CrashReport> report;
  if (!flags.service->make_workload && scenario.uses_service()) report.emplace("", flags.history);
  Recorder recorder(print_record);
  const std::unique_ptr<sim::Workload> clients = workload_of(*flags.service);
  sim::ClusterObserver* audience = nullptr;
  if (flags.explains) audience = &narrator;
  if (flags.records) audience = &recorder;
  sim::ScenarioRun stage(audience, clients.get());
  narrator.follow(stage);
  recorder.follow(stage, flags.records ? clients.get() : nullptr);
  const bool writes_trace = !flags.trace.empty() && flags.trace != kStandard;
  stage.when_begun([&](sim::RaftCluster& cluster) {
    if (!writes_trace) cluster.world().trace().keep_last(kEventsShown);
    if (flags.trace == kStandard) cluster.world().trace().observe(print_event);
  });
  const auto before_line = [&](std::size_t number, std::string_view line) {
    if (flags.records) recorder.line(number, line);
    if (!flags.explains || line.starts_with("expect")) return;
    narrator.settle();
    explain_line(scenario, line);
  };
  sim::Scenario::Outcome outcome = scenario.run(stage, before_line);
  // A script need not ask for a service's mistakes, and they may be why it has failed.
  const auto* const service = dynamic_cast<const SimulatedService*>(clients.get());
  if (service != nullptr && !service->verdict().empty())
    outcome = {.passed = false,
               .failure = scenario.name() +
                          ": expected a correct service\n  found: " + service->verdict()};
  const bool is_recorded = service != nullptr && outcome.passed && !flags.run_record.empty();
  const std::string record = is_recorded ? record_of(*flags.service, *service) : "";
  if (report) report->stop_ticks();
  narrator.settle();
  if (flags.records) recorder.end(outcome.failure);
  if (stage.begun()) stage.cluster().world().trace().observe({});
  try {
    if (is_recorded) run_command(write_whole_file(flags.run_record, record));
    if (writes_trace && stage.begun()) {
      const std::string trace = trace_of(stage, flags.trace);
      run_command(write_whole_file(flags.trace, trace));
    }
    if (!flags.history.empty()) {
      const std::string history = clients->history_lines();
      run_command(write_whole_file(flags.history, history));
    }
  } catch (const Error&) {
    print_verdict(scenario, outcome, stage);
    throw;
  }
  print_verdict(scenario, outcome, stage);
  return outcome.passed;
}

int run_scenarios(const ScenarioFlags& flags) {
  std::map<std::string, std::string> texts;
  for (const std::string& path : flags.files) {
    if (!texts.contains(path)) texts[path] = read_script(path);
  }
  if (!flags.html.empty()) return write_scenario_pages(flags.files, texts, flags.html);
  for (const std::string& path : {flags.trace, flags.history}) run_command(demand_folder_of(path));
  std::size_t passed = 0;
  for (const std::string& path : flags.files) {
    try {
      if (play_scenario(flags, path, texts[path])) ++passed;
    } catch (const sim::ScriptError& error) {
      fmt::print("FAILED {}\n{}\n", path == kStandard ? "script" : path, error.what());
    }
    std::fflush(stdout);
  }
  const std::size_t failed = flags.files.size() - passed;
  if (flags.files.size() > 1) fmt::print("{} passed, {} failed\n", passed, failed);
  return failed == 0 ? 0 : 1;
}

}  // namespace

void add_scenario(Flags& program, const Definition& service) {
  Flags command = program.add_command(
      "scenario", "Runs test scripts in a simulated cluster and reports whether they pass");
  const auto flags = std::make_shared<ScenarioFlags>();
  flags->service = &service;
  command.add("FILE", flags->files, "Scripts to run; - reads standard input").required();
  command.add("--explain", flags->explains, "Explains in sentences what happens");
  command.add("--trace", flags->trace,
              "Writes every event of the last script to this file, as NDJSON if its name ends in "
              "json; - writes to standard output");
  command.add("--history", flags->history,
              "Writes the client operations of the last script to this file, as JSON lines");
  command
      .add("--html", flags->html,
           "Writes an HTML file that replays the script in the browser, step by step. For "
           "several scripts, a folder (FOLDER/) that gets a file for each, and an index")
      .excludes("--explain")
      .excludes("--trace")
      .excludes("--history");
  command.add("--records", flags->records, "Prints what the page shows as JSON lines").hidden();
  command.add("--save-run", flags->run_record, "Writes what `simulate` compares").hidden();
  command.on_chosen([flags] { return run_scenarios(*flags); });
  command.explain("Statements of a script:\n" + sim::statement_usage() +
                  "\n\nCONDITION is one of:\n" + std::string(sim::condition_usage()));
}

}  // namespace coracle::raft::service_detail
