#include <coracle/raft/client/operator_methods.h>

#include <algorithm>
#include <array>
#include <functional>
#include <vector>

#include <coracle/raft/client/refusals.h>
#include <coracle/raft/client_service.h>
#include <coracle/raft/node/internals.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft::client_detail {
namespace {

struct AskedServer {
  Node& node;
  const net::Encryption* encryption;
};

net::HostPort parsed_address(const std::string& address) {
  std::optional<net::HostPort> parsed = net::HostPort::parse(address);
  if (!parsed) throw net::RpcError(kBadCommand, "an address has the form HOST:PORT");
  return *std::move(parsed);
}

Task<net::RpcClient> dial_member(const std::string& address, const net::Encryption* encryption) {
  return net::RpcClient::connect(parsed_address(address),
                                 {.call_timeout = Duration::max(), .encryption = encryption});
}

// ---- Forwarding ----

// A leader that has handed over answers after the election, so it gets a little longer.
Task<> give_up_on_leader(Node& node) {
  const Duration patience = 2 * NodeInternals::of(node).quorum_timeout();
  co_await when_any(node.await_leader_after(NodeInternals::of(node).term(), kNever),
                    node.await_no_leader(patience));
  co_await sleep_for(patience);
}

// Has `call` ask the leader. If this server cannot do that, the client is sent there after all.
Task<> ask_leader(AskedServer self, const std::function<Task<>(net::RpcClient&)>& call) {
  constexpr std::array<std::string_view, 5> kPassedOn = {kNotLeader, kBadCommand, kDiskFull,
                                                         net::kFailed, net::kUnknownMethod};
  const NodeInternals& internals = NodeInternals::of(self.node);
  const std::string address = internals.address_of(internals.leader());
  bool is_sent = false;
  bool is_done = false;
  const auto ask = [&]() -> Task<> {
    net::RpcClient leader = co_await dial_member(address, self.encryption);
    const ClusterInfo cluster = co_await leader.call_reserved<ClusterInfo>("cluster");
    if (cluster.id != internals.identity().cluster) co_return;  // the address is outdated
    is_sent = true;
    co_await call(leader);
    is_done = true;
  };
  try {
    if (!address.empty()) co_await when_any(ask(), give_up_on_leader(self.node));
  } catch (const net::RpcError& refusal) {
    if (is_sent && std::ranges::count(kPassedOn, refusal.fault().code) > 0) throw;
    is_sent = false;        // a guard of the service refuses this server
  } catch (const Error&) {  // NOLINT(bugprone-empty-catch): below
  }
  if (is_done) co_return;
  if (is_sent) throw net::RpcError(kOutcomeUnknown, "the leader has stopped answering");
  throw net::RpcError(kNotLeader, internals.address_of(internals.leader()));
}

template <class Result, class... Args>
Task<Result> forward_to_leader(AskedServer self, std::string method, Args... args) {
  [[maybe_unused]] std::conditional_t<std::is_void_v<Result>, bool, Result> result{};
  const std::function<Task<>(net::RpcClient&)> call = [&](net::RpcClient& leader) -> Task<> {
    if constexpr (std::is_void_v<Result>) {
      co_await leader.call(method, args...);
    } else {
      result = co_await leader.call<Result>(method, args...);
    }
  };
  co_await ask_leader(self, call);
  if constexpr (!std::is_void_v<Result>) co_return result;
}

// Adds a method that the leader carries out. Its last parameter lets a follower forward the call.
// The forwarded call lacks that parameter, so it is never forwarded again.
template <class Result, class... Args>
void add_for_leader(net::RpcServer& server, AskedServer self, const net::ReservedMethod& method,
                    std::type_identity_t<std::function<Task<Result>(Node&, Args...)>> carry_out) {
  server.handle_reserved(method, [self, carry_out, name = net::reserved_name(method.name)](
                                     Args... args, std::optional<bool> forwards) {
    const NodeInternals& internals = NodeInternals::of(self.node);
    if (forwards == true && internals.role() != Role::leader && internals.options().passes_on)
      return forward_to_leader<Result>(self, name, args...);
    return with_codes(self.node, carry_out(self.node, args...));
  });
}

template <Task<> (Node::*admit)(ServerId, std::string)>
Task<> admit_at(Node& node, ServerId id, std::string address) {
  if (!address.empty() || admit != &Node::replace_server) parsed_address(address);
  return (node.*admit)(id, std::move(address));
}

// ---- The status of other servers ----

Task<ServerStatus> status_at(std::string address, const net::Encryption* encryption) {
  co_return co_await with_timeout(kStatusTimeout, [&]() -> Task<ServerStatus> {
    net::RpcClient other = co_await dial_member(address, encryption);
    co_return co_await other.call_reserved<ServerStatus>("status");
  });
}

// A caller's rights are for this cluster only.
Task<ServerStatus> find_server(AskedServer self, std::string address) {
  ServerStatus status = co_await status_at(address, self.encryption);
  if (status.cluster != 0 && status.cluster != NodeInternals::of(self.node).identity().cluster)
    throw Error(EINVAL, "ask", address + " (a server of another cluster answers there)");
  co_return status;
}

Task<> complete_report(MemberReport& report, const AskedServer& self) {
  const NodeInternals& internals = NodeInternals::of(self.node);
  const ServerId id = report.member.id;
  try {
    ServerStatus status = status_of(self.node);
    if (id != status.id) status = co_await find_server(self, internals.address_of(id));
    if (status.id != id) {
      report.trouble = "another server answers at its address";
    } else {
      report.status = std::move(status);
    }
  } catch (const Error& error) {
    report.trouble = error.what();
  }
}

Task<std::vector<MemberReport>> report_members(AskedServer self) {
  std::vector<MemberReport> reports;
  for (MemberInfo& member : members_of(NodeInternals::of(self.node).members()))
    reports.push_back({.member = std::move(member)});
  if (reports.empty()) throw net::RpcError(net::kFailed, "it does not belong to a cluster yet");
  co_await task_group([&](TaskGroup& group) -> Task<> {
    for (MemberReport& report : reports)
      group.spawn("ask_member", complete_report, std::ref(report), std::cref(self));
    co_return;
  });
  co_return reports;
}

}  // namespace

void add_operator_methods(net::RpcServer& server, Node& node, const net::Encryption* encryption) {
  const AskedServer self{.node = node, .encryption = encryption};
  add_for_leader<ServerId, ServerId>(server, self,
                                     {.name = "transfer_leadership", .has_short_label = true},
                                     &Node::transfer_leadership);
  add_for_leader<void, ServerId, std::string>(
      server, self, {.name = "add_server", .has_short_label = true}, admit_at<&Node::add_server>);
  add_for_leader<void, ServerId>(
      server, self, {.name = "remove_server", .has_short_label = true},
      [](Node& leader, ServerId id) { return leader.remove_server(id); });
  add_for_leader<void, ServerId, std::uint64_t>(server, self, {.name = "remove_directory"},
                                                &Node::remove_server);
  add_for_leader<void, ServerId, std::string>(server, self, {.name = "add_learner"},
                                              admit_at<&Node::add_learner>);
  add_for_leader<void, ServerId>(server, self, {.name = "promote_learner"}, &Node::promote_learner);
  add_for_leader<void, ServerId, std::string>(server, self, {.name = "replace_server"},
                                              admit_at<&Node::replace_server>);
  add_for_leader<StateVerification, Duration>(
      server, self, {.name = "verify"}, [](Node& leader, Duration patience) {
        return leader.verify(std::clamp<Duration>(patience, {}, std::chrono::hours(24)));
      });
  server.handle_reserved({.name = "find_server"}, [self](std::string address) {
    return find_server(self, std::move(address));
  });
  server.handle_reserved({.name = "member_statuses"}, [self] { return report_members(self); });
}

}  // namespace coracle::raft::client_detail
