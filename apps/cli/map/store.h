// The key-value store as a service.
#pragma once

#include <coracle/raft/program.h>

namespace coracle::app {

[[nodiscard]] raft::Program make_store();

}  // namespace coracle::app
