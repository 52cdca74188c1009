// How a connection of an HttpClient becomes a WebSocket.
#include <cerrno>

#include <coracle/net/core/back_end.h>
#include <coracle/net/http/http_client_connection.h>
#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/net/json/base64.h>
#include <coracle/net/websocket/websocket_core.h>
#include <coracle/runtime/core/waiting_for.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {
namespace {

// The beginning of the body often says why.
Task<> throw_refusal_of(HttpClientConnection& connection) {
  const int status = connection.head().status;
  std::string text(500, '\0');
  try {
    const auto bytes = co_await try_for(std::chrono::seconds(1),
                                        connection.read(std::as_writable_bytes(std::span(text))));
    text.resize(bytes.value_or(0));
  } catch (const Error&) {
    text.clear();
  }
  throw WebSocketRefused(
      status, connection.head().headers,
      connection.url().authority + " (" + std::to_string(status) + " " + quote(text) + ")");
}

}  // namespace

WebSocketRefused::WebSocketRefused(int status, HttpHeaders headers, std::string_view subject)
    : Error(EPROTO, "open a WebSocket to", subject), status_(status) {
  for (const HttpHeader& header : headers) headers_.add(header.name, header.value);
}

std::shared_ptr<Mutex> HttpClient::turns_for(const HttpUrl& url) {
  std::erase_if(handshakes_, [](const auto& each) { return each.second.expired(); });
  std::weak_ptr<Mutex>& known = handshakes_[url.socket + url.server.to_string()];
  std::shared_ptr<Mutex> turns = known.expired() ? std::make_shared<Mutex>() : known.lock();
  known = turns;
  return turns;
}

Task<> HttpClient::run_websocket(HttpClientRequest given, WebSocketHandler handler,
                                 WebSocketOptions options) {
  std::string address = given.url();
  if (equals_ignoring_case(address.substr(0, 2), "ws")) address.replace(0, 2, "http");
  if (given.method() != "GET" || !given.body().empty() || given.body_source() ||
      address.find('#') != address.npos) {
    throw Error(EINVAL, "open a WebSocket",
                "(it needs a GET without a body, and a URL without a fragment)");
  }
  const HttpUrl url = parse_http_url(address);
  std::string key(16, '\0');
  BackEnd::current().fill_unpredictably(std::as_writable_bytes(std::span(key)));
  key = encode_base64(key);
  const std::string own(given.headers().find("Sec-WebSocket-Protocol").value_or(""));
  if (options.subprotocols.empty()) options.subprotocols = own;
  const HttpHeaderList offer = offer_handshake(key, options);
  for (const HttpHeader& header : offer.view()) given.set_header(header.name, header.value);
  const auto request = std::make_shared<const HttpClientRequest>(std::move(given));

  std::unique_ptr<HttpClientConnection> connection;
  co_await with_timeout(options_.timeout, [&]() -> Task<> {
    const runtime_detail::WaitingFor step("the WebSocket handshake");
    const std::shared_ptr<Mutex> turns = turns_for(url);
    const Mutex::Guard turn = co_await turns->lock();
    connection = co_await connect(url, /*needs_tunnel=*/true);
    connection->expect_upgrade();
    co_await connection->exchange(request, url);
    if (connection->head().status != 101) co_await throw_refusal_of(*connection);
  });
  WebSocketTerms terms = check_handshake(connection->head().headers, key, options);
  std::string early;
  Stream stream = connection->give_up_stream(early);
  connection.reset();
  WebSocketCore socket(stream, std::move(early), std::move(terms), options);
  co_await socket.run(handler);
}

}  // namespace coracle::net
