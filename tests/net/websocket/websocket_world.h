// WebSockets between two simulated hosts, and frames that are written and read without our own
// code.
#pragma once

#include <coracle/net/http_wire/deflate.h>
#include "tests/net/http/http_world.h"

namespace coracle::net {

using namespace std::string_literals;

// The key and its proof are the example of RFC 6455.
inline std::string handshake(std::string_view headers = {}) {
  return "GET /ws HTTP/1.1\r\nHost: b\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
         "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n" +
         std::string(headers) + "\r\n";
}
inline const std::string kOffersDeflate = "Sec-WebSocket-Extensions: permessage-deflate\r\n";

inline std::string replaced(std::string text, std::string_view part, std::string_view by) {
  return text.replace(text.find(part), part.size(), by);
}

// `first`: the first byte, such as 0x81 for a whole text.
inline std::string frame(int first, std::string_view payload, bool is_masked = true) {
  const std::size_t size = payload.size();
  std::string bytes{static_cast<char>(first),
                    static_cast<char>((is_masked ? 128 : 0) + (size < 126     ? size
                                                               : size < 65536 ? 126
                                                                              : 127))};
  for (int at = size < 126 ? 0 : size < 65536 ? 2 : 8; at-- > 0;)
    bytes += static_cast<char>(size >> (8 * at));
  if (!is_masked) return bytes.append(payload);
  const std::string_view key = "\x37\xfa\x21\x3d";
  bytes += key;
  for (std::size_t at = 0; at < size; ++at) bytes += static_cast<char>(payload[at] ^ key[at % 4]);
  return bytes;
}

inline std::string close_frame(int code = 1000, const std::string& reason = {},
                               bool is_masked = true) {
  return frame(0x88, std::string{static_cast<char>(code / 256), static_cast<char>(code)} + reason,
               is_masked);
}

inline std::string deflated(const std::string& text) {
  std::string bytes;
  Deflater(DeflateFormat::raw).append(bytes, text);
  return bytes.erase(bytes.size() - 4);
}

// Only a window that reaches the first half can shorten the second.
inline std::string noise_twice(std::size_t half) {
  Random random(1);
  std::string noise;
  while (noise.size() < half) noise += static_cast<char>(random.next());
  return noise + noise;
}

struct RawFrame {
  int first = 0;
  std::string key{};
  std::string payload{};
};

inline std::vector<RawFrame> frames_in(std::string_view bytes) {
  const auto take = [&bytes](std::size_t count) {
    return std::exchange(bytes, bytes.substr(count)).substr(0, count);
  };
  const auto number = [&](std::size_t count) {
    std::size_t value = 0;
    for (const char each : take(count)) value = 256 * value + static_cast<unsigned char>(each);
    return value;
  };
  std::vector<RawFrame> frames;
  while (!bytes.empty()) {
    RawFrame& next = frames.emplace_back();
    next.first = static_cast<int>(number(1));
    const std::size_t second = number(1);
    const std::size_t size =
        second % 128 < 126 ? second % 128 : number(second % 128 == 126 ? 2 : 8);
    next.key = take(second < 128 ? 0 : 4);
    next.payload = take(size);
    for (std::size_t at = 0; at < size && second >= 128; ++at) next.payload[at] ^= next.key[at % 4];
  }
  return frames;
}

// `81:hello 1000`: a close frame is its code.
inline std::string summary_of(std::string_view bytes) {
  std::string text;
  for (const auto& [first, key, payload] : frames_in(bytes)) {
    if (!text.empty()) text += ' ';
    text += first == 0x88 && !payload.empty()
                ? std::to_string(256 * payload[0] + static_cast<unsigned char>(payload[1]))
                : fmt::format("{:x}:{}", first, payload);
  }
  return text;
}

inline Task<> echo_messages(WebSocket& socket) {
  while (const auto message = co_await socket.receive()) co_await socket.send(*message);
}

struct WebSocketWorld : HttpWorld {
  explicit WebSocketWorld(WebSocketOptions options = {}, WebSocketHandler handler = echo_messages,
                          HttpServerOptions limits = {})
      : HttpWorld(
            [=, this](HttpServer& server) {
              server.websocket(
                  "/ws",
                  [=, this](HttpRequest&, WebSocket& socket) -> Task<> {
                    struct Counted {
                      int& count;
                      ~Counted() { --count; }
                    } const counted{++handlers};
                    co_await handler(socket);
                  },
                  options);
            },
            limits, {.drain = 1min}) {}
  ~WebSocketWorld() {
    a.end_all();
    b.end_all();
  }

  // Returns    what the server sends for these frames, and a close frame after them.
  std::string reply_to(const std::string& frames, std::string_view headers = {}) {
    return summary_of(body_of(ask(handshake(headers) + frames + close_frame())));
  }
  void talk(const WebSocketHandler& handler, WebSocketOptions options = {}) {
    run_client([&](HttpClient& client) { return client.websocket(address, handler, options); });
  }

  const std::string address = "ws://" + at_b.to_string() + "/ws";
  int handlers = 0;
};

}  // namespace coracle::net
