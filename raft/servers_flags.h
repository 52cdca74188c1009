// The flags of all commands that ask a running cluster for something.
#pragma once

#include <exception>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coracle/net/host_port.h>
#include <coracle/raft/client.h>
#include <coracle/raft/tls_flag.h>
#include <coracle/runtime/flags.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

struct ServersFlags {
  std::vector<std::string> servers;
  Duration timeout = raft::ClientOptions().timeout;
  TlsFlag tls;

  // Adds --servers, --timeout and --tls.
  //   Borrows    this object until `command` has been parsed.
  //   Returns    --servers.
  Flag add_to(Flags& command);

  // Return     the values for a client, which must not outlive this object.
  //   Throws     FlagError when an address is malformed; Error when a certificate is unusable.
  [[nodiscard]] std::vector<net::HostPort> addresses() const;
  [[nodiscard]] raft::ClientOptions options() const;

  // Returns    both, for a client that may outlive this object: `Client client(flags.setup())`.
  //   Throws     as above.
  [[nodiscard]] ClientSetup setup() const;
};

// Returns    the servers in CORACLE_SERVERS, and the certificates in the folder CORACLE_TLS:
//            `ServiceClient client(jobs, setup_from_environment())`.
//   Throws     as ServersFlags::setup(); FlagError also if CORACLE_SERVERS is not set.
[[nodiscard]] ClientSetup setup_from_environment();

// Prints an error as the program does when a command throws it: for a command that then ends with
// another exit code than 1.
void report_failure(const std::exception& error);

// For commands that talk to single servers instead of to the leader. They take --servers, or one
// server under a name of their own, which wins.
class ServerListFlags {
 public:
  explicit ServerListFlags(std::string single_name) : single_name_(std::move(single_name)) {}

  // Adds both options. `help` explains --servers.
  //   Borrows    this object until `command` has been parsed.
  void add_to(Flags& command, const std::string& help);

  //   Returns    at least one address.
  //   Throws     FlagError when an address is malformed; MissingFlag when there is none.
  [[nodiscard]] std::vector<net::HostPort> addresses() const;

 private:
  std::string single_name_;
  std::optional<std::string> single_;
  std::vector<std::string> servers_;
};

}  // namespace coracle::raft
