// What HttpServer and HttpClient need of HTTP/2, so that programs without it do not link it.
// Mechanism: users read http2.h.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include <coracle/net/stream.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/task.h>

namespace coracle::net {

class HttpServer;
class HttpSharedConnection;

class HttpVersion {
 public:
  // As HttpServer::serve(). `early`: what has been read from the stream.
  [[nodiscard]] virtual Task<> serve(HttpServer& server, Stream& stream, std::string early,
                                     Event& stopping) const = 0;

  // Returns    once the server has answered in this version.
  [[nodiscard]] virtual Task<std::shared_ptr<HttpSharedConnection>> connect(
      Stream stream, std::size_t head_bytes_max) const = 0;

  // Returns    whether clients use it without TLS.
  [[nodiscard]] virtual bool is_assumed() const = 0;

 protected:
  ~HttpVersion() = default;
};

}  // namespace coracle::net
