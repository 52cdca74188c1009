// The free space that a server leaves to the database of its state machine. A database cannot
// reserve space ahead as the log does, and a commit that fails ends the server.
#pragma once

#include <cstdint>
#include <string>

#include <coracle/raft/storage.h>
#include <coracle/runtime/files/disk_space.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

// Below the reserve, there are no new commands. Its last half is for the database alone: the server
// adds no entries, segments or snapshots.
[[nodiscard]] Space space_beside_database(const DiskSpace& disk, std::uint64_t reserve);

// To be called before so many bytes are added to a directory.
//   Throws     Error (ENOSPC) if they would take from that last half.
[[nodiscard]] Task<> spare_database(std::string directory, std::uint64_t reserve,
                                    std::uint64_t bytes);

}  // namespace coracle::raft
