#include <coracle/net/http/http_upload.h>

#include <algorithm>
#include <cerrno>
#include <span>
#include <utility>
#include <vector>

#include <spdlog/fmt/fmt.h>

#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/quote.h>

namespace coracle::net {
namespace {

// A body up to this size is sent together with the headers.
constexpr std::size_t kSmallBytes = std::size_t{32} << 10;
constexpr std::size_t kUploadPieceBytes = std::size_t{256} << 10;

std::string print_head(const HttpClientRequest& request, const HttpUrl& url, HttpUpload::Hop hop,
                       std::optional<std::uint64_t> length) {
  const std::string& method = request.method();
  std::string text = method;
  text.append(hop.is_to_proxy ? " http://" + url.authority : " ")
      .append(url.target)
      .append(" HTTP/1.1\r\n");
  if (!request.headers().find("Host")) append_header(text, "Host", url.authority);
  const HttpHeaderList headers = headers_to_send(request, url, length);
  for (const HttpHeader& header : headers.view()) append_header(text, header.name, header.value);
  for (const HttpHeader& header : hop.headers) append_header(text, header.name, header.value);
  if (!length) append_header(text, "Transfer-Encoding", "chunked");
  return text.append("\r\n");
}

}  // namespace

std::optional<std::uint64_t> length_of(const HttpClientRequest& request) {
  const std::optional<std::string_view> text = request.headers().find("Content-Length");
  if (!request.trailers().empty() && (text || !request.body_source()))
    throw Error(EINVAL, "send", "trailers after a body of a known length");
  if (!request.body_source()) return request.body().size();
  const std::optional<std::uint64_t> length = parse_decimal(text.value_or(""));
  if (text && !length) throw Error(EINVAL, "set header", "Content-Length: " + quote(*text));
  return length;
}

HttpHeaderList headers_to_send(const HttpClientRequest& request, const HttpUrl& url,
                               std::optional<std::uint64_t> length) {
  HttpHeaderList all;
  if (!request.headers().find("User-Agent")) all.add("User-Agent", "coracle");
  if (!request.headers().find("Accept-Encoding")) all.add("Accept-Encoding", "identity");
  if (!url.authorization.empty() && !request.headers().find("Authorization")) {
    all.add("Authorization", url.authorization);
  }
  for (const HttpHeader& header : request.headers()) {
    if (!is_framing_header(header.name)) all.add(header.name, header.value);
  }
  const std::string& method = request.method();
  if (length && (*length > 0 || method == "POST" || method == "PUT" || method == "PATCH"))
    all.add("Content-Length", std::to_string(*length));
  return all;
}

HttpHeaderList trailers_to_send(const HttpClientRequest& request) {
  HttpHeaderList all;
  for (const auto& [name, value] : request.trailers()) {
    if (!is_framing_header(name)) all.add(name, value());
  }
  return all;
}

HttpUpload::HttpUpload(std::shared_ptr<const HttpClientRequest> request, const HttpUrl& url,
                       Hop hop)
    : request_(std::move(request)),
      left_(length_of(*request_)),
      buffer_(print_head(*request_, url, hop, left_)) {
  if (!request_->body_source() && request_->body().size() <= kSmallBytes) {
    buffer_ += request_->body();
    left_ = 0;
  }
  ready_ = buffer_;
}

std::string_view HttpUpload::take() { return std::exchange(ready_, {}); }

// The last piece waits until the source has ended, so that no server keeps a body that was cut.
Task<> HttpUpload::prepare() {
  const std::string_view body = request_->body();
  if (request_->body_source()) {
    if (ready_.empty()) co_await read_source();
    if (left_ == 0 && !has_source_ended_) co_await expect_end_of_source();
  } else if (ready_.empty()) {
    ready_ = body.substr(body.size() - *left_, kUploadPieceBytes);
    *left_ -= ready_.size();
  }
}

Task<> HttpUpload::read_source() {
  buffer_.resize(std::min<std::uint64_t>(kSmallBytes, left_.value_or(kSmallBytes)));
  const std::size_t bytes =
      co_await request_->body_source()(std::as_writable_bytes(std::span(buffer_)));
  has_source_ended_ = bytes == 0;
  buffer_.resize(bytes);
  if (left_) {
    if (bytes == 0) throw Error(EMSGSIZE, "send", "a body that is shorter than its Content-Length");
    *left_ -= bytes;
  } else {
    const HttpHeaderList trailers = bytes == 0 ? trailers_to_send(*request_) : HttpHeaderList();
    for (const HttpHeader& each : trailers.view()) append_header(buffer_, each.name, each.value);
    buffer_.insert(0, fmt::format("{:x}\r\n", bytes)).append("\r\n");
    if (bytes == 0) left_ = 0;
  }
  ready_ = buffer_;
}

Task<> HttpUpload::expect_end_of_source() {
  std::vector<std::byte> beyond(kSmallBytes);
  const std::size_t bytes = co_await request_->body_source()(beyond);
  if (bytes > 0) throw Error(EMSGSIZE, "send", "a body that is longer than its Content-Length");
  has_source_ended_ = true;
}

}  // namespace coracle::net
