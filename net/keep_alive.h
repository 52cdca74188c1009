// The options of TCP keepalive, for TcpStream::set_keep_alive() (tcp.h).
#pragma once

#include <chrono>

#include <coracle/runtime/time.h>

namespace coracle::net {

// When to probe a silent peer.
struct KeepAlive {
  // How long the peer may be silent before the first probe.
  Duration idle = std::chrono::minutes(1);
  // The time between two probes.
  Duration interval = std::chrono::seconds(10);
  // How many unanswered probes break the connection; 0 turns keepalive off.
  int probes = 6;

  // Returns    the silence after which the connection is broken.
  [[nodiscard]] Duration total() const { return idle + probes * interval; }
};

}  // namespace coracle::net
