// The parts of a back end that are specific to Unix sockets. Mechanism; users read unix.h.
#pragma once

#include <string>
#include <utility>

#include <coracle/net/core/stream_core.h>
#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/core/timer_heap.h>

namespace coracle::net {

class UnixStream;
struct PeerCredentials;

// The second interface of a back end's StreamCore that is a Unix socket.
class UnixSocket {
 public:
  UnixSocket() = default;
  UnixSocket(const UnixSocket&) = delete;
  UnixSocket& operator=(const UnixSocket&) = delete;

  [[nodiscard]] virtual PeerCredentials peer_credentials() const = 0;

 protected:
  ~UnixSocket() = default;
};

// Returns    the name of an accepted stream for logs: `/run/service.sock pid=4711`.
[[nodiscard]] std::string name_of_accepted(const std::string& path, int pid);

// Connecting succeeds or fails at once. It waits only if the listener's queue is full.
class [[nodiscard]] UnixConnectOperation final : public runtime_detail::Leaf,
                                                 private runtime_detail::TimerNode {
 public:
  explicit UnixConnectOperation(std::string path) : path_(std::move(path)) {}
  UnixConnectOperation(UnixConnectOperation&& other) noexcept : path_(std::move(other.path_)) {}
  UnixConnectOperation& operator=(UnixConnectOperation&&) = delete;
  ~UnixConnectOperation() = default;

  bool try_complete();
  void start();
  [[nodiscard]] UnixStream take();
  void on_cancel() override;
  void on_tear_down() override;
  [[nodiscard]] const char* waits_for() const override { return "room in a listener's queue"; }

 private:
  void expired() override;

  std::string path_;
  Duration pause_{};
  StreamCore* core_ = nullptr;
  int error_ = 0;
};

}  // namespace coracle::net
