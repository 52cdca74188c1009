// RpcTransport's own requests: it keeps a connection to each peer, introduces this server there,
// and calls.
#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include <coracle/net/resolve.h>
#include <coracle/raft/transport/large_packets.h>
#include <coracle/raft/transport/rpc_link.h>
#include <coracle/raft/transport/wire.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

constexpr Duration kShortestPause = 1ms;  // between two attempts to connect
constexpr Duration kLongestPause = 1s;
constexpr Duration kDialTimeout = 1s;     // for a connection, and again for its hello
constexpr Duration kCallTimeout = 24h;    // callers have their own deadlines
constexpr Duration kSilenceMax = 2s;      // a connection without a reply for this long is closed
constexpr Duration kRedialAfter = 100ms;  // an attempt that hangs, although the peer is up
constexpr Duration kMeetAgain = 20ms;     // while a new cluster waits for all its members

template <class Request>
bool has_entries(const Request& request) {
  if constexpr (requires { request.entries; }) return !request.entries.empty();
  return false;
}

}  // namespace

// A copy must end before it meets anybody. Images of all servers may be started with each other's
// addresses, and would be a second cluster with the same id. And a member of 0.2 that cannot ask
// the original would take the copy for a restart, and refuse the original from then on. (D12)
Task<> RpcTransport::dial_peers(TaskGroup& group) {
  const PeerAddresses own = handler_->own_addresses();
  for (const auto& [self, addresses] : own) {
    const Hello hello = handler_->make_hello(self);  // before a single server makes checkpoints
    for (const std::string& address : addresses) {
      if (address == listener_.local_address().to_string()) continue;
      const bool is_copy = co_await finds_original(hello, address);
      if (is_copy) co_return;
    }
  }
  running_ = &group;
  for (const auto& [id, link] : links_) {
    group.spawn("peer-" + std::to_string(id), &RpcTransport::serve_link, this, link);
  }
}

Task<bool> RpcTransport::finds_original(const Hello& hello, const std::string& address) {
  const std::optional<net::HostPort> place = net::HostPort::parse(address);
  if (!place) co_return false;
  const OnWire<const Hello&> sent{hello};
  OnWire<HelloReply> reply;
  try {
    net::RpcClient client = co_await net::RpcClient::connect(*place, dial_options());
    reply = co_await with_timeout(
        kDialTimeout,
        client.call<OnWire<HelloReply>>(method_for<Hello>(/*has_bare_names=*/false), sent));
  } catch (const Error&) {
    co_return false;  // nobody is there, or this very process
  }
  if (reply.message.welcome != Welcome::copy) co_return false;
  const Meeting meeting = co_await handler_->handle_hello_reply(hello, reply.message);
  co_return meeting == Meeting::refused;
}

Task<> RpcTransport::serve_link(std::shared_ptr<Link> link) {
  co_await when_any(keep_connected(*link), link->removed.wait());
  link->client.reset();
  link->connected.notify_all();
}

// The pause grows while attempts fail. It is random, so that peers do not dial in lockstep.
Task<> RpcTransport::keep_connected(Link& link) {
  Duration pause = kShortestPause;
  for (;;) {
    bool was_connected = false;
    try {
      co_await connect_once(link);
    } catch (const Error& error) {
      was_connected = link.client != nullptr;
      link.client.reset();
      link.report(error);
      if (std::exchange(link.waits, false)) handler_->connection_ended(link.id);
      const bool is_refused = error.code() == std::errc::connection_refused;
      if (is_refused && link.answered == link.address()) handler_->connection_refused(link.id);
      if (!was_connected) ++link.turn;
      if (!was_connected) link.fell_silent = false;
    } catch (...) {
      link.client.reset();  // canceled: the connection ends with the transport
      throw;
    }
    if (was_connected) pause = kShortestPause;
    // The first attempt follows at once: if the process has ended, this shows it.
    const bool lasted = was_connected && now() - link.connected_at > kShortestPause;
    if (lasted) continue;
    const Duration drawn = rng().between(pause / 2, pause);
    const bool heard = co_await link.redial.wait_until(deadline_after(now(), drawn));
    pause = heard ? kShortestPause : std::min(pause * 2, kLongestPause);
  }
}

net::RpcClientOptions RpcTransport::dial_options() const {
  net::RpcClientOptions options;
  options.limits = limits_;
  options.call_timeout = kCallTimeout;
  options.connect_timeout = kDialTimeout;
  if (options_.encryption != nullptr) options.encryption = &options_.encryption->urgent();
  return options;
}

Task<net::RpcClient> RpcTransport::dial(const Link& link) const {
  return net::RpcClient::connect(link.address(), dial_options());
}

Task<net::RpcClient> RpcTransport::dial_interruptibly(Link& link) const {
  std::optional<net::RpcClient> client;
  co_await task_group([&](TaskGroup& attempt) -> Task<> {
    struct AtEnd {
      TaskGroup*& dialing;
      ~AtEnd() { dialing = nullptr; }
    } const at_end{link.dialing = &attempt};
    link.dialed_at = now();
    client.emplace(co_await dial(link));
  });
  if (!client) client.emplace(co_await dial(link));
  co_return *std::move(client);
}

// The peer has introduced itself. If its machine was off when the attempt began, TCP would try
// again only after a second.
Task<> RpcTransport::redial_if_it_hangs(std::shared_ptr<Link> link) {
  const TimePoint began = link->dialed_at;
  co_await sleep_until(deadline_after(began, kRedialAfter));
  if (link->dialing != nullptr && link->dialed_at == began) link->dialing->cancel();
}

// One connection got no more answers, but the next one works at once. (N5)
Task<> RpcTransport::explain_silence(ServerId peer, net::HostPort address) {
  const bool is_the_cause = co_await loses_large_packets(address, dial_options());
  const std::uint64_t count = is_the_cause ? lost_packets_.count() : 0;
  if (count == 0) co_return;
  log_warn(
      "peer={} address={} event=loses_large_packets count={} advice=\"small messages reach this "
      "peer, but large ones do not: lower the MTU of both machines to that of the network or "
      "tunnel between them, or let ICMP pass the firewall\"",
      peer, address.to_string(), count);
}

// Connects and introduces this server. Never returns: when the connection ends, it throws an Error.
Task<> RpcTransport::connect_once(Link& link) {
  net::RpcClient dialed = co_await dial_interruptibly(link);
  const auto client = std::make_shared<net::RpcClient>(std::move(dialed));
  link.has_bare_names = false;
  for (Meeting meeting = Meeting::waits; meeting != Meeting::accepted;) {
    meeting = co_await introduce_to(link, *client);
    link.waits = meeting == Meeting::waits;
    if (link.waits) co_await sleep_for(kMeetAgain);
  }

  link.client = client;
  link.connected_at = now();
  link.answered = link.address();
  link.dead.reset();
  link.unanswered_since.reset();
  link.reported.clear();
  link.connected.notify_all();
  log_info("peer={} address={} event=connected", link.id, link.address().to_string());
  if (std::exchange(link.fell_silent, false)) {
    running_->spawn("large_packets", &RpcTransport::explain_silence, this, link.id, link.address());
  }
  const auto ended =
      co_await when_any(client->closed(), keep_introduced(link, *client), link.dead.wait());
  const std::string why =
      std::get<0>(ended.results)
          .value_or(std::get<1>(ended.results).value_or("it no longer answers"));
  throw Error(ECONNRESET, "connection to", link.address().to_string() + " (" + why + ")");
}

// Returns why the connection must end. A hello may wait behind large messages, so a late answer is
// no reason.
Task<std::string> RpcTransport::keep_introduced(Link& link, net::RpcClient& client) {
  for (;;) {
    co_await link.introduces.wait();
    try {
      co_await introduce_to(link, client);
    } catch (const TimedOut&) {
      continue;
    } catch (const Error& error) {
      co_return error.what();
    }
  }
}

// Throws an Error if one refuses the other.
Task<Meeting> RpcTransport::introduce_to(Link& link, net::RpcClient& client) {
  link.introduces.reset();
  const Hello hello = handler_->make_hello(link.id);
  const OnWire<const Hello&> sent{hello};
  OnWire<HelloReply> reply;
  for (;;) {
    try {
      reply = co_await with_timeout(
          kDialTimeout,
          client.call<OnWire<HelloReply>>(method_for<Hello>(link.has_bare_names), sent));
      break;
    } catch (const net::RpcError& refusal) {
      if (link.has_bare_names || refusal.fault().code != net::kUnknownMethod) throw;
      link.has_bare_names = true;
    }
  }
  reply.message.address = link.address().to_string();
  const Meeting meeting = co_await handler_->handle_hello_reply(hello, reply.message);
  if (meeting == Meeting::refused) {
    throw Error(EPROTO, "introduce this server to",
                link.address().to_string() + " (one refused the other: see the logs of both)");
  }
  co_return meeting;
}

// The peer accepts requests on its newest connection only. So if it answers, the usual one begins
// anew.
Task<std::optional<Unreachable>> RpcTransport::try_address(ServerId peer, std::string address,
                                                           TimePoint deadline) {
  Link trial(peer);
  if (const auto parsed = net::HostPort::parse(address)) trial.addresses.push_back(*parsed);
  if (trial.addresses.empty()) {
    co_return Unreachable{.why = "an address has the form HOST:PORT", .has_no_address = true};
  }
  try {
    net::RpcClient client = co_await with_deadline(deadline, dial(trial));
    co_await with_deadline(deadline, introduce_to(trial, client));
  } catch (const Error& error) {
    co_return Unreachable{.why = error.what(),
                          .has_no_address = error.code() == net::ResolveError::unknown_name};
  }
  co_return std::nullopt;
}

Task<bool> RpcTransport::connected(ServerId peer, TimePoint deadline) {
  for (;;) {
    const auto found = links_.find(peer);
    if (found == links_.end()) co_return false;
    const std::shared_ptr<Link> link = found->second;
    if (link->client != nullptr && link->client->is_open()) co_return true;
    const bool changed = co_await link->connected.wait_until(deadline);
    if (!changed) co_return false;
  }
}

Task<std::optional<AnyReply>> RpcTransport::call_any(RequestRef request, TimePoint deadline) {
  return std::visit([&](const auto* each) { return exchange(*each, deadline); }, request);
}

// Calls share a connection. It ends for all of them when the link gives it up, and is destroyed
// with the last call.
template <class Request>
Task<std::optional<AnyReply>> RpcTransport::exchange(const Request& request, TimePoint deadline) {
  const auto found = links_.find(request.header.to);
  if (found == links_.end() || found->second->client == nullptr) co_return std::nullopt;
  const std::shared_ptr<Link> kept = found->second;
  Link& link = *kept;
  const std::shared_ptr<net::RpcClient> client = link.client;
  const bool first_unanswered = !link.unanswered_since;
  if (first_unanswered) link.unanswered_since = now();
  const OnWire<const Request&> sent{request};
  std::optional<OnWire<typename Request::Reply>> reply;
  try {
    reply = co_await try_for(deadline - now(), client->call<OnWire<typename Request::Reply>>(
                                                   method_for<Request>(link.has_bare_names), sent));
  } catch (const net::RpcError& refusal) {  // an answer, too
    link.report(refusal);
    link.unanswered_since.reset();
    if (refusal.fault().code == kNotIntroduced && client == link.client) link.dead.set();
    if (has_entries(request) && refusal.fault().code == net::kBadParams) {
      handler_->entries_unreadable(link.id);
    }
    co_return std::nullopt;
  } catch (const TimedOut&) {
    reply.reset();  // the connection's own limit: no reply, like the deadline
  } catch (const Error&) {
    co_return std::nullopt;  // keep_connected() notices the end of the connection, and logs why
  } catch (...) {
    if (first_unanswered) link.unanswered_since.reset();  // canceled: nothing waits for it any more
    throw;
  }
  if (client == link.client) {
    if (reply) {
      link.unanswered_since.reset();
    } else if (link.unanswered_since && now() - *link.unanswered_since > kSilenceMax) {
      link.fell_silent = true;
      link.dead.set();
    }
  }
  if (!reply) co_return std::nullopt;
  co_return std::move(reply->message);
}

}  // namespace coracle::raft
