#include <coracle/net/http_client.h>

#include <algorithm>
#include <cerrno>

#include <coracle/net/buffered_reader.h>
#include <coracle/net/http/gzip_body.h>
#include <coracle/net/http/http_client_connection.h>
#include <coracle/net/http/http_proxies.h>
#include <coracle/net/http/http_redirects.h>
#include <coracle/net/http/http_shared_connections.h>
#include <coracle/net/http/http_url.h>
#include <coracle/net/http_wire/http_fields.h>
#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/net/tcp.h>
#include <coracle/net/unix.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/core/waiting_for.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {

using runtime_detail::WaitingFor;

namespace {

// Carrying out such a request twice has the same effect as once. (RFC 9110, section 9.2.2)
bool is_idempotent(std::string_view method) {
  return method == "GET" || method == "HEAD" || method == "PUT" || method == "DELETE" ||
         method == "OPTIONS" || method == "TRACE";
}

bool has_gzip(HttpHeaders response) {
  const std::vector<std::string_view> codings = elements_of(response, "Content-Encoding");
  return codings.size() == 1 &&
         (equals_ignoring_case(codings[0], "gzip") || equals_ignoring_case(codings[0], "x-gzip"));
}

}  // namespace

// --- HttpDownload --------------------------------------------------------------------------------

HttpDownload::HttpDownload(HttpClient& client, std::unique_ptr<HttpResponseSource> source)
    : client_(&client), source_(std::move(source)) {}
HttpDownload::HttpDownload(HttpDownload&& other) noexcept = default;
HttpDownload& HttpDownload::operator=(HttpDownload&& other) noexcept = default;

HttpDownload::~HttpDownload() {
  auto* const connection = dynamic_cast<HttpClientConnection*>(source_.get());
  if (connection == nullptr || !connection->can_continue()) return;
  client_->keep(
      std::unique_ptr<HttpClientConnection>(static_cast<HttpClientConnection*>(source_.release())));
}

HttpHeaders HttpDownload::trailers() const { return source_->trailers(); }
int HttpDownload::status() const { return source_->head().status; }
HttpHeaders HttpDownload::headers() const {
  return gzip_ != nullptr ? gzip_->headers() : source_->head().headers;
}

Task<std::size_t> HttpDownload::read_decoded(std::span<std::byte> into) {
  return gzip_ != nullptr ? gzip_->read(*source_, into) : source_->read(into);
}

Task<std::size_t> HttpDownload::read(std::span<std::byte> into) {
  CORACLE_CHECK(!into.empty(), "the buffer of a read must not be empty");
  return with_timeout(client_->options_.timeout, read_decoded(into));
}

Task<HttpResponse> HttpDownload::read_all(std::size_t bytes_max) {
  HttpResponse response;
  response.status_ = status();
  response.redirected_to_ = redirected_to_;
  for (const HttpHeader& header : headers()) response.headers_.add(header.name, header.value);
  std::string& body = response.body_;
  for (std::size_t size = 0;;) {
    constexpr std::size_t kFirstBytes = 4096;
    if (size == body.size()) body.resize(std::max(kFirstBytes, 2 * size));
    const std::size_t bytes =
        co_await read_decoded(std::as_writable_bytes(std::span(body).subspan(size)));
    size += bytes;
    if (size > bytes_max) {
      throw Error(FramingError::too_long, "read the response of", source_->url().authority);
    }
    if (bytes > 0) continue;
    body.resize(size);
    for (const HttpHeader& each : trailers()) response.trailers_.add(each.name, each.value);
    if (gzip_ != nullptr) response.set_header("Content-Length", std::to_string(size));
    co_return response;
  }
}

// --- HttpClient ----------------------------------------------------------------------------------

HttpClient::HttpClient(const HttpClientOptions& options)
    : options_(options),
      proxies_(std::make_unique<HttpProxies>(options)),
      shared_(std::make_unique<HttpSharedConnections>(options_)) {}
HttpClient::~HttpClient() = default;

Task<HttpResponse> HttpClient::send(HttpClientRequest request) {
  co_return co_await with_timeout(options_.timeout, send_and_receive(std::move(request)));
}

Task<HttpResponse> HttpClient::get(std::string url) {
  return send(HttpClientRequest("GET", std::move(url)));
}

Task<HttpResponse> HttpClient::post(std::string url, std::string body, std::string type) {
  HttpClientRequest request("POST", std::move(url), std::move(body));
  request.set_header("Content-Type", type);
  return send(std::move(request));
}

Task<HttpDownload> HttpClient::open(HttpClientRequest request) {
  co_return co_await with_timeout(options_.timeout,
                                  follow(std::move(request), options_.decodes_gzip_downloads));
}

Task<HttpResponse> HttpClient::send_and_receive(HttpClientRequest request) {
  HttpDownload download = co_await follow(std::move(request), options_.decodes_gzip);
  co_return co_await download.read_all(options_.body_bytes_max);
}

Task<HttpDownload> HttpClient::follow(HttpClientRequest given, bool decodes_gzip) {
  decodes_gzip = decodes_gzip && given.method() != "HEAD" &&
                 !given.headers().find("Accept-Encoding") && !given.headers().find("Range");
  if (decodes_gzip) given.set_header("Accept-Encoding", "gzip");
  auto request = std::make_shared<const HttpClientRequest>(std::move(given));
  for (int redirects = 0;; ++redirects) {
    HttpDownload download = co_await begin(request);
    std::optional<HttpClientRequest> next;
    if (options_.redirects_max > 0)
      next = redirected(*request, download.status(), download.headers());
    if (!next) {
      if (redirects > 0) download.redirected_to_ = request->url();
      if (decodes_gzip && has_gzip(download.headers()))
        download.gzip_ = std::make_unique<GzipBody>(download.headers());
      co_return download;
    }
    if (redirects == options_.redirects_max)
      throw Error(
          EPROTO, "follow a redirect",
          "of " + download.source_->url().authority + " (there are more than redirects_max)");
    request = std::make_shared<const HttpClientRequest>(*std::move(next));
  }
}

// The server may close a connection at the moment when it is used again, with a 408 or without a
// word. The second attempt takes a new one: the request itself may be what ends connections.
Task<HttpDownload> HttpClient::begin(std::shared_ptr<const HttpClientRequest> request) {
  const HttpClientRequest& given = *request;
  if (!is_token(given.method())) throw Error(EINVAL, "request", quote(given.method()));
  const HttpUrl url = parse_http_url(given.url());
  const bool may_repeat = is_idempotent(given.method()) && !given.body_source();
  if (options_.http2 != nullptr && (url.is_secure || options_.http2->is_assumed())) {
    std::unique_ptr<HttpResponseSource> source = co_await begin_shared(request, url, may_repeat);
    if (source != nullptr) co_return HttpDownload(*this, std::move(source));
  }
  std::unique_ptr<HttpClientConnection> connection = co_await take_idle(url);
  if (connection != nullptr) {
    try {
      co_await connection->exchange(request, url);
      const bool was_closing = connection->head().status == 408 && !connection->head().keeps_alive;
      if (!was_closing || !may_repeat) co_return HttpDownload(*this, std::move(connection));
    } catch (const Error&) {
      if (!may_repeat || connection->has_answered()) throw;
    }
  }
  for (connection.reset(); connection == nullptr;) {
    try {
      connection = co_await take_new(url);
    } catch (const Error& error) {
      if (error.code() != std::errc::too_many_files_open || idle_.empty()) throw;
      idle_.clear();
    }
  }
  co_await connection->exchange(request, url);
  co_return HttpDownload(*this, std::move(connection));
}

// Requests wait for each other's connection, unless the server is known to speak only HTTP/1.1.
//   Returns    nullptr then.
Task<std::unique_ptr<HttpResponseSource>> HttpClient::begin_shared(
    std::shared_ptr<const HttpClientRequest> request, const HttpUrl& url, bool may_repeat) {
  constexpr int kAttempts = 4;
  for (int attempt = 1;;) {
    std::shared_ptr<HttpSharedConnection> connection = shared_->find(url);
    bool was_used = true;
    if (connection == nullptr) connection = co_await take_shared(url, was_used);
    if (connection == nullptr) co_return nullptr;
    try {
      co_return co_await connection->exchange(request, url);
    } catch (const Error& error) {
      const bool was_refused =
          error.code() == std::errc::connection_refused && !request->body_source();
      const bool was_stale = may_repeat && was_used && attempt == 1 && !connection->is_open();
      if (was_refused && connection->is_used_up()) continue;
      if (attempt++ == kAttempts || !(was_refused || was_stale)) throw;
    }
  }
}

Task<std::shared_ptr<HttpSharedConnection>> HttpClient::take_shared(const HttpUrl& url,
                                                                    bool& was_used) {
  struct Turn {
    std::shared_ptr<Mutex> turns;
    std::optional<Mutex::Guard> held;
    std::shared_ptr<HttpSharedConnection> made;
  };
  const WaitingFor step("a connection");
  const auto turn = std::make_shared<Turn>();
  turn->turns = turns_for(url);
  turn->held.emplace(co_await turn->turns->lock());
  std::shared_ptr<HttpSharedConnection> found = shared_->find(url);
  if (found != nullptr || shared_->has_declined(url)) co_return found;
  was_used = false;
  const Connector::Attempt attempt = [this, url, turn]() -> Task<> {
    turn->made = co_await with_timeout(options_.timeout, connect_shared(url));
  };
  co_await connector_.carry_out(url.socket + url.authority, attempt);
  co_return turn->made;
}

Task<std::shared_ptr<HttpSharedConnection>> HttpClient::connect_shared(const HttpUrl& url) {
  Stream stream = co_await open_stream(url, /*needs_tunnel=*/true, /*offers_http2=*/true);
  std::shared_ptr<HttpSharedConnection> connection;
  if (url.is_secure && stream.protocol() != "h2") {
    keep(std::make_unique<HttpClientConnection>(url, std::move(stream), options_));
  } else {
    connection = co_await options_.http2->connect(std::move(stream), options_.head_bytes_max);
  }
  shared_->add(url, connection);
  co_return connection;
}

Task<std::unique_ptr<HttpClientConnection>> HttpClient::take_new(const HttpUrl& url) {
  const WaitingFor step("a connection");
  const auto made = std::make_shared<std::unique_ptr<HttpClientConnection>>();
  const Connector::Attempt attempt = [this, url, wanted = std::weak_ptr(made)]() -> Task<> {
    auto connection =
        co_await with_timeout(options_.timeout, connect(url, /*needs_tunnel=*/url.is_secure));
    if (wanted.expired()) co_return keep(std::move(connection));
    *wanted.lock() = std::move(connection);
  };
  co_await connector_.carry_out(url.socket + url.authority, attempt);
  co_return std::move(*made);
}

Task<Stream> HttpClient::open_stream(const HttpUrl& url, bool needs_tunnel, bool offers_http2) {
  if (url.is_secure && options_.encryption == nullptr) {
    throw Error(EPROTONOSUPPORT, "connect",
                "https://" + url.authority + " without HttpClientOptions::encryption");
  }
  const std::optional<HttpUrl> proxy = proxies_->proxy_for(url);
  Stream stream;
  if (!url.socket.empty()) {
    if (!options_.allows_unix_sockets) {
      throw Error(EACCES, "connect",
                  quote(url.socket) + " without HttpClientOptions::allows_unix_sockets");
    }
    stream = co_await UnixStream::connect(url.socket);
  } else {
    const HostPort& first = proxy ? proxy->server : url.server;
    stream = co_await TcpStream::connect(first.host(), first.port());
  }
  stream.leave_to_parent_after_fork();
  if (proxy && needs_tunnel)
    stream = co_await open_tunnel(std::move(stream), *proxy, url.server, options_);
  if (url.is_secure) {
    const Encryption& encryption =
        offers_http2 ? options_.encryption->with_http2() : *options_.encryption;
    stream = co_await encryption.connect(std::move(stream), url.server.host());
    if (!options_.needs_end_mark) stream.accept_end_without_mark();
  }
  co_return std::move(stream);
}

Task<std::unique_ptr<HttpClientConnection>> HttpClient::connect(const HttpUrl& url,
                                                                bool needs_tunnel) {
  Stream stream = co_await open_stream(url, needs_tunnel, /*offers_http2=*/false);
  if (stream.protocol() == "h2") {
    throw Error(EPROTONOSUPPORT, "speak HTTP/1.1 with",
                url.authority + " (remove h2 from TlsOptions::protocols)");
  }
  const std::optional<HttpUrl> proxy = proxies_->proxy_for(url);
  auto connection = std::make_unique<HttpClientConnection>(url, std::move(stream), options_);
  if (proxy && !needs_tunnel) connection->talk_to_proxy(*proxy);
  co_return connection;
}

// Returns nullptr if there is no connection to this server that can be used again.
Task<std::unique_ptr<HttpClientConnection>> HttpClient::take_idle(const HttpUrl& url) {
  std::erase_if(idle_, [time = now()](const auto& each) { return !each->is_usable(time); });
  for (;;) {
    const auto found = std::find_if(idle_.rbegin(), idle_.rend(), [&](const auto& connection) {
      return connection->url().has_same_origin(url);
    });
    if (found == idle_.rend()) co_return nullptr;
    std::unique_ptr<HttpClientConnection> connection = std::move(*found);
    idle_.erase(std::next(found).base());
    connection->set_busy();
    const bool is_stale = co_await connection->is_stale();
    if (!is_stale) co_return connection;
  }
}

void HttpClient::keep(std::unique_ptr<HttpClientConnection> connection) {
  connection->set_idle(options_);
  idle_.push_back(std::move(connection));
  if (idle_.size() > options_.idle_connections_max) idle_.erase(idle_.begin());
}

}  // namespace coracle::net
