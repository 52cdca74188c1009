#include <coracle/raft/servers_flags.h>

#include <algorithm>
#include <cstdlib>
#include <sstream>

#include <coracle/raft/service/flags/members_flag.h>

namespace coracle::raft {
namespace {

constexpr const char* kServersVariable = "CORACLE_SERVERS";

Flag add_servers_flag(Flags& command, std::vector<std::string>& servers, const std::string& help) {
  return command.add("--servers", servers, help + ": HOST:PORT,...").environment(kServersVariable);
}

std::vector<net::HostPort> addresses_of(const std::vector<std::string>& servers) {
  std::vector<net::HostPort> addresses;
  addresses.reserve(servers.size());
  for (const std::string& server : servers) {
    addresses.push_back(service_detail::host_port_of("--servers", server));
  }
  return addresses;
}

}  // namespace

Flag ServersFlags::add_to(Flags& command) {
  const Flag flag =
      add_servers_flag(command, servers, "Addresses of some or all servers of the cluster")
          .required();
  command.add("--timeout", timeout, "How long to keep trying");
  tls.add_to(command);
  return flag;
}

std::vector<net::HostPort> ServersFlags::addresses() const { return addresses_of(servers); }

raft::ClientOptions ServersFlags::options() const {
  raft::ClientOptions options;
  options.timeout = timeout;
  options.attempt_timeout = std::min(timeout, options.attempt_timeout);
  options.encryption = tls.encryption();
  return options;
}

ClientSetup ServersFlags::setup() const {
  return {.servers = addresses(), .options = options(), .encryption = tls.shared_encryption()};
}

ClientSetup setup_from_environment() {
  const char* const value = std::getenv(kServersVariable);
  std::string list = value != nullptr ? value : "";
  std::ranges::replace(list, ',', ' ');
  ClientSetup setup;
  std::istringstream words(list);
  for (std::string word; words >> word;)
    setup.servers.push_back(service_detail::host_port_of(kServersVariable, word));
  if (setup.servers.empty()) throw FlagError(kServersVariable, "set it to HOST:PORT,...");
  setup.encryption = TlsFlag::from_environment().shared_encryption();
  return setup;
}

void ServerListFlags::add_to(Flags& command, const std::string& help) {
  command.add(single_name_, single_, "HOST:PORT of a single server, instead of --servers");
  add_servers_flag(command, servers_, help);
}

std::vector<net::HostPort> ServerListFlags::addresses() const {
  if (single_) return {service_detail::host_port_of(single_name_, *single_)};
  if (servers_.empty()) throw MissingFlag(single_name_ + " or --servers");
  return addresses_of(servers_);
}

}  // namespace coracle::raft
