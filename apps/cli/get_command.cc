// `coracle get`: reads a key of the key-value store.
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

struct GetFlags : raft::ServersFlags {
  std::string key;
};

Task<int> get(const GetFlags& flags) {
  MapClient client(flags.addresses(), flags.options());
  const std::optional<std::string> found = co_await client.get(flags.key);
  if (found) {
    fmt::print("{}\n", *found);
    co_return 0;
  }
  fmt::print(stderr, "there is no key {}\n", map_text(flags.key));
  co_return 1;
}

}  // namespace

void add_get(Flags& program) {
  Flags command = program.add_command("get", "Reads a key of the key-value store");
  const auto flags = std::make_shared<GetFlags>();
  command.add("key", flags->key, "Key to read").required();
  flags->add_to(command);
  run_when_chosen(command, flags, get);
  command.explain(
      "Prints the current value, including every write acknowledged before this command started.\n"
      "Exit codes: 0 done; 1 no such key, or no leader answered in time.\n"
      "To give a missing key a default, use `set --if-absent`, which an outage cannot mislead.");
}

}  // namespace coracle::app
