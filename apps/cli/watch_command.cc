// `coracle watch`: prints the changes of the key-value store.
#include <spdlog/fmt/fmt.h>

#include <cstdio>
#include <memory>
#include <optional>
#include <string>

#include <coracle/raft/servers_flags.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/standard_output.h>
#include "apps/cli/commands.h"
#include "apps/cli/map/map_client.h"
#include "apps/cli/map/map_text.h"

namespace coracle::app {
namespace {

constexpr int kPositionExpired = 3;

struct WatchFlags : raft::ServersFlags {
  std::string prefix;
  std::string from;
  bool existing = false;
  bool progress = false;
  std::optional<std::uint64_t> count;
};

// A script that keeps the position in a file may add a line end.
raft::WatchPosition position_in(const std::string& flag) {
  constexpr std::string_view kSpace = " \t\r\n";
  std::string text = flag.substr(0, flag.find_last_not_of(kSpace) + 1);
  text.erase(0, text.find_first_not_of(kSpace));
  const std::optional<raft::WatchPosition> position = raft::WatchPosition::parse(text);
  if (position) return *position;
  throw FlagError("--from", quote(flag) + " is not a position: take the first word of a line");
}

// In `watch --servers A B`, B is the prefix. Keys may begin with an address, so that is no error.
void warn_if_prefix_is_a_server(const WatchFlags& flags) {
  const std::optional<net::HostPort> place = net::HostPort::parse(flags.prefix);
  const net::HostPort server = flags.addresses().back();
  if (!place || (place->host() != server.host() && place->port() != server.port())) return;
  fmt::print(stderr, "coracle: watching the prefix {}; if that is a server, write --servers A,B\n",
             quote(flags.prefix));
}

void print_change(const raft::WatchEvent& event) {
  const std::optional<raft::MapEvent> change = raft::decode_map_event(event.data);
  // Another service has events of its own.
  const raft::MapEvent shown =
      change.value_or(raft::MapEvent{"event", std::string(event.data.text())});
  fmt::print("{} {} {}{}\n", event.position.to_string(), map_text(shown.kind), map_text(event.key),
             shown.value ? "=" + map_text(*shown.value) : "");
}

// The position comes first, so no change is missed, though the keys may include some already.
Task<raft::WatchPosition> begin_watch(MapClient& client, const WatchFlags& flags) {
  const raft::WatchBatch first = co_await client.watch({}, flags.prefix);
  MapPairs pairs;
  if (flags.existing) pairs = co_await client.list(flags.prefix);
  for (const auto& [key, value] : pairs) {
    fmt::print("- exists {}={}\n", map_text(key), map_text(value));
  }
  fmt::print("{} watching\n", first.position.to_string());
  co_return first.position;
}

Task<int> watch(const WatchFlags& flags) {
  raft::WatchPosition position = position_in(flags.from);
  warn_if_prefix_is_a_server(flags);
  MapClient client(flags.addresses(), flags.options());
  if (position == raft::WatchPosition()) position = co_await begin_watch(client, flags);
  for (std::uint64_t printed = 0; printed != flags.count;) {
    if (std::fflush(stdout) != 0) co_return kOutputFailed;
    try {
      const raft::WatchBatch batch = co_await client.watch(position, flags.prefix);
      for (const raft::WatchEvent& event : batch.events) {
        print_change(event);
        if (++printed == flags.count) break;
      }
      position = batch.position;
      if (flags.progress && batch.events.empty()) fmt::print("{} watching\n", position.to_string());
    } catch (const raft::WatchExpired& expired) {
      fmt::print(stderr, "coracle: cannot watch {}; use --existing\n", expired.subject());
      co_return kPositionExpired;
    }
  }
  co_return 0;
}

}  // namespace

void add_watch(Flags& program) {
  Flags command = program.add_command("watch", "Prints the changes of the key-value store");
  const auto flags = std::make_shared<WatchFlags>();
  command.add("prefix", flags->prefix, "Only keys that begin with this");
  command.add("--from", flags->from, "Continues after this position, instead of from now on");
  command.add("--existing", flags->existing, "First prints the keys that exist").excludes("--from");
  command.add(
      "--progress", flags->progress,
      "Prints the position each second without a change, so that a saved position stays recent");
  command.add("--count", flags->count, "Exits after this many changes");
  flags->add_to(command).one_word();
  run_when_chosen(command, flags, watch);
  command.explain(
      "Each line is a position, and `set KEY=VALUE`, `deleted KEY` or `expired KEY`.\n"
      "Without --from, `POSITION watching` comes before the changes, and after any\n"
      "`- exists KEY=VALUE`; the first changes may repeat what these show. If a server fails,\n"
      "the watch continues on another.\n"
      "Exit codes: 0 done; 1 no leader answered in time; 3 the next changes are gone.");
}

}  // namespace coracle::app
