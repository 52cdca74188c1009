// The clients of a simulated cluster, and the judge of their history. The program that runs the
// simulation provides them, so that simulations test the shipped code: as a StoreWorkload
// (store_workload.h), or as a HostedService (hosted_service.h).
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include <coracle/net/host_port.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/task.h>

namespace coracle::raft::sim {

// The load that a script asks for.
struct Clients {
  std::size_t count = 4;
  double operations_per_second = 20;  // of all clients together, at most
};

class Workload {
 public:
  using Servers = std::map<ServerId, net::HostPort>;

  virtual ~Workload() = default;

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

  // Is set while a run is recorded: call it when a write has ended, with its command as text.
  // Without an answer, it has failed.
  std::function<void(const std::string& command, const std::optional<std::string>& answer,
                     Duration elapsed)>
      on_write;
};

}  // namespace coracle::raft::sim
