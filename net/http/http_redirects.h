// The request that follows a redirect. (RFC 9110, section 15.4)
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <coracle/net/http_client.h>

namespace coracle::net {

// Returns    the URL that `reference` means on the page at `base`. (RFC 3986, section 5.2)
[[nodiscard]] std::string resolve_url(std::string_view base, std::string_view reference);

// Returns    nothing if the response is no redirect, or if it needs a body that cannot be sent
// again.
//   Throws     Error if it leads from HTTPS to HTTP, to a Unix socket, or to a malformed URL.
[[nodiscard]] std::optional<HttpClientRequest> redirected(const HttpClientRequest& request,
                                                          int status, HttpHeaders response);

}  // namespace coracle::net
