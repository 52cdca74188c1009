// RpcTransport's own requests: it keeps a connection to each peer, introduces this server there,
// and calls.
#include <algorithm>
#include <chrono>
#include <type_traits>
#include <utility>
#include <variant>

#include <coracle/net/resolve.h>
#include <coracle/raft/log/version_rules.h>
#include <coracle/raft/transport/rpc_link.h>
#include <coracle/raft/transport/wire.h>
#include <coracle/runtime/backoff.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft {

using runtime_detail::ScopeGuard;

namespace {

using namespace std::chrono_literals;

constexpr Backoff kDialPauses{.first = 1ms, .longest = 1s};
// For a connection, and again for its hello. With TLS a connection takes two round trips.
constexpr Duration kDialTimeout = 3s;
constexpr Duration kSeekTimeout = 1s;     // the same for the original, which delays each start
constexpr Duration kCallTimeout = 24h;    // callers have their own deadlines
constexpr Duration kRedialAfter = 100ms;  // an attempt that hangs, although the peer is up
constexpr Duration kMeetAgain = 20ms;     // while a new cluster waits for all its members

// A proxy accepts the connection even if nobody listens behind it, and then closes it.
bool is_hung_up(const Error& error) {
  return error.code() == std::errc::connection_reset || error.code() == std::errc::broken_pipe ||
         error.code() == std::errc::connection_aborted || is_from_tls(error);
}

// Returns when the peer has introduced itself, and an attempt to connect to it is still running.
Task<> await_hanging(Condition& redial) {
  const TimePoint began = now();
  co_await redial.wait();
  co_await sleep_until(deadline_after(began, kRedialAfter));
}

// If the peer's machine has been restarted, only another message shows that the connection is gone.
Task<> give_up_hello(net::RpcClient& peer) {
  const TimePoint deadline = deadline_after(now(), kDialTimeout);
  co_await sleep_for(kProbeAfter);
  co_await try_for(deadline - now(), probe_until_closed(peer));
  co_await sleep_until(deadline);
}

template <class Request>
bool has_entries(const Request& request) {
  if constexpr (requires { request.entries; }) return !request.entries.empty();
  return false;
}

}  // namespace

// A copy must end before it meets anybody. Images of all servers may be started with each other's
// addresses, and would be a second cluster with the same id. (D12)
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
    net::RpcClientOptions options = dial_options();
    options.connect_timeout = kSeekTimeout;
    net::RpcClient client = co_await net::RpcClient::connect(*place, options);
    reply = co_await with_timeout(kSeekTimeout,
                                  client.call<OnWire<HelloReply>>(method_for<Hello>(), sent));
  } catch (const Error&) {
    co_return false;  // nobody is there, or this very process
  }
  if (reply.message.status != HelloStatus::copy) co_return false;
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
  Duration pause = kDialPauses.first;
  for (int hang_ups = 0;;) {
    const TimePoint began = now();
    bool was_connected = false;
    try {
      co_await connect_once(link);
    } catch (const Error& error) {
      was_connected = link.client != nullptr;
      link.client.reset();
      link.connected.notify_all();
      link.report(error);
      if (std::exchange(link.waits, false)) handler_->connection_ended(link.id);
      hang_ups = !was_connected && is_hung_up(error) ? hang_ups + 1 : 0;  // one may be chance
      const bool is_refused = error.code() == std::errc::connection_refused || hang_ups > 1;
      if (is_refused && link.answered == link.address()) handler_->connection_refused(link.id);
      if (!was_connected) ++link.turn;
      if (!was_connected) link.fell_silent = false;
    } catch (...) {
      link.client.reset();  // canceled: the connection ends with the transport
      throw;
    }
    if (was_connected) pause = kDialPauses.first;
    // The first attempt follows at once: if the process has ended, this shows it.
    const bool lasted = was_connected && now() - link.connected_at > kDialPauses.first;
    if (lasted || (!was_connected && now() - began >= kDialTimeout)) continue;
    const Duration drawn = rng().between(pause / 2, pause);
    const bool heard = co_await link.redial.wait_until(deadline_after(now(), drawn));
    pause = heard ? kDialPauses.first : kDialPauses.after(pause);
  }
}

net::RpcClientOptions RpcTransport::dial_options() const {
  net::RpcClientOptions options;
  options.limits.message_bytes_max = kPeerMessageBytesMax;
  options.calls_max = kPeerCallsMax;
  options.call_timeout = kCallTimeout;
  options.connect_timeout = kDialTimeout;
  if (options_.encryption != nullptr) options.encryption = &options_.encryption->urgent();
  return options;
}

Task<net::RpcClient> RpcTransport::dial(Link& link) const {
  return link.redialer.connect(link.address(), dial_options());
}

// If the peer's machine was off when the attempt began, TCP would try again only after a second.
Task<net::RpcClient> RpcTransport::dial_again_if_it_hangs(Link& link) const {
  auto first = co_await when_any(dial(link), await_hanging(link.redial));
  std::optional<net::RpcClient>& client = std::get<0>(first.results);
  if (!client) client.emplace(co_await dial(link));
  co_return *std::move(client);
}

// Connects and introduces this server. Never returns: when the connection ends, it throws an Error.
Task<> RpcTransport::connect_once(Link& link) {
  net::RpcClient dialed = co_await dial_again_if_it_hangs(link);
  const auto client = std::make_shared<net::RpcClient>(std::move(dialed));
  for (Meeting meeting = Meeting::waits; meeting != Meeting::accepted;) {
    meeting = co_await introduce_to(link, *client);
    link.waits = meeting == Meeting::waits;
    if (link.waits) co_await sleep_for(kMeetAgain);
  }

  link.client = client;
  client->on_progress([this, &link] {
    link.hear();
    handler_->transfer_progresses(link.id);
  });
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
      co_await when_any(client->closed(), keep_introduced(link, *client), link.dead.wait(),
                        await_silence(link, *client), keep_probing(link, *client));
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
  try {
    auto first = co_await when_any(client.call<OnWire<HelloReply>>(method_for<Hello>(), sent),
                                   give_up_hello(client));
    std::optional<OnWire<HelloReply>>& answer = std::get<0>(first.results);
    if (!answer) throw TimedOut("introduce this server to", link.address().to_string());
    reply = *std::move(answer);
  } catch (const net::RpcError& refusal) {
    if (refusal.fault().code != net::kUnknownMethod) throw;
    throw Error(
        EPROTONOSUPPORT, "introduce this server to",
        link.address().to_string() + " (it is no Raft server, or it " + std::string(kTooOld) + ")");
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

// Calls share a connection, which is destroyed with the last of them. Those that forward a client's
// request have long deadlines, so they end when the link gives the connection up.
template <class Request>
Task<std::optional<AnyReply>> RpcTransport::exchange(const Request& request, TimePoint deadline) {
  const auto found = links_.find(request.header.to);
  if (found == links_.end() || found->second->client == nullptr) co_return std::nullopt;
  const std::shared_ptr<Link> kept = found->second;
  Link& link = *kept;
  const std::shared_ptr<net::RpcClient> client = link.client;
  bool is_answered = false;
  const ScopeGuard at_end([&] {
    if (is_answered && client == link.client) link.hear();
  });
  const auto counted = link.ask();
  const OnWire<const Request&> sent{request};
  std::optional<OnWire<typename Request::Reply>> reply;
  try {
    auto asking = client->call<OnWire<typename Request::Reply>>(method_for<Request>(), sent);
    if constexpr (std::is_same_v<Request, Propose> || std::is_same_v<Request, ReadIndex>) {
      auto first = co_await when_any(std::move(asking), link.await_end_of(*client, deadline));
      reply = std::move(std::get<0>(first.results));
    } else {
      reply = co_await try_for(deadline - now(), std::move(asking));
    }
  } catch (const net::RpcError& refusal) {  // an answer, too
    is_answered = true;
    link.report(refusal);
    if (refusal.fault().code == kNotIntroduced && client == link.client) link.dead.set();
    if (has_entries(request) && refusal.fault().code == net::kBadParams) {
      handler_->entries_unreadable(link.id);
    }
    co_return std::nullopt;
  } catch (const Error&) {
    co_return std::nullopt;  // keep_connected() notices the end of the connection, and logs why
  }
  if (!reply) co_return std::nullopt;
  is_answered = true;
  co_return std::move(reply->message);
}

}  // namespace coracle::raft
