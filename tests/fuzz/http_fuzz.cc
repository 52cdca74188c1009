// What a stranger may send to an HTTP server, or a server to its client: any bytes, in pieces of
// any size. The messages do not depend on the pieces, and what is accepted is safe to use.
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <coracle/net/http/http_range.h>
#include <coracle/net/http/http_reader.h>
#include <coracle/net/http/http_url.h>
#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/error.h>

namespace {

using namespace coracle::net;

constexpr std::size_t kHeadBytesMax = 200;
constexpr std::size_t kRoomMax = std::size_t{64} << 10;

void check_head(const HttpHead& head, HttpSide side) {
  std::size_t bytes = 0;
  for (const HttpHeader& header : head.headers) {
    CORACLE_CHECK(is_token(header.name), "the name of a header must be a token");
    CORACLE_CHECK(is_header_value(header.value), "a header must have no control characters");
    bytes += header.name.size() + header.value.size();
  }
  CORACLE_CHECK(bytes <= kHeadBytesMax, "the headers must be within the limit");
  if (side == HttpSide::client) return;
  CORACLE_CHECK(is_token(head.method), "a method must be a token");
  CORACLE_CHECK(head.target.starts_with('/') || head.target == "*", "a path must begin with /");
  CORACLE_CHECK(head.is_http_1_0 || head.headers.find("host"), "there must be a host");
  static_cast<void>(decode_percent(head.target, /*is_query=*/true));
  const std::optional<HttpRange> range =
      parse_http_range(head.headers.find("Range").value_or(""), 100);
  CORACLE_CHECK(!range || (range->begin <= range->end && range->end <= 100),
                "a range must be in the file");
}

// Returns    the messages of a stream that arrives in pieces of these sizes, repeated.
std::string receive(HttpSide side, std::string_view stream, std::span<const std::uint8_t> sizes) {
  std::string received;
  HttpReader reader(side, kHeadBytesMax);
  if (side == HttpSide::client && stream.size() % 4 != 0) reader.accept_bare_line_feeds();
  HttpHead head;
  bool in_body = false;
  for (std::size_t piece = 0;;) {
    std::array<std::byte, 100> buffer{};
    std::size_t bytes = 0;
    const HttpReader::Progress progress =
        in_body ? reader.read_body(buffer, bytes) : reader.read_head(head);
    if (progress == HttpReader::Progress::refused) {
      CORACLE_CHECK(reader.status() >= 400 && !reader.reason().empty(), "there must be a reason");
      return received.append("refused ").append(reader.reason());
    }
    if (progress == HttpReader::Progress::complete) {
      if (in_body) {
        received.append(reinterpret_cast<const char*>(buffer.data()), bytes);
        in_body = bytes > 0;
        for (const HttpHeader& each : in_body ? HttpHeaders() : reader.trailers()) {
          CORACLE_CHECK(is_token(each.name) && is_header_value(each.value),
                        "a trailer must be a header");
          received.append(each.name).append(each.value);
        }
      } else {
        check_head(head, side);
        received.append("\n").append(head.method).append(" ").append(head.target).append(" ");
        in_body = true;
      }
      continue;
    }
    if (stream.empty()) return received.append(reader.finish() ? " end" : " cut off");
    const std::span<std::byte> room = reader.room();
    CORACLE_CHECK(!room.empty() && room.size() <= kRoomMax, "the buffer must be bounded");
    const std::size_t size =
        std::min({std::size_t{1} + sizes[piece++ % sizes.size()], room.size(), stream.size()});
    std::memcpy(room.data(), stream.data(), size);
    reader.received(size);
    stream.remove_prefix(size);
  }
}

void parse_url(std::string_view text) {
  try {
    const HttpUrl url = parse_http_url(text);
    CORACLE_CHECK(url.target.starts_with('/'), "a path must begin with /");
    CORACLE_CHECK(is_header_value(url.target) && is_host(url.authority),
                  "a URL must not add anything to a request");
  } catch (const coracle::Error&) {  // malformed
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  constexpr std::size_t kSizes = 4;
  constexpr std::array<std::uint8_t, 1> kLongPieces{255};
  if (size < kSizes) return 0;
  const HttpSide side = data[0] % 2 == 0 ? HttpSide::server : HttpSide::client;
  const std::string_view stream(reinterpret_cast<const char*>(data) + kSizes, size - kSizes);
  CORACLE_CHECK(
      receive(side, stream, kLongPieces) == receive(side, stream, std::span(data, kSizes)),
      "the messages must not depend on how the stream is split");
  parse_url(stream);
  return 0;
}
