// What listeners of every kind have in common: serve() (serve.h) takes any of them.
#pragma once

#include <memory>
#include <string>
#include <utility>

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
  //              succeed. serve() (serve.h) retries for you.
  //   Canceled   loses nothing: the connection is returned by the next accept.
  [[nodiscard]] AcceptOperation<Stream> accept() { return AcceptOperation<Stream>(core()); }

  // Returns    its address or path, for logs: `10.0.0.7:7000`.
  [[nodiscard]] const std::string& name() const { return core().name(); }

  // Mechanism, for a server that stops. Until the next accept(), attempts to connect get no answer.
  // Their kernels repeat them, and so reach the next server.
  //   Returns    false if this kind of socket cannot do that.
  [[nodiscard]] bool hold_back() { return core().hold_back(); }
  // After that, with `reuse_port`: the other listeners get all new clients. The queue is lost.
  //   Returns    false without `reuse_port`.
  [[nodiscard]] bool leave_shared_port() { return core().leave_shared_port(); }
  // Returns    whether a task waits in accept(); then the two above must not be called.
  [[nodiscard]] bool is_accepting() const { return core().is_accepting(); }
  // Returns    a connection that is in the kernel's queue now; else a stream that is not connected.
  [[nodiscard]] Stream accept_queued() {
    AcceptOperation<Stream> attempt(core());
    return core().accept_queued(attempt) ? attempt.take() : Stream();
  }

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
