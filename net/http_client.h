// Sends HTTP requests.
//
//   net::HttpClient client;
//   const net::HttpResponse response = co_await client.get("http://127.0.0.1:8080/hello/ann");
//   if (response.status() == 200) std::cout << response.body();
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/net/core/connector.h>
#include <coracle/net/encryption.h>
#include <coracle/net/http_message.h>
#include <coracle/net/websocket.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>

namespace coracle::net {

class GzipBody;
class HttpClient;
class HttpClientConnection;
class HttpProxies;
class HttpResponseSource;
class HttpSharedConnection;
class HttpSharedConnections;
class HttpVersion;
struct HttpUrl;

struct HttpClientOptions {
  // Encrypts https connections. Must exist as long as the client. nullptr: https URLs are refused.
  const Encryption* encryption = nullptr;
  // How long a whole request may take, from the lookup of the name to the last byte of the
  // response. With open(), it applies to everything up to the headers, and then to each read.
  TimeSpan timeout = std::chrono::seconds(30);
  // The longest body of a response that send() returns.
  std::size_t body_bytes_max = std::size_t{16} << 20;
  // The maximum size of the headers of a response.
  std::size_t head_bytes_max = std::size_t{64} << 10;
  // How many unused connections to keep for the next requests, to all servers together.
  std::size_t idle_connections_max = 1024;
  // How long to keep an unused connection. A shorter `Keep-Alive: timeout` of the server comes
  // first. It is closed within a second after that, or after the server has closed it.
  TimeSpan idle_max = std::chrono::seconds(30);
  // A connection older than this gets no further request. A new connection looks up the name again.
  TimeSpan age_max = std::chrono::minutes(1);
  // Whether the lines of a response may end with LF alone, as those of small devices do.
  bool accepts_bare_line_feeds = true;
  // An https response with neither a length nor chunks ends with its connection, and is an Error if
  // TLS's close_notify is missing (RFC 9112, section 9.8). Turn this off for a server that never
  // sends close_notify: then whoever can end the connection can truncate such a response unnoticed.
  bool needs_end_mark = true;
  // Whether `http+unix://` URLs are allowed. They reach every Unix socket that this process may
  // use, so turn this on only if no URL comes from users.
  bool allows_unix_sockets = false;
  // Whether send() asks for gzip, and decompresses it up to `body_bytes_max`. Not for a request
  // with an Accept-Encoding or a Range of its own.
  bool decodes_gzip = true;
  // The same for open(). Such a download has no Content-Length, and is as long as you read.
  bool decodes_gzip_downloads = false;
  // How many redirects to follow; one more is an Error. 0: a redirect is a response like any other.
  int redirects_max = 0;
  // A proxy for all requests, such as `http://user:password@proxy:3128`. It is copied.
  std::string_view proxy{};
  // The hosts that are reached without a proxy, such as `"example.org, 10.0.0.0/8"`. It is copied.
  std::string_view no_proxy{};
  // Without `proxy`: whether to obey `http_proxy`, `https_proxy`, `all_proxy` and `no_proxy` of the
  // environment, in lower or upper case. They do not apply to loopback addresses.
  bool uses_proxy_variables = false;
  // An Http2 (http2.h), to speak HTTP/2 where the server does. It must outlive the client.
  const HttpVersion* http2 = nullptr;
};

// The server has answered the handshake of a WebSocket with another status than 101.
class WebSocketRefused : public Error {
 public:
  WebSocketRefused(int status, HttpHeaders headers, std::string_view subject);

  [[nodiscard]] int status() const { return status_; }
  [[nodiscard]] HttpHeaders headers() const { return headers_.view(); }

 private:
  int status_;
  HttpHeaderList headers_;
};

// Provides the body of a request while it is sent: puts the next bytes into the buffer, and returns
// how many; 0 at the end.
using HttpBodySource = std::function<Task<std::size_t>(std::span<std::byte> buffer)>;

// A request to send.
//
//   net::HttpClientRequest request("PUT", "http://127.0.0.1:8080/things/7", R"({"size": 3})");
//   request.set_header("Content-Type", "application/json");
//   const net::HttpResponse response = co_await client.send(request);
class HttpClientRequest {
 public:
  HttpClientRequest(std::string method, std::string url, std::string body = {})
      : method_(std::move(method)), url_(std::move(url)), body_(std::move(body)) {}

  // See HttpHeaderList. The client itself sets Host, unless you do, and Content-Length,
  // Transfer-Encoding and Connection, where it ignores yours (but see set_body()).
  //   Returns    this request.
  //   Throws     Error if the header is not valid.
  HttpClientRequest& set_header(std::string_view name, std::string_view value) {
    headers_.set(name, value);
    return *this;
  }

  // Sends a body that need not be in memory as a whole. If its `length` is known, here or by a
  // Content-Length header, the source must provide that much. If not, it is sent in chunks, which
  // some servers refuse. Such a request is never sent again automatically.
  //   Returns    this request.
  HttpClientRequest& set_body(HttpBodySource source, std::optional<std::uint64_t> length = {}) {
    if (length) headers_.set("Content-Length", std::to_string(*length));
    source_ = std::move(source);
    return *this;
  }

  // Adds a header that follows a body from set_body() without a length. `value` is called after the
  // body, so it may return a checksum. With any other body, sending throws an Error.
  HttpClientRequest& add_trailer(std::string name, std::function<std::string()> value) {
    trailers_.emplace_back(std::move(name), std::move(value));
    return *this;
  }
  [[nodiscard]] const auto& trailers() const { return trailers_; }

  [[nodiscard]] const std::string& method() const { return method_; }
  [[nodiscard]] const std::string& url() const { return url_; }
  [[nodiscard]] const std::string& body() const { return body_; }
  [[nodiscard]] const HttpBodySource& body_source() const { return source_; }
  [[nodiscard]] HttpHeaders headers() const { return headers_.view(); }

 private:
  std::string method_;
  std::string url_;
  std::string body_;
  HttpBodySource source_;
  std::vector<std::pair<std::string, std::function<std::string()>>> trailers_;
  HttpHeaderList headers_;
};

// A response whose body is read in parts. If it is destroyed before the end, its connection is
// closed. Must not outlive its client.
class HttpDownload {
 public:
  HttpDownload(HttpDownload&& other) noexcept;
  HttpDownload& operator=(HttpDownload&& other) noexcept;
  ~HttpDownload();

  [[nodiscard]] int status() const;
  [[nodiscard]] HttpHeaders headers() const;
  // Returns    the value of the first header of that name; nullopt if there is none.
  [[nodiscard]] std::optional<std::string_view> header(std::string_view name) const {
    return headers().find(name);
  }
  // As in HttpResponse; trailers once the body has been read to its end.
  [[nodiscard]] HttpHeaders trailers() const;
  [[nodiscard]] const std::string& redirected_to() const { return redirected_to_; }

  // Reads the next part of the body, as soon as it arrives.
  //   Returns    how many bytes were put into `into`; 0 at the end of the body.
  //   Throws     Error when the connection broke, ended too early, or nothing came within
  //              `timeout`.
  //   Canceled   loses nothing.
  //   Borrows    `into` until it returns.
  //   Requires   a non-empty buffer; no other read in progress.
  [[nodiscard]] Task<std::size_t> read(std::span<std::byte> into);

 private:
  friend class HttpClient;

  HttpDownload(HttpClient& client, std::unique_ptr<HttpResponseSource> source);
  [[nodiscard]] Task<HttpResponse> read_all(std::size_t bytes_max);
  [[nodiscard]] Task<std::size_t> read_decoded(std::span<std::byte> into);

  HttpClient* client_;
  std::unique_ptr<HttpResponseSource> source_;
  std::unique_ptr<GzipBody> gzip_;
  std::string redirected_to_;
};

// Any number of tasks may share a client; in HTTP/1.1, each request has a connection of its own
// while it lasts. Connections are used again for later requests to the same server. Belongs to one
// loop.
//
// It keeps no cookies.
//
// URLs: `http://host:port/path?query`, `https://...`, and `http+unix://%2Frun%2Fa.sock/path` for a
// Unix socket, whose path is percent-encoded. `http://user:password@host/` is sent as an
// Authorization header.
class HttpClient {
 public:
  explicit HttpClient(const HttpClientOptions& options = {});
  HttpClient(const HttpClient&) = delete;
  HttpClient& operator=(const HttpClient&) = delete;
  ~HttpClient();

  // Sends a request, and waits for the whole response.
  //   Returns    the response, whatever its status is.
  //   Throws     Error if the URL is malformed, the server cannot be reached, breaks the protocol,
  //              or sends more than `body_bytes_max`; TimedOut. The request may have been carried
  //              out. If a connection that was used before turns out to be closed, the request is
  //              sent once more on a new one, but only if its method is safe to repeat
  //              (idempotent): not POST or PATCH.
  //   Canceled   closes its connection.
  //   Borrows    this client until it returns.
  [[nodiscard]] Task<HttpResponse> send(HttpClientRequest request);
  [[nodiscard]] Task<HttpResponse> get(std::string url);
  // `type`: the Content-Type, such as `application/json`.
  [[nodiscard]] Task<HttpResponse> post(std::string url, std::string body, std::string type);

  // Sends a request, and waits only for the headers of the response: for bodies that are large, or
  // that never end. The whole request has been sent by then, unless the server refuses it early, or
  // answers with megabytes while it still reads: then HttpDownload::read() sends the rest.
  //   Returns    the response, whose body can be read.
  //   Throws, Canceled, Borrows   as send().
  [[nodiscard]] Task<HttpDownload> open(HttpClientRequest request);

  // Opens a WebSocket (websocket.h) to `ws://...` or `wss://...`, and runs `handler(socket)`.
  // `timeout` applies to the handshake. It follows no redirects. Handshakes with the same server
  // take turns (RFC 6455, section 4.1).
  //   Returns    when the handler has ended, and the WebSocket is closed.
  //   Throws     WebSocketRefused; as send(); what the handler throws.
  //   Canceled   closes with 1001, and throws.
  //   Borrows    this client and the texts of the options until it returns.
  template <WebSocketFunction Handler>
  [[nodiscard]] Task<> websocket(std::string url, Handler&& handler,
                                 const WebSocketOptions& options = {}) {
    return websocket(HttpClientRequest("GET", std::move(url)), std::forward<Handler>(handler),
                     options);
  }
  // The same for a GET with headers of your own.
  template <WebSocketFunction Handler>
  [[nodiscard]] Task<> websocket(HttpClientRequest request, Handler&& handler,
                                 const WebSocketOptions& options = {}) {
    return run_websocket(std::move(request), keep_handler(std::forward<Handler>(handler)), options);
  }

  // While this runs, an attempt to connect outlives a request that is canceled, and a later request
  // gets that connection. Spawn it if your timeouts may be shorter than a TLS handshake.
  // It does not apply to WebSockets.
  //   Returns    never.
  //   Requires   that it does not run yet.
  [[nodiscard]] Task<> connect_in_background() { return connector_.run(); }

 private:
  friend class HttpDownload;

  [[nodiscard]] Task<> run_websocket(HttpClientRequest given, WebSocketHandler handler,
                                     WebSocketOptions options);
  [[nodiscard]] std::shared_ptr<Mutex> turns_for(const HttpUrl& url);
  [[nodiscard]] Task<HttpDownload> follow(HttpClientRequest given, bool decodes_gzip);
  [[nodiscard]] Task<HttpDownload> begin(std::shared_ptr<const HttpClientRequest> request);
  [[nodiscard]] Task<HttpResponse> send_and_receive(HttpClientRequest request);
  [[nodiscard]] Task<std::unique_ptr<HttpClientConnection>> connect(const HttpUrl& url,
                                                                    bool needs_tunnel);
  [[nodiscard]] Task<std::unique_ptr<HttpClientConnection>> take_idle(const HttpUrl& url);
  [[nodiscard]] Task<Stream> open_stream(const HttpUrl& url, bool needs_tunnel, bool offers_http2);
  [[nodiscard]] Task<std::unique_ptr<HttpResponseSource>> begin_shared(
      std::shared_ptr<const HttpClientRequest> request, const HttpUrl& url, bool may_repeat);
  [[nodiscard]] Task<std::unique_ptr<HttpClientConnection>> take_new(const HttpUrl& url);
  [[nodiscard]] Task<std::shared_ptr<HttpSharedConnection>> take_shared(const HttpUrl& url,
                                                                        bool& was_used);
  [[nodiscard]] Task<std::shared_ptr<HttpSharedConnection>> connect_shared(const HttpUrl& url);
  void keep(std::unique_ptr<HttpClientConnection> connection);

  HttpClientOptions options_;
  Connector connector_;
  std::unique_ptr<const HttpProxies> proxies_;
  std::unique_ptr<HttpSharedConnections> shared_;
  std::map<std::string, std::weak_ptr<Mutex>> handshakes_;   // by server
  std::vector<std::unique_ptr<HttpClientConnection>> idle_;  // the last one was used last
};

}  // namespace coracle::net
