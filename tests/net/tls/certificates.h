// Certificates for tests, issued anew by each test program.
#pragma once

#include <fstream>
#include <string>
#include <vector>

#include <coracle/net/certificate_authority.h>
#include <coracle/net/tls.h>
#include <coracle/runtime/wall_time.h>
#include "tests/runtime/temporary_directory.h"

namespace coracle::net {

// Valid in simulations, too, which begin in the year 2000.
inline const WallTime kLongAgo = *parse_wall_time("1999-01-01T00:00:00Z");
inline const WallTime kFarAway = *parse_wall_time("2099-01-01T00:00:00Z");

inline void write_file(const std::string& path, const std::string& text) {
  std::ofstream(path, std::ios::binary) << text;
}

// A folder with `ca.crt`, and with `NAME.crt` and `NAME.key` for each certificate.
class Certificates {
 public:
  explicit Certificates(const std::string& authority = "test authority")
      : authority_(CertificateAuthority::create(authority, kLongAgo, kFarAway)) {
    write_file(path("ca.crt"), authority_.own().certificate);
  }

  [[nodiscard]] std::string path(const std::string& name) const { return directory_ / name; }

  void issue(const std::string& file, const CertificateRequest& request) {
    const IssuedCertificate issued = authority_.issue(request);
    write_file(path(file + ".key"), issued.key);
    write_file(path(file + ".crt"), issued.certificate);
  }
  // The same for a name, valid for long.
  void issue_for(const std::string& file, std::vector<std::string> names) {
    issue(file, {.subject = file, .names = std::move(names), .from = kLongAgo, .until = kFarAway});
  }

  [[nodiscard]] const CertificateAuthority& authority() const { return authority_; }

  // Options that use an issued certificate, and accept what this authority has issued.
  [[nodiscard]] TlsOptions options(const std::string& file) const {
    return {.certificate = path(file + ".crt"),
            .key = path(file + ".key"),
            .authorities = path("ca.crt")};
  }
  // Options of a client without a certificate.
  [[nodiscard]] TlsOptions options() const { return {.authorities = path("ca.crt")}; }

 private:
  TemporaryDirectory directory_;
  CertificateAuthority authority_;
};

}  // namespace coracle::net
