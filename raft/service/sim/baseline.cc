#include <coracle/raft/service/sim/baseline.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <map>

#include <coracle/raft/client_codec.h>
#include <coracle/raft/service/sim/crash_report.h>
#include <coracle/raft/service/sim/model.h>
#include <coracle/raft/service/sim/report.h>
#include <coracle/raft/service/sim/simulated_program.h>
#include <coracle/raft/service/typed/layout.h>
#include <coracle/raft/service/typed/migration_commands.h>
#include <coracle/raft/service/typed/struct_machine.h>

namespace coracle::raft::service_detail {
namespace {

constexpr std::string_view kBaselineFormat = "coracle baseline 1";

struct Baseline {
  std::string format{};
  std::string service{};
  std::uint64_t version = 1;
  std::map<std::string, std::uint64_t> commands{};  // of a struct, each with its since()
  Layout layout{};
  RunLogs runs{};
};
CORACLE_FIELDS(Baseline, format, service, version, commands, layout, runs)

std::map<std::string, std::uint64_t> commands_of(const Definition& service) {
  std::map<std::string, std::uint64_t> commands;
  for (const Method& method : service.methods) {
    if (service.state != nullptr && method.kind != Method::Kind::query &&
        method.name != kFirstVersionCommand)
      commands[method.name] = method.since;
  }
  return commands;
}

bool has_commands(const Baseline& baseline) {
  return !std::ranges::all_of(baseline.runs, &std::vector<Logged>::empty);
}

void check_commands(const Definition& service, const Baseline& baseline) {
  auto added = commands_of(service);
  for (const auto& [name, since] : baseline.commands) {
    const auto kept = added.extract(name);
    if (!kept && is_for_migrations(name) && since <= service.retired) continue;
    if (!kept && is_for_migrations(name))
      throw Mistake(
          fmt::format("logs contain the migration to version {}, so it must stay", since));
    if (!kept || kept.mapped() != since)
      throw Mistake("logs contain the command " + quote(name) +
                    ", so it must stay, with the same since()");
  }
  for (const auto& [name, since] : added) {
    if (since > baseline.version && since <= service.version) continue;
    if (is_for_migrations(name)) {
      throw Mistake(
          fmt::format("released servers of version {0} lack the new migration({1}), and would stop "
                      "at it: make it migration({2}), with version({2})",
                      baseline.version, since, baseline.version + 1));
    }
    if (service.version > baseline.version)
      throw Mistake(
          fmt::format("the new command {} needs since({})", quote(name), service.version));
    throw Mistake(fmt::format("the new command {0} needs since({1}), and the service version({1})",
                              quote(name), baseline.version + 1));
  }
}

// During an upgrade, a new server proposes fields that the old servers skip.
//   Returns    the command, with random values for the fields that it has got since.
SharedBytes with_new_fields(const Definition& service, const Replica& replica,
                            const Logged& command) {
  constexpr int kDraws = 100;
  net::Unpacker old(command.data);
  const Method* const method =
      service.state == nullptr || command.timer ? nullptr : take_method(service, old);
  std::uint32_t fields = 0;
  if (method == nullptr || !old.array(fields) || fields >= method->request.shape().names.size())
    return command.data;
  for (int draw = 0; draw < kDraws; ++draw) {
    const ServiceRequest drawn = service.draw(replica.machine(), rng());
    if (service.find(*drawn.type) != method) continue;
    const Object request = object_in(drawn.packed, method->request);
    net::Unpacker again(command.data);
    if (take_method(service, again) != nullptr && method->request.unpack(again, request.get()))
      return service.command_for(*method, request.get(), recorded_caller(command.data));
  }
  return command.data;
}

// Returns    the log, followed by the migrations of an upgrade to this program.
Task<Run> upgraded(const Definition& service, const std::vector<Logged>& log) {
  constexpr std::size_t kPartsMax = 1000;  // a migration that has had both counts as endless
  constexpr std::uint64_t kCallsMax = 20'000;
  Run run{.log = log, .operations = {}, .dissent = {}};
  Replica replica = co_await Replica::open(service);
  for (Logged& command : run.log) command.done = co_await replica.apply_one(command);
  MigrationCommands commands(service);
  const auto& machine = static_cast<const StructMachine&>(replica.machine());
  for (;;) {
    const MigrationStatus status = machine.migration_status().value();
    if (status.next == 0 || status.has_failed) co_return run;
    if (run.log.size() - log.size() >= kPartsMax && status.calls >= kCallsMax)
      throw Mistake(fmt::format("the migration to version {} has not finished after {} calls",
                                status.next, status.calls));
    Logged part = run.log.back();
    ++part.at.index;
    ++part.fencing_token;
    part.behaviour = service.version;
    part.timer.reset();
    part.data = commands.next(status);
    part.text = text_of_command(service, part.data);
    net::Unpacker in(part.data);
    const Method* const method = take_method(service, in);
    part.method = method == nullptr ? "" : method->name;
    keep_for_crash(service, run.log, part, Progress::begun);
    part.done = co_await replica.apply_one(part);
    run.log.push_back(std::move(part));
  }
}

// The data of a release is what a new migration will meet.
std::string check_migrations(const Definition& service, const Baseline& baseline,
                             const std::vector<Logged>& log) {
  if (service.migrations_in == nullptr || service.version == baseline.version || log.empty())
    return {};
  Run run;
  const std::string mistake =
      mistake_found_by([&]() -> Task<> { run = co_await upgraded(service, log); });
  return mistake.empty() ? Judge(service, run).verdict() : mistake;
}

// Servers refuse such data on purpose. The baseline of a release with a migration has runs that
// begin before that migration.
bool predates_retired_migration(const Definition& service, const std::vector<Logged>& log) {
  if (service.retired <= 1 || service.migrations_in == nullptr || log.empty()) return false;
  bool needs_it = false;
  static_cast<void>(mistake_found_by([&]() -> Task<> {  // check_run() finds the same mistake
    Replica replica = co_await Replica::open(service);
    if (log.front().method == kFirstVersionCommand) co_await replica.apply_one(log.front());
    needs_it = !replica.migrations().value().has_finished(service.retired);
  }));
  return needs_it;
}

// A struct is compared as this program writes it, because it may have got new fields.
Task<> check_run(const Definition& service, const Baseline& baseline,
                 const std::vector<Logged>& log, Author author) {
  Replica replica = co_await Replica::open(service);
  for (std::size_t at = 0; at < log.size(); ++at) {
    Logged command = log[at];
    command.data = with_new_fields(service, replica, command);
    if (command.data != log[at].data) command.text = text_of_command(service, command.data);
    if (command.done.state) {
      Replica restored = co_await Replica::open(service);
      co_await restored.restore(*command.done.state);
      if (service.state != nullptr) command.done.state = co_await restored.save(command.behaviour);
    }
    keep_for_crash(service, log, command, Progress::begun);
    const Done done = co_await replica.apply_one(command);
    const std::string difference =
        contrast(service, command, command.done, done,
                 author == Author::release ? "then, and now" : "in two processes");
    if (difference.empty()) continue;
    if (author == Author::same_program) {
      throw Mistake("apply() is not deterministic: replicas in two processes differ after " +
                    name_of(command) + difference + std::string(kAdviceOnDeterminism));
    }
    const bool has_new_version = replica.machine().newest_behaviour() > baseline.version;
    const std::string advice =
        has_new_version
            ? fmt::format("Keep the old rules for commands whose service_version() is at most {}",
                          baseline.version)
            : fmt::format(
                  "Use version {}, and keep the old rules for commands whose "
                  "service_version() is lower",
                  baseline.version + 1);
    throw Mistake(fmt::format(
        "the behavior has changed {}: {} does something else than in the baseline{}\n  {}.{}",
        has_new_version ? "for an old version" : "without a new version", name_of(command),
        difference, advice, latest_of(service, std::span(log).first(at + 1))));
  }
}

}  // namespace

std::string make_baseline(const Definition& service, RunLogs runs) {
  Baseline baseline{.format = std::string(kBaselineFormat),
                    .service = service.name,
                    .commands = commands_of(service),
                    .layout = layout_of(service),
                    .runs = std::move(runs)};
  const std::string failure = mistake_found_by([&]() -> Task<> {
    for (std::vector<Logged>& log : baseline.runs) {  // so that each command has its state
      Replica replica = co_await Replica::open(service);
      baseline.version = replica.machine().newest_behaviour();
      for (Logged& command : log) command.done = co_await replica.apply_one(command);
    }
  });
  if (!failure.empty()) throw Mistake(failure);
  return std::string(pack(baseline).text());
}

std::string join_baselines(const std::vector<std::string>& contents) {
  Baseline joined;
  RunLogs runs;
  for (const std::string& content : contents) {
    joined = unpacked<Baseline>(std::as_bytes(std::span(content)));
    std::ranges::move(joined.runs, std::back_inserter(runs));
  }
  joined.runs = std::move(runs);
  return std::string(pack(joined).text());
}

std::string check_baseline(const Definition& service, std::string_view content, Author author,
                           std::uint64_t seed) {
  std::optional<Baseline> baseline = raft::unpack<Baseline>(std::as_bytes(std::span(content)));
  if (!baseline || baseline->format != kBaselineFormat)
    return "this is not the binary file that --save-baseline writes";
  if (baseline->service != service.name)
    return "this is a baseline of " + quote(baseline->service) +
           ", and the name of a service must not change";
  std::string mistake = mistake_found_by([&]() -> Task<> {
    const Replica own = co_await Replica::open(service);
    if (own.machine().newest_behaviour() < baseline->version)
      throw Mistake("the baseline has a newer version than this program");
    if (author == Author::release && !has_commands(*baseline))
      throw Mistake("the baseline has no commands");
    check_commands(service, *baseline);
    if (const std::string why = misfit(service, baseline->layout); !why.empty()) throw Mistake(why);
    if (const std::string why = unreadable_choice(service, baseline->layout); !why.empty())
      throw Mistake(why);
  });
  if (author == Author::release && mistake.empty()) {
    std::erase_if(baseline->runs, [&](const std::vector<Logged>& log) {
      return predates_retired_migration(service, log);
    });
    if (!has_commands(*baseline)) {
      return fmt::format(
          "all its data is from before the migration to version {}, which this binary has "
          "retired: use the baseline of a later release",
          service.retired);
    }
  }
  for (std::size_t run = 0; run < baseline->runs.size() && mistake.empty(); ++run) {
    const std::string prefix = author == Author::release ? "" : seed_prefix(seed + run);
    const CrashReport report(prefix);
    mistake = mistake_found_by(
        [&] { return check_run(service, *baseline, baseline->runs[run], author); });
    if (mistake.empty()) mistake = check_migrations(service, *baseline, baseline->runs[run]);
    if (!mistake.empty()) mistake.insert(0, prefix);
  }
  return mistake;
}

std::set<std::string> commands_without_success(const Definition& service,
                                               std::string_view content) {
  std::set<std::string> names;
  for (const Method& method : service.methods) {
    if (method.kind != Method::Kind::query && !is_for_migrations(method.name))
      names.insert(method.name);
  }
  const auto baseline = unpacked<Baseline>(std::as_bytes(std::span(content)));
  for (const std::vector<Logged>& log : baseline.runs) {
    for (const Logged& command : log) {
      if (names.contains(command.method) &&
          !is_refusal(text_of_result(service, command, command.done.result)))
        names.erase(command.method);
    }
  }
  return names;
}

bool mostly_lacks_states(std::string_view content) {
  std::ptrdiff_t balance = 0;
  for (const std::vector<Logged>& log :
       unpacked<Baseline>(std::as_bytes(std::span(content))).runs) {
    for (const Logged& command : log) balance += command.done.state ? 1 : -1;
  }
  return balance < 0;
}

}  // namespace coracle::raft::service_detail
