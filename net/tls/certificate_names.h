// The names in a certificate, for code that does not include OpenSSL. Mechanism.
#pragma once

#include <set>
#include <string>
#include <string_view>

namespace coracle::net::tls_detail {

// Returns    the DNS names and IP addresses of the first certificate in a text in PEM format; none
//            if the text is malformed.
[[nodiscard]] std::set<std::string> names_in_certificate(std::string_view pem);

}  // namespace coracle::net::tls_detail
