// Decides which server of a cluster a client asks next: the leader, if it is known; else one after
// another. If nobody on the user's list answers, those that were members when the client last asked
// for them: meanwhile, all servers on the list may have been replaced.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include <coracle/net/core/connector.h>
#include <coracle/net/host_port.h>
#include <coracle/net/rpc/redialer.h>
#include <coracle/net/rpc_client.h>
#include <coracle/net/rpc_server.h>
#include <coracle/raft/client.h>
#include <coracle/runtime/mutex.h>

namespace coracle::raft {

struct KnownServer {
  KnownServer(net::HostPort at, net::Connector& shared)
      : address(std::move(at)), connector(shared) {}

  const net::HostPort address;
  net::Connector& connector;
  net::Redialer redialer{net::Redialer::Name::of_any_server};
  Mutex dialing;
  std::shared_ptr<net::RpcClient> client;  // closed after the last call that uses it
  ClusterInfo cluster;                     // what it has said on that connection
  std::size_t hints_to_ignore = 0;

  // Signs of life (attempt_watch.h).
  TimePoint heard_at{};         // when it last answered anything
  TimePoint answered_at{};      // the same for an operation
  TimePoint progressed_at{};    // a part of a large message has crossed, or its queue has moved
  TimePoint former_heard_at{};  // as `heard_at`, on a connection that was dropped
  Duration round_trip{};
  Mutex pinging;
  TimePoint pinged_at = kNever;  // of the ping that it has not answered yet
  bool leads = false;            // as it has said in its answer to the last ping
  std::size_t in_flight = 0;     // calls
  std::size_t attempts = 0;      // also those that still wait for the connection

  // Returns    whether a ping may have to wait until the server has finished another call.
  [[nodiscard]] bool is_crowded() const { return in_flight >= net::RpcServerOptions().calls_max; }
  void note_answer() {
    heard_at = answered_at = now();
    if (is_crowded()) progressed_at = heard_at;
  }
  // Later calls get a new connection, if this is the current connection.
  void drop(const std::shared_ptr<net::RpcClient>& connection) {
    if (client != connection) return;
    client.reset();
    former_heard_at = heard_at;
  }
  // Returns    whether the server has closed a connection on which it has answered a moment ago.
  [[nodiscard]] bool seems_to_stop() const;
  [[nodiscard]] ClusterId cluster_id() const { return cluster.id; }
  [[nodiscard]] ServerId id() const { return cluster.server; }

  // Sets `connection` once there is one, and returns when the server has said which cluster it
  // belongs to. A server that has none yet is asked again each time.
  //   Throws     Error when that fails.
  //   Canceled   throws.
  [[nodiscard]] Task<> connect(const ClientOptions& options, TimePoint dial_until,
                               std::shared_ptr<net::RpcClient>& connection);

 private:
  [[nodiscard]] Task<> dial(const ClientOptions& options, TimePoint until);
};

// Begins with the user's list. Servers say where the leader is, but they may name an address that
// the client cannot reach (inside a container, say). Then the client continues with its own list,
// and ignores this hint until it has asked each server on the list. Callers name the server that
// they asked, because another fiber may already have moved on to the next.
class KnownServers {
 public:
  //   Requires   at least one server.
  explicit KnownServers(const std::vector<net::HostPort>& listed);

  // Returns    the server to ask now. It lives as long as this object. If the last target has just
  //            closed its connection, this is the next server on the user's list, if it was on it.
  [[nodiscard]] KnownServer& target();

  // `server` did not answer, or did, but cannot help: the next one is asked.
  void leave(KnownServer& server);
  void pass(KnownServer& server);

  // `server` says that the leader is at `hint`; an empty text means that it does not know.
  //   Returns    whether to ask the server that the hint names at once.
  bool follow(KnownServer& server, std::string_view hint);

  // `server` is given up for the leader at `hint` if that is on the list or a member, and else for
  // `informant`, which has named it.
  void turn_to(KnownServer& server, std::string_view hint, KnownServer& informant);

  // Returns    the servers on the list, and the other members.
  [[nodiscard]] const std::vector<KnownServer*>& in_order() const { return order_; }
  // Returns    how many servers are on the list.
  [[nodiscard]] std::size_t listed() const { return listed_; }
  [[nodiscard]] bool is_listed(const KnownServer& server) const;

  // As in Client.
  [[nodiscard]] Task<> connect_in_background();

  // These are the members now.
  void learn(const std::vector<net::HostPort>& members);

  // Takes over the cluster and the members that another object with the same list knows.
  void learn_from(const KnownServers& other);

  enum class Admission : std::uint8_t {
    same_cluster,
    new_cluster,  // a server on the list belongs to another one: the members are forgotten
    foreign,      // any other server does: it must not be used
  };
  // Compares the cluster of a server that has just been connected to with that of the client.
  [[nodiscard]] Admission admit(const KnownServer& server);
  // Returns    the cluster of the client; 0 if it is not known.
  [[nodiscard]] ClusterId cluster() const { return cluster_; }

 private:
  [[nodiscard]] KnownServer& known(const net::HostPort& address);
  void go_on();

  net::Connector connector_;
  std::vector<std::unique_ptr<KnownServer>> all_;
  std::vector<KnownServer*> order_;  // first those on the list, then the other members
  std::size_t listed_;
  std::size_t at_ = 0;      // the server in `order_` that was asked last
  std::size_t silent_ = 0;  // how many in a row have not answered
  KnownServer* target_;
  ClusterId cluster_ = 0;
};

}  // namespace coracle::raft
