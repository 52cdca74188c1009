// The hosts that stand for the world around a service, and their faults.
#pragma once

#include <utility>
#include <vector>

#include <coracle/net/sim/network.h>

namespace coracle::raft::sim {

class Outside {
 public:
  using Host = coracle::sim::Host;

  explicit Outside(net::sim::Network& network) : network_(network) {}

  void add(Host& host) { hosts_.push_back(&host); }

  // Crash their processes, and start those again. A process that has returned stays ended.
  void crash() {
    for (Host* const host : hosts_) {
      if (host->running()) crashed_.emplace_back(host)->crash();
    }
  }
  void restart() {
    for (Host* const host : std::exchange(crashed_, {})) host->restart();
  }

  // Change the links between all of them and a server.
  void cut(Host& server) { network_.partition(hosts_, {&server}); }
  void slow_down(Host& server, Duration latency) {
    for (Host* const host : hosts_)
      network_.link(*host, server, {.latency = {latency / 2, latency, {}}});
  }
  void mend(Host& server) {
    for (Host* const host : hosts_) {
      network_.mend(*host, server);
      network_.mend(server, *host);
      network_.link(*host, server, {});
    }
  }

 private:
  net::sim::Network& network_;
  std::vector<Host*> hosts_;
  std::vector<Host*> crashed_;
};

}  // namespace coracle::raft::sim
