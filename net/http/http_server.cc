#include <coracle/net/http_server.h>

#include <chrono>

#include <coracle/net/core/back_end.h>
#include <coracle/net/http/http_connection.h>
#include <coracle/net/http/http_date.h>
#include <coracle/net/http/http_routes.h>
#include <coracle/runtime/wall_time.h>

namespace coracle::net {

HttpServer::HttpServer(const HttpServerOptions& options)
    : options_(options),
      receiving_(options.held_bytes_max, "its request is not finished", "http_closed"),
      sending_(options.held_bytes_max, "it does not read its response", "http_closed"),
      handling_(options.held_bytes_max, "it does not read its response", "http_closed"),
      routes_(std::make_unique<HttpRoutes>()) {}

HttpServer::~HttpServer() = default;

void HttpServer::add(std::string_view method, std::string_view path, Action action) {
  action.route.append(method).append(" ").append(path);
  if (Loop::current_or_null() != nullptr) {  // so that its metrics begin at 0
    static_cast<void>(BackEnd::current().statistics().http_routes.of(action.route));
  }
  routes_->add(method, path, std::move(action));
}

void HttpServer::websocket(std::string_view path,
                           std::function<Task<>(HttpRequest&, WebSocket&)> handler,
                           const WebSocketOptions& options) {
  get(path,
      [handler = std::move(handler), options, subprotocols = std::string(options.subprotocols),
       origins = std::string(options.origins)](HttpRequest& request, HttpResponseStream& response) {
        WebSocketOptions kept = options;
        kept.subprotocols = subprotocols;
        kept.origins = origins;
        return response.accept_websocket(
            [&](WebSocket& socket) { return handler(request, socket); }, kept);
      });
}

bool HttpServer::lets_last(const Stream& stream) {
  if (lasting_ < options_.lasting_connections_max) lasting_ += passing_.erase(&stream);
  return !passing_.contains(&stream);
}

Task<> HttpServer::serve(Stream stream, Event& stopping) {
  return HttpConnection::serve(*this, std::move(stream), stopping);
}

std::string_view HttpServer::date() {
  const auto second = std::chrono::floor<std::chrono::seconds>(wall_time_now());
  if (date_.empty() || second != date_second_) {
    date_second_ = second;
    date_ = print_http_date(second);
  }
  return date_;
}

}  // namespace coracle::net
