#include <coracle/raft/service/sim/baseline.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <map>

#include <coracle/raft/client_codec.h>
#include <coracle/raft/service/sim/crash_report.h>
#include <coracle/raft/service/sim/report.h>
#include <coracle/raft/service/sim/simulated_program.h>
#include <coracle/raft/service/struct_machine.h>

namespace coracle::service_detail {
namespace {

constexpr std::string_view kBaselineFormat = "coracle baseline 1";

// Each part of the stored types: its path by position, with its kind; and its path by name.
using Layout = std::map<std::string, std::string>;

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
    if (service.state != nullptr && method.kind != Method::Kind::query)
      commands[method.name] = method.since;
  }
  return commands;
}

void add_parts(Layout& layout, const Shape& shape, const std::string& path, const std::string& name,
               std::set<const Shape*> around = {}) {
  layout[fmt::format("{}:{}", path, static_cast<int>(shape.kind))] = name;
  if (!around.insert(&shape).second) return;
  for (std::size_t at = 0; at < std::max(shape.parts.size(), shape.names.size()); ++at) {
    const std::string own = at < shape.names.size() ? "." + std::string(shape.names[at]) : "";
    const bool is_by_name = !own.empty() && shape.kind != Shape::Kind::record;
    add_parts(layout, shape.part(at), path + (is_by_name ? "/" + own : "." + std::to_string(at)),
              name + own, around);
  }
}

Layout layout_of(const Definition& service) {
  Layout layout;
  if (service.state == nullptr) return layout;
  const auto add = [&layout](const Type& type, const std::string& name) {
    add_parts(layout, type.shape(), name, name);
  };
  if (service.has_struct()) add(*service.state, "state");
  if (service.event != nullptr) add(*service.event, "event");
  for (const Method& method : service.methods) {
    if (method.kind == Method::Kind::query) continue;
    add(method.request, method.name + ".request");
    add(method.reply, method.name + ".reply");
  }
  return layout;
}

void check_layout(const Definition& service, const Baseline& baseline) {
  const Layout own = layout_of(service);
  for (const auto& [path, name] : baseline.layout) {
    // check_run() finds out whether a database can store the state.
    if (service.open_database && (name == "state" || name.starts_with("state."))) continue;
    if (!own.contains(path))
      throw Mistake("stored data contains `" + name + "`, so it must keep its place and its type");
  }
  // An old server can skip a new field, but not a new enumerator or alternative.
  for (const auto& [path, name] : own) {
    const Method* const method = service.find(path.substr(0, path.find(".request")));
    const std::size_t choice = path.rfind("/.");
    if (method == nullptr || method->kind != Method::Kind::command || choice == std::string::npos ||
        baseline.layout.contains(path))
      continue;
    const auto has_prefix = [&](const std::string& prefix) {
      const auto found = baseline.layout.lower_bound(prefix);
      return found != baseline.layout.end() && found->first.starts_with(prefix);
    };
    if (has_prefix(path.substr(0, choice + 1)) &&
        !has_prefix(path.substr(0, path.find_first_of(".:", choice + 2)) + ":")) {
      throw Mistake("old servers cannot read `" + name +
                    "`: keep the old type for this command, and add a new command");
    }
  }
}

void check_commands(const Definition& service, const Baseline& baseline) {
  auto added = commands_of(service);
  for (const auto& [name, since] : baseline.commands) {
    const auto kept = added.extract(name);
    if (!kept || kept.mapped() != since)
      throw Mistake("logs contain the command " + quote(name) +
                    ", so it must stay, with the same since()");
  }
  for (const auto& [name, since] : added) {
    if (since > baseline.version && since <= service.version) continue;
    throw Mistake(fmt::format("the new command {0} needs since({1}), and the service version({1})",
                              quote(name), baseline.version + 1));
  }
}

// During an upgrade, a new server proposes fields that the old servers skip.
//   Returns    the command, with random values for the fields that it has got since.
raft::SharedBytes with_new_fields(const Definition& service, const Replica& replica,
                                  const Logged& command) {
  constexpr int kDraws = 100;
  net::Unpacker old(command.data);
  const Method* const method =
      service.state == nullptr || command.timer ? nullptr : take_method(service, old);
  std::uint32_t fields = 0;
  if (method == nullptr || !old.array(fields) || fields >= method->request.shape().names.size())
    return command.data;
  for (int draw = 0; draw < kDraws; ++draw) {
    const raft::ServiceRequest drawn = service.draw(replica.machine(), rng());
    if (service.find(*drawn.type) != method) continue;
    const Object request = object_in(drawn.packed, method->request);
    net::Unpacker again(command.data);
    if (take_method(service, again) != nullptr && method->request.unpack(again, request.get()))
      return service.command_for(*method, request.get(), recorded_caller(command.data));
  }
  return command.data;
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
    throw Mistake(fmt::format(
        "the behavior has changed without a new version: {} does something else than in the "
        "baseline{}\n"
        "  Use version {}, and keep the old rules for commands whose service_version() is lower.{}",
        name_of(command), difference, baseline.version + 1,
        latest_of(service, std::span(log).first(at + 1))));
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
  return std::string(raft::pack(baseline).text());
}

std::string check_baseline(const Definition& service, std::string_view content, Author author,
                           std::uint64_t seed) {
  const std::optional<Baseline> baseline =
      raft::unpack<Baseline>(std::as_bytes(std::span(content)));
  if (!baseline || baseline->format != kBaselineFormat)
    return "this is not the binary file that --save-baseline writes";
  if (baseline->service != service.name)
    return "this is a baseline of " + quote(baseline->service) +
           ", and the name of a service must not change";
  std::string mistake = mistake_found_by([&]() -> Task<> {
    const Replica own = co_await Replica::open(service);
    if (own.machine().newest_behaviour() < baseline->version)
      throw Mistake("the baseline has a newer version than this program");
    if (author == Author::release &&
        std::ranges::all_of(baseline->runs, &std::vector<Logged>::empty))
      throw Mistake("the baseline has no commands");
    check_commands(service, *baseline);
    check_layout(service, *baseline);
  });
  for (std::size_t run = 0; run < baseline->runs.size() && mistake.empty(); ++run) {
    const std::string prefix = author == Author::release ? "" : seed_prefix(seed + run);
    const CrashReport report(prefix);
    mistake = mistake_found_by(
        [&] { return check_run(service, *baseline, baseline->runs[run], author); });
    if (!mistake.empty()) mistake.insert(0, prefix);
  }
  return mistake;
}

std::set<std::string> commands_without_success(const Definition& service,
                                               std::string_view content) {
  std::set<std::string> names;
  for (const Method& method : service.methods) {
    if (method.kind != Method::Kind::query) names.insert(method.name);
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

}  // namespace coracle::service_detail
