// TCP connections and listeners.
//
//   net::TcpListener listener = net::TcpListener::listen(net::Address::from("127.0.0.1:7000"));
//   net::TcpStream peer = co_await listener.accept();
#pragma once

#include <cstdint>
#include <limits>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <coracle/net/address.h>
#include <coracle/net/core/tcp_core.h>
#include <coracle/net/keep_alive.h>
#include <coracle/net/listener.h>
#include <coracle/net/stream.h>
#include <coracle/runtime/task.h>

namespace coracle::net {

// One connected TCP byte stream; see Stream.
//
// Keepalive detects that the peer's machine lost power, the network failed, or an address changed:
// after a minute of silence the kernel sends a probe every 10 s, and after six unanswered probes
// operations throw ETIMEDOUT: two minutes in all (set_keep_alive()). A peer that is only idle
// answers the probes. If there is unacknowledged data, the kernel retransmits that instead, for
// about 15 minutes; set_user_timeout() shortens this.
class TcpStream final : public Stream {
 public:
  TcpStream() = default;

  // Connects to `address`.
  //   Returns    a connected stream.
  //   Throws     Error: `connect 10.0.0.7:7000: Connection refused`. Use with_timeout(): the kernel
  //              waits minutes for a peer that does not answer.
  //   Canceled   gives up the attempt.
  [[nodiscard]] static ConnectOperation connect(const Address& address) {
    return ConnectOperation(address);
  }

  // Connects to one host that has several addresses, as browsers do (RFC 8305): tries the next
  // address when one has failed, or has not answered for 250 ms, alternating between IPv6 and IPv4.
  // The first connection wins, and the other attempts are abandoned.
  //   Returns    a connected stream.
  //   Throws     the Error of the last attempt that failed, if all of them did.
  //   Canceled   gives up all attempts.
  //   Requires   at least one address.
  [[nodiscard]] static Task<TcpStream> connect(std::vector<Address> addresses);

  // Looks up `host`, and connects to its addresses in the same way.
  //   Returns    a connected stream.
  //   Throws     the Error of the lookup, or as above.
  //   Canceled   gives up at once, even if a name server does not answer.
  [[nodiscard]] static Task<TcpStream> connect(std::string host, std::uint16_t port);
  // The same for `HOST:PORT`, as accepted by resolve().
  [[nodiscard]] static Task<TcpStream> connect(std::string where);

  // Takes over a TCP connection that was opened elsewhere. Makes it non-blocking, and closes it in
  // the end.
  //   Throws     Error, after closing it, if it is anything else; always in a simulation.
  //   Requires   a current loop.
  [[nodiscard]] static TcpStream from_descriptor(int descriptor);

  // Takes over a stream that a Listener accepted.
  //   Requires   a TCP connection.
  explicit TcpStream(Stream&& stream);

  // Both stay the same when the connection breaks.
  [[nodiscard]] Address local_address() const { return socket().local_address(); }
  [[nodiscard]] Address peer_address() const { return socket().peer_address(); }

  // ---- Options ----
  // All throw Error when the kernel refuses, and have no effect in a simulation.

  // On by default: small messages are sent at once. If off, they may wait until there is more to
  // send, or the peer has acknowledged everything (Nagle's algorithm).
  void set_no_delay(bool on) { socket().set_no_delay(on); }
  // When to probe a silent peer. Times are rounded up to whole seconds, and must not be 0.
  void set_keep_alive(const KeepAlive& probes) { socket().set_keep_alive(probes); }
  // The size of the kernel's buffers; 0 lets the kernel adjust a buffer automatically. For a window
  // of more than 64 KiB, set `receive_bytes` right after connecting.
  void set_buffers(int send_bytes, int receive_bytes) {
    socket().set_buffers(send_bytes, receive_bytes);
  }
  // As Stream::descriptor().
  [[nodiscard]] int descriptor() const { return socket().descriptor(); }

 private:
  friend class ConnectOperation;
  friend class AcceptOperation<TcpStream>;

  explicit TcpStream(StreamCore& core) : Stream(core) {}
  [[nodiscard]] TcpSocket& socket() const;
};

struct ListenOptions {
  // How many connections may wait in the kernel to be accepted. It takes no more than the system's
  // limit, which is the default: 4,096 (net.core.somaxconn).
  int backlog = std::numeric_limits<int>::max();
  // Lets several listeners share the address (SO_REUSEPORT), one per loop.
  bool reuse_port = false;
};

// A listening TCP socket; see Listener. If the machine loses the listener's address, no client
// arrives until the address is back. `0.0.0.0` and `::` follow every change.
class TcpListener final : public Listener {
 public:
  using Connection = TcpStream;

  // Not listening: every operation fails a check.
  TcpListener() = default;

  // Binds and listens; does not wait. Port 0 chooses a free port: see local_address(). `0.0.0.0`
  // means all IPv4 addresses of the machine, `::` all IPv6 ones (but not IPv4): to serve both,
  // use listen_all(). If a service manager listens there for us, takes its socket
  // (service_manager.h).
  //   Throws     Error: `listen 127.0.0.1:7000: Address already in use`.
  //   Requires   a current loop.
  [[nodiscard]] static TcpListener listen(const Address& address,
                                          const ListenOptions& options = {});

  // The same for several addresses. The listener accepts from each in turn, so the limits of
  // serve() count their connections together. local_address() and descriptor() are those of the
  // first.
  //   Throws     Error if any address fails; then it listens on none.
  //   Requires   a current loop; at least one address.
  [[nodiscard]] static TcpListener listen_all(std::vector<Address> addresses,
                                              const ListenOptions& options = {});

  // Takes over a listening TCP socket that was opened elsewhere, such as by the server that this
  // one replaces. Makes it non-blocking, and closes it in the end.
  //   Throws     Error, after closing it, if it is anything else; always in a simulation.
  //   Requires   a current loop.
  [[nodiscard]] static TcpListener from_descriptor(int descriptor);

  // Waits for a connection, as Listener::accept() does.
  [[nodiscard]] AcceptOperation<TcpStream> accept() { return AcceptOperation<TcpStream>(core()); }

  // Returns    the address it listens on, with the port that the kernel chose.
  [[nodiscard]] Address local_address() const;
  // Returns    the same for each address of listen_all(), in order.
  [[nodiscard]] std::vector<Address> local_addresses() const;

 private:
  TcpListener(std::unique_ptr<ListenerCore> core, std::vector<Address> addresses)
      : Listener(std::move(core)), addresses_(std::move(addresses)) {}

  std::vector<Address> addresses_;
};

}  // namespace coracle::net
