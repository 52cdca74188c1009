// Keeps a command or a joining server from acting on two clusters at once.
#pragma once

#include <span>

#include <coracle/net/host_port.h>
#include <coracle/raft/types.h>

namespace coracle::raft {

// An id is 0 while it is unknown.
[[nodiscard]] constexpr bool clusters_differ(ClusterId one, ClusterId other) {
  return one != 0 && other != 0 && one != other;
}

// `clusters` has the id that each of the servers has reported.
//   Returns    their cluster; 0 if none is known.
//   Throws     Error if they belong to different clusters.
ClusterId only_cluster(std::span<const net::HostPort> servers, std::span<const ClusterId> clusters);

}  // namespace coracle::raft
