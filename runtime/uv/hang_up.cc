#include <coracle/runtime/uv/hang_up.h>

#include <dirent.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <cstring>
#include <string_view>
#include <utility>

namespace coracle::runtime_detail::uv {
namespace {

int socket_option(int descriptor, int option) {
  int value = 0;
  socklen_t size = sizeof(value);
  return ::getsockopt(descriptor, SOL_SOCKET, option, &value, &size) == 0 ? value : 0;
}

std::uint16_t port_of(int descriptor) {
  sockaddr_in6 address{};  // IPv4 has its port at the same place
  socklen_t size = sizeof(address);
  ::getsockname(descriptor, reinterpret_cast<sockaddr*>(&address), &size);
  return ntohs(address.sin6_port);
}

bool ends_with_process(int descriptor, std::span<const std::uint16_t> ports) {
  if (socket_option(descriptor, SO_PROTOCOL) != IPPROTO_TCP) return false;
  if (::fcntl(descriptor, F_GETFD) != FD_CLOEXEC) return false;
  return socket_option(descriptor, SO_ACCEPTCONN) == 0 ||
         std::ranges::count(ports, port_of(descriptor)) > 0;
}

}  // namespace

HangUp::HangUp(std::vector<std::uint16_t> ports, std::span<const int> shared)
    : ports_(std::move(ports)),
      descriptors_(::open("/proc/self/fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC)) {
  for (const int descriptor : shared) std::erase(ports_, port_of(descriptor));
}

HangUp::~HangUp() {
  if (descriptors_ >= 0) ::close(descriptors_);
}

// readdir() would allocate memory.
void HangUp::carry_out() const {
  std::array<char, 2048> entries{};
  for (;;) {
    const long bytes = ::syscall(SYS_getdents64, descriptors_, entries.data(), entries.size());
    if (bytes <= 0) break;
    std::uint16_t length = 0;
    for (const char* entry = entries.data(); entry < entries.data() + bytes; entry += length) {
      std::memcpy(&length, entry + offsetof(dirent, d_reclen), sizeof(length));
      const std::string_view name(entry + offsetof(dirent, d_name));
      int descriptor = -1;
      std::from_chars(name.data(), name.data() + name.size(), descriptor);
      if (ends_with_process(descriptor, ports_)) ::shutdown(descriptor, SHUT_RDWR);
    }
  }
}

}  // namespace coracle::runtime_detail::uv
