// The fault `space` of random scripts. Mechanism of RandomScript.
#pragma once

#include <string>

#include <coracle/raft/types.h>
#include <coracle/runtime/random.h>

namespace coracle::raft::sim {

// Returns    the end of a script for so many servers. The state keeps its size, while a follower
//            needs a snapshot over a link that is slower than the writes. No server may run out of
//            space for good.
[[nodiscard]] std::string draw_tight_disks(ServerId servers, Random& random);

}  // namespace coracle::raft::sim
