// The earlier name of identity/bootstrap.h.
#pragma once

#include <coracle/raft/identity/bootstrap.h>

namespace coracle::raft {

using Founding = Bootstrap;

}  // namespace coracle::raft
