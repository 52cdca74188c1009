// A client that watches all keys of a simulated cluster, from a host of its own. Mechanism of
// Scenario.
#pragma once

#include <cstddef>
#include <vector>

#include <coracle/raft/sim/cluster.h>
#include <coracle/raft/watch.h>
#include <coracle/runtime/task.h>

namespace coracle::raft::sim {

class Watcher {
 public:
  // Starts its process, which asks these servers, and continues at the position where it stopped.
  //   Borrows    `cluster` while it runs.
  void start(RaftCluster& cluster, const std::vector<ServerId>& servers);
  void stop();

  WatchPosition position{};
  std::size_t events = 0;
  std::size_t expiries = 0;  // after each, it continues from the current position

 private:
  Task<> follow(RaftCluster& cluster, std::vector<net::HostPort> servers);

  coracle::sim::Host* host_ = nullptr;
};

}  // namespace coracle::raft::sim
