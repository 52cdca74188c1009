// Unix sockets: byte streams between processes on one machine, which can identify each other.
//
//   net::UnixListener listener = net::UnixListener::listen("/run/service.sock", {.mode = 0660});
//   net::UnixStream peer = co_await listener.accept();
//   if (peer.peer_credentials().uid != 0) co_return;
//
// A path is that of a file, relative to the working directory, and has at most 107 bytes (the
// kernel's limit). `@name` is a name in Linux's abstract namespace instead: it has no file and no
// permissions, and disappears with its listener (`./@name` is a file).
#pragma once

#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <coracle/net/core/unix_core.h>
#include <coracle/net/listener.h>
#include <coracle/net/stream.h>

namespace coracle::net {

// The process at the other end, as reported by the kernel. The server sees the process that
// connected, as of that moment; the client sees the process that called listen().
struct PeerCredentials {
  int pid;  // 0 if the process is in a pid namespace that we cannot see
  std::uint32_t uid;
  std::uint32_t gid;

  friend bool operator==(const PeerCredentials&, const PeerCredentials&) = default;
};

// One connected Unix socket; see Stream. Differences from TCP on Linux:
// - There are no resets. If a socket is closed, in whatever way, while it holds bytes that its
//   process has not read, the peer gets ECONNRESET after the bytes that it can still read.
//   Otherwise the peer sees an ordinary end of the stream, even after reset(), when `linger` is
//   over, or when the process was killed. To know whether a message is complete, use messages
//   whose end can be recognized, as RPC does.
// - Bytes that the kernel has taken are already on the peer's machine: finish() returns once it has
//   taken all of them, and they are not lost when this end is closed.
// - The first write to a closed peer already throws, not just the second.
class UnixStream final : public Stream {
 public:
  UnixStream() = default;

  // Connects to the listener at `path`. If its queue is full, tries again after 1 ms, 2 ms, ... up
  // to every 20 ms; use with_timeout() to limit this.
  //   Returns    a connected stream.
  //   Throws     Error: `connect /run/a.sock: Connection refused` (no one is listening), `No such
  //              file or directory`, `Permission denied`, `File name too long`.
  //   Canceled   gives up the attempt.
  [[nodiscard]] static UnixConnectOperation connect(std::string path) {
    return UnixConnectOperation(std::move(path));
  }

  // Takes over a connected Unix socket that was opened elsewhere, such as by socketpair(). Makes it
  // non-blocking, and closes it in the end.
  //   Throws     Error, after closing it, if it is anything else; always in a simulation.
  //   Requires   a current loop.
  [[nodiscard]] static UnixStream from_descriptor(int descriptor);

  // Takes over a stream that a Listener accepted.
  //   Requires   a Unix socket.
  explicit UnixStream(Stream&& stream);

  [[nodiscard]] PeerCredentials peer_credentials() const { return socket().peer_credentials(); }

 private:
  friend class UnixConnectOperation;
  friend class AcceptOperation<UnixStream>;

  explicit UnixStream(StreamCore& core) : Stream(core) {}
  [[nodiscard]] UnixSocket& socket() const;
};

struct UnixListenOptions {
  // How many connections may wait in the kernel to be accepted; further clients wait or try again.
  // The default is the system's limit, as for TCP.
  int backlog = std::numeric_limits<int>::max();
  // The permissions of the socket file: write permission is needed to connect. By default they
  // depend on the process's umask. They are set before the first client can connect.
  std::optional<std::uint32_t> mode = std::nullopt;
};

// A listening Unix socket; see Listener. Destroying it or stop_listening() removes its socket file,
// unless another process still has the socket, or another file has taken that path.
class UnixListener final : public Listener {
 public:
  using Connection = UnixStream;

  // Not listening: every operation fails a check.
  UnixListener() = default;

  // Binds and listens; does not wait. Replaces a stale socket file that a killed process has left.
  // (If several servers do this at the same time, one of them gets the path. A lock on the
  // directory makes them take turns; the call blocks for up to a second to get it.) Anything else
  // at this path is left alone, and a server that is running there does not notice the check. If a
  // service manager listens there for us, takes its socket (service_manager.h).
  //   Throws     Error: `listen /run/a.sock: Address already in use`, `Permission denied`,
  //              `No such file or directory`, `File name too long`.
  //   Requires   a current loop.
  [[nodiscard]] static UnixListener listen(const std::string& path,
                                           const UnixListenOptions& options = {});

  // Takes over a listening Unix socket that was opened elsewhere, and leaves its file alone. Makes
  // it non-blocking, and closes it in the end.
  //   Throws     Error, after closing it, if it is anything else; always in a simulation.
  //   Requires   a current loop.
  [[nodiscard]] static UnixListener from_descriptor(int descriptor);

  // Waits for a connection, as Listener::accept() does.
  [[nodiscard]] AcceptOperation<UnixStream> accept() { return AcceptOperation<UnixStream>(core()); }

  // Returns    the path as it was given.
  [[nodiscard]] const std::string& path() const { return core().name(); }

 private:
  explicit UnixListener(std::unique_ptr<ListenerCore> core) : Listener(std::move(core)) {}
};

// Returns    0 if a socket can have this path, else an errno value: ENAMETOOLONG, or EINVAL if the
//            path is empty or contains a zero byte.
[[nodiscard]] int unix_path_error(const std::string& path);

}  // namespace coracle::net
