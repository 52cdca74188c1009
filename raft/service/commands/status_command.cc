#include <spdlog/fmt/fmt.h>

#include <cstdio>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/client/operator_methods.h>
#include <coracle/raft/log/version_rules.h>
#include <coracle/raft/servers_flags.h>
#include <coracle/raft/service/ask/server_status.h>
#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/commands/membership_flags.h>
#include <coracle/raft/tls_flag.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft::service_detail {
namespace {

struct StatusFlags {
  ServerListFlags servers{"address"};
  Duration timeout = std::chrono::seconds(2);
  bool check = false;
  TlsFlag tls;
};

constexpr Duration kCheckTimeout = std::chrono::seconds(1);

// Returns    what its status says about why a server cannot read; empty if nothing.
std::string obstacle_in(const ServerStatus& status) {
  if (is_too_old(status.known_release)) return "it " + std::string(kTooOld);
  if (!status.objection.empty()) return "a member objects: " + status.objection;
  if (!status.founding_problem.empty()) return status.founding_problem;
  if (!status.awaited_members.empty()) {
    return fmt::format("its new cluster waits for the members {}; its log says why it misses them",
                       print_ids(status.awaited_members));
  }
  if (is_new(status)) return "it is new, and waits to be added: by --auto-join, `add` or `replace`";
  if (status.leader == 0 || status.applied_index >= status.commit_index) return {};
  return fmt::format("it has {} committed entries left to apply: it is catching up, or overloaded",
                     status.commit_index - status.applied_index);
}

// Improves `why` with each answer. The last one takes seconds if a member is silent.
Task<> ask_why_not_ready(net::HostPort server, const net::Encryption* encryption,
                         std::string& why) {
  net::RpcClient client = co_await connect_to(server, encryption);
  const ServerStatus status = co_await client.call_reserved<ServerStatus>("status");
  why = obstacle_in(status);
  if (!why.empty()) co_return;
  why = "`members --health` and its log say which members it does not reach, and why";
  using client_detail::MemberReport;
  const auto reports = co_await client.call_reserved<std::vector<MemberReport>>("member_statuses");
  why.clear();
  for (const MemberReport& report : reports) {  // as when a peer refuses its certificate
    if (report.status && !is_too_old(report.status->known_release)) continue;
    why += why.empty() ? "" : "; ";
    why += report.status ? fmt::format("server {} {}", report.member.id, kTooOld)
                         : fmt::format("it cannot ask server {}: {}", report.member.id,
                                       quote(report.trouble, 300));
  }
}

// Scripts repeat the check that `began`, so this must not prolong it much.
Task<std::string> why_not_ready(net::HostPort server, const net::Encryption* encryption,
                                TimePoint began) {
  std::string why;
  try {
    co_await with_deadline(began + kCheckTimeout * 4 / 3,
                           ask_why_not_ready(server, encryption, why));
  } catch (const Error&) {  // NOLINT(bugprone-empty-catch): the check has reported its own error
  }
  co_return why;
}

Task<> show_status(const StatusFlags& flags, net::HostPort server,
                   const net::Encryption* encryption) {
  if (flags.check) {
    co_await ask_if_ready(server, kCheckTimeout, encryption);
  } else {
    const ServerStatus status = co_await ask_status(server, flags.timeout, encryption);
    fmt::print("{}\n{}", describe_all(status), describe_log(status));
  }
}

// A server that is down must not hide the others.
Task<int> show_each_status(const StatusFlags& flags) {
  const std::vector<net::HostPort> servers = flags.servers.addresses();
  const net::Encryption* const encryption = flags.tls.encryption();
  int exit_code = 0;
  for (const net::HostPort& server : servers) {
    const std::string which = servers.size() > 1 ? server.to_string() + ": " : "";
    const TimePoint began = now();
    try {
      co_await show_status(flags, server, encryption);
      continue;
    } catch (const Error& error) {
      fmt::print(stderr, "{}: {}{}\n", program_name(), which, describe_failure(error, encryption));
    }
    exit_code = 1;
    if (!flags.check) continue;
    const std::string why = co_await why_not_ready(server, encryption, began);
    if (!why.empty()) fmt::print(stderr, "{}: {}{}\n", program_name(), which, why);
  }
  if (flags.check) co_await demand_one_cluster(servers, kCheckTimeout, encryption);
  co_return exit_code;
}

}  // namespace

void add_status(Flags& program) {
  Flags command = program.add_command("status", "Prints the state of one or several servers");
  const auto flags = std::make_shared<StatusFlags>();
  flags->servers.add_to(command, "Servers to ask, one after the other");
  command.add("--timeout", flags->timeout, "How long to wait for each answer");
  command.add("--check", flags->check,
              "Prints nothing, and succeeds if each server can answer a read within a second, and "
              "all belong to the same cluster");
  flags->tls.add_to(command);
  command.explain(
      "commit: the last entry known to be on a majority of servers. applied: the last entry in\n"
      "this server's state. leader=none: this server knows of no leader. A leader also prints how "
      "far\n"
      "the log of each other member matches its own, and how long that member has been silent.\n"
      "results: whether commands have done the same on a peer as on this server.\n"
      "Exit codes: 0 all servers answered; 1 at least one did not, or failed --check.");
  run_when_chosen(command, flags, show_each_status);
}

}  // namespace coracle::raft::service_detail
