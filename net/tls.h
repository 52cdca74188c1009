// TLS 1.3 and 1.2 over TCP, Unix sockets and simulated connections, with OpenSSL. Link
// Coracle::tls.
//
//   const net::Tls tls({.certificate = "server.crt", .key = "server.key"});
//   co_await net::serve(listener, handle, {.encryption = &tls});
//
//   const net::Tls tls({.authorities = "ca.crt"});
//   net::TcpStream plain = co_await net::TcpStream::connect(where);
//   net::Stream stream = co_await tls.connect(std::move(plain), "db.example");
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>
#include <utility>
#include <vector>

#include <coracle/net/encryption.h>
#include <coracle/net/stream.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>
#include <coracle/runtime/wall_time.h>

namespace coracle::net {

class HandshakeTurns;
class TlsCore;
class TlsFiles;

// Why TLS failed. An Error contains one of these as its code, and says more in its text: which
// certificate, which file, what the peer reported.
enum class TlsError : std::uint8_t {
  cut_off = 1,     // the stream ended without TLS's close_notify: bytes may be missing
  expired,         // the peer's certificate has expired
  untrusted,       // none of the accepted CAs has issued it, or it is revoked
  wrong_name,      // the peer's certificate is for another name
  no_certificate,  // the peer has sent no certificate, but must
  refused,         // the peer ended the connection and gave a reason
  not_tls,         // the peer does not use TLS
  failed,          // anything else, such as changed bytes or no common version
  wrong_file,      // a file with a certificate or a key is not usable
};

[[nodiscard]] const std::error_category& tls_category();
[[nodiscard]] std::error_code make_error_code(TlsError error);

// All files are in PEM format.
struct TlsOptions {
  // The file with our certificate, followed by the certificates of intermediate CAs. A server needs
  // it; a client needs it for mutual TLS.
  std::string certificate{};
  // The file with the private key of `certificate`, not encrypted.
  std::string key{};
  // The file with the certificates of the CAs that may have issued the peer's certificate; an
  // intermediate CA is enough. Empty: the CAs that this machine's administrator trusts (for Debian,
  // the package ca-certificates). The file may also contain revocation lists (CRLs): certificates
  // in them are refused, however old the list is. There is no other check for revocation.
  std::string authorities{};
  // Servers: mutual TLS. Each client must have a certificate from a CA in `authorities`, which must
  // be set.
  bool clients_need_certificates = false;
  // Clients: the name in the server's certificate, instead of the name that was connected to. For a
  // group of servers that all have the same name in their certificates, whatever their addresses.
  std::string server_name{};
  // The application's protocols, most preferred first, such as `http/1.1` (ALPN, RFC 7301). If both
  // sides have a list, they must have one in common.
  std::vector<std::string> protocols{};
  // How long the handshake may take.
  TimeSpan handshake_timeout = std::chrono::seconds(10);
  // Clients: a certificate without DNS names may prove the common name (CN) in its subject. Only
  // for old servers: the certificates of clients have common names, too. (RFC 9110, section 4.3.4)
  bool accepts_common_name = false;
  // With `clients_need_certificates`: how many handshakes a server has begun at a time, at least 1.
  // Under a connection storm, this lets admitted handshakes finish before their clients time out.
  // A handshake frees its slot after 250 ms.
  std::size_t handshakes_max = 32;
  // Refuses TLS 1.2. So does a machine whose openssl.cnf says `MinProtocol = TLSv1.3`.
  bool needs_tls_1_3 = false;
};

// The certificates and rules of a server, of a client, or of a program that is both. May be used by
// any number of connections at the same time, all in one loop.
//
// Certificates are renewed by replacing the files: each new connection uses the present ones, and
// those that exist continue. If the new files are unusable (perhaps the key is still missing), or
// not valid now although the old ones are, those remain in use, and a warning is logged. With both
// `server_name` and `clients_need_certificates`, the same holds for a certificate that peers with
// these options would refuse, and a server warns if it has such a certificate. So a program that
// calls a server with another name needs a second Tls for those calls.
//
// Sessions are not resumed, so that each connection checks the certificates. A certificate counts
// as expired according to wall_time_now().
class Tls final : public Encryption {
 public:
  // Reads the files.
  //   Throws     Error if one is missing or unusable, or if the key is not that of the certificate.
  explicit Tls(TlsOptions options = {});
  ~Tls() override;

  // As in encryption.h. The result can be used as a TlsStream. An Error has a TlsError as its code,
  // unless the connection itself broke; TimedOut after `handshake_timeout`.
  //   Requires   a stream that is not encrypted yet; for connect() a name that is not empty.
  [[nodiscard]] Task<Stream> accept(Stream plain) const override;
  [[nodiscard]] Task<Stream> accept_unless_silent(Stream plain, Event& stopping) const override;
  [[nodiscard]] Task<Stream> connect(Stream plain, std::string server) const override;

  // Its clients offer one more protocol, `coracle-urgent`, which servers never choose.
  [[nodiscard]] const Encryption& urgent() const override { return *urgent_; }
  // It puts `h2` before TlsOptions::protocols, or before `http/1.1` if there are none.
  [[nodiscard]] const Encryption& with_http2() const override { return *with_http2_; }
  [[nodiscard]] WallTime expires() const override;
  [[nodiscard]] WallTime renewal_due() const override;
  // With `clients_need_certificates`, a certificate that a client does send must be valid.
  [[nodiscard]] const Encryption& with_optional_certificates() const override { return *optional_; }

 private:
  class Variant;
  enum class Purpose : std::uint8_t { usual, urgent, http2, optional, optional_http2 };

  // `server`: whom a client wants to talk to; nullopt for the server's side.
  [[nodiscard]] Task<Stream> shake_hands(Stream plain, std::optional<std::string> server,
                                         Purpose purpose = Purpose::usual,
                                         Event* stopping = nullptr) const;

  const TlsOptions options_;
  const std::unique_ptr<TlsFiles> files_;
  const std::unique_ptr<const Encryption> urgent_;
  const std::unique_ptr<const Encryption> with_http2_;
  const std::unique_ptr<const Encryption> optional_;
  const std::unique_ptr<const Encryption> optional_with_http2_;
  const std::unique_ptr<HandshakeTurns> admissions_;
};

// One encrypted connection; see Stream. finish() sends TLS's close_notify, and the end of the
// stream. Destroying it does the same, reset() does not. A stream that ends without close_notify
// throws TlsError::cut_off, because an attacker can end a TCP connection, but not forge
// close_notify.
class TlsStream final : public Stream {
 public:
  TlsStream() = default;

  // Takes over what Tls has returned.
  //   Requires   an encrypted stream.
  explicit TlsStream(Stream&& stream);

  // Returns    `TLSv1.3` or `TLSv1.2`.
  [[nodiscard]] std::string version() const;

 private:
  friend class Tls;

  explicit TlsStream(StreamCore& core) : Stream(core) {}
  [[nodiscard]] const TlsCore& tls() const;
};

}  // namespace coracle::net

template <>
struct std::is_error_code_enum<coracle::net::TlsError> : std::true_type {};
