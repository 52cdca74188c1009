// What `simulate` sends and checks.
#pragma once

#include "apps/examples/etcd/member.h"

namespace etcd {

// Adds random requests, invariants, and clients that mirror keys by watching them.
void add_simulation(raft::Service<Store>& service, Settings& settings);

}  // namespace etcd
