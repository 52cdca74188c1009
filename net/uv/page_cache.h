// Whether a part of a file can be read without waiting for a disk.
#pragma once

#include <cstddef>
#include <cstdint>

namespace coracle::net::uv {

// Returns    whether the kernel has these bytes in memory, judged by the first and the last one.
//            false if the file system cannot tell.
[[nodiscard]] bool is_in_page_cache(int file, std::uint64_t offset, std::size_t bytes);

}  // namespace coracle::net::uv
