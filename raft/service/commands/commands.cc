// What a program does first and last, and the order of its commands.
#include <sysexits.h>

#include <iostream>
#include <string>

#include <coracle/net/reserved_method.h>
#include <coracle/net/rpc_fault.h>
#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/must_not_run.h>
#include <coracle/raft/release.h>
#include <coracle/raft/servers_flags.h>
#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/typed/layout.h>
#include <coracle/runtime/core/standard_streams.h>
#include <coracle/runtime/standard_output.h>
#include <coracle/runtime/version.h>

namespace coracle::raft::service_detail {
namespace {

void report_last_error(const std::string& what) {
  std::cerr << in_log_format("error", "exits_with_error", program_name() + ": " + what);
}

// Returns    what to add if a server does not understand one of the methods of Coracle.
std::string hint_for(const std::exception& error) {
  const auto* const refusal = dynamic_cast<const net::RpcError*>(&error);
  if (refusal == nullptr) return {};
  const std::string& code = refusal->fault().code;
  const bool is_unknown = code == net::kUnknownMethod || code == net::kBadParams;
  if (!is_unknown || refusal->fault().text.find(net::kReservedPrefix) == std::string::npos)
    return {};
  return ". If that server is too old for this binary, use the binary of its own release";
}

int parse_and_run(const Program& whole, int argc, char** argv, AddCommands add_simulations) try {
  const Definition& service = whole.definition();
  Flags own(service.about);
  const std::string its_version =
      service.state == nullptr ? "" : " " + std::to_string(service.version);
  const std::string ours =
      " (Coracle " + std::string(version()) + ", release " + std::to_string(kNewestRelease) + ")";
  own.add_version(service.version_line.empty() ? service.name + its_version + ours
                                               : service.version_line);
  for (const auto& add : service.add_commands) add(own);
  add_client_commands(own, service);
  Flags program = own.giving_way();
  add_demo(program, service);
  add_serve(program, whole);
  add_call(program, service);
  if (service.event != nullptr && !own.has("watch")) add_watch(program, service);
  add_status(program);
  add_members(program);
  add_add(program);
  add_promote(program);
  add_remove(program);
  add_replace(program);
  add_transfer(program);
  add_backup(program, service);
  add_restore(program, service);
  add_certificates(program);
  if (add_simulations != nullptr) add_simulations(program, service);
  add_log(program, service);
  add_replay(program, service);
  add_verify(program);
  add_elections(program);
  add_measure(program);
  program.explain(
      "Exit codes: 0 done; 1 failed; 74 could not write all output; 100 to 127: wrong arguments.\n"
      "`COMMAND --help` lists any others. An interrupted command ends by its signal, which a "
      "shell\n"
      "reports as 130 or 143; `serve` and `demo` then end with 0.");
  renamed_words() = program.renamed();
  std::vector<const char*> words(argv, argv + argc);
  if (argc > 1 && words[1] == std::string_view("help") && !own.has("help")) {
    words = {argv[0], "--help"};  // nothing else, so that no command can run
    if (argc > 2 && argv[2][0] != '-') words.insert(words.begin() + 1, argv[2]);
  }
  return program.parse(static_cast<int>(words.size()), words.data()).value_or(0);
} catch (const MustNotRun& error) {
  report_last_error("cannot " + std::string(error.operation()) + ' ' + error.subject());
  return EX_CONFIG;  // tells a supervisor not to restart it
} catch (const std::exception& error) {
  report_failure(error);
  return 1;
}

}  // namespace

ClusterVersion binary_of(const Definition& service) {
  if (service.state == nullptr) return {{}, traits_of(*service.make_machine(""))};
  return {{},
          {.newest_behaviour = service.version,
           .name = service.name,
           .kind = StateMachineKind::typed,
           .layout = layout_rules_of(service)}};
}

int run_program(const Program& service, int argc, char** argv, AddCommands add_simulations) {
  program_name() = service.definition().name;
  fill_closed_standard_streams();  // before a file gets the descriptor of one
  return finish_output(parse_and_run(service, argc, argv, add_simulations));
}

}  // namespace coracle::raft::service_detail

void coracle::raft::report_failure(const std::exception& error) {
  if (prints_to_nobody()) return;  // finish_output() reports that
  service_detail::report_last_error(error.what() + service_detail::hint_for(error));
}

int coracle::raft::Program::main_without_simulator(int argc, char** argv) const {
  return service_detail::run_program(*this, argc, argv, nullptr);
}
