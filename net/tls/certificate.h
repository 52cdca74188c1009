// What OpenSSL knows about a certificate, in our words. Mechanism.
#pragma once

#include <openssl/x509.h>

#include <string>
#include <string_view>

#include <coracle/net/tls.h>
#include <coracle/runtime/wall_time.h>

namespace coracle::net {

// Returns whom it was issued for: `CN=client-1,O=example`.
[[nodiscard]] std::string subject_of(const X509* certificate);
// Return when it becomes valid, and when it expires.
[[nodiscard]] WallTime start_of(const X509* certificate);
[[nodiscard]] WallTime expiry_of(const X509* certificate);
// Returns    why it is not valid now, as far as its dates are concerned; empty if it is.
[[nodiscard]] std::string trouble_with_dates_of(const X509* certificate);

// OpenSSL takes a name that begins with a dot for all subdomains, and cuts one at a zero byte.
[[nodiscard]] inline bool is_exact_name(std::string_view name) {
  return !name.empty() && !name.starts_with('.') && name.find('\0') == name.npos;
}

// Accepts only certificates for this DNS name or IP address.
//   Returns    whether it is a DNS name.
bool demand_name(X509_VERIFY_PARAM* rules, const std::string& name,
                 bool accepts_common_name = false);

// Translates the result of a verification, one of OpenSSL's X509_V_ERR values.
[[nodiscard]] TlsError reason_of(long verdict);
// Returns    `certificate "CN=client-1", valid until 2026-01-02T00:00:00Z: certificate revoked`.
[[nodiscard]] std::string describe(const X509* certificate, long verdict);

// What OpenSSL calls for the password of an encrypted key. Without it, it would ask on the
// terminal, and keep the loop waiting.
int ask_nobody(char* into, int size, int for_writing, void* context);

}  // namespace coracle::net
