// How long the client of a database (postgres.h, redis.h) keeps a connection.
#pragma once

#include <coracle/runtime/time.h>

namespace coracle::net {

// Neither limit interrupts a statement, a lease or a transaction. Both are off by default.
struct ConnectionLifetime {
  // An older connection is replaced, so that the client reaches new servers. Each connection draws
  // its own limit, up to a tenth lower.
  TimeSpan age_max = Duration::max();
  // A connection that was unused for longer is replaced. Keep it below the limit of any firewall.
  TimeSpan idle_max = Duration::max();
};

}  // namespace coracle::net
