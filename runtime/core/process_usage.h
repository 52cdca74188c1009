// What the process uses of the machine.
#pragma once

#include <cstdint>

#include <coracle/runtime/time.h>
#include <coracle/runtime/wall_time.h>

namespace coracle::runtime_detail {

struct ProcessUsage {
  Duration cpu_time{};  // in user and kernel mode
  std::uint64_t resident_bytes = 0;
  std::uint64_t virtual_bytes = 0;
  std::uint64_t open_descriptors = 0;
  std::uint64_t descriptors_max = 0;
  WallTime started{};
};

struct MemoryUse {
  std::uint64_t resident_bytes = 0;
  std::uint64_t bytes_max = 0;  // of its container, or else of the machine
};

}  // namespace coracle::runtime_detail
