#include <coracle/raft/service/commands/membership_flags.h>

#include <spdlog/fmt/fmt.h>

#include <cerrno>
#include <vector>

#include <coracle/raft/service/commands/members_flag.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/sleep.h>

namespace coracle::service_detail {

raft::Client MemberFlags::client() const {
  raft::ClientOptions options = this->options();
  options.on_delay = [](const std::string& why) {
    fmt::print(stderr, "Still trying, because {}\n", why);
  };
  return raft::Client(addresses(), options);
}

Task<> show_members(const MemberFlags& flags) {
  raft::Client client = flags.client();
  const std::vector<raft::MemberInfo> members = co_await client.members();
  for (const raft::MemberInfo& member : members) {
    fmt::print("member={} address={} role={}\n", member.id, member.address, member.role);
  }
}

// Servers before 0.5 do not say how they were started, but an only member was probably alone from
// the beginning.
Task<> warn_of_lone_founders(const MemberFlags& flags,
                             const std::vector<raft::MemberInfo>& members) {
  std::vector<raft::ServerId> ids;
  std::vector<net::HostPort> servers;
  for (const raft::MemberInfo& member : members) {
    const std::optional<net::HostPort> address = net::HostPort::parse(member.address);
    if (!address || member.id == flags.id) continue;
    ids.push_back(member.id);
    servers.push_back(*address);
  }
  const auto answers = co_await ask_all(servers, kStatusTimeout, flags.tls.encryption());
  for (std::size_t i = 0; i < ids.size(); ++i) {
    const ServerStatus status = answers[i].value_or(ServerStatus());
    if (!status.bootstraps_alone.value_or(members.size() == 1)) continue;
    fmt::print(stderr,
               "Warning: while the --members of server {0} names no other server, an empty data "
               "directory makes it bootstrap a second cluster, and acknowledge writes there. Once "
               "all servers are added, restart server {0} with all of them in --members.\n",
               ids[i]);
  }
}

Task<ServerStatus> meet_server(const MemberFlags& flags, const std::string& address) {
  const std::uint64_t id = flags.id;
  constexpr Duration kPause = std::chrono::milliseconds(100);
  const net::HostPort server = host_port_of("address", address);
  const TimePoint deadline = deadline_after(now(), kStatusTimeout);  // it may be starting
  std::string found;
  do {
    if (!found.empty()) co_await sleep_for(kPause);
    try {
      ServerStatus status = co_await ask_status(server, kStatusTimeout, flags.tls.encryption());
      if (status.id == id) co_return status;
      found = fmt::format("server {} answers there", status.id);
      break;
    } catch (const Error& error) {
      found = error.what();
    }
  } while (now() < deadline);
  throw Error(ENOENT, "find",
              fmt::format("server {} at {} ({}; start it there, a new one with --join and a new "
                          "data directory; nothing has been changed)",
                          id, address, found));
}

}  // namespace coracle::service_detail
