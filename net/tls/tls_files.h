// The certificates and keys of a Tls, read again when their files change. Mechanism.
#pragma once

#include <openssl/ssl.h>

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/net/tls.h>
#include <coracle/net/tls/local_files.h>
#include <coracle/runtime/log_throttle.h>
#include <coracle/runtime/time.h>
#include <coracle/runtime/wall_time.h>

namespace coracle::net {

struct SslContextDeleter {
  void operator()(SSL_CTX* context) const { SSL_CTX_free(context); }
};
using UniqueSslContext = std::unique_ptr<SSL_CTX, SslContextDeleter>;

// What the clients of Tls::urgent() offer.
inline constexpr std::string_view kUrgentProtocol = "coracle-urgent";

class TlsFiles {
 public:
  //   Throws     Error if a file is missing or unusable.
  //   Borrows    `options`, which must live as long.
  explicit TlsFiles(const TlsOptions& options);

  // Returns what the present files contain, or the last usable ones contained. New certificates
  // that are not valid now count as unusable while the old ones are valid. Checks them at most once
  // per second.
  [[nodiscard]] SSL_CTX* current();
  [[nodiscard]] WallTime expires();
  [[nodiscard]] WallTime renewal_due();
  // For a server: warns, once for each certificate, if it lacks a purpose or the name that its
  // peers demand. Otherwise only the logs of those peers would have the reason.
  void warn_if_unfit();
  // Lets one client offer this protocol after those of the options.
  void offer_also(SSL* ssl, std::string_view protocol) const;
  // Lets one connection offer or choose `h2` first.
  void prefer_http2(SSL* ssl);

 private:
  using Stamps = std::array<FileStamp, 3>;

  [[nodiscard]] Stamps stamps() const;
  [[nodiscard]] UniqueSslContext load() const;
  // Returns    which file has nothing that is valid at present, and why; empty if all have.
  [[nodiscard]] std::string trouble_with_dates(const SSL_CTX* context) const;
  // Returns    why peers would refuse it where they accept the present one; empty if they would
  // not.
  [[nodiscard]] std::string trouble_with_peers(SSL_CTX* next) const;
  void load_certificate(SSL_CTX* context) const;
  void load_authorities(SSL_CTX* context) const;

  const TlsOptions& options_;
  std::vector<unsigned char> protocols_;  // as ALPN sends them
  std::vector<unsigned char> with_http2_;
  Stamps stamps_;
  UniqueSslContext context_;
  std::optional<TimePoint> checked_;
  LogThrottle failures_;
  std::string last_failure_;  // each other one is logged at once
  bool has_checked_fitness_ = false;
};

}  // namespace coracle::net
