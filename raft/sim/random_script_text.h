// Words of random scripts that both their faults and their ends need. Mechanism of RandomScript.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <coracle/raft/types.h>
#include <coracle/runtime/time.h>

namespace coracle::raft::sim {

// A program of this release, whose service has another behaviour than before.
inline constexpr std::string_view kNewestProgram = " behaviour=2";

// At most, as with a client that does not read (node.h).
inline constexpr Duration kGracefulStop = std::chrono::seconds(2);
// The server of a service takes up to this much longer to stop.
inline constexpr Duration kApiDrain = std::chrono::seconds(3);

// Returns    "1,3": what scripts read as servers.
[[nodiscard]] std::string list_of(const std::vector<ServerId>& servers);
// Returns    "1500ms".
[[nodiscard]] std::string milliseconds(Duration span);

}  // namespace coracle::raft::sim
