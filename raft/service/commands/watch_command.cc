// `watch`: prints the events of the service as JSON.
#include <spdlog/fmt/fmt.h>

#include <cstdio>
#include <memory>

#include <coracle/net/binary_string.h>
#include <coracle/net/json.h>
#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/watch_flags.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/standard_output.h>

namespace coracle::raft {
namespace {

constexpr int kPositionExpired = 3;

// A script that keeps the position in a file may add a line end.
WatchPosition position_in(const std::string& flag) {
  constexpr std::string_view kSpace = " \t\r\n";
  std::string text = flag.substr(0, flag.find_last_not_of(kSpace) + 1);
  text.erase(0, text.find_first_not_of(kSpace));
  const std::optional<WatchPosition> position = WatchPosition::parse(text);
  if (position) return *position;
  throw FlagError("--from", quote(flag) + " is not a position: take one from the output");
}

// In `watch --servers A B`, B is the prefix. Keys may begin with an address, so that is no error.
void warn_if_prefix_is_a_server(const WatchFlags& flags) {
  const std::optional<net::HostPort> place = net::HostPort::parse(flags.prefix);
  const net::HostPort server = flags.addresses().back();
  if (!place || (place->host() != server.host() && place->port() != server.port())) return;
  fmt::print(stderr, "{}: watching the prefix {}; if that is a server, write --servers A,B\n",
             program_name(), quote(flags.prefix));
}

}  // namespace

void WatchFlags::add_all_to(Flags& command) {
  command.add("prefix", prefix, "Only keys that begin with this");
  command.add("--from", from, "Continues after this position, instead of from now on");
  command.add(
      "--progress", progress,
      "Prints the position each second without a change, so that a saved position stays recent");
  command.add("--count", count, "Exits after this many changes");
  add_to(command).one_word();
}

// The position comes before the state, so no change is missed, though the state may include some.
Task<int> print_events(Client& client, const WatchFlags& flags, const WatchOutput& output) {
  WatchPosition position = position_in(flags.from);
  warn_if_prefix_is_a_server(flags);
  if (position == WatchPosition()) {
    position = (co_await client.watch({}, flags.prefix)).position;
    if (output.print_state) co_await output.print_state();
    output.print_position(position);
  }
  for (std::uint64_t printed = 0; printed != flags.count;) {
    if (std::fflush(stdout) != 0) co_return kOutputFailed;
    try {
      const WatchBatch batch = co_await client.watch(position, flags.prefix);
      for (const WatchEvent& event : batch.events) {
        output.print_event(event);
        if (++printed == flags.count) break;
      }
      position = batch.position;
      if (flags.progress && batch.events.empty()) output.print_position(position);
    } catch (const WatchExpired& expired) {
      fmt::print(stderr, "{}: cannot watch {}; {}\n", program_name(), expired.subject(),
                 output.after_expiry);
      co_return kPositionExpired;
    }
  }
  co_return 0;
}

namespace service_detail {
namespace {

Task<int> print_events_as_json(const Shape& shape, const WatchFlags& flags) {
  ClientSetup setup = flags.setup();
  setup.options.limits.message_bytes_max = kServersDecideBytes;
  Client client(setup);
  const WatchOutput output{.print_event =
                               [&shape](const WatchEvent& event) {
                                 fmt::print("{{\"id\":\"{}\",\"key\":{},\"value\":{}}}\n",
                                            event.position.to_string(),
                                            net::print_json(net::BinaryString(event.key)),
                                            to_text(or_nil(event.data), shape));
                               },
                           .print_position =
                               [](const WatchPosition& position) {
                                 fmt::print("{{\"id\":\"{}\"}}\n", position.to_string());
                               },
                           .after_expiry = "read the state again, with `call --show-position`"};
  co_return co_await print_events(client, flags, output);
}

}  // namespace

void add_watch(Flags& program, const Definition& service) {
  Flags command = program.add_command("watch", "Prints the events of the service as JSON");
  const auto flags = std::make_shared<WatchFlags>();
  flags->add_all_to(command);
  command.on_chosen([flags, &service] {
    return run_command(print_events_as_json(service.event->shape(), *flags));
  });
  command.explain(
      "Each line is {\"id\": POSITION, \"key\": KEY, \"value\": EVENT}. Without --from, a line "
      "with only\n"
      "the id comes first. If a server fails, the watch continues on another.\n"
      "Exit codes: 0 done; 1 no leader answered in time; 3 the next events are gone.");
}

}  // namespace service_detail
}  // namespace coracle::raft
