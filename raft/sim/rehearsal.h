// Rehearses the upgrade of a replicated service: simulated machines run its earlier binary, and get
// the new binary while clients use the service and servers crash.
// docs/guide/versioning-your-service.md shows it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include <coracle/net/address.h>
#include <coracle/net/host_port.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/task.h>

namespace coracle::raft::sim {

struct UpgradeRehearsal {
  // Runs one server until it is canceled, as in production. `before` is the binary that users run
  // now, and `after` the new one.
  using Serve = std::function<Task<>(ServerId self, std::map<ServerId, net::Address> servers,
                                     std::string directory)>;
  Serve before;
  Serve after;
  // Uses the service for a while, and throws if an answer is wrong. Called again whenever it has
  // returned. At least one whole call runs when all servers run `after`; the rehearsal may end in
  // the middle of a later call.
  std::function<Task<>(std::vector<net::HostPort> servers)> use;
  std::size_t servers = 3;
};

// Performs a rolling upgrade, in random order: some servers are killed, some lose power, some shut
// down gracefully, and some are downgraded to the earlier binary for a while. Now and then, a
// server is cut off from the others. If the service has migrations, the rehearsal waits for them,
// compares the states of all servers, and calls `use` once more. For that, the servers must answer
// an operator without TLS or a token.
//   Throws     std::runtime_error, which names the seed, when `use` throws or does not return
//              within a minute of simulated time, or when a server ends by itself. Also when a
//              migration throws, takes over a minute, or leaves the states different.
void rehearse_upgrade(const UpgradeRehearsal& rehearsal, std::uint64_t seed);

}  // namespace coracle::raft::sim
