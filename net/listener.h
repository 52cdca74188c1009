// What listeners of every kind have in common: serve() (serve.h) takes any of them.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <coracle/net/core/listener_core.h>
#include <coracle/net/stream.h>
#include <coracle/runtime/check.h>

namespace coracle::net {

// A listening socket. Belongs to one loop. Destroying it stops listening; no accept may be in
// progress then.
class Listener {
 public:
  // What accept() returns.
  using Connection = Stream;

  // Not listening: every operation fails a check.
  Listener() = default;

  // Waits for a connection. Several fibers may wait; they are served in order.
  //   Returns    the connected stream; a TcpListener's accept() returns a TcpStream, and so on.
  //   Throws     Error when the listener fails, not when a single client does. After EMFILE or
  //              ENFILE (out of descriptors), or EPERM or EACCES (a security module refuses every
  //              connection), the connection stays in the kernel's queue, and a later accept may
  //              succeed. serve() (serve.h) retries for you. See also stop_listening().
  //   Canceled   loses nothing: the connection is returned by the next accept.
  [[nodiscard]] AcceptOperation<Stream> accept() { return AcceptOperation<Stream>(core()); }

  // Returns    its address or path, for logs: `10.0.0.7:7000`.
  [[nodiscard]] const std::string& name() const { return core().name(); }

  // Returns    the socket's file descriptor, for options, or for another process; -1 in a
  //            simulation and after stop_listening(). It belongs to this listener: do not close it.
  [[nodiscard]] int descriptor() const { return core().descriptor(); }
  // The same for each address of TcpListener::listen_all(), in their order.
  [[nodiscard]] std::vector<int> descriptors() const { return core().descriptors(); }

  // Closes this process's descriptor. Unless another process has the same socket, new clients are
  // refused, and those in the kernel's queue are reset. The next accept() listens again at the same
  // address; it throws if another socket has that by then, or another process still has the old
  // one.
  //   Requires   no accept in progress.
  void stop_listening() { core().stop_listening(); }
  // Returns    whether a task waits in accept().
  [[nodiscard]] bool is_accepting() const { return core().is_accepting(); }
  // Returns    a connection that is in the kernel's queue now; else a stream that is not connected.
  [[nodiscard]] Stream accept_queued() {
    AcceptOperation<Stream> attempt(core());
    return core().accept_queued(attempt) ? attempt.take() : Stream();
  }

  // Mechanism: how many calls of serve() take connections from it.
  [[nodiscard]] int& servers() { return core().servers(); }

 protected:
  explicit Listener(std::unique_ptr<ListenerCore> core) : core_(std::move(core)) {}

  [[nodiscard]] ListenerCore& core() const {
    CORACLE_CHECK(core_ != nullptr,
                  "a listener must be listening: this one was never opened, or was moved from");
    return *core_;
  }

 private:
  std::unique_ptr<ListenerCore> core_;
};

}  // namespace coracle::net
