#include <coracle/raft/auto_join.h>

#include <algorithm>
#include <cerrno>
#include <functional>
#include <vector>

#include <coracle/raft/client.h>
#include <coracle/raft/client/one_cluster.h>
#include <coracle/raft/node.h>
#include <coracle/raft/node/internals.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/log_throttle.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

struct Applicant {
  const NodeInternals& internals;
  ServerId id;
  std::string address;
  JoinAs role;
};

Task<> ask_for_cluster(net::HostPort server, const net::Encryption* encryption, ClusterId& found) {
  const net::RpcClientOptions options{
      .connect_timeout = 1s, .call_timeout = 1s, .encryption = encryption};
  try {
    net::RpcClient client = co_await net::RpcClient::connect(server, options);
    const ClusterInfo cluster = co_await client.call_reserved<ClusterInfo>("cluster");
    found = cluster.id;
  } catch (const Error&) {  // NOLINT(bugprone-empty-catch): the request to join reports that
  }
}

// A client would use whichever cluster answers first.
//   Returns    0 if no server has answered.
Task<ClusterId> find_cluster(const std::vector<net::HostPort>& servers,
                             const net::Encryption* encryption) {
  std::vector<ClusterId> found(servers.size());
  co_await task_group([&](TaskGroup& group) -> Task<> {
    for (std::size_t i = 0; i < servers.size(); ++i)
      group.spawn("ask_for_cluster", ask_for_cluster, servers[i], encryption, std::ref(found[i]));
    co_return;
  });
  co_return only_cluster(servers, found);
}

Task<> ask_to_join(Client& cluster, const Applicant& applicant) {
  const auto& [internals, self, address, role] = applicant;
  const std::vector<MemberInfo> members = co_await cluster.members();
  const auto former = std::ranges::find(members, self, &MemberInfo::id);
  if (former == members.end()) {
    // That member would stay, and count as a voter that is down.
    if (const auto other = std::ranges::find(members, address, &MemberInfo::address);
        other != members.end()) {
      throw Error(EADDRINUSE, "join",
                  fmt::format("(server {} is a member at {}: take its id, or remove it)", other->id,
                              address));
    }
    if (role == JoinAs::learner) co_return co_await cluster.add_learner(self, address);
    co_return co_await cluster.add_server(self, address);
  }
  if (net::HostPort::parse(former->address) != net::HostPort::parse(address)) {
    throw Error(EADDRINUSE, "join",
                fmt::format("(server {0} is a member at {1}: choose another id, or run the command "
                            "`replace {0} {2}`)",
                            self, former->address, address));
  }
  co_await cluster.replace_server(self);
  if (internals.has_configuration()) co_return;
  throw Error(EADDRINUSE, "join",
              fmt::format("(the member {} still answers at {})", self, address));
}

Task<> keep_asking_to_join(const std::vector<net::HostPort>& servers,
                           const net::Encryption* encryption, const Applicant& self) {
  for (LogThrottle failures;;) {
    try {
      const ClusterId id = co_await find_cluster(servers, encryption);
      Client cluster(servers, {.encryption = encryption, .cluster = id});
      co_await ask_to_join(cluster, self);
    } catch (const Error& error) {
      if (const std::uint64_t count = failures.count()) {
        log_warn("node={} event=cannot_join_yet count={} reason={}", self.id, count,
                 quote(error.what(), 1000));
      }
    }
    co_await sleep_for(1s);
  }
}

Task<> await_configuration(const NodeInternals& internals) {
  while (!internals.has_configuration()) co_await sleep_for(20ms);
}

}  // namespace

Task<> auto_join(Node& node, Addresses members, JoinAs role, const net::Encryption* encryption) {
  const NodeInternals& internals = NodeInternals::of(node);
  const ServerId self = internals.identity().self;
  CORACLE_CHECK(internals.options().joins,
                "a server that joins by itself must have Options::joins");
  CORACLE_CHECK(members.contains(self), "the members must include the server that joins");
  if (internals.has_configuration() || internals.configurations().is_restored()) co_return;
  std::vector<net::HostPort> others;
  for (const auto& [id, address] : members) {
    const std::optional<net::HostPort> parsed = net::HostPort::parse(address);
    if (id != self && parsed) others.push_back(*parsed);
  }
  log_info("node={} event=asks_to_join as={}", self, role == JoinAs::voter ? "voter" : "learner");
  const Applicant applicant{internals, self, members.at(self), role};
  co_await when_any(keep_asking_to_join(others, encryption, applicant),
                    await_configuration(internals));
}

}  // namespace coracle::raft
