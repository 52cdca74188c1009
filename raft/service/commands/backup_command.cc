// `coracle backup`: saves the state of a running cluster to a file.
#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <cstdio>
#include <exception>
#include <memory>
#include <string>
#include <vector>

#include <coracle/net/rpc_fault.h>
#include <coracle/raft/client_backup.h>
#include <coracle/raft/servers_flags.h>
#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/commands/membership_flags.h>
#include <coracle/raft/service/program_name.h>
#include <coracle/raft/service/view/server_status.h>
#include <coracle/raft/tls_flag.h>
#include <coracle/runtime/error.h>

namespace coracle::service_detail {
namespace {

struct BackupFlags {
  std::string file;
  raft::ServerListFlags servers{"--server"};
  Duration timeout = std::chrono::seconds(10);
  raft::TlsFlag tls;
};

void say_skipped(const net::HostPort& server, const Error& error) {
  fmt::print(stderr, "{}: skipping {}: {}\n", program_name(), server.to_string(), error.what());
}

Task<bool> is_ready_for_backup(const BackupFlags& flags, const net::HostPort& server) {
  try {
    co_await ask_if_ready(server, flags.timeout, flags.tls.encryption());
    co_return true;
  } catch (const Error& error) {
    say_skipped(server, error);
  }
  co_return false;
}

Task<> back_up_from(const BackupFlags& flags, const net::HostPort& server) {
  const raft::BackupInfo backup =
      co_await raft::download_backup(server, flags.file, flags.timeout, flags.tls.encryption());
  fmt::print("{}: {} bytes, with all entries up to {}\n", flags.file, backup.bytes,
             backup.last_index);
}

// A server that was too slow for the first comparison may still be quick enough for a backup.
Task<> check_if_late(const BackupFlags& flags, std::span<const net::HostPort> servers,
                     std::size_t chosen, ServerStatuses& answers) {
  const auto has_answered = [](const std::optional<ServerStatus>& each) {
    return each.has_value();
  };
  if (answers[chosen] || std::ranges::none_of(answers, has_answered)) co_return;
  const ServerStatuses late =
      co_await ask_all(servers.subspan(chosen, 1), flags.timeout, flags.tls.encryption());
  answers[chosen] = late.front();
  check_one_cluster(servers, answers);
}

// Skips each server that reports a failure, or that cannot answer a read, before its download or
// after a failed one. Any other failure, such as a full disk here, ends the command: each attempt
// costs a server a snapshot.
Task<> back_up(const BackupFlags& flags) {
  if (flags.file == "-")
    throw FlagError("file", "a backup cannot go to standard output; a file of that name is ./-");
  const std::vector<net::HostPort> servers = flags.servers.addresses();
  ServerStatuses answers(servers.size());
  if (servers.size() > 1) {
    answers =
        co_await ask_all(servers, std::min(flags.timeout, kStatusTimeout), flags.tls.encryption());
    check_one_cluster(servers, answers);
    for (std::size_t i = 0; i < servers.size(); ++i) {
      if (answers[i]) continue;
      fmt::print(stderr, "{}: {} does not answer, so its cluster id is not compared\n",
                 program_name(), servers[i].to_string());
    }
  }
  for (std::size_t i = 0; i + 1 < servers.size(); ++i) {
    const bool is_ready = co_await is_ready_for_backup(flags, servers[i]);
    if (!is_ready) continue;
    co_await check_if_late(flags, servers, i, answers);
    std::exception_ptr failure;
    try {
      co_await back_up_from(flags, servers[i]);
      co_return;
    } catch (const net::RpcError& refusal) {
      say_skipped(servers[i], refusal);
      continue;
    } catch (const Error&) {
      failure = std::current_exception();
    }
    const bool is_still_ready = co_await is_ready_for_backup(flags, servers[i]);
    if (is_still_ready) std::rethrow_exception(failure);
  }
  co_await check_if_late(flags, servers, servers.size() - 1, answers);
  co_await back_up_from(flags, servers.back());  // if it is not ready, the backup says why
}

}  // namespace

void add_backup(Flags& program) {
  Flags command = program.add_command("backup", "Saves the state of a running cluster to a file");
  const auto flags = std::make_shared<BackupFlags>();
  command.add("file", flags->file, "File to write").required();
  flags->servers.add_to(command,
                        "Servers of the cluster; the first that is ready makes the backup");
  command.add("--timeout", flags->timeout, "How long to wait for each answer");
  flags->tls.add_to(command);
  command.explain(named(
      "The backup includes every write that was acknowledged before this command started. The\n"
      "cluster keeps working meanwhile. `coracle restore` starts a new cluster from it.\n"
      "It fails if the servers belong to different clusters.\n"
      "Exit codes: 0 done; 1 not done, and FILE is as before, unless the error says otherwise."));
  run_when_chosen(command, flags, back_up);
}

}  // namespace coracle::service_detail
