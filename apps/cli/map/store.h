// The key-value store as a service.
#pragma once

#include <coracle/raft/program.h>
#include <coracle/raft/replicated_map.h>
#include <coracle/raft/service/commands/read_flags.h>

namespace coracle::app {

[[nodiscard]] raft::Program make_store();

struct StoreReply {
  raft::MapResult result{};
  std::string position_line{};
};
// Reads or writes a key through the typed methods of the store, which have local reads and
// positions.
//   Throws, Borrows   as ReadFlags::call().
[[nodiscard]] Task<StoreReply> call_store(raft::Client& client,
                                          const service_detail::ReadFlags& flags,
                                          raft::MapCommand command);

}  // namespace coracle::app
