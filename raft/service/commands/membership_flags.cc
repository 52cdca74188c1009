#include <coracle/raft/service/commands/membership_flags.h>

#include <spdlog/fmt/fmt.h>

#include <cerrno>
#include <set>
#include <vector>

#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/client/one_cluster.h>
#include <coracle/raft/service/flags/members_flag.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft::service_detail {
namespace {

bool stays_on_machine(const std::string& address) {
  const std::optional<net::HostPort> place = net::HostPort::parse(address);
  return place && (names_loopback(*place) || names_wildcard(*place));
}

// Returns    the status of the server with the id of the flags, if a listed server finds it.
Task<std::optional<ServerStatus>> find_through_cluster(const MemberFlags& flags,
                                                       const std::string& address) {
  std::optional<ServerStatus> found;
  const net::RpcClientOptions options{.connect_timeout = kStatusTimeout,
                                      .call_timeout = kStatusTimeout,
                                      .encryption = flags.tls.encryption()};
  const auto ask = [&](net::HostPort server, TaskGroup* group) -> Task<> {
    try {
      net::RpcClient member = co_await net::RpcClient::connect(server, options);
      ServerStatus status = co_await member.call_reserved<ServerStatus>("find_server", address);
      if (status.id != flags.id) co_return;
      found = std::move(status);
      group->cancel();
    } catch (const net::RpcError& refusal) {
      if (refusal.fault().code == "forbidden") throw;
    } catch (const Error&) {  // NOLINT(bugprone-empty-catch): the caller reports its own attempt
    }
  };
  co_await task_group([&](TaskGroup& group) -> Task<> {
    for (const net::HostPort& server : flags.addresses()) group.spawn("ask", ask, server, &group);
    co_return;
  });
  co_return found;
}

}  // namespace

Client MemberFlags::client() const {
  ClientOptions options = this->options();
  options.on_delay = [said = std::set<std::string>()](const std::string& why) mutable {
    if (said.insert(why).second) fmt::print(stderr, "Still trying, because {}\n", why);
  };
  options.cluster = cluster;
  return Client(addresses(), options);
}

Task<MemberFlags> MemberFlags::with_cluster() const {
  const std::vector<net::HostPort> listed = addresses();
  const Duration patience = listed.size() == 1 ? std::min(kStatusTimeout, timeout) : kStatusTimeout;
  MemberFlags flags = *this;
  flags.answers = co_await ask_all(listed, patience, tls.encryption());
  flags.cluster = check_one_cluster(listed, flags.answers);
  co_return flags;
}

std::string describe_member(const MemberInfo& member) {
  return fmt::format("member={} address={} role={}", member.id, member.address, member.role);
}

Task<> show_members(const MemberFlags& flags) {
  Client client = flags.client();
  co_await show_members(client);
}

Task<> show_members(Client& client) {
  const std::vector<MemberInfo> members = co_await client.members();
  for (const MemberInfo& member : members) {
    fmt::print("{}\n", describe_member(member));
  }
}

void warn_of_loopback_members(const MemberFlags& flags, const std::string& address,
                              const std::vector<MemberInfo>& members) {
  if (stays_on_machine(address)) return;
  for (const MemberInfo& member : members) {
    if (member.id == flags.id || !stays_on_machine(member.address)) continue;
    fmt::print(stderr,
               "Warning: the cluster has recorded server {0} at {1}, where no other machine "
               "reaches it. Record its address: `{2} add {0} HOST:PORT`.\n",
               member.id, member.address, program_name());
  }
}

Task<ServerStatus> meet_server(const MemberFlags& flags, const std::string& address) {
  const std::uint64_t id = flags.id;
  constexpr Duration kPause = std::chrono::milliseconds(100);
  const net::HostPort server = host_port_of("address", address);
  if (names_wildcard(server)) {
    fmt::print(stderr,
               "Warning: {} is an address to listen on, and leads each server to its own machine. "
               "Give the address at which the others reach server {}.\n",
               address, id);
  }
  const TimePoint deadline = deadline_after(now(), kStatusTimeout);  // it may be starting
  std::string found;
  bool is_taken = false;
  do {
    if (!found.empty()) co_await sleep_for(kPause);
    try {
      ServerStatus status = co_await ask_status(server, kStatusTimeout, flags.tls.encryption());
      const bool is_foreign = clusters_differ(flags.cluster, status.cluster);
      if (status.id == id && !is_foreign) co_return status;
      found = fmt::format("server {}{} answers there", status.id,
                          is_foreign ? " of another cluster" : "");
      is_taken = true;
    } catch (const Error& error) {
      found = error.what();
    }
    std::optional<ServerStatus> status = co_await find_through_cluster(flags, address);
    if (status) co_return *std::move(status);
  } while (!is_taken && now() < deadline);
  throw Error(
      is_taken ? EINVAL : ENOENT, "find",
      fmt::format("server {} at {} ({}; {}; nothing has been changed)", id, address, found,
                  is_taken ? "check the id and the address"
                           : "start it there, a new one with --join and a new data directory"));
}

}  // namespace coracle::raft::service_detail
