// What a file of CAs and revocation lists contains. OpenSSL skips all that is not PEM, so a list in
// another form would revoke nothing. Mechanism.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace coracle::net::tls_detail {

// Returns    why OpenSSL would leave out a certificate or a list of this file; an empty text if it
//            reads them all. Keys, and text between the blocks, are harmless.
[[nodiscard]] std::string skipped_part_of(std::string_view file);

// For any file of certificates or keys that OpenSSL has refused.
//   Returns    `; it is indented` or the like, if it has a usual flaw; else its first label.
[[nodiscard]] std::string flaw_in_pem(std::string_view file);

// Returns    the revocation lists that OpenSSL reads from it, each in PEM format.
[[nodiscard]] std::vector<std::string> revocation_lists_in(std::string_view file);

}  // namespace coracle::net::tls_detail
