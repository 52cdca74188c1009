#include <spdlog/fmt/fmt.h>

#include <memory>
#include <string>

#include "apps/cli/commands.h"
#include "apps/cli/flags/members_flag.h"
#include "apps/cli/flags/tls_flag.h"
#include "apps/cli/server_status.h"

namespace coracle::app {
namespace {

struct StatusFlags {
  std::string address;
  Duration timeout = std::chrono::seconds(2);
  bool check = false;
  TlsFlag tls;
};

Task<> show_status(const StatusFlags& flags) {
  const net::HostPort server = host_port_of("address", flags.address);
  const ServerStatus status = co_await ask_status(server, flags.timeout, flags.tls.encryption());
  fmt::print("{}\n{}", describe_all(status), describe_log(status));
}

Task<> check(const StatusFlags& flags) {
  const net::HostPort server = host_port_of("address", flags.address);
  co_await ask_if_ready(server, std::chrono::seconds(1), flags.tls.encryption());
}

}  // namespace

void add_status(Flags& program) {
  Flags command = program.add_command("status", "Prints the state of one server");
  const auto flags = std::make_shared<StatusFlags>();
  command.add("address", flags->address, "HOST:PORT of the server").required();
  command.add("--timeout", flags->timeout, "How long to wait for its answer");
  command.add("--check", flags->check,
              "Prints nothing, and succeeds if the server can answer a read within a second");
  flags->tls.add_to(command);
  command.explain(
      "commit: the last entry known to be on a majority of servers. applied: the last entry in\n"
      "this server's state. leader=none: this server knows of no leader. A leader also prints how "
      "far\n"
      "the log of each other member matches its own, and how long that member has been silent.\n"
      "Exit codes: 0 the server answered; 1 it did not.");
  command.on_chosen([flags] {
    run_command(flags->check ? check(*flags) : show_status(*flags));
    return 0;
  });
}

}  // namespace coracle::app
