// Issues certificates for a group of machines, or for tests. Link Coracle::tls.
//
//   const auto authority = net::CertificateAuthority::create("my cluster", from, until);
//   const net::IssuedCertificate server = authority.issue(
//       {.subject = "db1", .names = {"db1.example", "10.0.0.7"}, .from = from, .until = until});
//
// TlsOptions needs authority.own().certificate, server.certificate and server.key as files.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include <coracle/runtime/core/build_mode.h>
#include <coracle/runtime/wall_time.h>

namespace coracle::net {

struct CertificateRequest {
  // Whom it is for, to be shown in messages.
  std::string subject{};
  // DNS names and IP addresses that the owner may use. Clients usually need none.
  std::vector<std::string> names{};
  // Servers and clients need different certificates; some programs are both.
  bool for_servers = true;
  bool for_clients = true;
  WallTime from{};
  WallTime until{};
};

// Both in PEM format.
struct IssuedCertificate {
  std::string certificate;
  std::string key;  // whoever has it can act as the owner of the certificate
};

// Whoever has its key can issue certificates that all members accept. Keys are for ECDSA with
// P-256.
class CertificateAuthority {
 public:
  // Makes a new CA.
  //   Throws     Error if `from` is not before `until`.
  [[nodiscard]] static CertificateAuthority create(const std::string& subject, WallTime from,
                                                   WallTime until);
  // Continues with a CA whose certificate and key were stored, in PEM format.
  //   Throws     Error if one is malformed, or they do not belong together.
  [[nodiscard]] static CertificateAuthority load(const IssuedCertificate& stored);

  CertificateAuthority(CertificateAuthority&&) noexcept;
  CertificateAuthority& operator=(CertificateAuthority&&) noexcept;
  ~CertificateAuthority();

  // Makes a new key, and a certificate for it.
  //   Throws     Error if a name is neither a DNS name nor an IP address, if peers would refuse the
  //              certificate for one of its names, if `from` is not before `until`, or if `until`
  //              is after the end of the CA's own certificate.
  [[nodiscard]] IssuedCertificate issue(const CertificateRequest& request) const;

  // Returns    its own certificate, for TlsOptions::authorities, and its key.
  [[nodiscard]] const IssuedCertificate& own() const;
  // Returns    when that certificate expires, and with it all that it has issued.
  [[nodiscard]] WallTime expires() const;

 private:
  struct State;
  explicit CertificateAuthority(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

}  // namespace coracle::net
