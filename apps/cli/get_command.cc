// `coracle get`: reads a key of the key-value store.
#include <spdlog/fmt/fmt.h>

#include <memory>
#include <optional>
#include <string>

#include <coracle/raft/servers_flags.h>
#include "apps/cli/commands.h"
#include "apps/cli/map/map_client.h"
#include "apps/cli/map/map_text.h"
#include "apps/cli/map/store.h"

namespace coracle::app {
namespace {

struct GetFlags : raft::ServersFlags {
  std::string key;
  service_detail::ReadFlags read;
};

Task<int> get(const GetFlags& flags) {
  const auto cluster = std::make_shared<raft::Client>(flags.addresses(), flags.options());
  StoreReply reply;
  if (flags.read.has_any()) {
    const raft::MapCommand command{.kind = raft::MapCommand::Kind::get, .key = flags.key};
    reply = co_await call_store(*cluster, flags.read, command);
  } else {
    MapClient client(cluster);
    reply.result.found = co_await client.get(flags.key);
  }
  const std::optional<std::string>& found = reply.result.found;
  if (found) {
    fmt::print("{}\n", *found);
  } else {
    fmt::print(stderr, "there is no key {}\n", map_text(flags.key));
  }
  fmt::print("{}", reply.position_line);
  co_return found ? 0 : 1;
}

}  // namespace

void add_get(Flags& program) {
  Flags command = program.add_command("get", "Reads a key of the key-value store");
  const auto flags = std::make_shared<GetFlags>();
  command.add("key", flags->key, "Key to read").required();
  flags->add_to(command);
  flags->read.add_to(command);
  run_when_chosen(command, flags, get);
  command.explain(
      "Prints the current value, including every write acknowledged before this command started.\n"
      "Exit codes: 0 done; 1 no such key, no leader answered in time, or a local read was "
      "refused.\n"
      "To give a missing key a default, use `set --if-absent`, which an outage cannot mislead.");
}

}  // namespace coracle::app
