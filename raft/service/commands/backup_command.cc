// `coracle backup`: saves the state of a running cluster to a file or a pipe.
#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <cstdio>
#include <exception>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <coracle/net/rpc_fault.h>
#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/client_backup.h>
#include <coracle/raft/servers_flags.h>
#include <coracle/raft/service/ask/server_status.h>
#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/commands/membership_flags.h>
#include <coracle/raft/tls_flag.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/files/named_stream.h>
#include <coracle/runtime/quote.h>

namespace coracle::raft::service_detail {
namespace {

struct BackupFlags {
  std::string file;
  ServerListFlags servers{"--server"};
  Duration timeout = std::chrono::seconds(10);
  TlsFlag tls;
  const Definition* service = nullptr;
};

// Where a backup goes that is not saved to a file.
struct BackupPipe {
  std::optional<PipeWriter> writer;
  bool has_begun = false;  // then no other server can continue
};

// In `backup --servers A B`, B is the file, though the user meant a server.
bool resembles_another_server(std::string_view word, std::span<const net::HostPort> servers) {
  const std::optional<net::HostPort> place = net::HostPort::parse(word);
  if (!place || word.find('/') != word.npos || std::ranges::count(servers, *place) > 0)
    return false;
  return std::ranges::any_of(servers, [&](const net::HostPort& server) {
    return server.host() == place->host() || server.port() == place->port();
  });
}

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

// A backup is only copied, so any version of the service can save it.
Task<> demand_own_service(const BackupFlags& flags, const net::HostPort& server) {
  if (flags.service->handles_any_data) co_return;
  const ServerStatus status = co_await ask_status(server, flags.timeout, flags.tls.encryption());
  Membership cluster{.release = status.release};
  cluster.state_machine = status.state_machine;
  cluster.state_machine_kind = status.state_machine_kind;
  if (!binary_of(*flags.service).objection_to_machine(cluster)) co_return;
  throw Error(EINVAL, "back up",
              fmt::format("{} (it runs another service, {}: check --servers)", server.to_string(),
                          quote(status.state_machine)));
}

Task<> back_up_from(const BackupFlags& flags, const net::HostPort& server, BackupPipe& pipe) {
  co_await demand_own_service(flags, server);
  BackupInfo backup;
  if (pipe.writer) {
    PipeWriter& writer = *pipe.writer;
    const WriteBackup write = [&](std::span<const std::byte> piece) -> Task<> {
      pipe.has_begun = true;
      co_await writer.write(piece);
    };
    backup = co_await stream_backup(server, write, flags.timeout, flags.tls.encryption());
  } else {
    backup = co_await download_backup(server, flags.file, flags.timeout, flags.tls.encryption());
  }
  fmt::print(pipe.writer ? stderr : stdout, "{}: {} bytes, with all entries up to {}\n",
             flags.file == "-" ? "standard output" : flags.file, backup.bytes, backup.last_index);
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
  BackupPipe pipe;  // opened first, so that its reader sees the end after any failure
  if (names_stream(flags.file)) pipe.writer = co_await open_output_stream(flags.file);
  const std::vector<net::HostPort> servers = flags.servers.addresses();
  if (resembles_another_server(flags.file, servers)) {
    throw FlagError("file", fmt::format("`{0}` looks like a server: write `backup FILE --servers "
                                        "A,B`, or ./{0} for a file of that name",
                                        flags.file));
  }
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
      co_await back_up_from(flags, servers[i], pipe);
      co_return;
    } catch (const net::RpcError& refusal) {
      if (pipe.has_begun) throw;
      say_skipped(servers[i], refusal);
      continue;
    } catch (const Error&) {
      if (pipe.has_begun) throw;
      failure = std::current_exception();
    }
    const bool is_still_ready = co_await is_ready_for_backup(flags, servers[i]);
    if (is_still_ready) std::rethrow_exception(failure);
  }
  co_await check_if_late(flags, servers, servers.size() - 1, answers);
  co_await back_up_from(flags, servers.back(), pipe);  // if it is not ready, this says why
}

}  // namespace

void add_backup(Flags& program, const Definition& service) {
  Flags command = program.add_command("backup", "Saves the state of a running cluster to a file");
  const auto flags = std::make_shared<BackupFlags>();
  flags->service = &service;
  command.add("file", flags->file, "File or pipe to write; - for standard output").required();
  flags->servers.add_to(command,
                        "Servers of the cluster; the first that is ready makes the backup");
  command.add("--timeout", flags->timeout, "How long to wait for each answer");
  flags->tls.add_to(command);
  command.explain(named(
      "The backup includes every write that was acknowledged before this command started. The\n"
      "cluster keeps working meanwhile. `coracle restore` starts a new cluster from it.\n"
      "It fails if the servers belong to different clusters. It replaces only an empty file, or\n"
      "an earlier backup of the same cluster.\n"
      "With a pipe, all messages go to standard error; after a failure, discard what it got.\n"
      "Exit codes: 0 done; 1 not done, and FILE is as before, unless the error says otherwise."));
  run_when_chosen(command, flags, back_up);
}

}  // namespace coracle::raft::service_detail
