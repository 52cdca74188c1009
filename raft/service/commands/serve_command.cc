#include <algorithm>
#include <csignal>
#include <iostream>
#include <limits>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/commands/settings_file.h>
#include <coracle/raft/service/flags/members_flag.h>
#include <coracle/raft/service/server/run_server.h>
#include <coracle/raft/service_server.h>
#include <coracle/raft/timing_flags.h>
#include <coracle/raft/tls_flag.h>
#include <coracle/runtime/allocator.h>
#include <coracle/runtime/basics/json_log.h>
#include <coracle/runtime/basics/plain_text.h>
#include <coracle/runtime/core/standard_streams.h>
#include <coracle/runtime/flags/settings.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/signals.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft::service_detail {
namespace {

struct ServeFlags {
  ServerSetup server;
  std::string members;
  std::vector<std::string> listen;
  std::vector<std::string> http;
  std::vector<std::string> api;
  std::optional<std::uint64_t> keep_release;
  std::uint64_t keep_behaviour = 0;
  std::string log = "info";
  std::string log_format = "text";
  std::vector<std::string> unknown_variables;
  std::uint64_t priority = Options().priority;
  Duration apply_timeout{};
  Duration command_wait_max = Options().command_wait_max;
  SizeFlag memory_budget{server.memory_budget};
  SizeFlag idempotency_room{Options().idempotency_bytes_max};
  bool joins = false;
  std::string auto_join;
  bool breakable = false;
  TlsFlag tls;
  TimingFlags timing;
};

void read_port(const std::string& flag, const std::vector<std::string>& texts, int example_port,
               std::optional<net::Address>& first, std::vector<net::Address>& extra) {
  for (const std::string& text : texts) {
    const std::optional<net::Address> address = net::Address::parse(text);
    if (!address) {
      throw FlagError(flag, fmt::format("{0} is not an IP address with a port: write 127.0.0.1:{1} "
                                        "for this machine, or 0.0.0.0:{1} for all its networks",
                                        revealed(text), example_port));
    }
    if (address->port() != 0 && (address == first || std::ranges::count(extra, *address) > 0))
      throw FlagError(flag, "has " + text + " twice");
    if (first) {
      extra.push_back(*address);
    } else {
      first = address;
    }
  }
}

// No request could match such a host or origin.
bool has_stray_letter(std::string_view text) {
  return std::ranges::any_of(text, [](unsigned char byte) {
    return byte <= ' ' || byte > '~' || byte == '"' || byte == '\'';
  });
}

void check_origin(std::string_view origin) {
  const std::size_t scheme = origin.find("://");
  std::string_view host = scheme == origin.npos ? "" : origin.substr(scheme + 3);
  if (host.ends_with('/')) host.remove_suffix(1);
  if (host.empty() || host.find_first_of("/*?#@") != host.npos || has_stray_letter(origin)) {
    throw FlagError(spelled("--api-origin"),
                    revealed(origin) +
                        " is not of the form https://app.example or "
                        "http://localhost:5173, without a path or a wildcard");
  }
}

// Returns    what the flags say.
ServerSetup setup_of(const ServeFlags& flags) {
  ServerSetup server = flags.server;
  server.members = members_with(server.id, flags.members);
  read_port(spelled("--listen"), flags.listen, 7101, server.listen, server.extra_listen);
  read_port(spelled("--http"), flags.http, 8080, server.http, server.extra_http);
  read_port(spelled("--api"), flags.api, 8080, server.api, server.extra_api);
  for (const std::string& origin : server.api_origins) check_origin(origin);
  for (const std::string& host : server.api_hosts) {
    if (has_stray_letter(host))
      throw FlagError(spelled("--api-host"),
                      revealed(host) + " is no host: write app.example,b.example");
  }
  server.options = flags.timing.options();
  server.options.joins = flags.joins;
  server.options.priority = static_cast<std::uint32_t>(flags.priority);
  server.options.apply_timeout = flags.apply_timeout;
  server.options.command_wait_max = flags.command_wait_max;
  server.options.idempotency_bytes_max = flags.idempotency_room.bytes;
  server.memory_budget = flags.memory_budget.bytes;
  if (flags.keep_release) server.options.keep_release = *flags.keep_release;
  server.options.keep_behaviour = flags.keep_behaviour;
  server.breakable = flags.breakable;
  server.encryption = flags.tls.encryption();
  server.http_encryption = flags.tls.encryption_for_anyone();
  if (!flags.auto_join.empty())
    server.auto_join = flags.auto_join == "voter" ? JoinAs::voter : JoinAs::learner;
  if ((flags.joins || server.auto_join) && server.members.size() == 1) {
    throw FlagError(spelled(flags.joins ? "--join" : "--auto-join"),
                    "--members must also name servers of the cluster that " +
                        std::to_string(server.id) + " will be added to");
  }
  return server;
}

LogLevel log_level_of(const ServeFlags& flags) {
  if (flags.log == "debug") return LogLevel::debug;
  if (flags.log == "error") return LogLevel::error;
  return flags.log == "info" ? LogLevel::info : LogLevel::warn;
}

// Supervisors, log rotation and tools that renew certificates send these to make other servers
// reload. Here they must do no harm.
//   Returns    those that the service does not handle, and that are not ignored, as by `nohup`.
std::vector<int> reload_signals() {
  std::vector<int> numbers;
  for (const int number : {SIGHUP, SIGUSR1, SIGUSR2}) {
    struct sigaction action{};
    sigaction(number, nullptr, &action);
    if (action.sa_handler == SIG_DFL) numbers.push_back(number);
  }
  return numbers;
}

// For the time before and after the loop watches them. Child processes would inherit SIG_IGN.
void do_nothing_at(const std::vector<int>& signals) {
  for (const int number : signals) std::signal(number, [](int) {});
}

Task<> log_ignored(Signals& watch) {
  for (;;) {
    const int number = co_await watch.next();
    if (number == SIGHUP) {
      log_info(
          "event=ignored_hangup note=\"new certificates are used without a signal, and new "
          "settings need a restart\"");
    } else {
      log_info("event=ignored_signal signal={}", number);
    }
  }
}

// The watches outlive their tasks: systemd can send SIGHUP right after SIGTERM.
Task<> despite_signals(std::vector<int> signals, Task<> serving) {
  std::list<Signals> watches;
  for (const int number : signals) watches.emplace_back(std::initializer_list<int>{number});
  co_await task_group([&](TaskGroup& group) -> Task<> {
    for (Signals& watch : watches) group.spawn("signal", log_ignored, std::ref(watch));
    co_await std::move(serving);
    group.cancel();
  });
}

void warn_of_ignored_settings(const ServeFlags& flags) {
  for (const std::string& name : flags.unknown_variables) {
    const std::string text = name + " is ignored, because `serve` has no such option";
    std::cerr << in_log_format("warning", "ignored_setting", program_name() + ": " + text);
  }
}

}  // namespace

void add_serve(Flags& program, const Program& service) {
  Flags own = program.add_command("serve", "Runs one server of a cluster, until Ctrl-C");
  for (const auto& add : service.definition().add_flags) add(own);
  Flags command = own.giving_way();
  const auto flags = std::make_shared<ServeFlags>();
  command.add("--id", flags->server.id, "This server's id in --members").required();
  command
      .add("--members", flags->members,
           "All servers of the cluster, including this one, and the addresses where the others and "
           "clients reach them, for example 1=db1.example:7101,2=10.0.0.2:7101")
      .required();
  command
      .add("--listen", flags->listen,
           "Addresses to listen on, if they differ from this server's address in --members, for "
           "example 0.0.0.0:7101,[::]:7101")
      .one_word();
  command
      .add("--http", flags->http,
           "Addresses for the web UI, which shows the cluster, and for /metrics for "
           "Prometheus, /status, /tasks, /healthz and /readyz. Without it there are none")
      .one_word();
  command
      .add("--api", flags->api,
           "Addresses for commands, queries and events over HTTP, with JSON; /openapi.json lists "
           "them. With --tls, clients need a certificate, or a token if the service accepts tokens")
      .one_word();
  command.add("--api-host", flags->server.api_hosts,
              "Names that a proxy on this machine sends to --api or --http as Host. On loopback "
              "without --tls, other names than localhost are refused");
  command.add("--api-origin", flags->server.api_origins,
              "Origins whose web pages may use --api (CORS), for example https://app.example");
  command.add("--keep-idempotency-keys", flags->server.key_lifetime,
              "How long an Idempotency-Key is remembered, instead of " +
                  print_duration(service.definition().key_lifetime) + "; at least 1m");
  command.add(
      "--idempotency-room", flags->idempotency_room,
      "Memory for idempotency keys and their replies. Beyond it, the oldest replies are dropped");
  command.add(
      "--command-wait-max", flags->command_wait_max,
      "A command is refused if it would wait longer than this for earlier commands. With 0, none "
      "is");
  command.add(
      "--memory-budget", flags->memory_budget,
      "Memory for large messages of clients, at each port and for each of receiving, handling and "
      "sending. Beyond it they wait; beyond eight times as much they are refused");
  command.add("--connections-max", flags->server.connections_max,
              "Connections that may be open at each port; each takes up to 500 KB. Further ones "
              "wait, also those of other servers. With 0, only descriptors limit them");
  command.add(
      "--join", flags->joins,
      named("If the data directory is new, waits until `coracle add` or `coracle replace` makes "
            "this server a member of a running cluster. --members must name some of its servers"));
  command
      .add("--auto-join", flags->auto_join,
           "As --join, but the server itself asks to be added, with this role. If a silent member "
           "has its id and its address, it replaces that member, and gets that member's role")
      .one_of({"voter", "learner"});
  command.add(
      "--breakable", flags->breakable,
      named("Lets whoever reaches this server cut and slow down its links to the others, "
            "stall its disk and its state machine, and see its latest commands and its state: for "
            "experiments, as in `coracle demo`"));
  command.add("--data", flags->server.data, "This server's data directory").required().path();
  command
      .add("--keep-release", flags->keep_release,
           "Pins the cluster version: a rolling upgrade is not finalized beyond it, so that all "
           "servers can still be downgraded (docs/operate/upgrade.md). One server with this "
           "option is enough")
      .between(1, kNewestRelease);
  command.add("--keep-behaviour", flags->keep_behaviour,
              "As --keep-release, for the service version, which `status` shows as behaviour. With "
              "0, it is not pinned");
  flags->tls.add_to(command);
  command
      .add("--insecure", flags->server.insecure,
           "Runs without --tls at an address that other machines can reach, or with rules for "
           "callers. Anyone who reaches the server can read and change all data")
      .excludes("--tls");
  flags->timing.add_to(command);
  command
      .add(
          "--priority", flags->priority,
          named("The healthy server with the highest priority leads, unless `coracle transfer` has "
                "chosen another one. With 0, this server leads only if no other can"))
      .between(0, std::numeric_limits<std::uint32_t>::max());
  command.add("--apply-timeout", flags->apply_timeout,
              "A leader hands over if another server has been ahead of it in applying commands for "
              "this long. With 0, it only warns");
  command
      .add("--log", flags->log,
           "What to log: every event, elections and connections, warnings and errors, or only "
           "errors")
      .one_of({"debug", "info", "warn", "warning", "error"});
  command.add("--log-format", flags->log_format, "The format of log lines")
      .one_of({"text", "json"});
  flags_detail::Settings::add_to(
      command, "--config-file",
      "A TOML file with options, as lines such as `data = \"/var/lib/data\"`. Each option also has "
      "a "
      "variable, such as CORACLE_SETTING_DATA. Flags win over variables, and variables over the "
      "file",
      read_settings, flags->unknown_variables);
  command.explain(named(
      "A new cluster starts once all its members have connected. After that, --members does not\n"
      "change who belongs to it: `coracle add` and `coracle remove` do. Its addresses are tried\n"
      "before those that the cluster has recorded.\n"
      "Exit code 70: it was told to stop, and has ended by force, because the state machine "
      "hangs.\n"
      "Exit code 78: the server must not run with this data or these flags; no restart helps. The\n"
      "error message says why; \"Lost disk\" in docs/operate/cluster.md says what to do."));
  command.on_chosen([flags, &service] {
    const std::vector<int> signals = reload_signals();
    do_nothing_at(signals);
    log_detail::is_json = flags->log_format == "json";
    warn_of_ignored_settings(*flags);
    tune_allocator();
    RunOptions options;
    options.log_level = log_level_of(*flags);
    const ServerSetup setup = setup_of(*flags);
    Task<> serving = serve_configured(service.definition(), setup, /*owns_process=*/true);
    run(despite_signals(signals, std::move(serving)), options);
    return 0;
  });
}

}  // namespace coracle::raft::service_detail
