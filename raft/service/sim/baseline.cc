#include <coracle/raft/service/sim/baseline.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <map>

#include <coracle/raft/client_codec.h>
#include <coracle/raft/service/sim/report.h>
#include <coracle/raft/service/struct_machine.h>

namespace coracle::service_detail {
namespace {

constexpr std::string_view kBaselineFormat = "coracle baseline 1";

struct Baseline {
  std::string format{};
  std::string service{};
  std::uint64_t version = 1;
  std::map<std::string, std::uint64_t> commands{};  // of a struct, each with its since()
  RunLogs runs{};
};
CORACLE_FIELDS(Baseline, format, service, version, commands, runs)

std::map<std::string, std::uint64_t> commands_of(const Definition& service) {
  std::map<std::string, std::uint64_t> commands;
  for (const Method& method : service.methods) {
    if (service.state != nullptr && method.kind != Method::Kind::query)
      commands[method.name] = method.since;
  }
  return commands;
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
      return command_for(*method, request.get());
  }
  return command.data;
}

// States are compared as this program writes them, so that they may have got new fields.
Task<> check_run(const Definition& service, const Baseline& baseline,
                 const std::vector<Logged>& log) {
  Replica replica = co_await Replica::open(service);
  for (std::size_t at = 0; at < log.size(); ++at) {
    Logged command = log[at];
    command.data = with_new_fields(service, replica, command);
    if (command.data != log[at].data) command.text = text_of_command(service, command.data);
    if (command.done.state) {
      Replica restored = co_await Replica::open(service);
      co_await restored.restore(*command.done.state);
      command.done.state = co_await restored.save(command.behaviour);
    }
    const Done done = co_await replica.apply_one(command);
    const std::string difference = contrast(service, command, command.done, done);
    if (difference.empty()) continue;
    throw Mistake(fmt::format(
        "the behavior has changed without a new version: {} does something else than in the "
        "baseline{}\n"
        "  Use version {}, and keep the old rules for commands whose `behaviour` is lower.{}",
        name_of(command), difference, baseline.version + 1,
        latest_of(service, std::span(log).first(at + 1))));
  }
}

}  // namespace

std::string make_baseline(const Definition& service, RunLogs runs) {
  Baseline baseline{.format = std::string(kBaselineFormat),
                    .service = service.name,
                    .commands = commands_of(service),
                    .runs = std::move(runs)};
  if (std::ranges::all_of(baseline.runs, &std::vector<Logged>::empty))
    throw Mistake("no command was applied, so there is nothing to save");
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

std::string check_baseline(const Definition& service, std::string_view content) {
  const std::optional<Baseline> baseline =
      raft::unpack<Baseline>(std::as_bytes(std::span(content)));
  if (!baseline || baseline->format != kBaselineFormat)
    return "this is not the binary file that --save-baseline writes";
  if (baseline->service != service.name)
    return "this is a baseline of " + quote(baseline->service) +
           ", and the name of a service must not change";
  return mistake_found_by([&]() -> Task<> {
    const Replica own = co_await Replica::open(service);
    if (own.machine().newest_behaviour() < baseline->version)
      throw Mistake("the baseline has a newer version than this program");
    check_commands(service, *baseline);
    for (const std::vector<Logged>& log : baseline->runs)
      co_await check_run(service, *baseline, log);
  });
}

}  // namespace coracle::service_detail
