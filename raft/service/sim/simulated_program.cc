#include <coracle/raft/service/sim/simulated_program.h>

#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/server/run_server.h>
#include <coracle/raft/service/sim/crash_report.h>
#include <coracle/raft/service/sim/simulated_service.h>
#include <coracle/raft/service/typed/migration_commands.h>
#include <coracle/raft/sim/script/scenario.h>

namespace coracle::raft::service_detail {

std::unique_ptr<sim::Workload> workload_of(const Definition& service) {
  return service.make_workload ? service.make_workload()
                               : std::make_unique<SimulatedService>(service);
}

std::string why_not_simulated(const Definition& service) {
  if (service.make_workload) return {};
  if (!service.draw)
    return "the simulator needs random commands: call random_request() of the service";
  const std::string fault = validate(configured(service, {}));
  return fault.empty() ? "" : "after configure(), with the defaults of all flags, " + fault;
}

sim::RandomScript script_for(const Definition& service, sim::RandomSetup setup) {
  using sim::FaultKind;
  if (service.make_workload) return sim::RandomScript(setup);
  setup.is_service = true;
  setup.has_outside = !service.on_simulation.empty();
  setup.migrates = service.find(name_of_migration(service.version)) != nullptr;
  const Options options = configured(service, {});
  if (!options.pre_vote || !options.check_quorum || !options.sticky_leader)
    setup.kinds.erase(FaultKind::cut);
  if (!options.passes_on) setup.kinds.erase(FaultKind::restore);
  return sim::RandomScript(setup);
}

std::string seed_prefix(std::uint64_t seed) { return "seed " + std::to_string(seed) + ": "; }

std::string play_here(std::uint64_t seed, std::string_view script, sim::Workload& workload) {
  const bool is_service = dynamic_cast<SimulatedService*>(&workload) != nullptr;
  std::optional<CrashReport> report;
  if (is_service) report.emplace(seed_prefix(seed));
  sim::ScenarioRun stage(nullptr, &workload);
  stage.when_begun([](sim::RaftCluster& cluster) { cluster.world().trace().keep_last(1); });
  std::string failure = sim::Scenario("script", script).run(stage).failure;
  if (is_service && !workload.verdict().empty())
    failure = workload.verdict().substr(kMistakeMark.size());
  return failure.empty() ? "" : seed_prefix(seed) + failure;
}

std::string mistake_or_all(const std::string& failure) {
  const std::string mark = "\n  found: " + std::string(kMistakeMark);
  const std::size_t begin = failure.find(mark);
  return begin == std::string::npos ? failure : failure.substr(begin + mark.size());
}

}  // namespace coracle::raft::service_detail

namespace coracle::raft {

int Program::main(int argc, char** argv) const {
  return service_detail::run_program(*this, argc, argv,
                                     [](Flags& program, const service_detail::Definition& service) {
                                       add_scenario(program, service);
                                       add_simulate(program, service);
                                     });
}

std::string Program::simulate(const SimulationOptions& options) const {
  const auto kinds = sim::parse_fault_kinds(options.faults);
  if (!kinds) return "the faults must be all, none, or some of " + sim::all_fault_names();
  if (std::string why = why_not_simulated(definition()); !why.empty()) return why;
  for (std::uint64_t seed = options.seed; seed - options.seed < options.seeds; ++seed) {
    const sim::RandomScript script =
        script_for(definition(), {.seed = seed,
                                  .servers = sim::servers_of_seed(seed),
                                  .time = options.time,
                                  .kinds = *kinds,
                                  .operations_per_second = options.operations});
    std::string failure =
        service_detail::play_here(seed, script.text(), *workload_of(definition()));
    if (!failure.empty()) return failure;
  }
  return {};
}

}  // namespace coracle::raft
