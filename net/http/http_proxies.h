// Which proxy a client uses for a URL, and tunnels through it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <coracle/net/http/http_url.h>
#include <coracle/net/http_client.h>

namespace coracle::net {

class HttpProxies {
 public:
  explicit HttpProxies(const HttpClientOptions& options);

  // Returns    nothing for a direct connection.
  //   Throws     Error if the proxy's URL is malformed.
  [[nodiscard]] std::optional<HttpUrl> proxy_for(const HttpUrl& url) const;

 private:
  std::string for_http_;
  std::string for_https_;
  std::string exceptions_;
};

// Asks the proxy at the other end of `stream` to connect it to `server`. (RFC 9110, section 9.3.6)
//   Throws     Error if it refuses.
[[nodiscard]] Task<Stream> open_tunnel(Stream stream, const HttpUrl& proxy, const HostPort& server,
                                       const HttpClientOptions& options);

}  // namespace coracle::net
