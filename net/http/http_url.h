// The parts of a URL that a client needs.
#pragma once

#include <string>
#include <string_view>

#include <coracle/net/host_port.h>

namespace coracle::net {

struct HttpUrl {
  bool is_secure = false;  // https
  std::string socket;      // the path of a Unix socket, or empty
  HostPort server{std::string(), 0};
  std::string authority;      // the value of the Host header: without the usual port
  std::string target;         // `/path?query`
  std::string authorization;  // the header for `user:password@`; empty without them

  // Returns    whether requests to both may use the same connection.
  [[nodiscard]] bool has_same_origin(const HttpUrl& other) const {
    return is_secure == other.is_secure && socket == other.socket && server == other.server;
  }
};

// Parses `http://host:port/path?query`, `https://...`, or `http+unix://%2Frun%2Fa.sock/path`. Drops
// a fragment.
//   Throws     Error if the URL is malformed, or contains characters that must be percent-encoded.
//              The text has neither its password nor its query.
[[nodiscard]] HttpUrl parse_http_url(std::string_view url);

}  // namespace coracle::net
