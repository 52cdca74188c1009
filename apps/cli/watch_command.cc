// `coracle watch`: prints the changes of the key-value store.
#include <spdlog/fmt/fmt.h>

#include <memory>
#include <optional>
#include <string>

#include <coracle/raft/watch_flags.h>
#include "apps/cli/commands.h"
#include "apps/cli/map/map_client.h"
#include "apps/cli/map/map_text.h"

namespace coracle::app {
namespace {

struct WatchFlags : raft::WatchFlags {
  bool existing = false;
};

void print_change(const raft::WatchEvent& event) {
  const std::optional<raft::MapEvent> change = raft::decode_map_event(event.data);
  // Another service has events of its own.
  const raft::MapEvent shown =
      change.value_or(raft::MapEvent{"event", std::string(event.data.text())});
  fmt::print("{} {} {}{}\n", event.position.to_string(), map_text(shown.kind), map_text(event.key),
             shown.value ? "=" + map_text(*shown.value) : "");
}

void print_position(const raft::WatchPosition& position) {
  fmt::print("{} watching\n", position.to_string());
}

Task<> print_existing(MapClient client, std::string prefix) {
  const MapPairs pairs = co_await client.list(prefix);
  for (const auto& [key, value] : pairs)
    fmt::print("- exists {}={}\n", map_text(key), map_text(value));
}

Task<int> watch(const WatchFlags& flags) {
  const auto client = std::make_shared<raft::Client>(flags.setup());
  raft::WatchOutput output{.print_event = print_change,
                           .print_position = print_position,
                           .after_expiry = "use --existing"};
  if (flags.existing)
    output.print_state = [&] { return print_existing(MapClient(client), flags.prefix); };
  co_return co_await print_events(*client, flags, output);
}

}  // namespace

void add_watch(Flags& program) {
  Flags command = program.add_command("watch", "Prints the changes of the key-value store");
  const auto flags = std::make_shared<WatchFlags>();
  flags->add_all_to(command);
  command.add("--existing", flags->existing, "First prints the keys that exist").excludes("--from");
  run_when_chosen(command, flags, watch);
  command.explain(
      "Each line is a position, and `set KEY=VALUE`, `deleted KEY` or `expired KEY`.\n"
      "Without --from, `POSITION watching` comes before the changes, and after any\n"
      "`- exists KEY=VALUE`; the first changes may repeat what these show. If a server fails,\n"
      "the watch continues on another.\n"
      "Exit codes: 0 done; 1 no leader answered in time; 3 the next changes are gone.");
}

}  // namespace coracle::app
