// `coracle set`: writes a key of the key-value store.
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <coracle/raft/servers_flags.h>
#include "apps/cli/commands.h"
#include "apps/cli/write_key.h"

namespace coracle::app {
namespace {

struct SetFlags : raft::ServersFlags {
  std::string key;
  std::string value;
  std::optional<std::string> expected;
  bool if_absent = false;
  bool append = false;
  std::optional<Duration> time_to_live;
};

Task<int> set(const SetFlags& flags) {
  raft::MapCommand command{.kind = raft::MapCommand::Kind::put,
                           .key = flags.key,
                           .value = flags.value,
                           .expected = flags.expected};
  if (flags.time_to_live) {
    if (*flags.time_to_live <= Duration::zero()) throw FlagError("--ttl", "it must be above 0");
    command.time_to_live = *flags.time_to_live;
  }
  if (flags.append) command.kind = raft::MapCommand::Kind::append;
  if (flags.expected || flags.if_absent) command.kind = raft::MapCommand::Kind::compare_and_set;
  return write_key(flags, std::move(command));
}

}  // namespace

void add_set(Flags& program) {
  Flags command = program.add_command("set", "Writes a key of the key-value store");
  const auto flags = std::make_shared<SetFlags>();
  command.add("key", flags->key, "Key to write").required();
  command.add("value", flags->value, "New value").required();
  command.add("--if", flags->expected, "Writes only if the current value equals this");
  command.add("--if-absent", flags->if_absent, "Writes only if the key does not exist")
      .excludes("--if");
  command.add("--append", flags->append, "Appends to the current value")
      .excludes("--if")
      .excludes("--if-absent");
  command.add("--ttl", flags->time_to_live,
              "Time to live: deletes the key after this time, such as 30s. A later write replaces "
              "or ends it; --append alone keeps it");
  flags->add_to(command);
  run_when_chosen(command, flags, set);
  command.explain(std::string(kWriteExplanation));
}

}  // namespace coracle::app
