// Sends a client's calls, over one connection to each server, and concludes from each answer or
// silence whom to ask next.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <coracle/raft/client.h>
#include <coracle/raft/client/attempt_watch.h>
#include <coracle/raft/client/known_servers.h>
#include <coracle/raft/client/operation.h>

namespace coracle::raft::client_detail {

class Dispatcher {
 public:
  // Borrows `options`. `on_new_cluster` is called when the servers belong to another cluster.
  Dispatcher(const std::vector<net::HostPort>& servers, const ClientOptions& options,
             std::function<void()> on_new_cluster = {})
      : options_(options), servers_(servers), on_new_cluster_(std::move(on_new_cluster)) {}

  // Returns    the server for the next attempt.
  //   Throws     net::RpcError or OutcomeUnknown if none that has the method is left.
  [[nodiscard]] KnownServer& server_for(Operation& operation);
  // Tries once, until the operation's deadline or `until`, whichever comes first.
  //   Returns    whether there is a result; if not, `operation` records why.
  //   Throws     net::RpcError when it is no use to try again.
  [[nodiscard]] Task<bool> attempt(Operation& operation, KnownServer& server, Call& call,
                                   const SessionCommand& once, TimePoint until = kNever);
  // Tries, without a session, until there is a result.
  //   Throws     the same, and what Operation::rest() throws.
  [[nodiscard]] Task<> persist(Operation& operation, Call& call);

  [[nodiscard]] const ClientOptions& options() const { return options_; }
  [[nodiscard]] KnownServers& servers() { return servers_; }
  [[nodiscard]] bool has_sent_write() const { return has_sent_write_; }

  KnownServer* watch_target = nullptr;  // if the server for other operations lacked events

 private:
  Task<bool> send(Operation& operation, Attempt& attempt, std::shared_ptr<net::RpcClient>& client,
                  Call& call, const SessionCommand& once);
  void give_up(Operation& operation, const Attempt& attempt,
               const std::shared_ptr<net::RpcClient>& client, const GivingUp& verdict);
  bool admits(Operation& operation, KnownServer& server);
  bool is_due_to_learn(const KnownServer& server);
  Task<> learn_from(std::shared_ptr<net::RpcClient> client, ClusterId cluster);
  void refused(Operation& operation, KnownServer& server, const Call& call,
               const net::RpcFault& fault);

  const ClientOptions& options_;
  KnownServers servers_;
  AttemptWatch watch_{servers_, options_};
  const std::function<void()> on_new_cluster_;
  bool has_sent_write_ = false;
  bool was_served_ = false;
  std::string delayed_by_;
  const KnownServer* served_by_ = nullptr;
  TimePoint learned_at_{};
};

}  // namespace coracle::raft::client_detail
