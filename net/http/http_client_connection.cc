#include <coracle/net/http/http_client_connection.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <exception>
#include <optional>
#include <system_error>
#include <utility>

#include <coracle/net/buffered_reader.h>
#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/runtime/core/waiting_for.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {

using runtime_detail::WaitingFor;

namespace {

// How much of a response is kept while the request is still being sent.
constexpr std::size_t kEarlyBytesMax = std::size_t{8} << 20;
constexpr std::size_t kLaterBytesMax = std::size_t{1} << 20;  // for one read

// Reads `Keep-Alive: timeout=5, max=100`. The request must arrive before that time is over.
Duration patience_of_server(HttpHeaders headers) {
  constexpr std::uint64_t kSecondsMax = 1'000'000;
  for (std::string_view list = headers.find("Keep-Alive").value_or(""); !list.empty();) {
    const std::string_view element = take_element(list);
    const std::size_t equals = element.find('=');
    if (!equals_ignoring_case(trim_blanks(element.substr(0, equals)), "timeout")) continue;
    const std::optional<std::uint64_t> seconds =
        parse_decimal(trim_blanks(element.substr(equals + 1)));
    if (!seconds) continue;
    const Duration timeout = std::chrono::seconds(std::min(*seconds, kSecondsMax));
    return std::max(timeout - std::chrono::seconds(1), timeout / 2);
  }
  return Duration::max();
}

}  // namespace

HttpClientConnection::HttpClientConnection(HttpUrl url, Stream stream,
                                           const HttpClientOptions& options)
    : url_(std::move(url)),
      stream_(std::move(stream)),
      reader_(HttpSide::client, options.head_bytes_max) {
  if (options.accepts_bare_line_feeds) reader_.accept_bare_line_feeds();
  stream_.report_end_to(&server_finished_);
}

HttpClientConnection::~HttpClientConnection() { close(); }

void HttpClientConnection::close() {
  if (!stream_.connected()) return;
  stream_.report_end_to(nullptr);
  if (sending_ != Sending::done) stream_.set_linger(Duration::zero());  // nobody needs the rest
  if (forks_ != forks()) stream_.reset();  // an end mark of TLS would end it for the parent, too
  stream_ = Stream();
}

void HttpClientConnection::talk_to_proxy(const HttpUrl& proxy) {
  talks_to_proxy_ = true;
  if (!proxy.authorization.empty()) hop_headers_.set("Proxy-Authorization", proxy.authorization);
}

void HttpClientConnection::expect_upgrade() {
  expects_upgrade_ = true;
  hop_headers_.set("Connection", "Upgrade");
}

Stream HttpClientConnection::give_up_stream(std::string& early) {
  early = reader_.take_rest();
  stream_.report_end_to(nullptr);
  return std::move(stream_);
}

bool HttpClientConnection::can_continue() {
  return sending_ == Sending::done && head_.keeps_alive && reader_.skip_body();
}

void HttpClientConnection::set_idle(const HttpClientOptions& options) {
  const Duration idle_max = std::min<Duration>(options.idle_max, patience_of_server(head_.headers));
  usable_until_ = std::min(deadline_after(received_at_, idle_max),
                           deadline_after(connected_at_, options.age_max));
  upload_.reset();
  early_ = std::vector<std::byte>();
  early_read_ = 0;
  close_unless_usable();
}

void HttpClientConnection::close_unless_usable() {
  const TimePoint time = now();
  is_usable(time) ? idle_check_.set(std::min(usable_until_, time + std::chrono::seconds(1)))
                  : close();
}

// --- sending -----------------------------------------------------------------------------------

Task<> HttpClientConnection::exchange(std::shared_ptr<const HttpClientRequest> request,
                                      const HttpUrl& url) {
  head_ = HttpHead();
  has_answered_ = false;
  wants_no_body_ = request->method() == "HEAD" || expects_tunnel_;
  upload_.emplace(std::move(request), url, HttpUpload::Hop{talks_to_proxy_, hop_headers_.view()});
  co_await upload_->prepare();
  co_await send_piece();
  if (sending_ < Sending::done) co_await send_and_listen(kEarlyBytesMax);
  co_await read_head();
}

// A server may answer before it has read everything, and read no more until its answer is taken.
Task<> HttpClientConnection::send_and_listen(std::size_t enough) {
  sending_ = Sending::writes;
  co_await task_group([&](TaskGroup& both) -> Task<> {
    both.spawn("early response", &HttpClientConnection::listen, this, std::ref(both), enough);
    return send_pieces(both);
  });
}

Task<> HttpClientConnection::send_pieces(TaskGroup& both) {
  while (sending_ == Sending::writes) {
    sending_ = Sending::prepares;
    co_await upload_->prepare();
    if (sending_ == Sending::prepares) co_await send_piece();
  }
  both.cancel();
}

// A write is accepted even if it is canceled. If it fails, the response may say more: for example
// that the body is too long.
Task<> HttpClientConnection::send_piece() {
  const WaitingFor step("the server to read the request");
  const std::string_view piece = upload_->take();
  sending_ = upload_->is_done() ? Sending::done : Sending::writes;
  try {
    co_await stream_.write(piece);
  } catch (const Error&) {
    write_failure_ = std::current_exception();
    sending_ = Sending::given_up;
  }
}

// A server that has agreed at once still gets the whole body, unless it closes the connection.
Task<> HttpClientConnection::listen(TaskGroup& both, std::size_t enough) {
  const WaitingFor step("the response");
  co_await read_head();
  std::vector<std::byte> part(StreamCore::kReadBufferBytes);
  while (early_.size() < enough) {
    const std::size_t bytes = co_await read_body(part);
    early_.insert(early_.end(), part.data(), part.data() + bytes);
    if (bytes > 0) continue;
    if (head_.status < 300) co_await server_finished_.wait();
    sending_ = Sending::given_up;
    break;
  }
  if (sending_ != Sending::prepares) both.cancel();
  sending_ = std::max(sending_, Sending::pauses);
}

// --- receiving ---------------------------------------------------------------------------------

// Others, such as `100 Continue`, come before the response.
Task<> HttpClientConnection::read_head() {
  while (head_.status < 200) {
    const HttpReader::Progress progress = reader_.read_head(head_, wants_no_body_);
    if (progress == HttpReader::Progress::refused) throw_malformed();
    if (progress == HttpReader::Progress::partial) {
      bool has_more = false;
      try {
        has_more = co_await receive();
      } catch (const Error&) {
        if (write_failure_ == nullptr) throw;
      }
      if (has_more) continue;
      if (write_failure_ != nullptr) std::rethrow_exception(write_failure_);
      if (reader_.has_begun()) throw Error(FramingError::ended_inside, "read", stream_.peer_name());
      throw Error(ECONNRESET, "read", stream_.peer_name());
    }
    if (head_.status == 101) {
      if (expects_upgrade_) co_return;
      throw Error(std::make_error_code(std::errc::protocol_error), "read",
                  stream_.peer_name() + " (it switched to another protocol)");
    }
  }
}

Task<std::size_t> HttpClientConnection::read(std::span<std::byte> into) {
  if (early_.empty() && sending_ < Sending::done) co_await send_and_listen(kLaterBytesMax);
  const std::size_t bytes = std::min(into.size(), early_.size() - early_read_);
  if (bytes == 0) co_return co_await read_body(into);
  std::copy_n(early_.data() + early_read_, bytes, into.data());
  early_read_ += bytes;
  if (early_read_ == early_.size()) {
    early_.clear();
    early_read_ = 0;
  }
  co_return bytes;
}

Task<std::size_t> HttpClientConnection::read_body(std::span<std::byte> into) {
  for (;;) {
    std::size_t bytes = 0;
    const HttpReader::Progress progress = reader_.read_body(into, bytes);
    if (progress == HttpReader::Progress::complete) co_return bytes;
    if (progress == HttpReader::Progress::refused) throw_malformed();
    const bool has_more = co_await receive();
    if (has_more) continue;
    if (!reader_.finish()) throw Error(FramingError::ended_inside, "read", stream_.peer_name());
    head_.keeps_alive = false;  // the end of the connection was the end of the body
  }
}

// Returns false at the end of the stream.
Task<bool> HttpClientConnection::receive() {
  const WaitingFor step("the response");
  const std::size_t bytes = co_await stream_.read(reader_.room());
  reader_.received(bytes);
  received_at_ = now();
  has_answered_ = has_answered_ || bytes > 0;
  co_return bytes > 0;
}

// Waits only for what has already arrived.
Task<bool> HttpClientConnection::is_stale() {
  if (!stream_.connected()) co_return true;
  std::array<std::byte, 1> unasked;
  try {
    const auto bytes = co_await try_for(Duration::zero(), stream_.read(unasked));
    co_return bytes.has_value() || reader_.has_begun();
  } catch (const Error&) {
    co_return true;
  }
}

void HttpClientConnection::throw_malformed() const {
  throw Error(std::make_error_code(std::errc::protocol_error), "read",
              std::string(stream_.peer_name()).append(": ").append(reader_.reason()));
}

}  // namespace coracle::net
