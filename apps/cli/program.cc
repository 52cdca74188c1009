// What `coracle` does first and last, and the order of its commands.
#include <sysexits.h>

#include <iostream>
#include <string>

#include <coracle/raft/must_not_run.h>
#include <coracle/raft/release.h>
#include <coracle/runtime/core/standard_streams.h>
#include <coracle/runtime/version.h>
#include "apps/cli/commands.h"
#include "apps/standard_output.h"

namespace coracle::app {
namespace {

int parse_and_run(int argc, char** argv, void (*add_simulations)(Flags&)) try {
  Flags program("Runs Raft servers, a demo cluster, and simulations.");
  program.add_version("coracle " + std::string(version()) + " (release " +
                      std::to_string(raft::kNewestRelease) + ")");
  add_demo(program);
  add_serve(program);
  add_get(program);
  add_set(program);
  add_delete(program);
  add_dump(program);
  add_watch(program);
  add_status(program);
  add_members(program);
  add_add(program);
  add_remove(program);
  add_replace(program);
  add_transfer(program);
  add_backup(program);
  add_restore(program);
  add_certificates(program);
  add_simulations(program);
  add_log(program);
  add_ten_steps(program);
  program.explain(
      "Exit codes: 0 done; 1 failed; 74 could not write all output; 100 to 127: wrong arguments.\n"
      "`COMMAND --help` lists any others. An interrupted command ends by its signal, which a "
      "shell\n"
      "reports as 130 or 143; `serve` and `demo` then end with 0.");
  return program.parse(argc, argv).value_or(0);
} catch (const raft::MustNotRun& error) {
  std::cerr << "coracle: cannot " << error.operation() << ' ' << error.subject() << '\n';
  return EX_CONFIG;  // tells a supervisor not to restart it
} catch (const std::exception& error) {
  const bool is_reported_later = prints_to_nobody();  // by finish_output()
  if (!is_reported_later) std::cerr << "coracle: " << error.what() << '\n';
  return 1;
}

}  // namespace

int run_program(int argc, char** argv, void (*add_simulations)(Flags&)) {
  fill_closed_standard_streams();  // before a file gets the descriptor of one
  return finish_output(parse_and_run(argc, argv, add_simulations));
}

}  // namespace coracle::app
