#include <coracle/raft/rpc_transport.h>

#include <algorithm>
#include <cstddef>
#include <functional>
#include <utility>

#include <coracle/net/serve.h>
#include <coracle/raft/transport/rpc_link.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft {

using runtime_detail::ScopeGuard;

namespace {

// Allows clients messages as large as a batch or the largest command, and at least RPC's default
// size.
net::MessageLimits limits_of(const Replication& sizes) {
  constexpr std::size_t kEnvelope = std::size_t{64} << 10;
  net::MessageLimits limits;
  const std::size_t largest = std::max(sizes.batch_bytes, sizes.command_bytes_max) + kEnvelope;
  limits.message_bytes_max = std::max(limits.message_bytes_max, largest);
  return limits;
}

}  // namespace

RpcTransport::RpcTransport(net::TcpListener listener, const RpcTransportOptions& options)
    : listener_(std::move(listener)), options_(options), server_(options.server) {
  server_.raise_message_limit(limits_of(Replication()).message_bytes_max);
  serve_peers();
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
      link->redialer = known->second->redialer;
    }
    links_[id] = link;
    if (running_ != nullptr) {
      running_->spawn("peer-" + std::to_string(id), &RpcTransport::serve_link, this, link);
    }
  }
}

void RpcTransport::use_sizes(const Replication& sizes) {
  server_.raise_message_limit(limits_of(sizes).message_bytes_max);
}

bool RpcTransport::introduce_again() {
  for (const auto& [id, link] : links_) link->introduces.set();
  return true;
}

// The process may need long to free its state afterwards. If the port stayed open meanwhile,
// clients would connect to it and get no answer.
Task<> RpcTransport::run(MessageHandler& handler) {
  handler_ = &handler;
  const ScopeGuard at_end([this] {
    serving_ = running_ = nullptr;
    if (!listener_.is_accepting()) listener_.stop_listening();
  });
  co_await task_group([this](TaskGroup& group) -> Task<> {
    serving_ = &group;
    group.spawn("dial_peers", &RpcTransport::dial_peers, this, std::ref(group));
    co_await serve_on(listener_);
  });
}

bool RpcTransport::listen_also(net::TcpListener listener) {
  if (serving_ == nullptr) return false;
  serving_->spawn("listener", &RpcTransport::serve_on_own, this, std::move(listener));
  return true;
}

Task<> RpcTransport::serve_on_own(net::TcpListener listener) { co_await serve_on(listener); }

Task<> RpcTransport::serve_on(net::TcpListener& listener) {
  const net::ServeOptions encrypted{.encryption = options_.encryption,
                                    .connections_max = options_.connections_max};
  const auto serve = [this](net::TcpStream client) { return serve_one(std::move(client)); };
  co_await net::serve(listener, serve, encrypted);
}

Task<> RpcTransport::serve_one(net::TcpStream client) {
  const std::string name = client.peer_name();
  const ScopeGuard at_end([&] { ended(name); });
  coracle::Event stopping;
  if (finishes_) stopping.set();
  clients_[name] = &stopping;
  co_await server_.serve(std::move(client), stopping);
}

// A peer whose process has ended is dialed at once: nobody listens there any more.
void RpcTransport::ended(const std::string& connection) {
  is_no_client(connection);
  for (auto& [id, heard] : heard_) {
    if (heard.name != connection) continue;
    heard.name.clear();
    handler_->connection_ended(id);
    redial(id);
  }
  // Servers that this one does not know yet must not make the table grow.
  std::erase_if(heard_, [&](const auto& each) {
    return each.second.name.empty() && !links_.contains(each.first);
  });
}

void RpcTransport::redial(ServerId peer) {
  if (const auto link = links_.find(peer); link != links_.end()) link->second->redial.notify_all();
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

}  // namespace coracle::raft
