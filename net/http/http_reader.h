// Splits the bytes of one connection into messages, and checks them. Waits for nothing: whoever
// uses it reads from the connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/net/http/http_parser.h>
#include <coracle/net/http_message.h>

namespace coracle::net {

// A message without its body. The views are valid until the next message is read.
struct HttpHead {
  std::string_view method;  // of a request
  std::string_view target;  // of a request: `/path?query`, or `*`
  int status = 0;           // of a response
  HttpHeaders headers;
  std::optional<std::uint64_t> content_length;
  bool is_http_1_0 = false;
  bool keeps_alive = false;
  bool expects_continue = false;  // the client waits for `100 Continue` before it sends the body
};

class HttpReader {
 public:
  // Refuses messages whose line and headers have more than `head_bytes_max` bytes.
  HttpReader(HttpSide side, std::size_t head_bytes_max);

  // For a client: lines may end with LF alone.
  void accept_bare_line_feeds() { accepts_line_feeds_ = true; }
  // For a server: requests may have these methods, besides the usual ones. Borrows the list.
  void accept_methods(const std::vector<std::string>& methods) { methods_ = &methods; }

  enum class Progress : std::uint8_t {
    partial,  // not all has arrived: put the next bytes of the connection into room()
    complete,
    refused,  // malformed, see status() and reason(); no more messages can be read
  };

  // Reads the head of the next message. `has_no_body`: it is the response to a HEAD request.
  //   Requires   that the previous message has ended.
  [[nodiscard]] Progress read_head(HttpHead& head, bool has_no_body = false);

  // Reads the next part of the body.
  //   Returns    complete if it has put `bytes` bytes into `into`: 0 at the end of the body.
  //   Requires   a non-empty buffer.
  [[nodiscard]] Progress read_body(std::span<std::byte> into, std::size_t& bytes);

  // Drops what has arrived of the body.
  //   Returns    whether the message has ended with it.
  [[nodiscard]] bool skip_body();

  // Returns    where to put the next bytes from the connection; never empty.
  [[nodiscard]] std::span<std::byte> room();
  void received(std::size_t bytes) { end_ += bytes; }
  // The connection has ended. For a response without a length, that is the end of its body.
  //   Returns    false if that was in the middle of a message.
  [[nodiscard]] bool finish();

  // Another protocol follows this head, which stays valid.
  //   Returns    what has arrived of it.
  [[nodiscard]] std::string take_rest();
  // Returns    whether a request was refused because its first line is not one of HTTP/1.
  [[nodiscard]] bool is_other_protocol() const { return is_other_protocol_; }
  [[nodiscard]] std::string take_all() {
    head_bytes_ = 0;
    return take_rest();
  }
  [[nodiscard]] HttpHeaders trailers() const { return HttpHeaders(parser_.trailers()); }

  // Returns    whether a part of the next head has arrived.
  [[nodiscard]] bool has_begun() const { return begin_ + head_bytes_ < end_; }

  // Why a message was refused: the status for the client, and a constant text.
  [[nodiscard]] int status() const { return status_; }
  [[nodiscard]] std::string_view reason() const { return reason_; }

 private:
  [[nodiscard]] Progress find_end();
  [[nodiscard]] bool check_line(std::string_view line, std::size_t end);
  [[nodiscard]] Progress parse_head(HttpHead& head, bool has_no_body);
  [[nodiscard]] bool read_request_line(std::string_view line, HttpHead& head);
  [[nodiscard]] bool read_headers(HttpHead& head);
  [[nodiscard]] bool read_target(HttpHead& head);
  void replace_host(HttpHead& head, std::string_view host, std::string_view path);
  [[nodiscard]] HttpParser::Failure parse_request(std::span<char> bytes, std::string_view method);
  [[nodiscard]] bool decode_body();
  [[nodiscard]] bool refuse(int status, std::string_view reason);

  HttpSide side_;
  std::size_t head_bytes_max_;
  bool accepts_line_feeds_ = false;
  bool is_other_protocol_ = false;
  const std::vector<std::string>* methods_ = nullptr;
  HttpParser parser_;

  // [begin_, end_) was not parsed yet; or it begins with the `head_bytes_` of a message without a
  // body, which stay there until the next message is read.
  std::unique_ptr<char[]> buffer_;
  std::size_t capacity_ = 0;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
  std::size_t head_bytes_ = 0;
  std::size_t line_ = 0;        // from begin_: the first line whose end has not arrived
  std::size_t body_begin_ = 0;  // [body_begin_, body_end_) is decoded
  std::size_t body_end_ = 0;
  std::string kept_head_;  // of a message with a body, which needs the buffer; or a changed one

  int status_ = 0;
  std::string_view reason_;
};

}  // namespace coracle::net
