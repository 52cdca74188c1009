#include <coracle/raft/service/sim/simulated_program.h>

#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/sim/service_load.h>
#include <coracle/raft/sim/random_script.h>
#include <coracle/raft/sim/script/scenario.h>

namespace coracle::service_detail {

std::unique_ptr<raft::sim::Workload> workload_of(const Definition& service) {
  return service.make_workload ? service.make_workload() : std::make_unique<ServiceLoad>(service);
}

std::string why_not_simulated(const Definition& service) {
  if (service.make_workload || service.draw) return {};
  return "the simulator needs random commands: call random_request() of the service";
}

std::string play_here(std::string_view script, raft::sim::Workload& workload) {
  raft::sim::ScenarioRun stage(nullptr, &workload);
  stage.when_begun([](raft::sim::RaftCluster& cluster) { cluster.world().trace().keep_last(1); });
  return mistake_or_all(raft::sim::Scenario("script", script).run(stage).failure);
}

std::string mistake_or_all(const std::string& failure) {
  const std::string mark = "\n  found: " + std::string(kMistakeMark);
  const std::size_t begin = failure.find(mark);
  return begin == std::string::npos ? failure : failure.substr(begin + mark.size());
}

}  // namespace coracle::service_detail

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
    const sim::RandomScript script({.seed = seed,
                                    .servers = sim::servers_of_seed(seed),
                                    .time = options.time,
                                    .kinds = *kinds,
                                    .operations_per_second = options.operations});
    const std::string failure =
        service_detail::play_here(script.text(), *workload_of(definition()));
    if (!failure.empty()) return "seed " + std::to_string(seed) + ": " + failure;
  }
  return {};
}

}  // namespace coracle::raft
