// Finds the entries that `--skip` leaves out. A command with a session or an idempotency key may be
// in the log several times, and the attempt that is applied need not be the first. (R17)
#pragma once

#include <span>
#include <vector>

#include <coracle/raft/disk/snapshot_folder.h>
#include <coracle/raft/disk/stored_log.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

// A key that is used again after its lifetime belongs to another command.
//   Returns    the entries `named`, and all other attempts of their commands up to `until`; sorted.
//   Throws     Error as check_cut(); if an entry has no command; or if none of these attempts
//              is applied, so that there is nothing to leave out.
//   Borrows    everything until it returns.
[[nodiscard]] Task<std::vector<LogIndex>> entries_to_skip(StoredLog& log,
                                                          const SnapshotFolder& snapshots,
                                                          std::span<const LogIndex> named,
                                                          LogIndex until);

}  // namespace coracle::raft
