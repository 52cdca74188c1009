// Parses the headers and the body of one message: llhttp, the parser of Node.js, behind an
// interface that does not need its header.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>

namespace coracle::net {

enum class HttpSide : std::uint8_t {
  server,  // reads requests
  client,  // reads responses
};

class HttpParser {
 public:
  explicit HttpParser(HttpSide side);
  HttpParser(const HttpParser&) = delete;
  HttpParser& operator=(const HttpParser&) = delete;
  ~HttpParser();

  enum class Failure : std::uint8_t {
    none,
    method,  // a request has a method that llhttp does not know
    other,
  };
  struct Parsed {
    std::size_t used = 0;  // how many bytes belong to this message
    std::size_t body = 0;  // how many decoded bytes of the body are at the front now
    Failure failure = Failure::none;
  };

  // Begins the next message. `has_no_body`: it is the response to a HEAD request.
  void begin(bool has_no_body);

  // Called after the head. Chunk sizes, extensions and trailers may have so many bytes, and 15 more
  // for each byte of the body. (RFC 9112, section 7.1.1)
  void limit_framing(std::uint64_t bytes);

  // Parses the next bytes of the message, up to its end. Moves the bytes of the body to the front
  // of `bytes`, without the chunk headers between them. Does not change a head.
  [[nodiscard]] Parsed parse(std::span<char> bytes);

  // The same for a body whose chunks may have lines that end with LF alone.
  [[nodiscard]] Parsed parse_tolerantly(std::span<char> bytes);

  // The connection has ended.
  //   Returns    false if that was in the middle of the message.
  [[nodiscard]] bool finish();
  // No message follows. Frees the memory, if this one is complete: only is_complete() and
  // trailers() may be called then.
  void release();

  // Returns    whether the end of the message was parsed.
  [[nodiscard]] bool is_complete() const;
  // Returns    why parse() failed: a constant.
  [[nodiscard]] const char* reason() const;

  // Known once all headers were parsed:
  [[nodiscard]] bool keeps_alive() const;
  // Returns    the lines after the chunks of a complete message.
  [[nodiscard]] std::string_view trailers() const;
  [[nodiscard]] bool asks_for_upgrade() const;
  [[nodiscard]] int status() const;

 private:
  struct State;

  [[nodiscard]] Parsed execute(std::span<const char> bytes);

  std::unique_ptr<State> state_;
};

}  // namespace coracle::net
