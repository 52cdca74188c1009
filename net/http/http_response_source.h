// A response whose headers have reached a client, in any version of HTTP.
#pragma once

#include <coracle/net/http/http_reader.h>
#include <coracle/net/http/http_url.h>
#include <coracle/runtime/task.h>

namespace coracle::net {

class HttpResponseSource {
 public:
  virtual ~HttpResponseSource() = default;

  [[nodiscard]] virtual const HttpUrl& url() const = 0;
  [[nodiscard]] virtual const HttpHead& head() const = 0;
  // See HttpDownload.
  [[nodiscard]] virtual Task<std::size_t> read(std::span<std::byte> into) = 0;
  [[nodiscard]] virtual HttpHeaders trailers() const = 0;
};

}  // namespace coracle::net
