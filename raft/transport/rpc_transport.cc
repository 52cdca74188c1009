#include <coracle/raft/rpc_transport.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <utility>
#include <variant>

#include <coracle/net/resolve.h>
#include <coracle/net/serve.h>
#include <coracle/raft/transport/large_packets.h>
#include <coracle/raft/transport/wire.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

constexpr Duration kShortestPause = 1ms;  // between two attempts to connect
constexpr Duration kLongestPause = 1s;
constexpr Duration kDialTimeout = 1s;       // for a connection, and again for its hello
constexpr Duration kCallTimeout = 24h;      // callers have their own deadlines
constexpr Duration kSilenceMax = 2s;        // a connection without a reply for this long is closed
constexpr Duration kAnswersWithin = 300ms;  // a process that runs, though it may be busy
constexpr Duration kMeetAgain = 20ms;       // while a new cluster waits for all its members

// The error code if there was no hello on this connection, or a newer one on another.
constexpr std::string_view kNotIntroduced = "not_introduced";

net::RpcError not_introduced() {
  return {std::string(kNotIntroduced),
          "only members of the cluster may call this: call hello first, on the newest connection"};
}

constexpr std::string_view kNoMembersCertificate = "its certificate is not for a member";

// Unlike a peer that restarts, such a problem does not end by itself.
bool is_about_certificates(const Error& error) {
  return std::string_view(error.code().category().name()) == "tls" ||
         std::string_view(error.what()).find(kNoMembersCertificate) != std::string_view::npos;
}

// Allows messages as large as a batch or the largest command, and at least RPC's default size.
net::MessageLimits limits_of(const Replication& sizes) {
  constexpr std::size_t kEnvelope = std::size_t{64} << 10;
  net::MessageLimits limits;
  const std::size_t largest = std::max(sizes.batch_bytes, sizes.command_bytes_max) + kEnvelope;
  limits.message_bytes_max = std::max(limits.message_bytes_max, largest);
  return limits;
}

// Returns the name of the method for a request. Servers of release 0.1 know it without the prefix.
template <class Request>
std::string_view method_for(bool has_bare_names) {
  static const std::string name = net::reserved_name(to_string(Request::kKind));
  return has_bare_names ? to_string(Request::kKind) : std::string_view(name);
}

template <class Request>
bool has_entries(const Request& request) {
  if constexpr (requires { request.entries; }) return !request.entries.empty();
  return false;
}

}  // namespace

// The connection to one peer.
struct RpcTransport::Link {
  explicit Link(ServerId peer) : id(peer) {}

  // The address to try next.
  [[nodiscard]] const net::HostPort& address() const { return addresses[turn % addresses.size()]; }

  // Another server may know the peer by a name that means nothing here.
  void keep(const std::optional<net::HostPort>& worked) {
    if (worked && std::ranges::count(addresses, *worked) == 0) addresses.push_back(*worked);
    answered = worked;
  }

  // Logs a problem once, until it changes or ends.
  void report(const Error& trouble) {
    if (trouble.what() == reported) return;
    reported = trouble.what();
    constexpr std::string_view kLine = "peer={} address={} event=unreachable reason={}";
    if (is_about_certificates(trouble)) {
      log_warn(kLine, id, address().to_string(), quote(reported));
    } else {
      log_info(kLine, id, address().to_string(), quote(reported));
    }
  }

  const ServerId id;
  std::vector<net::HostPort> given;        // by set_peers()
  std::vector<net::HostPort> addresses;    // these, and perhaps one that worked; at least one
  std::size_t turn = 0;                    // goes on to the next address when one fails
  std::optional<net::HostPort> answered;   // the one where it answered last
  bool has_bare_names = false;             // of its methods: it is a server of release 0.1
  coracle::Event removed;                  // it is no longer a peer
  std::shared_ptr<net::RpcClient> client;  // set while connected and introduced
  TimePoint connected_at{};
  Condition connected;
  bool waits = false;         // the last introduction ended with Meeting::waits
  coracle::Event introduces;  // this server has news since its last hello
  Condition redial;           // the peer has sent a hello: dial it at once
  coracle::Event dead;        // no reply for too long, or the peer knows a newer connection
  std::optional<TimePoint> unanswered_since;
  bool fell_silent = false;  // the last connection did, and no attempt to connect has failed since
  std::string reported;
};

RpcTransport::RpcTransport(net::TcpListener listener, const RpcTransportOptions& options)
    : listener_(std::move(listener)),
      options_(options),
      limits_(limits_of(options.sizes)),
      server_(net::RpcServerOptions{.limits = limits_}) {
  const auto hello = [this](net::RpcPeer& connection,
                            OnWire<Hello> request) -> Task<OnWire<HelloReply>> {
    HelloReply reply = co_await answer_hello(connection, request.message);
    co_return OnWire<HelloReply>{std::move(reply)};
  };
  handle<Hello>(hello, [this](const net::RpcPeer& caller) { check_certificate(caller); });
  for_each_request([this]<class Request>(const Request&) { serve_method<Request>(); });
}

RpcTransport::RpcTransport(net::TcpListener listener, const std::map<ServerId, net::Address>& peers,
                           const Replication& sizes)
    : RpcTransport(std::move(listener), RpcTransportOptions{.sizes = sizes}) {
  for (const auto& [id, address] : peers) first_peers_.emplace(id, address.to_string());
}

Addresses RpcTransport::addresses_of(const Configuration& voters) const {
  Addresses addresses = first_peers_;
  for (const ServerId id : voters.voters()) {
    addresses.try_emplace(id, listener_.local_address().to_string());
  }
  return addresses;
}

RpcTransport::~RpcTransport() = default;

void RpcTransport::set_peers(const PeerAddresses& peers) {
  std::erase_if(links_, [&](const auto& each) {
    const bool is_gone = !peers.contains(each.first);
    if (is_gone) each.second->removed.set();
    return is_gone;
  });
  std::erase_if(heard_, [&](const auto& each) { return !peers.contains(each.first); });
  for (const auto& [id, texts] : peers) {
    std::vector<net::HostPort> addresses;
    for (const std::string& text : texts) {
      const std::optional<net::HostPort> address = net::HostPort::parse(text);
      if (address) addresses.push_back(*address);
    }
    if (addresses.empty()) continue;  // it can only call this server
    const auto known = links_.find(id);
    if (known != links_.end() && known->second->given == addresses) continue;
    const auto link = std::make_shared<Link>(id);
    link->given = link->addresses = std::move(addresses);
    if (known != links_.end()) {
      known->second->removed.set();
      link->keep(known->second->answered);
    }
    links_[id] = link;
    if (running_ != nullptr) {
      running_->spawn("peer-" + std::to_string(id), &RpcTransport::serve_link, this, link);
    }
  }
}

void RpcTransport::use_sizes(const Replication& sizes) {
  limits_.message_bytes_max =
      std::max(limits_.message_bytes_max, limits_of(sizes).message_bytes_max);
  server_.raise_message_limit(limits_.message_bytes_max);
}

bool RpcTransport::introduce_again() {
  for (const auto& [id, link] : links_) link->introduces.set();
  return true;
}

Task<> RpcTransport::run(MessageHandler& handler) {
  handler_ = &handler;
  struct AtEnd {
    RpcTransport& transport;
    ~AtEnd() { transport.running_ = nullptr; }
  } const at_end{*this};
  co_await task_group([this](TaskGroup& group) -> Task<> {
    group.spawn("dial_peers", &RpcTransport::dial_peers, this, std::ref(group));
    const net::ServeOptions encrypted{.encryption = options_.encryption};
    const auto serve = [this](net::TcpStream client) { return serve_one(std::move(client)); };
    co_await net::serve(listener_, serve, encrypted);
  });
}

Task<> RpcTransport::serve_one(net::TcpStream client) {
  struct AtEnd {
    RpcTransport& transport;
    const std::string name;
    ~AtEnd() { transport.ended(name); }
  } const at_end{*this, client.peer_name()};
  coracle::Event stopping;
  if (finishes_) stopping.set();
  clients_[at_end.name] = &stopping;
  co_await server_.serve(std::move(client), stopping);
}

// A peer whose process has ended is dialed at once: nobody listens there any more.
void RpcTransport::ended(const std::string& connection) {
  is_no_client(connection);
  for (auto& [id, heard] : heard_) {
    if (heard.name != connection) continue;
    heard.name.clear();
    handler_->connection_ended(id);
    if (const auto link = links_.find(id); link != links_.end()) link->second->redial.notify_all();
  }
  // Servers that this one does not know yet must not make the table grow.
  std::erase_if(heard_, [&](const auto& each) {
    return each.second.name.empty() && !links_.contains(each.first);
  });
}

void RpcTransport::is_no_client(const std::string& connection) {
  clients_.erase(connection);
  client_left_.notify_all();
}

// Peers are served until the end: a client may wait for something that only they can report.
Task<> RpcTransport::finish_requests(TimePoint deadline) {
  finishes_ = true;
  for (const auto& [name, stopping] : clients_) stopping->set();
  while (!clients_.empty() && now() < deadline) co_await client_left_.wait_until(deadline);
}

// ---- Our requests ----

// A copy must end before it meets anybody. Images of all servers may be started with each other's
// addresses, and would be a second cluster with the same id. And a member of 0.2 that cannot ask
// the original would take the copy for a restart, and refuse the original from then on. (D12)
Task<> RpcTransport::dial_peers(TaskGroup& group) {
  const PeerAddresses own = handler_->own_addresses();
  for (const auto& [self, addresses] : own) {
    for (const std::string& address : addresses) {
      if (address == listener_.local_address().to_string()) continue;
      const bool is_copy = co_await finds_original(self, address);
      if (is_copy) co_return;
    }
  }
  running_ = &group;
  for (const auto& [id, link] : links_) {
    group.spawn("peer-" + std::to_string(id), &RpcTransport::serve_link, this, link);
  }
}

Task<bool> RpcTransport::finds_original(ServerId self, const std::string& address) {
  const std::optional<net::HostPort> place = net::HostPort::parse(address);
  if (!place) co_return false;
  const Hello hello = handler_->make_hello(self);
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
  net::RpcClient dialed = co_await dial(link);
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

// ---- Requests of peers ----

// Images of machines are started while the machines run. The process that peers are in touch with
// is the original, so before they believe that it has been restarted, they ask it. The original
// then makes a checkpoint, which the copy will always lack. (D12)
Task<bool> RpcTransport::still_runs(const Hello& successor) {
  const auto link = links_.find(successor.header.from);
  if (link == links_.end() || link->second->client == nullptr) co_return false;
  const std::shared_ptr<net::RpcClient> client = link->second->client;
  const std::string_view method = method_for<Hello>(link->second->has_bare_names);
  Hello hello = handler_->make_hello(successor.header.from);
  hello.has_copy = true;
  const OnWire<const Hello&> sent{hello};
  std::optional<OnWire<HelloReply>> answer;
  try {
    answer = co_await try_for(kAnswersWithin, client->call<OnWire<HelloReply>>(method, sent));
  } catch (const Error&) {
    co_return false;  // as when the process has ended
  }
  co_return answer && answer->message.header.incarnation != successor.header.incarnation;
}

// Connections are numbered, and only a peer's newest one is accepted, so that late requests on an
// earlier connection are not mistaken for new ones. (N3)
Task<HelloReply> RpcTransport::answer_hello(net::RpcPeer& connection, const Hello& request) {
  const ServerId id = request.header.from;
  const auto is_superseded = [&] {
    const auto heard = heard_.find(id);
    return heard != heard_.end() && connection.number() < heard->second.number;
  };
  if (is_superseded()) throw not_introduced();
  std::optional<HelloReply> reply;
  const bool is_copy = handler_->announces_restart(request) && co_await still_runs(request);
  if (is_copy) {
    reply = handler_->refuse_copy(request);
  } else {
    reply = co_await handler_->answer(request);
  }
  if (const auto link = links_.find(id); link != links_.end()) link->second->redial.notify_all();
  const bool is_new = request.header.cluster == 0;  // and waits to be added
  const bool seeks_original = id == request.header.to;
  if (!reply && !seeks_original && (is_new || !links_.contains(id))) throw not_a_member(id);
  if (!reply) throw ignored(request.header);
  if (reply->welcome != Welcome::member) co_return std::move(*reply);
  const ServerId speaker = speaker_on(connection);
  if (speaker != kNobody && speaker != id) {
    throw net::RpcError("ignored", "this connection belongs to server " + std::to_string(speaker));
  }
  if (is_superseded()) throw not_introduced();
  heard_[id] = {.number = connection.number(), .name = connection.name()};
  is_no_client(connection.name());
  connection.trust();
  co_return std::move(*reply);
}

// Nobody becomes a member by saying so.
void RpcTransport::check_certificate(const net::RpcPeer& caller) {
  if (options_.encryption == nullptr || caller.proves_name(options_.member_name)) return;
  const std::string advice = std::string(kNoMembersCertificate) +
                             ": it must contain the DNS name " + std::string(options_.member_name);
  if (const std::uint64_t count = strangers_.count()) {
    log_warn("caller={} event=refused_stranger count={} reason=\"{}\"", caller.name(), count,
             advice);
  }
  throw net::RpcError("not_a_member", advice);
}

net::RpcError RpcTransport::not_a_member(ServerId id) {
  const std::string advice = "server " + std::to_string(id) +
                             " is not a member of this cluster: add it (`coracle add`), or compare "
                             "the members that both servers were started with";
  if (const std::uint64_t count = strangers_.count()) {
    log_warn("peer={} event=refused_stranger count={} reason=\"{}\"", id, count, advice);
  }
  return {"not_a_member", advice};
}

// Returns the peer that has introduced itself on this connection, unless it has done so on a newer
// one; else kNobody.
ServerId RpcTransport::speaker_on(const net::RpcPeer& connection) const {
  for (const auto& [id, heard] : heard_) {
    if (heard.number == connection.number()) return id;
  }
  return kNobody;
}

net::RpcError RpcTransport::ignored(const RequestHeader& header) const {
  const std::string why = handler_->why_ignored(header);
  return {"ignored", why.empty() ? "the message cannot be true: see the receiver's log" : why};
}

template <class Request>
void RpcTransport::serve_method() {
  using ReplyMessage = typename Request::Reply;
  const auto members_only = [this](const net::RpcPeer& caller) {
    if (speaker_on(caller) == kNobody) throw not_introduced();
  };
  const auto answer = [this](net::RpcPeer& connection,
                             OnWire<Request> received) -> Task<OnWire<ReplyMessage>> {
    const Request& request = received.message;
    if (speaker_on(connection) != request.header.from) throw not_introduced();
    std::optional<AnyReply> reply = co_await handler_->answer_any(&request);
    if (!reply) throw ignored(request.header);
    co_return OnWire<ReplyMessage>{std::get<ReplyMessage>(*std::move(reply))};
  };
  handle<Request>(answer, members_only);
}

template <class Request, class Handler>
void RpcTransport::handle(Handler handler, net::RpcGuard guard) {
  // Release 0.1 had the messages up to this one. Later ones must not take a name from the service.
  constexpr bool kHasBareName = Request::kKind <= MessageKind::propose;
  const auto claims = [](std::span<const std::byte> params) {
    return carries_message(params, Request::kKind);
  };
  server_.handle_reserved(
      {.name = to_string(Request::kKind), .has_bare_name = kHasBareName, .claims = claims},
      std::move(handler), std::move(guard));
}

}  // namespace coracle::raft
