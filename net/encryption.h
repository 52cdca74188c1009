// What encrypts and authenticates connections. Tls (tls.h) implements it. serve(), RPC, HTTP and
// the Raft transport accept it as an option, so that only programs that use it need OpenSSL.
#pragma once

#include <string>
#include <utility>

#include <coracle/net/stream.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/wall_time.h>

namespace coracle::net {

// The interface through which servers and clients encrypt their connections. See tls.h.
class Encryption {
 public:
  Encryption() = default;
  Encryption(const Encryption&) = delete;
  Encryption& operator=(const Encryption&) = delete;
  virtual ~Encryption() = default;

  // The server's side of a new connection.
  //   Returns    the encrypted stream, which is used like `plain`.
  //   Throws     Error when the client does not prove who it is, breaks the protocol, or takes too
  //              long. The connection is closed then.
  //   Canceled   closes the connection.
  //   Borrows    this object until it returns.
  [[nodiscard]] virtual Task<Stream> accept(Stream plain) const = 0;

  // The same for a server that may stop. Once `stopping` is set, it does not wait long for a client
  // that has sent nothing at all.
  //   Returns    a stream that is not connected if the client has left without sending anything,
  //              as one does that only checks the port.
  //   Borrows    also `stopping`.
  [[nodiscard]] virtual Task<Stream> accept_unless_silent(Stream plain, Event& /*stopping*/) const {
    return accept(std::move(plain));
  }

  // The client's side. `server` is the name or IP address that it wants to talk to; the peer must
  // prove that this is its own.
  //   Returns, Throws, Canceled, Borrows   as accept().
  [[nodiscard]] virtual Task<Stream> connect(Stream plain, std::string server) const = 0;

  // Returns    the same for connections that must not wait behind a crowd of new clients, such as
  //            those between the servers of a cluster. It lives as long as this object.
  [[nodiscard]] virtual const Encryption& urgent() const { return *this; }

  // Returns    the same for connections that prefer HTTP/2 (ALPN). It lives as long as this object.
  [[nodiscard]] virtual const Encryption& with_http2() const { return *this; }

  // Returns    when our own certificate expires, or one of its CAs if that is earlier;
  //            WallTime::max() without one.
  [[nodiscard]] virtual WallTime expires() const = 0;
  // Returns    from when on it is overdue for renewal. For Tls: 14 days before a certificate
  //            expires, or a fifth of its lifetime if that is less.
  [[nodiscard]] virtual WallTime renewal_due() const { return expires(); }

  // Returns    the same for a server whose clients may also come without a certificate, because
  //            they prove who they are in another way. It lives as long as this object.
  [[nodiscard]] virtual const Encryption& with_optional_certificates() const { return *this; }
};

}  // namespace coracle::net
