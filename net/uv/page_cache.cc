#include <coracle/net/uv/page_cache.h>

#include <fcntl.h>
#include <sys/uio.h>

#include <cerrno>

namespace coracle::net::uv {
namespace {

// Only files of tmpfs have seals. fstatfs() would ask the server of a remote file system.
bool is_only_in_memory(int file) { return fcntl(file, F_GET_SEALS) >= 0; }

// mincore() is no substitute where this is not supported: it says yes to every user who may not
// write the file.
bool is_byte_cached(int file, [[maybe_unused]] std::uint64_t offset) {
#if !defined(RWF_NOWAIT)  // musl before 1.2.5
  return is_only_in_memory(file);
#else
  char byte = 0;
  const iovec into{.iov_base = &byte, .iov_len = 1};
  const ssize_t bytes = preadv2(file, &into, 1, static_cast<off_t>(offset), RWF_NOWAIT);
  return bytes > 0 || (bytes < 0 && errno == EOPNOTSUPP && is_only_in_memory(file));
#endif
}

}  // namespace

bool is_in_page_cache(int file, std::uint64_t offset, std::size_t bytes) {
  return bytes > 0 && is_byte_cached(file, offset) && is_byte_cached(file, offset + bytes - 1);
}

}  // namespace coracle::net::uv
