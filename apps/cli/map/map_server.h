// One server of a replicated map. `coracle serve` runs it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <coracle/net/address.h>
#include <coracle/net/encryption.h>
#include <coracle/raft/options.h>
#include <coracle/runtime/task.h>
#include "apps/cli/flags/members_flag.h"

namespace coracle::app {

struct MapServerSetup {
  std::uint64_t id = 0;
  Members members;  // all servers including this one, at the addresses that others connect to
  // The address to listen on; nullopt: the first address that this server's own name resolves to.
  std::optional<net::Address> listen{};
  std::optional<net::Address> http{};  // where the pages of status_pages.h are; nullopt: nowhere
  std::string data;                    // the data directory
  raft::Options options{};
  // Encrypt all connections; must live as long as the server. nullptr: it listens only on loopback
  // addresses, unless `insecure` is set.
  const net::Encryption* encryption = nullptr;
  const net::Encryption* http_encryption = nullptr;
  bool insecure = false;
  // Lets whoever reaches this server cut and slow down its links to others, and stall its disk and
  // its state machine, as the demo does.
  bool breakable = false;
  std::uint64_t connections_max = 0;  // at each of its ports; 0: no limit
};

// Takes part in the cluster, and serves clients (map_messages.h), `status` and `tasks`, and
// the pages.
//   Returns    never.
//   Throws     Error when its disk or its listener fails; raft::MustNotRun if the address needs
//              encryption.
//   Canceled   stops the server, then throws.
//   Requires   `id` among the members; valid options.
[[nodiscard]] Task<> run_map_server(MapServerSetup setup);

}  // namespace coracle::app
