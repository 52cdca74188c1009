// The bytes of one request of an HttpClient, piece by piece.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <coracle/net/http/http_url.h>
#include <coracle/net/http_client.h>
#include <coracle/runtime/task.h>

namespace coracle::net {

// Returns    the length of the body; nothing if it is not known.
[[nodiscard]] std::optional<std::uint64_t> length_of(const HttpClientRequest& request);
// Returns    the headers that are the same in all versions of HTTP.
[[nodiscard]] HttpHeaderList headers_to_send(const HttpClientRequest& request, const HttpUrl& url,
                                             std::optional<std::uint64_t> length);
[[nodiscard]] HttpHeaderList trailers_to_send(const HttpClientRequest& request);

class HttpUpload {
 public:
  // What depends on the connection.
  struct Hop {
    bool is_to_proxy = false;
    HttpHeaders headers;
  };

  // The first piece is the head, and with it a small body.
  //   Throws     Error if the request has a source, and a Content-Length that is not a number.
  HttpUpload(std::shared_ptr<const HttpClientRequest> request, const HttpUrl& url, Hop hop);

  // Makes the next piece ready, unless one is.
  //   Throws     what the source throws; Error if it does not have the promised length.
  //   Requires   !is_done().
  [[nodiscard]] Task<> prepare();
  // Returns    the piece that is ready, valid until the next one is prepared.
  [[nodiscard]] std::string_view take();
  [[nodiscard]] bool is_done() const { return ready_.empty() && left_ == 0; }

 private:
  [[nodiscard]] Task<> read_source();
  [[nodiscard]] Task<> expect_end_of_source();

  std::shared_ptr<const HttpClientRequest> request_;
  std::optional<std::uint64_t> left_;  // of the body, after the piece; nullopt while it is unknown
  std::string buffer_;
  std::string_view ready_;
  bool has_source_ended_ = false;
};

}  // namespace coracle::net
