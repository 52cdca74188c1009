#include <coracle/raft/auto_join.h>

#include <algorithm>
#include <cerrno>
#include <vector>

#include <coracle/raft/client.h>
#include <coracle/raft/client/operator_methods.h>
#include <coracle/raft/server_status.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/log_throttle.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

struct Applicant {
  const State& state;
  ServerId id;
  std::string address;
  JoinAs role;
  const net::Encryption* encryption;
};

// A leader before 0.5 cannot replace a member in one step. So this server makes the leader's
// checks, and has the old voter removed. The next attempt adds this server.
Task<> remove_silent_voter(Client& cluster, const Applicant& self) {
  const ServerStatus found = co_await client_detail::status_at(self.address, self.encryption);
  const ServerStatus leader = co_await cluster.read<ServerStatus>("coracle.status");
  const Binary binary{.knows = found.known_release,
                      .state_machine = found.state_machine,
                      .state_machine_kind = found.state_machine_kind};
  std::string refusal =
      why_cannot_join(binary, leader.release, leader.state_machine, leader.state_machine_kind);
  if (found.id != self.id || found.term != 0) refusal = "is another one";
  if (!refusal.empty())
    throw Error(EINVAL, "join", "(the server at " + self.address + " " + refusal + ")");
  const auto former = std::ranges::find(leader.members, self.id, &MemberStatus::id);
  if (former != leader.members.end() && former->silent >= 5s)
    co_await cluster.remove_server(self.id);
}

Task<> ask_to_join(Client& cluster, const Applicant& applicant) {
  const auto& [state, self, address, role, encryption] = applicant;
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
  try {
    co_await cluster.replace_server(self);
    if (state.has_configuration()) co_return;
    throw Error(EADDRINUSE, "join",
                fmt::format("(the member {} still answers at {})", self, address));
  } catch (const net::RpcError& refusal) {
    const bool are_voters = former->role != "learner" && role == JoinAs::voter;
    if (refusal.fault().code != net::kUnknownMethod || !are_voters) throw;
  }
  co_await remove_silent_voter(cluster, applicant);
}

Task<> keep_asking_to_join(Client& cluster, const Applicant& self) {
  for (LogThrottle failures;;) {
    try {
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

Task<> await_configuration(const State& state) {
  while (!state.has_configuration()) co_await sleep_for(20ms);
}

}  // namespace

Task<> auto_join(Node& node, Addresses members, JoinAs role, const net::Encryption* encryption) {
  const State& state = node.state();
  const ServerId self = state.identity().self;
  CORACLE_CHECK(state.options().joins, "a server that joins by itself must have Options::joins");
  CORACLE_CHECK(members.contains(self), "the members must include the server that joins");
  if (state.has_configuration() || state.configurations().is_restored()) co_return;
  std::vector<net::HostPort> others;
  for (const auto& [id, address] : members) {
    const std::optional<net::HostPort> parsed = net::HostPort::parse(address);
    if (id != self && parsed) others.push_back(*parsed);
  }
  Client cluster(others, {.encryption = encryption});
  log_info("node={} event=asks_to_join as={}", self, role == JoinAs::voter ? "voter" : "learner");
  const Applicant applicant{state, self, members.at(self), role, encryption};
  co_await when_any(keep_asking_to_join(cluster, applicant), await_configuration(state));
}

}  // namespace coracle::raft
