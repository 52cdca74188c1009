// A leader appends ticks while there are timers: one for each timer that is due, and one now and
// then to record the time, which the next leader could not know. (R9)
#pragma once

#include <coracle/raft/node/core.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

// Runs as long as the leadership of this epoch lasts.
//   Borrows    `node` until it returns.
[[nodiscard]] Task<> keep_time(NodeCore& node, Epoch leadership);

// A task of the leader, too: steps log time forward to a date on which a majority of the voters has
// agreed for a minute. (R8)
[[nodiscard]] Task<> keep_date(NodeCore& node, Epoch leadership);

}  // namespace coracle::raft
