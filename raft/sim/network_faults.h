// The fault `network` of random scripts. Mechanism of RandomScript.
#pragma once

#include <string>

#include <coracle/raft/types.h>
#include <coracle/runtime/random.h>

namespace coracle::raft::sim {

// Returns    the end of a script for at least three servers with host names. The network half works
//            in several ways, one after the other, and each time the cluster must serve again soon.
[[nodiscard]] std::string draw_network_faults(ServerId servers, Random& random);

}  // namespace coracle::raft::sim
