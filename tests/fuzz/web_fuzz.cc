// Forms, and the headers of cookies, compression, redirects and WebSockets. The first byte is the
// size of the pieces.
#include <cstdint>

#include <coracle/net/http/form_parser.h>
#include <coracle/net/http/http_compression.h>
#include <coracle/net/http/http_redirects.h>
#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/net/websocket/handshake.h>
#include <coracle/runtime/check.h>

namespace {

using namespace coracle;
using namespace coracle::net;

std::string parse_form(HttpHeaders headers, std::string_view body, std::size_t piece) try {
  FormParser parser(headers);
  std::string all;
  for (bool has_all = false; !parser.has_ended();) {
    CORACLE_CHECK(!std::exchange(has_all, body.empty()), "a form must end with its body");
    parser.add(body.substr(0, piece));
    body.remove_prefix(std::min(piece, body.size()));
    for (;;) {
      if (parser.is_in_value()) all += parser.take_value();
      const auto field = parser.is_in_value() ? std::nullopt : parser.take_field();
      if (!field) break;
      CORACLE_CHECK(field->filename.value_or("").find('/') == std::string::npos,
                    "a file must have no folder");
      all +=
          "|" + field->name + "|" + field->filename.value_or("-") + "|" + field->content_type + "|";
    }
  }
  return all;
} catch (const HttpError&) {
  return "refused";
}

void read_header(const std::string& name, std::string_view value) {
  constexpr std::string_view kKey = "dGhlIHNhbXBsZSBub25jZQ==";
  const WebSocketOptions options{.compresses = true, .subprotocols = "a, b"};
  HttpHeaderList list = offer_handshake(kKey, {});
  list.add("Connection", "upgrade");
  list.add("Sec-WebSocket-Accept", "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=");
  list.set(name, value);
  try {
    HttpResponse response;
    static_cast<void>(list.view().find_cookie("a"));
    static_cast<void>(choose_gzip(list.view(), response, {}));
    if (name == "Content-Type") parse_form(list.view(), value, 100);
    static_cast<void>(redirected({"GET", "http://u:p@a/b/c?d"}, 302, list.view()));
    static_cast<void>(answer_handshake(list.view(), options, response));
    static_cast<void>(check_handshake(list.view(), kKey, options));
  } catch (const Error&) {
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string text(data + 1, data + size);
  for (const char* type : {"Content-Type: multipart/form-data; boundary=b\r\n",
                           "Content-Type: application/x-www-form-urlencoded\r\n"}) {
    CORACLE_CHECK(parse_form(HttpHeaders(type), text, size) ==
                      parse_form(HttpHeaders(type), text, 1 + data[0] % 32),
                  "pieces must not matter");
  }
  constexpr std::array kNames{
      "Cookie", "Accept-Encoding",   "Content-Type",           "Location",
      "Origin", "Sec-WebSocket-Key", "Sec-WebSocket-Protocol", "Sec-WebSocket-Extensions"};
  if (is_header_value(text)) read_header(kNames[data[0] % kNames.size()], text);
  return 0;
}
