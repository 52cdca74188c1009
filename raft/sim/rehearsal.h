// Rehearses the upgrade of a replicated service: simulated machines run its earlier program, and
// get the new one while clients use the service and servers crash.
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
  // Runs one server until it is canceled, as in production. `before` is the program that users run
  // now, and `after` the new one.
  using Serve = std::function<Task<>(ServerId self, std::map<ServerId, net::Address> servers,
                                     std::string directory)>;
  Serve before;
  Serve after;
  // Uses the service for a while, and throws if an answer is wrong. Called again whenever it has
  // returned, and for the last time when all servers run `after`.
  std::function<Task<>(std::vector<net::HostPort> servers)> use;
  std::size_t servers = 3;
};

// Replaces the program of one server after the other, in random order: some are killed, some lose
// power, some are stopped in order, and some go back to the earlier program for a while. Links are
// slow, and sometimes cut.
//   Throws     std::runtime_error, which names the seed, when `use` throws or does not return
//              within a minute of simulated time, or when a server ends by itself.
void rehearse_upgrade(const UpgradeRehearsal& rehearsal, std::uint64_t seed);

}  // namespace coracle::raft::sim
