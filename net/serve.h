// Runs one task per connection, with graceful shutdown.
//
//   net::TcpListener listener = net::TcpListener::listen(address);
//   co_await net::serve(listener, [](net::TcpStream peer) -> Task<> { ... });
#pragma once

#include <concepts>
#include <cstddef>
#include <limits>
#include <type_traits>
#include <utility>

#include <coracle/net/core/serve_handler.h>
#include <coracle/net/encryption.h>
#include <coracle/net/listener.h>
#include <coracle/net/stream.h>
#include <coracle/net/tcp.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/time.h>

namespace coracle::net {

struct ServeOptions {
  // How long connections may continue after serve() was canceled; then they are canceled too. With
  // more than 0, it first takes the clients that have already connected, and stops listening
  // (Listener::stop_listening()), so that later ones go elsewhere at once.
  TimeSpan drain = Duration::zero();
  // Encrypts the connections. Must exist until serve() has ended. nullptr: no encryption.
  const Encryption* encryption = nullptr;
  // What happens if a handler throws an exception that is not an Error, such as std::out_of_range.
  // false: its connection ends. true: serve() cancels all connections and throws the exception. For
  // programs that would rather restart than continue after a bug.
  bool stop_on_bugs = false;
  // How many connections may be open at a time. Further clients wait in the kernel's queue, as they
  // do when descriptors have run out. Each may take about 500 KB for its buffers.
  std::size_t connections_max = std::numeric_limits<std::size_t>::max();
};

// TcpListener, UnixListener, ...: its member type `Connection` is what its accept() returns.
template <class T>
concept AnyListener =
    std::derived_from<T, Listener> && std::derived_from<typename T::Connection, Stream>;

// Handles one connection: takes the listener's kind of stream (such as a TcpStream) by value, and
// returns a Task<>. It may also take an Event&, which is set when the server begins to stop: a
// connection that is waiting for its next request can end then, instead of using up `drain`.
template <class Handler, class ListenerType>
concept ConnectionHandler =
    std::is_invocable_r_v<Task<>, std::decay_t<Handler>&, typename ListenerType::Connection> ||
    std::is_invocable_r_v<Task<>, std::decay_t<Handler>&, typename ListenerType::Connection,
                          Event&>;

// Accepts connections, and runs `handler(stream)` for each in its own task, named after the peer
// (`10.0.0.7:51234`), until it is canceled. Whatever a handler throws ends only its connection, and
// is logged: an Error (a reset connection, a TimedOut) as `connection_failed`, anything else as
// `handler_threw`. When no connection can be accepted, because descriptors or memory have run out
// or a security module forbids it, it logs this once and continues as soon as it can; meanwhile
// connections wait in the kernel's queue.
//   Returns    never.
//   Throws     Error when the listener fails; with `stop_on_bugs`, what a handler threw.
//   Canceled   stops accepting, gives the handlers `options.drain` to finish, cancels the rest,
//              waits for all of them, and throws.
//   Borrows    `listener` until the call has ended. The handler is copied; everything it refers to
//              must live as long as the call.
//   Requires   with GCC 12, a handler that owns nothing, or one that was given a name first:
//              `auto handler = [names](...) {...}; co_await net::serve(listener, handler);`
template <AnyListener ListenerType, ConnectionHandler<ListenerType> Function>
[[nodiscard]] Task<> serve(ListenerType& listener, Function&& handler, ServeOptions options = {}) {
  static_assert(std::is_lvalue_reference_v<Function> || kSafeClosure<std::decay_t<Function>>,
                "a handler that owns something (captures it by value) must not be written inside "
                "the co_await (GCC 12 would destroy it twice): name it first, "
                "`auto handler = ...; co_await net::serve(listener, handler);`");
  return serve_detail::Keep<typename ListenerType::Connection, std::decay_t<Function>>::and_serve(
      listener, std::forward<Function>(handler), options);
}

// What the servers of all protocols have in common: a server that can serve one connection serves
// all connections of a listener.
class ConnectionServer {
 public:
  // Serves one connection until it ends. Once `stopping` is set, it answers only what has arrived.
  //   Borrows    this server and `stopping` until serve() has ended.
  [[nodiscard]] virtual Task<> serve(Stream stream, Event& stopping) = 0;
  // The same without such an event.
  [[nodiscard]] Task<> serve(Stream stream);

  // Serves all connections of a listener, as net::serve() does. When canceled, it reads no further
  // requests, and those in progress have `options.drain` to finish.
  //   Returns    never.
  //   Throws     Error when the listener fails.
  //   Canceled   as above; then throws.
  //   Borrows    `listener` and this server until serve() has ended.
  template <AnyListener ListenerType>
  [[nodiscard]] Task<> serve(ListenerType& listener, ServeOptions options = {}) {
    if (options.encryption != nullptr && speaks_http2())
      options.encryption = &options.encryption->with_http2();
    return net::serve(
        listener,
        [this](typename ListenerType::Connection peer, Event& stopping) {
          return serve(std::move(peer), stopping);
        },
        options);
  }

 protected:
  ConnectionServer() = default;
  ConnectionServer(const ConnectionServer&) = default;
  ConnectionServer& operator=(const ConnectionServer&) = default;
  ~ConnectionServer() = default;

 private:
  [[nodiscard]] virtual bool speaks_http2() const { return false; }
};

}  // namespace coracle::net
