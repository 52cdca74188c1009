// Puts one server together, and runs it: for `serve`, `demo` and `simulate`.
#pragma once

#include <functional>
#include <memory>

#include <coracle/raft/service/typed/definition.h>
#include <coracle/raft/service_server.h>

namespace coracle::raft::service_detail {

// How long the requests of the API may go on when a server stops.
inline constexpr Duration kApiDrain = std::chrono::seconds(3);

class ServerObserver;

// Where the simulator looks into a server. In production, the functions are empty.
struct ServerHooks {
  // Return     what the node gets instead, which borrows the argument.
  std::function<std::unique_ptr<Transport>(Transport&)> wrap_transport;
  std::function<std::unique_ptr<StateMachine>(StateMachine&)> wrap_machine;

  EventSink events;
  TimeoutSource timeouts;
  // Is called before Program::on_start().
  std::function<void(ServiceServer&, const ServerObserver&)> assembled;
  std::function<Task<>(Node&)> run_node;  // awaits Node::run()
  bool owns_process = false;              // as in `serve`: it has a CallGuard
};

// Returns    the options after Program::configure().
[[nodiscard]] Options configured(const Definition& service, Options options);

// Program::serve(); with a CallGuard if it `owns_process`.
[[nodiscard]] Task<> serve_configured(const Definition& service, ServerSetup setup,
                                      bool owns_process);

// As Program::serve(), for options that are configured.
//   Borrows    `service` until it returns.
[[nodiscard]] Task<> run_server(const Definition& service, ServerSetup setup, ServerHooks hooks);

}  // namespace coracle::raft::service_detail
