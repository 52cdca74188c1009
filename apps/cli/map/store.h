// The key-value store as a service.
#pragma once

#include <coracle/raft/program.h>
#include <coracle/raft/replicated_map.h>
#include <coracle/raft/service_client.h>

namespace coracle::app {

[[nodiscard]] raft::Service<raft::ReplicatedMap> make_store();

// Has the typed methods of the store, which know local reads and positions.
using StoreClient = raft::ServiceClient<raft::ReplicatedMap>;

// Read a key, locally if there are bounds; and write one.
//   Throws, Canceled, Borrows   as ServiceClient::call() and call_local().
[[nodiscard]] Task<std::optional<std::string>> get_with_position(
    StoreClient& client, std::string key, std::optional<raft::ReadBounds> bounds,
    raft::Freshness& seen);
[[nodiscard]] Task<raft::MapResult> write_with_position(StoreClient& client,
                                                        raft::MapCommand command,
                                                        raft::WatchPosition& position);

}  // namespace coracle::app
