// The flag --tls, which servers and clients have in common.
#pragma once

#include <memory>
#include <string>

#include <coracle/net/encryption.h>
#include <coracle/runtime/flags.h>

namespace coracle::raft {

// Names a folder with `ca.crt`, `tls.crt` and `tls.key`, as `coracle certificates`, cert-manager
// and Kubernetes make them.
class TlsFlag {
 public:
  // Has the folder that CORACLE_TLS names, if any.
  [[nodiscard]] static TlsFlag from_environment();

  // Adds --tls, whose value can also come from the environment variable CORACLE_TLS.
  //   Borrows    this object until `command` has been parsed.
  void add_to(Flags& command);

  // What the servers of a cluster and their clients use: both sides need a certificate, and each
  // server proves that it is a member.
  //   Returns    nullptr without --tls; else an object that lives as long as this one.
  //   Throws     Error when a file is missing or unusable.
  [[nodiscard]] const net::Encryption* encryption() const;

  // The same object, for an owner that outlives this flag.
  [[nodiscard]] std::shared_ptr<const net::Encryption> shared_encryption() const;

  // For an HTTP server: the same certificate, but clients need none.
  //   Returns, Throws   as above.
  [[nodiscard]] const net::Encryption* encryption_for_anyone() const;

 private:
  std::string folder_;
  mutable std::shared_ptr<const net::Encryption> encryption_;
  mutable std::shared_ptr<const net::Encryption> for_anyone_;
};

}  // namespace coracle::raft
