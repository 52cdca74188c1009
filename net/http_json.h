// Structs as the bodies of requests and responses (json.h).
//
//   server.post("/orders", [&](net::HttpRequest& request) -> Task<net::HttpResponse> {
//     const Order order = co_await net::read_json<Order>(request);
//     co_return net::json_response(shop.place(order));
//   });
#pragma once

#include <string>
#include <string_view>

#include <coracle/net/http_message.h>
#include <coracle/net/http_request.h>
#include <coracle/net/json.h>
#include <coracle/runtime/run_blocking.h>

namespace coracle::net {

// Reads the body as a T. An empty body counts as `{}`. Browsers let the pages of any site send
// forms and plain text, so a request with an Origin must say `Content-Type: application/json`.
//   Throws     HttpError(400), which names the field; HttpError(415); as HttpRequest::body().
//   Canceled   throws.
//   Borrows    `request` until it returns.
template <class T>
[[nodiscard]] Task<T> read_json(HttpRequest& request);

// Returns    a response with the value as its body.
template <class T>
[[nodiscard]] HttpResponse json_response(const T& value, int status = 200) {
  HttpResponse response = HttpResponse::json(print_json(value) + "\n");
  response.set_status(status);
  return response;
}

// The same on a worker thread, for a value of megabytes: json_response() blocks the loop for about
// 20 ms for each.
//   Canceled   as run_blocking().
//   Borrows    `value` until it returns. No other task may change it meanwhile.
template <class T>
[[nodiscard]] Task<HttpResponse> json_response_aside(const T& value, int status = 200) {
  const auto make = [&] { return json_response(value, status); };
  co_return co_await BlockingOperation(make, runtime_detail::WorkerPool::messages);
}

// Returns    a response with the body `{"error": code, "message": message}`.
[[nodiscard]] HttpResponse json_error(int status, std::string_view code, std::string_view message);

// For HttpServer::on_response(): gives that form to each error without a Content-Type, also to the
// server's own errors. The code is the name of the status, such as `not_found`.
void errors_as_json(const HttpRequest& request, HttpResponse& response);

// ---- Mechanism ----

namespace json_detail {

// Return     the body, or the parameters of the query, as to_packed() would.
[[nodiscard]] Task<std::vector<std::byte>> pack_body(HttpRequest& request, const Shape& shape);
[[nodiscard]] std::vector<std::byte> pack_query(const HttpRequest& request, const Shape& shape);

// As to_text(), without blocking the loop for long.
[[nodiscard]] Task<std::string> to_text_aside(std::span<const std::byte> packed,
                                              const Shape& shape);
// The same as a response. `packed` counts against the server's memory meanwhile.
[[nodiscard]] Task<HttpResponse> respond(HttpRequest& request, std::span<const std::byte> packed,
                                         const Shape& shape);

}  // namespace json_detail

template <class T>
Task<T> read_json(HttpRequest& request) {
  const std::vector<std::byte> packed =
      co_await json_detail::pack_body(request, json_detail::shape_of<T>());
  Unpacker in = json_detail::wary_unpacker(packed, UnknownFields::refuse);
  T value{};
  if (!unpack_value(in, value)) throw HttpError(400, in.error());
  co_return value;
}

}  // namespace coracle::net
