// What a handler of HttpServer gets: the request, and, if it wants to send its response in parts,
// the response.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/net/http_message.h>
#include <coracle/net/websocket.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>
#include <coracle/runtime/wall_time.h>

namespace coracle::net {

class HttpExchange;

// One request. Exists, with everything that it returns as a view, until the handler has ended.
class HttpRequest {
 public:
  HttpRequest(const HttpRequest&) = delete;
  HttpRequest& operator=(const HttpRequest&) = delete;

  // Returns    `GET`, `POST`, ... A handler for GET also gets HEAD; the server then sends only the
  //            headers of its response.
  [[nodiscard]] std::string_view method() const { return method_; }
  // Returns    the path and the query as they were sent: `/hello/J%C3%BCrgen?loud=1`.
  [[nodiscard]] std::string_view target() const { return target_; }
  // Returns    the path of its route as it was registered, `/hello/{name}`; empty if it has none.
  //            Decide about permissions by this: the same target can be written in many ways.
  [[nodiscard]] std::string_view route() const { return route_; }
  // Returns    `1.0`, `1.1` or `2`.
  [[nodiscard]] std::string_view version() const;
  // Returns    when its headers had arrived.
  [[nodiscard]] TimePoint arrived() const { return arrived_; }

  // Returns    the decoded part of the path that stands for `{name}` in the route: `Jürgen`. Can
  //            contain any byte.
  //   Throws   Error if the route has no parameter of that name.
  [[nodiscard]] std::string parameter(std::string_view name) const;

  // Returns    the decoded value of `name` in the query, `1` for `?loud=1`; nullopt if it is not
  //            there. If it is there several times, the first one.
  //   Throws   HttpError(400) if its percent-encoding is invalid.
  [[nodiscard]] std::optional<std::string> query(std::string_view name) const;

  // Returns    all names and values of the query, decoded and in order.
  //   Throws   as query().
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> query_parameters() const;

  [[nodiscard]] HttpHeaders headers() const { return headers_; }
  // Returns    the value of the first header of that name; nullopt if there is none.
  [[nodiscard]] std::optional<std::string_view> header(std::string_view name) const {
    return headers_.find(name);
  }

  // Returns    the value of that cookie, percent-decoded; nullopt if there is none.
  [[nodiscard]] std::optional<std::string> cookie(std::string_view name) const {
    return headers_.find_cookie(name);
  }
  // Returns    whether it asks to become a WebSocket.
  [[nodiscard]] bool asks_for_websocket() const;

  // Returns    the client's address, for logs: `10.0.0.7:51234`. Behind a proxy, the proxy's.
  [[nodiscard]] const std::string& peer_name() const;
  // What the client's certificate says: as in Stream.
  [[nodiscard]] bool proves_name(std::string_view name) const;
  [[nodiscard]] std::string peer_subject() const;

  // Returns    what is set when the server begins to stop, so that a long poll can answer at once.
  //            The server does not end an event stream or a WebSocket whose handler has asked for
  //            this.
  [[nodiscard]] Event& stopping();

  // Compares If-Match, If-Unmodified-Since, If-None-Match and If-Modified-Since with the present
  // version of what is asked for. `tag`: its ETag, with the quotes; empty if it does not exist.
  //   Returns    true to continue; false if the client has this version: answer with 304 then.
  //   Throws     HttpError(412) if the request was meant for another version.
  [[nodiscard]] bool check_preconditions(std::string_view tag,
                                         std::optional<WallTime> modified = {}) const;

  // Reads the whole body.
  //   Returns    what was not read before; empty if the request has no body.
  //   Throws     HttpError(413) if it is longer than `body_bytes_max` (HttpServerOptions), 408 if
  //              the client stops sending, 400 if it is malformed, 503 if the server has no memory
  //              for it; Error when the connection broke. Let it pass, and the client gets the
  //              right response.
  //   Canceled   throws; the bytes read so far are lost.
  //   Borrows    this request until it returns.
  [[nodiscard]] Task<std::string> body();

  // Reads the next part of the body, so that it never has to be in memory as a whole. Has no limit:
  // a handler that has seen enough returns its response, and the connection is closed.
  //   Returns    how many bytes were put into `into`; 0 at the end of the body.
  //   Throws     as body(), except for 413 and 503.
  //   Canceled   loses nothing.
  //   Borrows    `into` and this request until it returns.
  //   Requires   a non-empty buffer; no other read in progress.
  [[nodiscard]] Task<std::size_t> read(std::span<std::byte> into);
  // Returns    the headers after the body, once that has been read to its end.
  [[nodiscard]] HttpHeaders trailers() const;

  // Waits until `held_bytes_max` has room for a response of about this size, and keeps that room
  // for what the handler sends next: the response, or a gRPC reply, or a part, event or
  // WebSocket::send() of over 64 KiB. Shorter ones use up only their own size; a stream gives
  // the rest back by reserving 0 bytes. So many clients of a large response take turns instead of
  // being refused. Others wait meanwhile: make the response next.
  //   Canceled   throws.
  [[nodiscard]] Task<> reserve_response(std::size_t bytes);

 private:
  friend class HttpExchange;
  friend class HttpFiles;
  friend class HttpRoutes;

  explicit HttpRequest(HttpExchange& exchange) : exchange_(exchange) {}

  HttpExchange& exchange_;
  std::string_view method_;
  std::string_view target_;
  std::string_view route_;
  TimePoint arrived_{};
  HttpHeaders headers_;
  const std::vector<std::string>* names_ = nullptr;  // of the parameters of the route
  std::vector<std::string_view> values_;             // as they were sent
};

// A response that is sent while its handler runs: of any length, and as slowly as it is made. The
// handler takes it as its second parameter:
//
//   server.get("/count", [](net::HttpRequest&, net::HttpResponseStream& response) -> Task<> {
//     for (int i = 0; i < 1000; ++i) co_await response.write(std::to_string(i) + "\n");
//   });
//
// The headers are sent with the first write. An exception before that is answered as usual. After
// it, the only way to tell the client that something is missing is to break the connection, and
// that is what happens.
class HttpResponseStream {
 public:
  HttpResponseStream(const HttpResponseStream&) = delete;
  HttpResponseStream& operator=(const HttpResponseStream&) = delete;

  // Status and headers: as those of HttpResponse, 200 by default. With a Content-Length, the client
  // knows the size in advance, and the handler must write exactly that much.
  //   Throws     Error if they are not valid, see HttpResponse::set_header().
  //   Requires   that nothing was written yet.
  void set_status(int status);
  void set_header(std::string_view name, std::string_view value);
  void add_header(std::string_view name, std::string_view value);
  void set_cookie(std::string_view name, std::string_view value, const CookieOptions& options = {});
  // Adds a header that follows the body, at any time. HTTP/1.0 has none, nor has HTTP/1.1 with a
  // Content-Length.
  void add_trailer(std::string_view name, std::string_view value);

  // Sends a part of the body. Waits while the client does not read, so that memory stays bounded.
  // In HTTP/1.1 a part is one chunk, unless the body is compressed or has a Content-Length.
  //   Returns    once the stream has accepted all of it.
  //   Throws     Error when the client has gone, or reads nothing for `silence_max`, or asked only
  //              for the headers (HEAD). Let it pass: that ends the handler.
  //   Canceled   throws; the client gets a broken response.
  //   Borrows    `part` until it returns.
  //   Requires   no other write in progress.
  [[nodiscard]] Task<> write(std::string_view part);
  // The same for `bytes` bytes of a file. With a Content-Length, see Stream::write_file().
  //   Throws     also Error if the file cannot be read, or is shorter.
  [[nodiscard]] Task<> write_file(File& file, std::uint64_t offset, std::uint64_t bytes);

  // Sends a server-sent event (`new EventSource(url)` in a browser). The first one sets the headers
  // for it. While the handler waits for the next one, the server sends a comment every 15 s. A
  // server that stops cancels the handler of a GET and ends the response, and browsers connect
  // again.
  //   `data`     any text; each of its lines becomes a `data:` line.
  //   `event`    the type of the event; `message` if empty.
  //   `id`       what the browser sends as `Last-Event-ID` when it connects again.
  //   Throws     as write(); Error if `event` or `id` contains a line break. The first one
  //              throws HttpError(503) beyond `lasting_connections_max`.
  //   Returns, Canceled, Borrows, Requires   as write().
  [[nodiscard]] Task<> send_event(std::string_view data, std::string_view event = {},
                                  std::string_view id = {});

  // Answers with 101 and the headers set so far, and runs `handler(socket)`. For a route that first
  // looks at the request; otherwise see HttpServer::websocket(). What the handler throws is logged.
  //   Returns    when the WebSocket is closed. Nothing can be written then.
  //   Throws     HttpError: 400 or 426 without a valid handshake; 403 for a page of another origin.
  //   Canceled   closes with 1001, and throws.
  //   Requires   that nothing was written yet.
  template <WebSocketFunction Handler>
  [[nodiscard]] Task<> accept_websocket(Handler&& handler, const WebSocketOptions& options = {}) {
    return upgrade(keep_handler(std::forward<Handler>(handler)), options);
  }

 private:
  friend class HttpExchange;

  explicit HttpResponseStream(HttpExchange& exchange) : exchange_(exchange) {}
  [[nodiscard]] Task<> upgrade(WebSocketHandler handler, const WebSocketOptions& options);

  HttpExchange& exchange_;
  HttpResponse head_;
};

}  // namespace coracle::net
