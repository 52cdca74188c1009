#include <coracle/raft/client/known_servers.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <optional>
#include <span>
#include <utility>

#include <coracle/net/reserved_method.h>
#include <coracle/runtime/check.h>

namespace coracle::raft {

// A connection that was idle for longer than a graceful shutdown takes says nothing about the
// server: a proxy may have closed it.
bool KnownServer::seems_to_stop() const {
  constexpr Duration kShutdownMax = std::chrono::seconds(2);
  return client != nullptr && now() - heard_at < kShutdownMax && !client->is_open();
}

Task<> KnownServer::connect(const ClientOptions& options, TimePoint dial_until,
                            std::shared_ptr<net::RpcClient>& connection) {
  Mutex::Guard turn = co_await dialing.lock();
  if (client == nullptr || !client->is_open()) {
    const auto held = std::make_shared<Mutex::Guard>(std::move(turn));
    const net::Connector::Attempt attempt = [this, &options, dial_until, held] {
      return dial(options, dial_until);
    };
    co_await connector.carry_out(address.to_string(), attempt);
    turn = std::move(*held);
  }
  connection = client;
  if (cluster.id != 0) co_return;
  static const std::string method = net::reserved_name("cluster");
  const TimePoint asked = now();
  try {
    cluster = co_await connection->call<ClusterInfo>(method, /*reports_progress=*/true);
  } catch (const net::RpcError& refusal) {
    throw Error(EAGAIN, "ask", refusal.what());
  }
  heard_at = now();
  round_trip = heard_at - asked;
}

Task<> KnownServer::dial(const ClientOptions& options, TimePoint until) {
  net::RpcClientOptions calls;
  calls.call_timeout = Duration::max();  // AttemptWatch decides
  calls.connect_timeout = until - now();
  calls.limits = options.limits;
  calls.encryption = options.encryption;
  net::RpcClient dialed = co_await redialer.connect(address, calls);
  client = std::make_shared<net::RpcClient>(std::move(dialed));
  client->on_progress([this, connection = client.get()] {
    heard_at = progressed_at = now();
    if (connection != client.get()) former_heard_at = heard_at;
  });
  cluster = {};
  leads = false;
  heard_at = now();
}

KnownServers::KnownServers(const std::vector<net::HostPort>& listed) : listed_(listed.size()) {
  CORACLE_CHECK(!listed.empty(), "a client must know at least one server");
  for (const net::HostPort& address : listed) {
    all_.push_back(std::make_unique<KnownServer>(address, connector_));
    order_.push_back(all_.back().get());
  }
  target_ = order_.front();
}

// The port of a stopping server may still take connections that nobody answers, if a service
// manager holds the socket. Unlike leave(), this counts no failed attempt.
KnownServer& KnownServers::target() {
  if (target_->seems_to_stop()) {
    target_->client.reset();
    if (target_ == order_[at_] && at_ < listed_) at_ = (at_ + 1) % listed_;
    target_ = order_[at_];
  }
  return *target_;
}

Task<> KnownServers::connect_in_background() {
  const auto drop_ended = [this] {
    for (const auto& each : all_) {
      if (each->client.use_count() == 1 && !each->dialing.locked() && !each->client->is_open())
        each->client.reset();
    }
  };
  return connector_.run(drop_ended, std::chrono::seconds(1));
}

KnownServer& KnownServers::known(const net::HostPort& address) {
  const auto found =
      std::ranges::find(all_, address, [](const auto& each) -> auto& { return each->address; });
  if (found != all_.end()) return **found;
  return *all_.emplace_back(std::make_unique<KnownServer>(address, connector_));
}

void KnownServers::leave(KnownServer& server) {
  if (target_ != &server) return;
  ++silent_;
  go_on();
}

void KnownServers::pass(KnownServer& server) {
  if (target_ != &server) return;
  silent_ = 0;
  go_on();
}

void KnownServers::go_on() {
  if (target_ != order_[at_]) target_->hints_to_ignore = listed_;
  ++at_;
  const bool ends_here = silent_ < listed_ ? at_ >= listed_ : at_ == order_.size();
  if (ends_here) at_ = 0;
  target_ = order_[at_];
}

bool KnownServers::follow(KnownServer& server, std::string_view hint) {
  const std::optional<net::HostPort> leader = net::HostPort::parse(hint);
  // It may name the address that the leader had before the two were moved: its own.
  if (!leader || *leader == server.address) {
    pass(server);
    return false;
  }
  if (target_ != &server) return true;
  KnownServer& named = known(*leader);
  if (named.hints_to_ignore > 0) {
    --named.hints_to_ignore;
    pass(server);
    return false;
  }
  const auto place = std::ranges::find(order_, &named);
  if (place != order_.end()) at_ = static_cast<std::size_t>(place - order_.begin());
  target_ = &named;
  return true;
}

void KnownServers::turn_to(KnownServer& server, std::string_view hint, KnownServer& informant) {
  if (target_ != &server) return;
  const std::optional<net::HostPort> leader = net::HostPort::parse(hint);
  auto place = std::ranges::find_if(
      order_, [&](const KnownServer* each) { return each != &server && each->address == leader; });
  if (place == order_.end()) place = std::ranges::find(order_, &informant);
  if (place == order_.end()) return leave(server);
  at_ = static_cast<std::size_t>(place - order_.begin());
  target_ = *place;
}

void KnownServers::learn(const std::vector<net::HostPort>& members) {
  order_.resize(listed_);
  for (const net::HostPort& address : members) {
    KnownServer& member = known(address);
    if (std::ranges::count(order_, &member) == 0) order_.push_back(&member);
  }
  const auto place = std::ranges::find(order_, target_);
  at_ = place == order_.end() ? std::min(at_, listed_ - 1)
                              : static_cast<std::size_t>(place - order_.begin());
}

void KnownServers::learn_from(const KnownServers& other) {
  std::vector<net::HostPort> members;
  members.reserve(other.order_.size());
  for (const KnownServer* member : other.order_) members.push_back(member->address);
  cluster_ = other.cluster_;
  learn(members);
}

KnownServers::Admission KnownServers::admit(const KnownServer& server) {
  const ClusterId its = server.cluster.id;
  if (cluster_ == 0) cluster_ = its;
  if (its == cluster_) return Admission::same_cluster;
  if (!is_listed(server)) return Admission::foreign;
  if (its == 0) return Admission::same_cluster;  // it waits to be added
  cluster_ = its;
  learn({});
  return Admission::new_cluster;
}

bool KnownServers::is_listed(const KnownServer& server) const {
  return std::ranges::count(std::span(order_).first(listed_), &server) > 0;
}

}  // namespace coracle::raft
