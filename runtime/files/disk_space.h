// How much a file system can still take.
#pragma once

#include <cstdint>
#include <string>

#include <coracle/runtime/task.h>

namespace coracle {

// What is reserved for the superuser counts as neither. All are 0 if it has no limit.
struct DiskSpace {
  std::uint64_t used_bytes = 0;
  std::uint64_t free_bytes = 0;
  std::uint64_t used_percent = 0;  // as disk_use() returns it
};

// Returns    the space of the file system that holds this file or directory.
//   Throws, Canceled   like the operations of file.h.
[[nodiscard]] Task<DiskSpace> disk_space(std::string path);

}  // namespace coracle
