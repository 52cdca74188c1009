#include <coracle/net/unix.h>

#include <cerrno>

#include <coracle/net/core/back_end.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/error.h>

namespace coracle::net {

int unix_path_error(const std::string& path) {
  constexpr std::size_t kLongestPath = 107;  // 108 in sockaddr_un, minus a zero byte
  if (path.empty() || path == "@" || path.find('\0') != path.npos) return EINVAL;
  const std::size_t mark = path.front() == '@' ? 1 : 0;
  return path.size() - mark > kLongestPath ? ENAMETOOLONG : 0;
}

UnixStream::UnixStream(Stream&& stream) : Stream(std::move(stream)) { static_cast<void>(socket()); }

UnixSocket& UnixStream::socket() const {
  auto* socket = dynamic_cast<UnixSocket*>(&core().transport());
  CORACLE_CHECK(socket != nullptr, "this stream must be a Unix socket");
  return *socket;
}

UnixListener UnixListener::listen(const std::string& path, const UnixListenOptions& options) {
  if (const int error = unix_path_error(path); error != 0) throw Error(error, "listen", path);
  return UnixListener(BackEnd::current().listen_unix(path, options));
}

UnixListener UnixListener::from_descriptor(int descriptor) {
  return UnixListener(BackEnd::current().adopt_unix_listener(descriptor));
}

UnixStream UnixStream::from_descriptor(int descriptor) {
  return UnixStream(BackEnd::current().adopt_unix(descriptor));
}

}  // namespace coracle::net
