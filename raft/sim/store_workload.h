// A workload for the simulator's own servers, which run the key-value store.
#pragma once

#include <memory>

#include <coracle/net/rpc_server.h>
#include <coracle/raft/node.h>
#include <coracle/raft/replicated_map.h>
#include <coracle/raft/sim/workload.h>

namespace coracle::raft::sim {

class StoreWorkload : public Workload {
 public:
  // Registers the methods that the clients call, in the process of one server.
  //   Returns    an object that must live as long as `server` serves.
  //   Borrows    `node`, `map` and `server` as long as that object lives.
  [[nodiscard]] virtual std::shared_ptr<void> serve(Node& node, const ReplicatedMap& map,
                                                    net::RpcServer& server) = 0;
};

}  // namespace coracle::raft::sim
