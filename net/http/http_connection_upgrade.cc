// How a connection of an HttpServer becomes a WebSocket.
#include <coracle/net/http/http_connection.h>
#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/net/websocket/websocket_core.h>
#include <coracle/runtime/core/scope_guard.h>

namespace coracle::net {

using runtime_detail::ScopeGuard;

Task<> HttpConnection::upgrade(HttpResponse& head, WebSocketHandler handler,
                               WebSocketOptions options) {
  const std::unique_ptr<WebSocketCore> socket = switch_protocols(head, options);
  websocket_ = socket.get();
  const ScopeGuard at_end([&] {
    websocket_ = nullptr;
    expect(socket->has_given_up() ? Next::reset : Next::gone);
  });
  try {
    co_await socket->run(handler);
  } catch (const std::exception& thrown) {
    if (!socket->has_caused(std::current_exception())) report_failure(thrown.what());
  }
}

void HttpConnection::announce_expiry() {
  constexpr int kUnauthorized = 4401;
  if (websocket_ != nullptr) websocket_->close(kUnauthorized, kExpired);
}

std::unique_ptr<WebSocketCore> HttpConnection::switch_protocols(HttpResponse& head,
                                                                const WebSocketOptions& options) {
  CORACLE_CHECK(progress_ == Sending::nothing,
                "a WebSocket must be accepted before the first write");
  offers_upgrade_ = true;
  WebSocketTerms terms = answer_handshake(head_.headers, options, head, stream_.is_encrypted());
  const bool has_body = head_.content_length > 0 || head_.headers.find("Transfer-Encoding");
  if (head_.method != "GET" || head_.is_http_1_0 || has_body)
    throw HttpError(400, "a WebSocket begins with a GET of HTTP/1.1, without a body");
  if (stopping_.is_set()) throw HttpError(503, "the server is stopping");
  demand_lasting();
  head.status_ = 101;
  for (const HttpResponseHook& hook : server_.response_hooks_) hook(request_, head);
  if (head.status() != 101) throw HttpError(std::max(head.status(), 400), head.body());
  progress_ = Sending::upgraded;
  expect(Next::close);
  response_room_.release();
  out_.clear();
  append_head(head, std::nullopt);
  stream_.write_now(std::as_bytes(std::span(out_).subspan(std::exchange(sent_ahead_, 0))));

  // An idle WebSocket should take little memory.
  std::string().swap(out_);
  static_cast<void>(std::exchange(head.headers_, {}));
  stream_.report_end_to(nullptr);
  return std::make_unique<WebSocketCore>(stream_, reader_.take_rest(), std::move(terms), options,
                                         &memory_, &response_room_);
}

}  // namespace coracle::net
