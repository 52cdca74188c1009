// The opening handshake, on both sides. (RFC 6455, section 4, and RFC 7692, sections 5 and 7.1)
#pragma once

#include <string>
#include <string_view>

#include <coracle/net/http_message.h>
#include <coracle/net/websocket.h>

namespace coracle::net {

struct WebSocketTerms {
  bool is_client = false;
  int window_bits = 0;             // for what this side sends; 0 without compression
  bool peer_keeps_window = false;  // this side never does
  std::string subprotocol{};
};

// Letter case, the usual port and a slash at the end do not count.
[[nodiscard]] bool is_same_origin(std::string_view one, std::string_view other);

// Adds its headers to `answer`. A server asks that each message be compressed by itself, so that an
// idle connection needs no memory of zlib.
//   Throws     HttpError: 426 if the headers ask for no WebSocket of version 13; 400; 403.
[[nodiscard]] WebSocketTerms answer_handshake(HttpHeaders request, const WebSocketOptions& options,
                                              HttpResponse& answer, bool is_encrypted = false);

// `key`: 16 random bytes in base64.
//   Throws     Error if the subprotocols are not tokens, or not all different.
[[nodiscard]] HttpHeaderList offer_handshake(std::string_view key, const WebSocketOptions& options);

//   Throws     Error if the headers of a 101 do not fit that offer.
[[nodiscard]] WebSocketTerms check_handshake(HttpHeaders answer, std::string_view key,
                                             const WebSocketOptions& options);

}  // namespace coracle::net
