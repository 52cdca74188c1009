// HTTP/2 (RFC 9113) for HttpServer and HttpClient, on libnghttp2. Link Coracle::http2.
//
//   const net::Http2 http2;
//   net::HttpServer server({.http2 = &http2});
#pragma once

#include <chrono>
#include <cstdint>

#include <coracle/net/http.h>
#include <coracle/net/http_version.h>

namespace coracle::net {

struct Http2Options {
  // How many requests a server takes at once on one connection. Each may have 64 KiB waiting in
  // each direction.
  std::uint32_t streams_max = 256;
  // Whether a client also uses it for `http://` URLs, where it cannot ask (prior knowledge).
  bool without_tls = false;
  // While requests are open, a peer that has been silent for this long gets a ping. Servers of gRPC
  // disconnect clients that ping more often than the default, unless they are told otherwise; a
  // GrpcChannel then doubles this time.
  TimeSpan ping_after = std::chrono::minutes(5);
  // The connection is broken if the peer then stays silent for this long. A client also gives up
  // if the peer's machine has accepted no data for two minutes, unless this time is longer.
  TimeSpan ping_timeout = std::chrono::seconds(20);
  // An older connection gets no further request, so that clients reach new servers; a server says
  // so with GOAWAY. Requests in progress continue. Each connection draws its own limit, up to a
  // tenth lower.
  TimeSpan age_max = Duration::max();
};

// With TLS, both sides agree on the version (ALPN). Without, a server recognizes it by the first
// bytes. Any number of servers, clients and threads may share one Http2.
class Http2 final : public HttpVersion {
 public:
  //   Requires   at least one stream, and times above 0.
  explicit Http2(const Http2Options& options = {});

 private:
  Task<> serve(HttpServer& server, Stream& stream, std::string early,
               Event& stopping) const override;
  [[nodiscard]] Task<std::shared_ptr<HttpSharedConnection>> connect(
      Stream stream, std::size_t head_bytes_max) const override;
  [[nodiscard]] bool is_assumed() const override { return options_.without_tls; }

  Http2Options options_;
};

}  // namespace coracle::net
