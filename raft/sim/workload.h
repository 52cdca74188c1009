// The service that a simulated cluster offers, and clients that use it. The program that runs the
// simulation provides both, so that simulations test the shipped code.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include <coracle/net/host_port.h>
#include <coracle/net/rpc_server.h>
#include <coracle/raft/node.h>
#include <coracle/raft/replicated_map.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/task.h>

namespace coracle::raft::sim {

// The load that a script asks for.
struct Clients {
  std::size_t count = 4;
  double operations_per_second = 20;  // of all clients together, at most
};

// For Program::simulate_with() (program.h). The simulated servers run the key-value store.
class Workload {
 public:
  using Servers = std::map<ServerId, net::HostPort>;

  virtual ~Workload() = default;

  // Registers the service's methods, in the process of one server.
  //   Returns    an object that must live as long as `server` serves.
  //   Borrows    `node`, `map` and `server` as long as that object lives.
  [[nodiscard]] virtual std::shared_ptr<void> serve(Node& node, const ReplicatedMap& map,
                                                    net::RpcServer& server) = 0;

  // Is called when a server's `map` has applied commands, before its node gets the results. It may
  // change them, and the commands' effects, in the same way on all servers.
  [[nodiscard]] virtual Task<> applied(const ReplicatedMap& /*map*/,
                                       std::span<const Command> /*commands*/,
                                       std::span<SharedBytes> /*results*/) {
    co_return;
  }

  // Runs clients that write and read, in their own process, until stop().
  //   Returns    once the last of them has its answer or has given up.
  [[nodiscard]] virtual Task<> run(Clients clients, Servers servers) = 0;
  virtual void stop() = 0;

  // Writes once more, and then reads everything through each of these servers.
  //   Throws     Error when a server does not answer.
  [[nodiscard]] virtual Task<> finish(Servers servers) = 0;

  // Returns    the requests of all clients, and the answers, as JSON lines.
  [[nodiscard]] virtual std::string history_lines() const = 0;

  // Judges the history.
  //   Returns    an empty text if one order of all operations explains it; else what cannot be
  //              explained.
  //   Requires   finish() before.
  [[nodiscard]] virtual std::string verdict() const = 0;

  // ---- For the web UI ----

  // Return     what a command in the log means, and the state of the server with this map; an empty
  // text for those of the key-value store.
  [[nodiscard]] virtual std::string describe_command(std::span<const std::byte> /*command*/) const {
    return {};
  }
  [[nodiscard]] virtual std::string describe_state(const ReplicatedMap& /*map*/) const {
    return {};
  }

  // Is set while a run is recorded: call it when a write has ended. Without an answer, it has
  // failed.
  std::function<void(std::span<const std::byte> command, const std::optional<std::string>& answer,
                     Duration elapsed)>
      on_write;
};

}  // namespace coracle::raft::sim
