#include <coracle/net/uv/page_cache.h>

#include <sys/mman.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>

namespace coracle::net::uv {
namespace {

// For tmpfs and the overlays of containers. Linux always says yes if this user may not write the
// file.
bool is_resident(int file, std::uint64_t offset) {
  const auto page = static_cast<std::size_t>(sysconf(_SC_PAGESIZE));
  void* const mapped =
      mmap(nullptr, page, PROT_READ, MAP_SHARED, file, static_cast<off_t>(offset / page * page));
  if (mapped == MAP_FAILED) return false;
  unsigned char state = 0;
  const bool is_known = mincore(mapped, page, &state) == 0;
  munmap(mapped, page);
  return is_known && (state & 1U) != 0;
}

bool is_byte_cached(int file, std::uint64_t offset) {
  char byte = 0;
  const iovec into{.iov_base = &byte, .iov_len = 1};
  if (preadv2(file, &into, 1, static_cast<off_t>(offset), RWF_NOWAIT) >= 0) return true;
  return errno == EOPNOTSUPP && is_resident(file, offset);
}

}  // namespace

bool is_in_page_cache(int file, std::uint64_t offset, std::size_t bytes) {
  return bytes > 0 && is_byte_cached(file, offset) && is_byte_cached(file, offset + bytes - 1);
}

}  // namespace coracle::net::uv
