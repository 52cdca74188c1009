// `coracle backup`: saves the state of a running cluster to a file.
#include <spdlog/fmt/fmt.h>

#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include <coracle/raft/client_backup.h>
#include <coracle/raft/servers_flags.h>
#include <coracle/raft/service/commands/commands.h>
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

// Returns the first server that can answer a read. The last server is not asked: if it cannot, the
// backup itself says why.
Task<net::HostPort> choose_source(const BackupFlags& flags) {
  const std::vector<net::HostPort> servers = flags.servers.addresses();
  const net::Encryption* const encryption = flags.tls.encryption();
  for (std::size_t i = 0; i + 1 < servers.size(); ++i) {
    try {
      co_await ask_if_ready(servers[i], flags.timeout, encryption);
      co_return servers[i];
    } catch (const Error& error) {
      fmt::print(stderr, "{}: skipping {}: {}\n", program_name(), servers[i].to_string(),
                 error.what());
    }
  }
  co_return servers.back();
}

Task<> back_up(const BackupFlags& flags) {
  const net::HostPort server = co_await choose_source(flags);
  const raft::BackupInfo backup =
      co_await raft::download_backup(server, flags.file, flags.timeout, flags.tls.encryption());
  fmt::print("{}: {} bytes, with all entries up to {}\n", flags.file, backup.bytes,
             backup.last_index);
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
      "Exit codes: 0 done; 1 not done, and FILE is as it was before."));
  run_when_chosen(command, flags, back_up);
}

}  // namespace coracle::service_detail
