// `coracle simulate`: generates a script from each seed and runs it. Each script runs in its own
// process, `coracle scenario`, because a violated invariant aborts.
#include <spdlog/fmt/fmt.h>
#include <unistd.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/commands/whole_file.h>
#include <coracle/raft/service/recorder/recording.h>
#include <coracle/raft/service/sim/baseline_files.h>
#include <coracle/raft/service/sim/crash_report.h>
#include <coracle/raft/service/sim/script_process.h>
#include <coracle/raft/service/sim/simulated_program.h>
#include <coracle/raft/sim/random_script.h>
#include <coracle/runtime/core/boot_clock.h>
#include <coracle/runtime/duration_text.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/run_on_threads.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft::service_detail {
namespace {

using sim::RandomScript;

constexpr double kOperations = 20;  // a second, unless --operations says otherwise

struct SimulateFlags {
  const Definition* service = nullptr;
  std::uint64_t seed = 1;
  std::uint64_t seeds = 1;
  std::optional<std::uint64_t> nodes;  // none: the seed decides
  Duration time = std::chrono::seconds(60);
  std::string faults = "all";
  double operations = kOperations;
  std::string history;
  std::string trace;
  std::string html;
  bool shrinks = false;
  bool prints = false;
  std::uint64_t jobs = 0;
  std::string baseline;
  std::string new_baseline;

  void add_to(Flags& command) {
    command.add("--seed", seed, "Seed to run, or the first of several");
    command.add("--seeds", seeds, "Number of seeds to run").at_least(1);
    command.add("--nodes", nodes, "Number of servers; by default, the seed chooses 3, 5 or 7")
        .between(1, 15);
    command.add("--time", time, "How long to inject faults, in simulated time");
    command.add("--faults", faults,
                "Faults to inject: all, none, or some of " + sim::all_fault_names());
    command
        .add("--operations", operations,
             "Maximum reads and writes per second, by all clients together; 0: no clients")
        .between(0, 1000);
    command.add("--history", history,
                "Writes the client operations of a single seed to this file, as JSON lines");
    command.add("--trace", trace,
                "Writes every event of a single seed to this file, whether it passes or fails");
    command.add("--html", html,
                "Writes an HTML file that replays a single seed in the browser; for several "
                "seeds, or as FOLDER/, a folder that gets a file for each seed that fails");
    command.add("--shrink", shrinks,
                named("Finds which faults make a single seed fail, and prints a script for "
                      "`coracle scenario` "
                      "with only those"));
    command.add("--print", prints,
                "Prints the script generated from a single seed, without running it");
    command.add("--jobs", jobs, "Number of seeds to run in parallel; 0: one per processor");
    if (service->make_workload) return;
    command.add(
        "--save-baseline", new_baseline,
        "Writes what the commands of these seeds do to this file: keep it with each release");
    command
        .add("--baseline", baseline,
             "Only checks that the commands in this file still do what they did")
        .excludes("--save-baseline");
  }

  //   Throws     FlagError for flags that cannot be combined.
  void check() const {
    if (!sim::parse_fault_kinds(faults)) {
      throw FlagError("--faults", "`" + faults + "` is not a list of faults");
    }
    if (prints && !html.empty()) {
      throw FlagError("--html", "shows a run, but --print runs nothing");
    }
    if (shrinks && html.ends_with('/')) {
      throw FlagError("--html", "must name a file with --shrink, not a folder");
    }
    if (!(baseline + new_baseline).empty() &&
        (prints || shrinks || !(html + history + trace).empty())) {
      throw FlagError("--baseline, --save-baseline",
                      "show no run: use the other flags without them");
    }
    if (seeds == 1) return;
    const std::string many = std::to_string(seeds);
    if (!trace.empty()) throw FlagError("--trace", "traces one seed, not " + many);
    if (!history.empty())
      throw FlagError("--history", "writes the history of one seed, not " + many);
    if (shrinks) throw FlagError("--shrink", "shrinks one seed, not " + many);
    if (prints) throw FlagError("--print", "prints the script of one seed, not of " + many);
  }

  [[nodiscard]] bool has_folder_of_pages() const { return seeds > 1 || html.ends_with('/'); }

  [[nodiscard]] RandomScript drawn(std::uint64_t from_seed) const {
    return script_for(*service, {.seed = from_seed,
                                 .servers = nodes.value_or(sim::servers_of_seed(from_seed)),
                                 .time = time,
                                 .kinds = *sim::parse_fault_kinds(faults),
                                 .operations_per_second = operations});
  }

  // Returns    the command that runs one seed again.
  [[nodiscard]] std::string command_for(std::uint64_t one_seed) const {
    std::string text =
        fmt::format("{} {} --seed {}", program_name(), spelled("simulate"), one_seed);
    if (nodes) text += fmt::format(" --nodes {}", *nodes);
    text += fmt::format(" --time {} --faults {}", print_duration(time),
                        faults.empty() ? "none" : faults);
    if (operations != kOperations) text += fmt::format(" --operations {}", operations);
    return text;
  }
};

// ---- One script ----

struct Outcome {
  std::string failure{};  // in one line; empty if it passed
  std::string details{};
  bool is_mistake = false;  // of the service
  std::string script{};     // the file with its shrunk script, if there is one
  std::string page{};       // the file that replays it, if there is one
  std::string trace{};      // the contents of the files that write_files() makes
  std::string html{};
  std::string history_error{};  // why the script's process could not write the history
};

// After its verdict or its report of a crash, `coracle scenario` says if it cannot write `path`.
//   Returns    that error; empty if there is none.
std::string write_error_in(const PlayedScript& played, const std::string& path) {
  if (path.empty() || played.status.success()) return {};
  std::string after_crash = std::string(kHistoryNotWritten) + path;
  if (played.errors.find(after_crash) != std::string::npos) return after_crash;
  if (played.status.signal != 0) return {};
  std::string_view line = played.errors;
  if (line.ends_with('\n')) line.remove_suffix(1);
  line.remove_prefix(line.rfind('\n') + 1);
  const std::string prefix = program_name() + ": ";
  if (!line.starts_with(prefix) || line.find(path) == line.npos) return {};
  return std::string(line.substr(prefix.size()));
}

Outcome outcome_of(const PlayedScript& played) {
  const std::string failure = mistake_or_all(failure_of(played));
  const std::size_t end = std::min(failure.size(), failure.find('\n'));
  return {.failure = failure.substr(0, end),
          .details = failure.substr(std::min(failure.size(), end + 1)),
          .is_mistake = failure != failure_of(played) || !crash_report_in(played.errors).empty()};
}

// `record`: the file for the record of the run (baseline_files.h), if one is wanted.
Task<Outcome> play(const SimulateFlags& flags, std::uint64_t seed, std::string script,
                   std::string record = {}) {
  std::vector<std::string> arguments;
  if (!record.empty()) arguments.insert(arguments.end(), {"--save-run", record});
  if (!flags.trace.empty()) arguments.insert(arguments.end(), {"--trace", "-"});
  if (!flags.history.empty()) arguments.insert(arguments.end(), {"--history", flags.history});
  std::optional<Recording> recording;
  if (!flags.html.empty()) recording.emplace("Seed " + std::to_string(seed), script);
  const PlayedScript played =
      co_await play_script(script, arguments, recording ? &*recording : nullptr);
  const std::string history_error = write_error_in(played, flags.history);
  Outcome outcome;
  if (history_error.empty() || !played.output.ends_with("passed script\n"))
    outcome = outcome_of(played);
  outcome.history_error = history_error;
  if (!flags.trace.empty()) {
    const std::string_view printed = played.output;
    const std::size_t passed = printed.rfind("passed script\n");
    const std::size_t end = std::min({printed.size(), passed, printed.rfind("FAILED script\n")});
    outcome.trace = printed.substr(0, end);
  }
  if (recording) outcome.html = recording->page();
  co_return outcome;
}

Task<> demand_folders(const SimulateFlags& flags) {
  for (const std::string* path : {&flags.trace, &flags.history, &flags.html})
    co_await demand_folder_of(*path);
}

// Apart from play(), so that a file that cannot be written does not hide the outcome.
Task<> write_files(const SimulateFlags& flags, const Outcome& outcome) {
  if (!flags.trace.empty()) co_await write_whole_file(flags.trace, outcome.trace);
  if (!flags.html.empty()) co_await write_whole_file(flags.html, outcome.html);
  if (!outcome.history_error.empty()) throw std::runtime_error(outcome.history_error);
}

// ---- Shrinking ----

// Removes half of the faults at a time, then fewer, and finally one by one: delta debugging (Zeller
// and Hildebrandt, 2002), without testing complements. Any failure counts, not only the first one.
//   Returns    the faults that are not needed. `failure` becomes the failure of the other ones.
Task<std::set<std::size_t>> find_needless(SimulateFlags flags, const RandomScript& drawn,
                                          std::string& failure) {
  // Only the run of the script that is left is worth a file.
  flags.trace.clear();
  flags.history.clear();
  flags.html.clear();
  std::set<std::size_t> without;
  for (std::size_t size = std::max<std::size_t>(drawn.faults() / 2, 1); size > 0; size /= 2) {
    for (std::size_t begin = 0; begin < drawn.faults(); begin += size) {
      std::set<std::size_t> fewer = without;
      const std::size_t end = std::min(begin + size, drawn.faults());
      for (std::size_t fault = begin; fault < end; ++fault) fewer.insert(fault);
      if (fewer.size() == without.size()) continue;
      Outcome still = co_await play(flags, flags.seed, drawn.text(fewer));
      if (still.failure.empty()) continue;
      without = std::move(fewer);
      failure = std::move(still.failure);
    }
  }
  co_return without;
}

// Returns    the script of a seed that fails, with only the faults that it needs, and a comment.
Task<std::string> shrunk_script(const SimulateFlags& flags, std::string failure) {
  const RandomScript drawn = flags.drawn(flags.seed);
  const std::set<std::size_t> without = co_await find_needless(flags, drawn, failure);
  co_return fmt::format("{}# {}\n# fails with only {} of its {} faults:\n#   {}\n",
                        drawn.text(without), flags.command_for(flags.seed),
                        drawn.faults() - without.size(), drawn.faults(), failure);
}

// The whole output is a valid script, so it can be saved as one.
//   Returns    the exit code.
Task<int> shrink(const SimulateFlags& flags) {
  co_await demand_folders(flags);
  const Outcome outcome = co_await play(flags, flags.seed, flags.drawn(flags.seed).text());
  if (outcome.failure.empty()) {
    fmt::print("# {} passes: there is nothing to shrink.\n", flags.command_for(flags.seed));
    co_await write_files(flags, outcome);
    co_return 0;
  }
  try {
    co_await write_files(flags, outcome);  // shrinking takes long, and may be interrupted
  } catch (...) {
    fmt::print("# {} fails:\n#   {}\n", flags.command_for(flags.seed), outcome.failure);
    throw;
  }
  const std::string script = co_await shrunk_script(flags, outcome.failure);
  fmt::print("{}", script);
  if (!flags.trace.empty() || !flags.history.empty() || !flags.html.empty()) {
    const Outcome shrunk = co_await play(flags, flags.seed, script);
    co_await write_files(flags, shrunk);
  }
  co_return 1;
}

// ---- Many seeds ----

std::string roughly(std::chrono::duration<double> span) {
  constexpr double kUnitsMax = 100;
  const double seconds = span.count();
  if (seconds < kUnitsMax) return fmt::format("{:.0f} s", seconds);
  if (seconds / 60 < kUnitsMax) return fmt::format("{:.0f} min", seconds / 60);
  return fmt::format("{:.1f} h", seconds / 3600);
}

class Tally {
 public:
  explicit Tally(const SimulateFlags& flags)
      : flags_(flags), shows_progress_(isatty(STDERR_FILENO) != 0) {}

  void ended(std::uint64_t seed, const Outcome& outcome) {
    ++done_;
    if (!outcome.failure.empty()) {
      ++failed_;
      clear_line();
      fmt::print("{}   # {}\n", flags_.command_for(seed), outcome.failure);
      if (!outcome.page.empty()) fmt::print("  replay it: {}\n", outcome.page);
      if (!outcome.script.empty())
        fmt::print("  with fewer faults: {} {} {}\n", program_name(), spelled("scenario"),
                   outcome.script);
      if (flags_.seeds == 1 || (outcome.is_mistake && failed_ == 1))
        fmt::print("{}", outcome.details);
      std::fflush(stdout);
    }
    if (!shows_progress_) return;
    const double share_left =
        static_cast<double>(flags_.seeds - done_) / static_cast<double>(done_);
    fmt::print(stderr, "\r{} of {} seeds, {} failed, about {} left\033[K", done_, flags_.seeds,
               failed_, roughly((runtime_detail::read_boot_clock() - began_) * share_left));
    std::fflush(stderr);
  }

  // Clears the progress line and prints the totals: of the seeds that have ended, if others have
  // not.
  void close() {
    clear_line();
    fmt::print("{} passed, {} failed\n", done_ - failed_, failed_);
    std::fflush(stdout);
    if (done_ == flags_.seeds) return;
    fmt::print(stderr, "{}: stopped early: {} of {} seeds have no result\n", program_name(),
               flags_.seeds - done_, flags_.seeds);
  }

  [[nodiscard]] std::uint64_t failed() const { return failed_; }
  // Shrinking takes many runs, and further seeds mostly show the same mistake.
  [[nodiscard]] bool take_turn_to_shrink() { return !std::exchange(has_shrunk_, true); }

  void clear_line() const {
    if (shows_progress_) fmt::print(stderr, "\r\033[K");
  }

 private:
  const SimulateFlags& flags_;
  const bool shows_progress_;
  const TimePoint began_ = runtime_detail::read_boot_clock();
  std::uint64_t done_ = 0;
  std::uint64_t failed_ = 0;
  bool has_shrunk_ = false;
};

// Plays it once more, because recording every run would take much longer.
Task<std::string> write_page(SimulateFlags flags, std::uint64_t seed) {
  while (flags.html.ends_with('/')) flags.html.pop_back();
  co_await make_directory(flags.html);
  flags.html += "/seed-" + std::to_string(seed) + ".html";
  co_await demand_own_page(flags.html);
  const Outcome outcome = co_await play(flags, seed, flags.drawn(seed).text());
  co_await write_files(flags, outcome);
  co_return flags.html;
}

Task<std::string> write_shrunk_script(SimulateFlags flags, std::uint64_t seed,
                                      const Outcome& outcome) {
  flags.seed = seed;
  const std::string script = co_await shrunk_script(flags, outcome.failure);
  const std::string path = outcome.page.substr(0, outcome.page.rfind('.')) + ".txt";
  co_await write_whole_file(path, script);
  co_return path;
}

// The seeds that have not been started yet.
struct Seeds {
  std::uint64_t next;
  std::uint64_t left;
  std::uint64_t for_later = 0;  // of those that are left
  std::string records{};        // the folder for the records of their runs, if those are wanted

  [[nodiscard]] std::string record_of(std::uint64_t seed) const {
    return records.empty() ? "" : records + "/" + std::to_string(seed);
  }
};

Task<> run_seeds(const SimulateFlags& flags, Tally& tally, Seeds& seeds) {
  SimulateFlags plain = flags;
  if (flags.has_folder_of_pages()) plain.html.clear();
  while (seeds.left > seeds.for_later) {
    --seeds.left;
    const std::uint64_t seed = seeds.next++;
    Outcome outcome = co_await play(plain, seed, flags.drawn(seed).text(), seeds.record_of(seed));
    const bool hangs =
        outcome.failure.ends_with(LastWords::kHangs);  // each further run would take as long
    if (hangs) seeds.left = 0;
    const bool has_page = !outcome.failure.empty() && !flags.html.empty();
    try {
      co_await write_files(plain, outcome);
      if (has_page && flags.has_folder_of_pages()) {
        outcome.page = co_await write_page(flags, seed);
        if (outcome.is_mistake && !hangs && tally.take_turn_to_shrink())
          outcome.script = co_await write_shrunk_script(flags, seed, outcome);
      } else if (has_page) {
        outcome.page = flags.html;
      }
    } catch (...) {  // also when it is interrupted
      tally.ended(seed, outcome);
      throw;
    }
    tally.ended(seed, outcome);
  }
}

Task<> run_jobs(const SimulateFlags& flags, Tally& tally, Seeds& seeds) {
  co_await demand_folders(flags);
  const std::uint64_t jobs = flags.jobs == 0 ? available_processors() : flags.jobs;
  co_await task_group([&](TaskGroup& group) -> Task<> {
    for (std::uint64_t job = 0; job < jobs; ++job) {
      group.spawn("seeds", run_seeds, std::cref(flags), std::ref(tally), std::ref(seeds));
    }
    co_return;
  });
}

// Prints the totals if the task fails, or is interrupted.
Task<> with_totals_on_failure(Task<> task, Tally& tally) try {
  co_await std::move(task);
} catch (...) {
  tally.close();
  throw;
}

// ---- A service ----

// Unless a seed fails, reads the records, and waits a second, so that a clock has moved on.
Task<> record_seeds(const SimulateFlags& flags, Tally& tally, Seeds& seeds,
                    std::vector<std::string>& records) {
  seeds.records = co_await make_temporary_directory(program_name() + "-simulate-");
  const auto play_and_read = [&]() -> Task<> {
    co_await run_jobs(flags, tally, seeds);
    if (tally.failed() > 0) co_return;
    for (std::uint64_t seed = flags.seed; seed != seeds.next; ++seed)
      records.push_back(co_await read_file(seeds.record_of(seed), kAnySize));
    co_await sleep_for(std::chrono::seconds(1));
  };
  co_await with_cleanup(play_and_read(), remove_tree(seeds.records));
}

// Plays the first seeds, and repeats their commands in this process.
//   Returns    false if the two processes differ, which it has printed.
bool compare_first_seeds(const SimulateFlags& flags, Tally& tally, Seeds& seeds) {
  constexpr std::uint64_t kFirstSeeds = 3;
  seeds.for_later = seeds.left - std::min(seeds.left, kFirstSeeds);
  std::vector<std::string> records;
  run_command(with_totals_on_failure(record_seeds(flags, tally, seeds, records), tally));
  seeds = {.next = seeds.next, .left = seeds.left};
  if (records.empty()) return true;
  tally.clear_line();
  const std::string difference = compare_with_records(*flags.service, flags.seed, records);
  if (difference.empty()) return true;
  fmt::print("{} --seeds {}   # {}\n0 passed, 1 failed\n", flags.command_for(flags.seed),
             records.size(), difference);
  return false;
}

// Returns    the exit code, unless there is nothing special to do for a service.
std::optional<int> check_service(const SimulateFlags& flags) {
  const Definition& service = *flags.service;
  if (const std::string why = why_not_simulated(service); !why.empty()) throw std::logic_error(why);
  if (!flags.baseline.empty()) return compare_with_baseline(service, flags.baseline);
  if (!flags.new_baseline.empty()) {
    run_command(demand_folder_of(flags.new_baseline));
    std::vector<std::string> scripts;
    while (scripts.size() < flags.seeds)
      scripts.push_back(flags.drawn(flags.seed + scripts.size()).text());
    return save_baseline(service, flags.seed, scripts, flags.new_baseline);
  }
  if (!flags.prints && !flags.shrinks && !service.on_start.empty() && !service.simulates_on_start)
    fmt::print(stderr, "{}: on_start() is left out: see simulate_on_start()\n", program_name());
  return std::nullopt;
}

int simulate(const SimulateFlags& flags) {
  if (const auto exit_code = flags.service->make_workload ? std::nullopt : check_service(flags))
    return *exit_code;
  if (flags.prints) {
    fmt::print("{}", flags.drawn(flags.seed).text());
    return 0;
  }
  if (flags.shrinks) return run_command(shrink(flags));
  Tally tally(flags);
  Seeds seeds{.next = flags.seed, .left = flags.seeds};
  if (!flags.service->make_workload && !compare_first_seeds(flags, tally, seeds)) return 1;
  run_command(with_totals_on_failure(run_jobs(flags, tally, seeds), tally));
  tally.close();
  return tally.failed() == 0 ? 0 : 1;
}

}  // namespace

void add_simulate(Flags& program, const Definition& service) {
  Flags command = program.add_command(
      "simulate", "Runs simulated clusters with random faults and checks that no data is lost");
  const auto flags = std::make_shared<SimulateFlags>();
  flags->service = &service;
  flags->add_to(command);
  command.on_chosen([flags] {
    flags->check();
    return simulate(*flags);
  });
}

}  // namespace coracle::raft::service_detail
