// Decompresses the body of a response while it is read.
#pragma once

#include <span>
#include <string>

#include <coracle/net/http/http_response_source.h>
#include <coracle/net/http_wire/deflate.h>

namespace coracle::net {

class GzipBody {
 public:
  explicit GzipBody(HttpHeaders received);

  // Returns    the headers, without those that describe the compressed form.
  [[nodiscard]] HttpHeaders headers() const { return headers_.view(); }

  // See HttpDownload::read().
  [[nodiscard]] Task<std::size_t> read(HttpResponseSource& source, std::span<std::byte> into);

 private:
  HttpHeaderList headers_;
  Inflater inflater_{DeflateFormat::gzip};
  std::string buffer_ = std::string(std::size_t{16} << 10, '\0');
  std::string_view input_;
  bool has_begun_ = false;
  bool is_after_end_ = false;
};

}  // namespace coracle::net
