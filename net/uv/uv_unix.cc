#include <coracle/net/uv/uv_unix.h>

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <utility>

#include <coracle/runtime/check.h>

namespace coracle::net::uv {

PeerCredentials UvUnix::peer_credentials() const { return peer_credentials_of(descriptor()); }

// Always 0, or an error: the peer is on the same machine, and can read the bytes that the kernel
// has taken even after this end is closed. (SIOCOUTQ would count what its process has not read.)
std::ptrdiff_t UvUnix::unacknowledged() { return -take_error(); }

// Writing to a closed peer fails with EPIPE, even if it left bytes of ours unread. The real error
// (ECONNRESET) is kept by the socket, and reported only once.
int UvUnix::error_of_write(int error) {
  const int cause = error == EPIPE ? take_error() : 0;
  return cause != 0 ? cause : error;
}

PeerCredentials peer_credentials_of(int descriptor) {
  ucred peer{};
  socklen_t bytes = sizeof(peer);
  const int code = getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &peer, &bytes);
  CORACLE_CHECK(code == 0, "SO_PEERCRED must succeed on a connected Unix socket");
  return {peer.pid, peer.uid, peer.gid};
}

SocketAddress to_system(const std::string& path) {
  sockaddr_un name{};
  name.sun_family = AF_UNIX;
  std::ranges::copy(path, name.sun_path);
  SocketAddress result;
  result.bytes = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size() + 1);
  if (path.front() == '@') {
    name.sun_path[0] = '\0';
    --result.bytes;  // an abstract name has no terminating zero
  }
  std::memcpy(&result.storage, &name, sizeof(name));
  return result;
}

StreamCore* UvNet::connect_unix(const std::string& path, int& error) {
  const int descriptor = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (descriptor < 0) {
    error = errno;
    return nullptr;
  }
  const SocketAddress system = to_system(path);
  int code = 0;
  do {
    code = ::connect(descriptor, system.get(), system.bytes);
  } while (code != 0 && errno == EINTR);
  if (code != 0) {
    error = errno;
    ::close(descriptor);
    return nullptr;
  }
  coracle::runtime_detail::uv::Poll connected;
  error = connected.open_socket(polls(), descriptor);
  return error == 0 ? new UvUnix(*this, path, std::move(connected)) : nullptr;
}

}  // namespace coracle::net::uv
