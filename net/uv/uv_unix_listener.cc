#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>

#include <coracle/net/uv/inherited_sockets.h>
#include <coracle/net/uv/uv_listener.h>
#include <coracle/net/uv/uv_unix.h>
#include <coracle/runtime/error.h>

namespace coracle::net::uv {
namespace {

constexpr std::chrono::milliseconds kShortWait{20};
constexpr std::chrono::milliseconds kStartWait{1000};

// Identifies a file independently of its name.
struct FileIdentity {
  dev_t device;
  ino_t inode;

  friend bool operator==(const FileIdentity&, const FileIdentity&) = default;
};

std::optional<FileIdentity> socket_file_at(const std::string& path) {
  struct stat found{};
  if (lstat(path.c_str(), &found) != 0 || !S_ISSOCK(found.st_mode)) return std::nullopt;
  return FileIdentity{found.st_dev, found.st_ino};
}

// Returns an absolute path, so that it stays valid if the working directory changes. If there is no
// working directory, returns `path`.
std::string absolute_path_of(const std::string& path) {
  std::error_code none;
  const std::string absolute = std::filesystem::absolute(path, none).string();
  return none ? path : absolute;
}

// Several servers may find the same stale file at the same time. This lock makes them check and
// replace it one after the other; otherwise one could remove the new file of another. The kernel
// releases the lock when the process dies. If we may not read the directory, there is no lock.
class DirectoryTurn {
 public:
  DirectoryTurn(const std::string& path, std::chrono::milliseconds wait_max) {
    const std::string directory =
        std::filesystem::path(absolute_path_of(path)).parent_path().string();
    descriptor_ = open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (descriptor_ < 0) return;
    for (int i = 0; flock(descriptor_, LOCK_EX | LOCK_NB) != 0; ++i) {
      if (errno != EWOULDBLOCK) return;  // not on this file system
      is_ours_ = i < wait_max.count();
      if (!is_ours_) return;
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
  }
  DirectoryTurn(const DirectoryTurn&) = delete;
  DirectoryTurn& operator=(const DirectoryTurn&) = delete;
  ~DirectoryTurn() {
    if (descriptor_ >= 0) close(descriptor_);
  }

  // Returns    false if another process has held the lock for `wait_max`. (Any process that may
  //            read the directory can do that.)
  [[nodiscard]] bool is_ours() const { return is_ours_; }

 private:
  int descriptor_;
  bool is_ours_ = true;
};

// Returns ECONNREFUSED if this path is a socket file that no process has open. Checks by connecting
// a datagram socket: a live stream socket has the wrong type for that, so the attempt fails with
// another error and the server does not notice it. This works even before the server listens.
int probe_socket(const std::string& path) {
  if (!socket_file_at(path)) return ENOTSOCK;
  const int descriptor = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (descriptor < 0) return errno;
  const SocketAddress system = to_system(path);
  const int error = connect(descriptor, system.get(), system.bytes) == 0 ? 0 : errno;
  close(descriptor);
  return error;
}

bool is_dead_socket(const std::string& path) { return probe_socket(path) == ECONNREFUSED; }

void remove_if_dead(const std::string& path) {
  const int found = probe_socket(path);
  if (found == ECONNREFUSED && (unlink(path.c_str()) == 0 || errno == ENOENT)) return;
  if (found != ECONNREFUSED && found != EACCES) return;
  throw Error(EACCES, "listen",
              path +
                  " (this user may not replace the socket file there: remove it, unless a "
                  "server of another user is running)");
}

void bind_file(NewSocket& socket, const std::string& path, const UnixListenOptions& options) {
  const SocketAddress system = to_system(path);
  int error = socket.try_bind(system);
  if (error == EADDRINUSE) {
    // A server cannot start unless its stale file is replaced, so that is worth a long wait: many
    // processes lock a directory such as /tmp, and any of them may be preempted meanwhile.
    const DirectoryTurn turn(path, is_dead_socket(path) ? kStartWait : kShortWait);
    if (turn.is_ours()) remove_if_dead(path);
    error = socket.try_bind(system);  // its owner, too, may have removed it meanwhile
  }
  socket.expect(error);
  if (options.mode && chmod(path.c_str(), *options.mode) != 0) {
    const int refused = errno;
    unlink(path.c_str());
    socket.expect(refused);
  }
}

// What it takes to open a listening socket again, and to remove its file.
struct UnixPlace {
  std::string path;
  UnixListenOptions options;
  std::string full_path = path.front() == '@' ? path : absolute_path_of(path);
  std::optional<FileIdentity> own_file{};  // not that of an inherited socket

  [[nodiscard]] coracle::runtime_detail::uv::Poll open(UvNet& net) {
    own_file.reset();
    const bool has_moved = path.front() != '@' && absolute_path_of(path) != full_path;
    const std::string& name = has_moved ? full_path : path;  // which may be too long
    coracle::runtime_detail::uv::Poll passed = passed_socket_at(net, name);
    if (passed.is_open()) return passed;
    NewSocket socket(AF_UNIX, name);
    socket.expect(unix_path_error(name));
    const bool is_file = name.front() != '@';
    is_file ? bind_file(socket, name, options) : socket.bind(to_system(name));
    try {
      socket.listen(options.backlog);  // no client can connect before this
      if (is_file) own_file = socket_file_at(name);
      return socket.take(net);
    } catch (...) {
      if (is_file) unlink(name.c_str());
      throw;
    }
  }

  // Called after the descriptor is closed. Other processes may still have the socket: the last one
  // removes the file.
  void remove_file() {
    const std::optional<FileIdentity> file = std::exchange(own_file, std::nullopt);
    if (!file) return;
    const DirectoryTurn turn(full_path, kShortWait);
    if (socket_file_at(full_path) != file || !turn.is_ours()) return;
    const bool fits = unix_path_error(full_path) == 0;
    if (is_dead_socket(fits ? full_path : path)) unlink(full_path.c_str());
  }
};

class UvUnixListener final : public UvListener {
 public:
  UvUnixListener(UvNet& net, UnixPlace place, coracle::runtime_detail::uv::Poll socket)
      : UvListener(net, place.path, std::move(socket)), place_(std::move(place)) {}
  ~UvUnixListener() override { UvUnixListener::close_socket(); }

 private:
  StreamCore* make_stream(coracle::runtime_detail::uv::Poll socket,
                          const sockaddr_storage& /*peer: usually unnamed*/) override {
    const int pid = peer_credentials_of(socket.descriptor()).pid;
    return new UvUnix(net(), name_of_accepted(name(), pid), std::move(socket));
  }

  void close_socket() override {
    UvListener::close_socket();
    place_.remove_file();
  }
  void listen_again() override { use(place_.open(net())); }

  UnixPlace place_;
};

}  // namespace

std::unique_ptr<ListenerCore> UvNet::listen_unix(const std::string& path,
                                                 const UnixListenOptions& options) {
  UnixPlace place{.path = path, .options = options};
  coracle::runtime_detail::uv::Poll socket = place.open(*this);
  return std::make_unique<UvUnixListener>(*this, std::move(place), std::move(socket));
}

std::unique_ptr<ListenerCore> UvNet::adopt_unix_listener(int descriptor) {
  coracle::runtime_detail::uv::Poll socket =
      adopt_socket(*this, descriptor, SocketKind::unix_listener);
  UnixPlace place{.path = path_of(descriptor), .options = {}};
  struct stat file{};
  if (stat(place.path.c_str(), &file) == 0) place.options.mode = file.st_mode & ALLPERMS;
  return std::make_unique<UvUnixListener>(*this, std::move(place), std::move(socket));
}

}  // namespace coracle::net::uv
