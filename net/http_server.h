// Answers HTTP requests.
//
//   net::HttpServer server;
//   server.get("/hello/{name}", [](net::HttpRequest& request) -> net::HttpResponse {
//     return "hello, " + request.parameter("name") + "\n";
//   });
//   co_await server.serve(listener);
#pragma once

#include <chrono>
#include <concepts>
#include <cstddef>
#include <exception>
#include <functional>
#include <limits>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <coracle/net/core/held_bytes.h>
#include <coracle/net/http_json.h>
#include <coracle/net/http_message.h>
#include <coracle/net/http_request.h>
#include <coracle/net/serve.h>
#include <coracle/net/stream.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/log_throttle.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>

namespace coracle::net {

class HttpRoutes;
class HttpVersion;

struct HttpServerOptions {
  // The longest request line with its headers: 414 if the line is longer, 431 if all of it is.
  std::size_t head_bytes_max = std::size_t{16} << 10;
  // The longest body that HttpRequest::body() returns: 413 if it is longer.
  std::size_t body_bytes_max = std::size_t{1} << 20;
  // How long a connection may be idle before its first request, and between two.
  TimeSpan idle_max = std::chrono::seconds(75);
  // How long a client may take to send the line and the headers of a request: 408 if it takes
  // longer.
  TimeSpan head_time_max = std::chrono::seconds(10);
  // How long a client may send nothing of a body that the handler waits for (408), or read nothing
  // of a response (the connection is closed). It also has to be faster than 1,000 bytes per second.
  TimeSpan silence_max = std::chrono::seconds(30);
  // The memory budget for large messages, over all connections (docs/reference/limits.md). Uploads,
  // responses, and the requests that handlers hold each have this much. Beyond it, large transfers
  // wait, and clients that make no progress lose their connection. Beyond eight times as much,
  // large messages are refused. Every connection takes up to 500 KB more; an idle one, 9 KB.
  std::size_t held_bytes_max = std::size_t{64} << 20;
  // How long a handler may continue after its client has left; then it is canceled.
  // Duration::max(): until it ends.
  TimeSpan after_leaving_max = std::chrono::seconds(1);
  // When the server stops: how long an idle connection stays open, for a request that is on its
  // way, and how long an event stream continues.
  TimeSpan after_stopping_max = std::chrono::seconds(1);
  // Whether to compress text, JSON and XML of at least 1 KiB with gzip, for clients that accept it.
  // The size of a compressed response can betray a secret that stands beside an attacker's text.
  bool compresses = false;
  // An Http2 (http2.h), to speak HTTP/2 as well. It must outlive the server.
  const HttpVersion* http2 = nullptr;
  // How many connections may stay open. Further ones are closed after their first response, and
  // get 503 for event streams, WebSockets and gRPC streams. Set it below
  // ServeOptions::connections_max, to keep room for health checks.
  std::size_t lasting_connections_max = std::numeric_limits<std::size_t>::max();
};

// What a handler may return: an HttpResponse; a text; or, as JSON, a struct with CORACLE_FIELDS, a
// list or a map.
template <class T>
concept HttpResult =
    std::is_convertible_v<T, HttpResponse> || std::is_convertible_v<T, std::string_view> ||
    fields_detail::Named<std::remove_cvref_t<T>> ||
    (Packable<std::remove_cvref_t<T>> && requires(T list) {
      requires sizeof(*list.begin()) > 1 ||
                       std::is_class_v<std::remove_cvref_t<decltype(*list.begin())>>;
    });

// Mechanism: T for a T, and for a Task<T>.
template <class T>
struct WithoutTask : std::type_identity<T> {};
template <class T>
struct WithoutTask<Task<T>> : std::type_identity<T> {};

// A handler with a complete response: takes an HttpRequest&, and returns such a result, or a Task
// of one.
template <class Handler>
concept HttpResponder =
    std::is_invocable_r_v<Task<HttpResponse>, Handler&, HttpRequest&> ||
    HttpResult<typename WithoutTask<std::invoke_result_t<Handler&, HttpRequest&>>::type>;

// A handler that sends its response in parts: takes an HttpRequest& and an HttpResponseStream&, and
// returns a Task<>.
template <class Handler>
concept HttpStreamer = std::is_invocable_r_v<Task<>, Handler&, HttpRequest&, HttpResponseStream&>;

template <class Handler>
concept HttpHandler = HttpResponder<Handler> || HttpStreamer<Handler>;

// Takes an HttpRequest&, and returns a std::optional<HttpResponse>, or a Task of that.
template <class Filter>
concept HttpFilter =
    std::is_invocable_r_v<Task<std::optional<HttpResponse>>, Filter&, HttpRequest&> ||
    std::is_invocable_r_v<std::optional<HttpResponse>, Filter&, HttpRequest&>;

using HttpResponseHook = std::function<void(const HttpRequest& request, HttpResponse& response)>;

// The routes of a service. Owns no connections: each call of serve() handles one, and any number
// may run at the same time. Belongs to one loop.
//
// In HTTP/1.1, the requests of one connection are answered one after the other, those of different
// connections at the same time. What the server answers itself:
//   400  the request is malformed, or ambiguous: see "Bad input" in docs/guide/http.md
//   204  OPTIONS, for a route without a handler for it: Allow lists the methods that it has
//   404  there is no such route           405  there is, but not with this method (see Allow)
//   408  413  414  431                    a limit of HttpServerOptions
//   417  501  505                         an expectation, method, coding or version that it lacks
//   500  the handler threw something other than an HttpError; that is also logged
//   503  `held_bytes_max` or `lasting_connections_max`, with Retry-After. 500 if there is no memory
//        for the response to anything but a GET, because its handler has run
class HttpServer : public ConnectionServer {
 public:
  explicit HttpServer(const HttpServerOptions& options = {});
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;
  ~HttpServer();

  // Registers the handler for a method and a path. `{name}` in the path stands for one part, which
  // is not empty, and `{name...}` at its end for all the rest, which may be empty. If several
  // routes fit the path and the method, an exact part comes before `{name}`, and that before
  // `{name...}`. So `handle("OPTIONS", "/{path...}", ...)` gets all preflight requests, whatever
  // other methods their paths have. A route for GET also answers HEAD, unless the same path has a
  // route for HEAD.
  //
  // The handler is kept, and called for each request; if it is a coroutine, it may wait.
  //   Requires   a path that begins with `/` and is not registered for this method yet.
  template <HttpHandler Handler>
  void handle(std::string_view method, std::string_view path, Handler handler) {
    if constexpr (HttpStreamer<Handler>) {
      add(method, path, {.respond = {}, .stream = std::move(handler)});
    } else if constexpr (std::is_invocable_r_v<Task<HttpResponse>, Handler&, HttpRequest&>) {
      add(method, path, {.respond = std::move(handler), .stream = {}});
    } else {
      add(method, path, {.respond = Converting<Handler>{std::move(handler)}, .stream = {}});
    }
  }
  template <HttpHandler Handler>
  void get(std::string_view path, Handler handler) {
    handle("GET", path, std::move(handler));
  }
  template <HttpHandler Handler>
  void post(std::string_view path, Handler handler) {
    handle("POST", path, std::move(handler));
  }
  template <HttpHandler Handler>
  void put(std::string_view path, Handler handler) {
    handle("PUT", path, std::move(handler));
  }
  template <HttpHandler Handler>
  void del(std::string_view path, Handler handler) {
    handle("DELETE", path, std::move(handler));
  }

  // Registers a route for GET that accepts WebSockets (websocket.h), after the filters. The texts
  // of the options are copied.
  void websocket(std::string_view path, std::function<Task<>(HttpRequest&, WebSocket&)> handler,
                 const WebSocketOptions& options = {});

  // Adds a function that sees each request before its handler, also one without a route. If it
  // returns a response or throws, that is the answer, and later ones are not called.
  template <HttpFilter Filter>
  void on_request(Filter filter) {
    if constexpr (std::is_invocable_r_v<std::optional<HttpResponse>, Filter&, HttpRequest&>) {
      filters_.emplace_back(PlainFilter<Filter>{std::move(filter)});
    } else {
      filters_.emplace_back(std::move(filter));
    }
  }
  // Adds a function that sees each response before it is sent, and may change it: also the errors
  // of the server itself, and the headers of a response in parts. For a malformed request, method
  // and target are empty. If it throws, the answer is 500. A request that ends before its response
  // has begun is shown with one that is not sent: 499 if the client has left, as in nginx's log,
  // and 503 if the server has stopped.
  void on_response(HttpResponseHook hook) { response_hooks_.push_back(std::move(hook)); }

  // Has `respond(request, exception)` make the response when a handler or a filter throws an
  // Exception before the response has begun. The first such function that fits the exception and
  // does not return nullopt decides. If it throws, the answer is 500.
  template <std::derived_from<std::exception> Exception, class Function>
  void on_exception(Function respond) {
    exception_hooks_.emplace_back(
        [respond = std::move(respond)](
            const HttpRequest& request,
            const std::exception& thrown) mutable -> std::optional<HttpResponse> {
          const auto* fitting = dynamic_cast<const Exception*>(&thrown);
          if (fitting == nullptr) return std::nullopt;
          return respond(request, *fitting);
        });
  }

  // Serves one connection, until the client or the server closes it. Once `stopping` is set, it
  // answers only one more request, and closes the connection. The other forms of
  // serve(), for a whole listener too, are in serve.h.
  //   Returns    when it is closed.
  //   Throws     Error when it broke.
  //   Canceled   cancels the handler that runs, and throws.
  //   Borrows    this server and `stopping` until serve() has ended.
  [[nodiscard]] Task<> serve(Stream stream, Event& stopping) override;
  using ConnectionServer::serve;

 private:
  friend class GrpcServer;
  friend class HttpConnection;
  friend class HttpExchange;
  friend class HttpRoutes;

  // One of the two functions is set.
  struct Action {
    std::function<Task<HttpResponse>(HttpRequest&)> respond;
    std::function<Task<>(HttpRequest&, HttpResponseStream&)> stream;
    std::string route{};  // its name in statistics: `GET /hello/{name}`
    bool is_grpc = false;
  };

  // Makes a coroutine of a filter that is a plain function.
  template <class Filter>
  struct PlainFilter {
    Filter filter;
    Task<std::optional<HttpResponse>> operator()(HttpRequest& request) {
      co_return filter(request);
    }
  };

  // Makes a Task<HttpResponse> of whatever else a handler returns.
  template <class Handler>
  struct Converting {
    Handler handler;
    Task<HttpResponse> operator()(HttpRequest& request) {
      using Returned = std::invoke_result_t<Handler&, HttpRequest&>;
      using Result = typename WithoutTask<Returned>::type;
      if constexpr (!std::is_convertible_v<Result, HttpResponse> &&
                    !std::is_convertible_v<Result, std::string_view>) {
        std::vector<std::byte> packed;
        Packer out(packed);
        if constexpr (HttpResult<Returned>) {
          pack_value(out, handler(request));
        } else {
          const Result result = co_await handler(request);
          pack_value(out, result);
        }
        co_return co_await json_detail::respond(
            request, packed, json_detail::shape_of<std::remove_cvref_t<Result>>());
      } else if constexpr (HttpResult<Returned>) {
        co_return response_of(handler(request));
      } else {
        auto result = co_await handler(request);
        co_return response_of(std::move(result));
      }
    }
  };

  template <class Result>
  static HttpResponse response_of(Result&& result) {
    if constexpr (std::is_convertible_v<Result, HttpResponse>) {
      return std::forward<Result>(result);
    } else {
      return std::string(result);
    }
  }

  [[nodiscard]] bool speaks_http2() const override { return options_.http2 != nullptr; }
  void add(std::string_view method, std::string_view path, Action action);
  // Returns    the current time as a Date header has it; made once per second.
  [[nodiscard]] std::string_view date();
  // Returns    whether this connection may stay open.
  [[nodiscard]] bool lets_last(const Stream& stream);

  HttpServerOptions options_;
  HeldBytes receiving_;
  HeldBytes sending_;
  HeldBytes handling_;
  std::size_t lasting_ = 0;          // connections
  std::set<const Stream*> passing_;  // the others
  std::unique_ptr<HttpRoutes> routes_;
  std::list<std::function<Task<std::optional<HttpResponse>>(HttpRequest&)>> filters_;
  std::list<HttpResponseHook> response_hooks_;
  std::list<std::function<std::optional<HttpResponse>(const HttpRequest&, const std::exception&)>>
      exception_hooks_;
  std::shared_ptr<void> extension_;  // of GrpcServer::add_to()
  LogThrottle refused_;              // malformed requests
  LogThrottle failed_;               // handlers that threw
  std::string date_;
  std::chrono::sys_seconds date_second_{};
};

}  // namespace coracle::net
