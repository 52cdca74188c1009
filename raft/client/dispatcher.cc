#include <coracle/raft/client/dispatcher.h>

#include <algorithm>
#include <span>
#include <utility>

#include <coracle/net/rpc_fault.h>
#include <coracle/raft/client/one_cluster.h>
#include <coracle/raft/client/refusals.h>
#include <coracle/raft/client_service.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/scope_guard.h>

namespace coracle::raft::client_detail {

using runtime_detail::ScopeGuard;

namespace {

using namespace std::chrono_literals;

// How often a client that is in use asks who the members are, and how much longer the operation may
// take that is carried out meanwhile.
constexpr Duration kLearnEvery = 5s;
constexpr Duration kLearnWithin = 100ms;

bool is_no_member(const KnownServer& server) { return server.cluster_id() == 0; }

}  // namespace

Task<> Dispatcher::persist(Operation& operation, Call& call) {
  const SessionCommand none;
  for (;;) {
    const bool done = co_await attempt(operation, server_for(operation), call, none);
    if (done) co_return;
    co_await operation.rest();
  }
}

// A candidate gets another turn only if it answers: a misspelled method must not wait for a server
// that is down.
KnownServer& Dispatcher::server_for(Operation& operation) {
  if (!operation.unknown_method) return servers_.target();
  if (operation.candidates.empty()) {
    if (operation.may_have_effect) operation.give_up();
    throw net::RpcError(*operation.unknown_method);
  }
  KnownServer& next = *operation.candidates.front();
  std::erase(operation.candidates, &next);
  return next;
}

Task<bool> Dispatcher::attempt(Operation& operation, KnownServer& server, Call& call,
                               const SessionCommand& once, TimePoint until) {
  Attempt attempt{.server = server,
                  .call = call,
                  .began = now() + call.wait_max(),
                  .deadline = std::min(until, operation.deadline()),
                  .doublings = operation.doublings};
  operation.goes_on_at_once = false;
  std::shared_ptr<net::RpcClient> client;
  try {
    const auto ended =
        co_await when_any(send(operation, attempt, client, call, once), watch_.watch(attempt));
    if (const std::optional<bool>& is_done = std::get<0>(ended.results)) co_return *is_done;
    give_up(operation, attempt, client, std::get<1>(ended.results)->value());
  } catch (const net::RpcError& refusal) {
    server.note_answer();
    operation.silent_in_a_row = 0;
    // Behind a load balancer, the next connection may lead to a member. The next address of a name
    // may lead to a server that is not cut off.
    const std::string& code = refusal.fault().code;
    const bool may_be_cut_off = code == kNotLeader || code == kOutcomeUnknown;
    if (is_no_member(server) ||
        (may_be_cut_off && server.redialer.try_to_leave(server.in_flight == 0)))
      server.drop(client);
    refused(operation, server, call, refusal.fault());
  } catch (const Error& error) {
    if (error.code() == std::errc::message_size) {  // nothing was sent, and never will be
      operation.failed(error.what(), Operation::Reason::refusal);
      if (operation.may_have_effect) operation.give_up();
      throw net::RpcError(kBadCommand, error.what());
    }
    if (attempt.is_sent && operation.writes()) operation.may_have_effect = true;
    server.drop(client);
    const bool was_turned_away = client != nullptr && error.code() == std::errc::connection_reset &&
                                 options_.encryption == nullptr && !was_served_;
    operation.failed(std::string(error.what()) +
                     (was_turned_away ? "; does the server need TLS?" : ""));
    const bool is_late = error.code() == std::errc::timed_out;
    operation.goes_on_at_once = !is_late;
    operation.silent_in_a_row = is_late ? operation.silent_in_a_row + 1 : 0;
    if (is_late) operation.be_more_patient();
    servers_.leave(server);
  }
  co_return false;
}

// Returns    false if the server must not be asked.
Task<bool> Dispatcher::send(Operation& operation, Attempt& attempt,
                            std::shared_ptr<net::RpcClient>& client, Call& call,
                            const SessionCommand& once) {
  KnownServer& server = attempt.server;
  co_await server.connect(options_, watch_.dial_until(attempt), client);
  if (!admits(operation, server)) co_return false;
  attempt.is_sent = true;
  attempt.connection = client.get();
  call.asked = &server;
  const ScopeGuard at_end([&server] { --server.in_flight; });
  ++server.in_flight;
  has_sent_write_ = has_sent_write_ || operation.writes();
  if (options_.on_attempt) options_.on_attempt(server.address, operation.writes());
  if (!call.is_local_read() && is_due_to_learn(server)) {  // which takes a round trip to the leader
    co_await when_all(call.send(*client, once), learn_from(client, server.cluster_id()));
  } else {
    co_await call.send(*client, once);
  }
  server.note_answer();
  if (call.wait_max() == 0s) watch_.succeeded_in(server.heard_at - attempt.began);
  was_served_ = true;
  attempt.answered.set();
  co_return true;
}

// The next attempt is more patient, unless this server is the only one that seems to be slow.
void Dispatcher::give_up(Operation& operation, const Attempt& attempt,
                         const std::shared_ptr<net::RpcClient>& client, const GivingUp& verdict) {
  KnownServer& server = attempt.server;
  const bool is_silent = verdict.why == GivingUp::Why::silent;
  const bool is_alive = verdict.why == GivingUp::Why::no_result;
  if (attempt.is_sent && operation.writes()) operation.may_have_effect = true;
  // It may be dead without an error. Or another address of the name may lead to a better server.
  if (!is_alive || server.redialer.try_to_leave(server.in_flight == 0)) server.drop(client);
  const char* const step = client == nullptr ? "connect" : "wait for";
  operation.failed(TimedOut(step, server.address.to_string()).what());
  operation.goes_on_at_once = !is_silent;
  operation.silent_in_a_row = is_silent ? operation.silent_in_a_row + 1 : 0;
  if (!is_silent || verdict.informant == nullptr) operation.be_more_patient();
  if (!verdict.leader.empty()) return servers_.turn_to(server, verdict.leader, *verdict.informant);
  is_alive ? servers_.pass(server) : servers_.leave(server);
}

// A restored cluster may know the session, but not what was done in it since the backup.
bool Dispatcher::admits(Operation& operation, KnownServer& server) {
  const bool is_excluded = clusters_differ(options_.cluster, server.cluster_id());
  const KnownServers::Admission admission =
      is_excluded ? KnownServers::Admission::foreign : servers_.admit(server);
  if (admission == KnownServers::Admission::foreign) {
    operation.failed(server.address.to_string() + " does not belong to this cluster",
                     Operation::Reason::refusal);
    server.client.reset();
    servers_.leave(server);
    return false;
  }
  if (admission == KnownServers::Admission::new_cluster) {
    if (on_new_cluster_) on_new_cluster_();
    watch_target = nullptr;
  }
  const ClusterId cluster = server.cluster_id();
  if (!operation.writes()) operation.cluster = cluster;
  operation.expired = operation.cluster != 0 && cluster != 0 && cluster != operation.cluster;
  if (operation.expired) operation.failed(server.address.to_string() + " has another cluster now");
  return !operation.expired;
}

// A client that is used only for a moment need not know the members.
bool Dispatcher::is_due_to_learn(const KnownServer& server) {
  const bool is_first = served_by_ == nullptr;
  const bool is_another = &server != watch_target && std::exchange(served_by_, &server) != &server;
  if (!is_first && !is_another && now() - learned_at_ < kLearnEvery) return false;
  learned_at_ = now();
  return !is_first;
}

Task<> Dispatcher::learn_from(std::shared_ptr<net::RpcClient> client, ClusterId cluster) {
  std::vector<MemberInfo> members;
  try {
    members = co_await with_timeout(kLearnWithin,
                                    client->call_reserved<std::vector<MemberInfo>>("members"));
  } catch (const Error&) {
    co_return;  // the operation tells whether something is wrong
  }
  std::vector<net::HostPort> addresses;
  for (const MemberInfo& member : members) {
    const auto address = net::HostPort::parse(member.address);
    if (address) addresses.push_back(*address);
  }
  const bool is_ours = cluster == 0 || cluster == servers_.cluster();
  if (is_ours && !addresses.empty()) servers_.learn(addresses);
}

// After some refusals another server, or another attempt, may succeed. All others are final.
void Dispatcher::refused(Operation& operation, KnownServer& server, const Call& call,
                         const net::RpcFault& fault) {
  std::string answer = server.address.to_string() + " says " + fault.code;
  if (!fault.text.empty()) {
    answer += ": " + fault.text;
  } else if (fault.code == kNotLeader && is_no_member(server)) {
    answer += " (it knows of no leader, and does not belong to a cluster yet: see its status)";
  } else if (fault.code == kNotLeader) {
    answer +=
        " (it knows of no leader: does a majority run? Start the servers; if they are lost for "
        "good, see docs/operate/restore.md)";
  }
  using enum Operation::Reason;
  if (fault.code == net::kUnknownMethod && call.may_be_newer()) {
    if (!operation.unknown_method) operation.candidates = servers_.in_order();
    std::erase(operation.candidates, &server);
    operation.unknown_method.emplace(fault, server.address.to_string());
    operation.failed(answer, no_leader);
    operation.goes_on_at_once = true;
    return;
  }
  if (operation.unknown_method) operation.candidates.push_back(&server);
  if (fault.code == kNotLeader) {
    operation.failed(answer, fault.text.empty() ? no_leader : no_answer);
    operation.goes_on_at_once = servers_.follow(server, fault.text);
    return;
  }
  operation.failed(answer, refusal);
  if (fault.code == kSessionExpired && operation.writes()) {
    operation.expired = true;
    return;
  }
  if (fault.code == kLocalReadRefused) {  // final once the listed servers have had their turns
    if (servers_.is_listed(server) || std::exchange(operation.unlisted_has_refused, true))
      ++operation.local_refusals;
    servers_.pass(server);
    operation.goes_on_at_once = true;
    if (operation.local_refusals < servers_.listed()) return;
  }
  const bool may_help_later = fault.code == kOutcomeUnknown || fault.code == net::kBusy ||
                              fault.code == net::kFailed ||
                              (fault.code == kDiskFull && operation.may_have_effect);
  const bool is_too_large = fault.code == net::kTooLarge;  // the result, every time
  if (!may_help_later && !is_too_large) {
    if (operation.may_have_effect && refuses_only_this_attempt(fault, call.is_typed()))
      operation.give_up();
    throw net::RpcError(fault, server.address.to_string());
  }
  if (options_.on_delay && std::exchange(delayed_by_, answer) != answer) options_.on_delay(answer);
  operation.is_overloaded = fault.is_overload();
  if (operation.is_overloaded) return;  // nothing was done, and all servers ask the same leader
  if (operation.writes()) operation.may_have_effect = true;
  if (is_too_large && operation.writes()) operation.give_up();
  if (is_too_large) throw net::RpcError(fault, server.address.to_string());
  servers_.pass(server);
}

}  // namespace coracle::raft::client_detail
