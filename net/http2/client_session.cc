#include <coracle/net/http2/client_session.h>

#include <array>
#include <cerrno>

#include <coracle/net/http/http_upload.h>
#include <coracle/net/keep_alive.h>
#include <coracle/runtime/core/waiting_for.h>

namespace coracle::net {

using runtime_detail::WaitingFor;
using runtime_detail::YieldPoint;

namespace {

class Http2Download final : public HttpResponseSource {
 public:
  Http2Download(const std::shared_ptr<Http2ClientSession>& session,
                std::shared_ptr<const HttpClientRequest> request, HttpUrl url)
      : stream_(session),
        request_(std::move(request)),
        url_(std::move(url)),
        left_(length_of(*request_)),
        uploads_(request_->body_source()) {}

  // The whole request is sent first, unless the response is in the way.
  Task<> begin() {
    const std::array<HttpHeader, 4> own{
        {{":method", request_->method()},
         {":scheme", url_.is_secure ? "https" : "http"},
         {":authority", request_->headers().find("Host").value_or(url_.authority)},
         {":path", url_.target}}};
    stream_.send_head(own, headers_to_send(*request_, url_, left_).view(), uploads_ || left_ > 0);
    if (!uploads_) {
      stream_.send_data(request_->body());
      stream_.send_end();
    }
    stream_.flush();
    const Http2Stream::Received& got = stream_.received();
    while (!got.has_head || (!stream_.has_sent_end() && !stream_.is_closed() && got.status < 300 &&
                             stream_.input().size() < Http2Stream::kUnsentBytesMax))
      co_await advance();
    if (got.is_too_long) throw stream_.failure();
    head_.status = got.status;
    head_.headers = HttpHeaders(got.lines);
  }

  Task<std::size_t> read(std::span<std::byte> into) override {
    co_await YieldPoint();
    while (stream_.input().empty() && !stream_.received().has_ended) co_await advance();
    co_return stream_.take(into);
  }

  [[nodiscard]] const HttpUrl& url() const override { return url_; }
  [[nodiscard]] const HttpHead& head() const override { return head_; }
  [[nodiscard]] HttpHeaders trailers() const override {
    return stream_.received().has_ended ? HttpHeaders(stream_.received().trailers) : HttpHeaders();
  }

 private:
  // Sends the next piece of the request, or waits for news.
  Task<> advance() {
    if (stream_.is_closed()) throw stream_.failure();
    if (!uploads_ || stream_.unsent_bytes() >= Http2Stream::kUnsentBytesMax) {
      const WaitingFor step("the response");
      co_return co_await stream_.changed.wait();
    }
    std::string piece(Http2Stream::kUnsentBytesMax, '\0');
    piece.resize(co_await request_->body_source()(std::as_writable_bytes(std::span(piece))));
    uploads_ = !piece.empty();
    if (left_ && (uploads_ ? piece.size() > *left_ : *left_ > 0))
      throw Error(EMSGSIZE, "send", "a body that does not have its Content-Length");
    if (left_) *left_ -= piece.size();
    if (!uploads_) trailers_ = trailers_to_send(*request_);
    uploads_ ? stream_.send_data(std::move(piece)) : stream_.send_end(trailers_.view());
    stream_.flush();
    co_await YieldPoint();
  }

  HttpHeaderList trailers_;
  Http2ClientStream stream_;
  const std::shared_ptr<const HttpClientRequest> request_;
  const HttpUrl url_;
  std::optional<std::uint64_t> left_;
  bool uploads_;  // from a source
  HttpHead head_;
};

}  // namespace

class Http2ClientSession::Layer final : public StreamLayer {
 public:
  explicit Layer(Http2ClientSession& above) : StreamLayer(*above.core_), session(&above) {
    take_over();
  }

  void begin() {
    while (const std::size_t bytes = read_ahead(buffer_for_below())) arrived(bytes);
    start_reading_below();
  }
  using StreamLayer::is_full_below;
  using StreamLayer::send_below;

  Http2ClientSession* session;  // nullptr while the connection lingers

 private:
  // Larger than all that TLS can decrypt at once.
  std::span<std::byte> buffer_for_below() override;
  void arrived(std::size_t bytes) override {
    constexpr std::size_t kQueuedFramesMax = 100'000;
    if (session == nullptr) return;
    session->receive({reinterpret_cast<const char*>(buffer_for_below().data()), bytes});
    session->flush();
    if (session->queued_frames() > kQueuedFramesMax) session->end(ENOBUFS, "it does not read");
  }
  void ended_below(int error) override {
    if (session != nullptr) session->end(error != 0 ? error : ECONNRESET);
  }
  void flushed_below(int error) override {
    if (session != nullptr) error != 0 ? session->end(error) : session->flush();
  }
  void finished_below(int /*error*/) override {}
};

std::span<std::byte> Http2ClientSession::Layer::buffer_for_below() {
  thread_local std::vector<std::byte> shared(std::size_t{256} << 10);
  return shared;
}

Task<std::shared_ptr<Http2ClientSession>> Http2ClientSession::open(Stream stream,
                                                                   Http2Options options,
                                                                   std::size_t head_bytes_max) {
  stream.set_linger(Duration::zero());  // no request is left by then
  // Keepalive is silent while a request is on its way, and new requests would keep this connection.
  const Duration limit = KeepAlive().total();
  if (Duration(options.ping_timeout) <= limit) stream.set_user_timeout(limit);
  const auto session =
      std::make_shared<Http2ClientSession>(stream.give_core(), options, head_bytes_max);
  const WaitingFor step("the server to begin HTTP/2");
  session->flush();
  session->layer_->begin();
  while (!session->has_settings() && !session->has_ended()) co_await session->changed_.wait();
  if (!session->has_settings())
    throw Error(
        session->failure().code(), "begin HTTP/2 with",
        session->peer_name() + " (does it speak only HTTP/1.1, or need TLS or a certificate?)");
  session->too_old_at_ = end_of_age(options.age_max);
  session->retire_at(kNever);
  co_return session;
}

Http2ClientSession::Http2ClientSession(StreamCore& core, const Http2Options& options,
                                       std::size_t head_bytes_max)
    : Http2Session(HttpSide::client, options, head_bytes_max),
      core_(&core),
      layer_(new Layer(*this)) {}

Http2ClientSession::~Http2ClientSession() { close(); }

void Http2ClientSession::close() {
  if (core_ == nullptr) return;
  retirement_.set(kNever);
  layer_->session = nullptr;
  std::exchange(core_, nullptr)->release();
}

// Its owner may not look at it again for long.
void Http2ClientSession::flush_or_close() {
  flush();
  if (is_retired_ && open_streams() == 0) end(ECONNRESET);
  if (has_ended()) close();
}

void Http2ClientSession::flush_soon() {
  if (!flush_.is_set()) flush_.set(now());
}

void Http2ClientSession::flush() {
  if (Loop::current().tearing_down() || core_ == nullptr) return;
  if (core_->is_inherited()) return end(ECANCELED, "connected before fork()");
  while (!layer_->is_full_below()) {
    produce(out_);
    if (out_.empty()) return;
    if (const int error = layer_->send_below(std::as_bytes(std::span(out_)))) end(error);
  }
}

Task<std::unique_ptr<HttpResponseSource>> Http2ClientSession::exchange(
    std::shared_ptr<const HttpClientRequest> request, const HttpUrl& url) {
  auto download = std::make_unique<Http2Download>(shared_from_this(), std::move(request), url);
  co_await download->begin();
  co_return std::move(download);
}

}  // namespace coracle::net
