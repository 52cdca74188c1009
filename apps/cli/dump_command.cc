// `coracle dump`: prints the key-value store.
#include <spdlog/fmt/fmt.h>

#include <memory>
#include <optional>
#include <string>

#include <coracle/raft/servers_flags.h>
#include "apps/cli/commands.h"
#include "apps/cli/map/map_client.h"
#include "apps/cli/map/map_text.h"

namespace coracle::app {
namespace {

struct DumpFlags : raft::ServersFlags {
  bool local = false;
};

Task<> dump(const DumpFlags& flags) {
  MapPairs pairs;
  if (flags.local) {
    pairs = co_await ask_held(flags.addresses().front(), flags.timeout, flags.tls.encryption());
  } else {
    MapClient client(flags.addresses(), flags.options());
    pairs = co_await client.dump();
  }
  fmt::print("{}", map_lines(pairs));
}

}  // namespace

void add_dump(Flags& program) {
  Flags command = program.add_command("dump", "Prints the key-value store");
  const auto flags = std::make_shared<DumpFlags>();
  command.add("--local", flags->local,
              "Prints the first server's own copy, which may be out of date");
  flags->add_to(command);
  run_when_chosen(command, flags, dump);
  command.explain(
      "The output is the store as it was at one moment, even while clients write.\n"
      "Exit codes: 0 done; 1 no leader answered in time.");
}

}  // namespace coracle::app
