#include <coracle/raft/disk/database_reserve.h>

#include <algorithm>
#include <cerrno>

#include <coracle/runtime/error.h>

namespace coracle::raft {

Space space_beside_database(const DiskSpace& disk, std::uint64_t reserve) {
  reserve = std::min(reserve, (disk.used_bytes + disk.free_bytes) / 8);  // small volumes work, too
  if (disk.free_bytes >= reserve) return Space::enough;
  return disk.free_bytes >= reserve / 2 ? Space::low : Space::exhausted;
}

Task<> spare_database(std::string directory, std::uint64_t reserve, std::uint64_t bytes) {
  if (reserve == 0) co_return;
  DiskSpace disk;
  try {
    disk = co_await disk_space(directory);
  } catch (const Error&) {
    co_return;  // it is not permitted, and the server can do without
  }
  bytes = std::min(bytes, disk.free_bytes);
  disk.used_bytes += bytes;
  disk.free_bytes -= bytes;
  if (space_beside_database(disk, reserve) == Space::exhausted)
    throw Error(ENOSPC, "write", directory + " (the rest of the space is for the database)");
}

}  // namespace coracle::raft
