// Puts one server together, and runs it: for `serve`, `demo` and `simulate`.
#pragma once

#include <functional>
#include <memory>

#include <coracle/raft/service/typed/definition.h>
#include <coracle/raft/service_server.h>

namespace coracle::service_detail {

// How long the requests of the API may go on when a server stops.
inline constexpr Duration kApiDrain = std::chrono::seconds(3);

class ServerObserver;

// Where the simulator looks into a server. In production, the functions are empty.
struct ServerHooks {
  // Return     what the node gets instead, which borrows the argument.
  std::function<std::unique_ptr<raft::Transport>(raft::Transport&)> wrap_transport;
  std::function<std::unique_ptr<raft::StateMachine>(raft::StateMachine&)> wrap_machine;

  raft::EventSink events;
  raft::TimeoutSource timeouts;
  // Is called before Program::on_start().
  std::function<void(raft::ServiceServer&, const ServerObserver&)> assembled;
  std::function<Task<>(raft::Node&)> run_node;  // awaits Node::run()
  bool owns_process = false;                    // as in `serve`: it has a CallGuard
};

// Returns    the options after Program::configure().
[[nodiscard]] raft::Options configured(const Definition& service, raft::Options options);

// Program::serve(); with a CallGuard if it `owns_process`.
[[nodiscard]] Task<> serve_configured(const Definition& service, raft::ServerSetup setup,
                                      bool owns_process);

// As Program::serve(), for options that are configured.
//   Borrows    `service` until it returns.
[[nodiscard]] Task<> run_server(const Definition& service, raft::ServerSetup setup,
                                ServerHooks hooks);

}  // namespace coracle::service_detail
