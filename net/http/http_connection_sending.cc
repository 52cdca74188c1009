// How an HttpServer sends responses: whole, in parts, from files, and as events.
#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <utility>

#include <coracle/net/http/http_compression.h>
#include <coracle/net/http/http_connection.h>
#include <coracle/net/http/http_grammar.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/core/timer_heap.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/run_blocking.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {
namespace {

// A body up to this size is sent together with its head. No chunk is longer.
constexpr std::size_t kPartBytes = std::size_t{32} << 10;
constexpr Duration kEventPause = std::chrono::seconds(15);
constexpr std::string_view kEventStream = "text/event-stream";
// Clients do not expect a shorter `idle_max`, so they are told.
constexpr Duration kUsualIdleTime = std::chrono::minutes(1);

void append_number(std::string& out, std::uint64_t number, int base = 10) {
  std::array<char, 24> digits{};
  const char* end = std::to_chars(digits.data(), digits.data() + digits.size(), number, base).ptr;
  out.append(digits.data(), static_cast<std::size_t>(end - digits.data()));
}

bool has_no_body(int status) { return status == 101 || status == 204 || status == 304; }

Task<> compress_body(std::string& body) {
  std::string compressed;
  const auto compress = [&] {
    Deflater::shared(DeflateFormat::gzip).append(compressed, body, /*is_last=*/true);
  };
  if (body.size() > kDeflatedOnLoopBytesMax) {
    co_await run_blocking(compress);
  } else {
    compress();
  }
  body.swap(compressed);
}

}  // namespace

// Breaks the connection if the client reads too slowly during a write. It counts what the client
// has acknowledged: the kernel's buffer can hold megabytes, and reports room only when a third is
// free.
class HttpConnection::SlowReader final : private TimerNode {
 public:
  explicit SlowReader(HttpConnection& connection) : connection_(connection) {
    connection_.is_writing_ = true;
    ++connection_.writes_;
    look_after(period() / kFirstLook);
  }
  ~SlowReader() {
    connection_.is_writing_ = false;
    timers_.disarm(*this);
  }

  [[nodiscard]] bool was_too_slow() const { return was_too_slow_; }

 private:
  // Most writes end before the first look, and need no system call for it.
  static constexpr int kFirstLook = 64;

  [[nodiscard]] Duration period() const { return connection_.options_.silence_max; }
  void look_after(Duration span) { timers_.arm(*this, deadline_after(now(), span)); }

  void expired() override {
    const std::size_t left = connection_.stream_.unacknowledged_bytes();
    const std::size_t before = std::exchange(left_, left);
    const auto least = static_cast<std::size_t>(period() / kTimePerByte);
    was_too_slow_ = left > 0 && left <= before && before - left < least;
    if (was_too_slow_) {
      connection_.stream_.stop_sending(ETIMEDOUT);
    } else {
      look_after(period());
    }
  }

  HttpConnection& connection_;
  TimerHeap& timers_ = Loop::current().timers();
  std::size_t left_ = 0;
  bool was_too_slow_ = false;
};

void HttpConnection::show_to_hooks(HttpResponse& response) {
  try {
    for (const HttpResponseHook& hook : server_.response_hooks_) hook(request_, response);
  } catch (...) {
    response = describe_failure(describe_exception(std::current_exception()));
  }
}

// The hooks must see a refusal, and may change the size.
void HttpConnection::count_or_refuse(HttpResponse& response) {
  const auto counted = [&]() -> std::size_t {
    const bool is_large = response.body().size() > kPartBytes && head_.method != "HEAD";
    return is_large ? response.body().size() : 0;
  };
  const std::size_t others = held_.bytes();
  if (counted() > 0 && !held_.add(counted())) {
    const bool may_repeat = head_.method == "GET";
    response = HttpResponse(may_repeat ? 503 : 500, "the server has no memory for the response\n");
    if (may_repeat) response.set_header("Retry-After", "1");
  }
  show_to_hooks(response);
  held_.hold(others + counted());
  if (guessed_bytes_ > 0) held_.end_guess(std::exchange(guessed_bytes_, 0));
}

Task<> HttpConnection::send(HttpResponse& response) {
  count_or_refuse(response);
  if (!reader_.skip_body()) expect(Next::drop);
  const std::string& body = response.body();
  out_.clear();
  std::optional<std::uint64_t> length = body.size();
  if (body.empty() && head_.method == "HEAD") {
    length = parse_decimal(response.header("Content-Length").value_or("")).value_or(0);
  }
  if (options_.compresses && choose_gzip(head_.headers, response, length)) {
    if (!body.empty()) co_await compress_body(response.body());
    length = body.empty() ? std::nullopt : std::optional(body.size());
  }
  append_head(response, length);
  if (head_.method == "HEAD" || has_no_body(response.status())) {
    co_await write(out_);
    co_return;
  }
  const std::size_t first = std::min(body.size(), kPartBytes);
  out_.append(body, 0, first);
  co_await write(out_);
  if (first < body.size()) co_await write(std::string_view(body).substr(first));
}

// `length`: of the body; nullopt if it is not known.
void HttpConnection::append_head(const HttpResponse& response,
                                 std::optional<std::uint64_t> length) {
  const int status = response.status();
  out_.append("HTTP/1.1 ");
  append_number(out_, static_cast<std::uint64_t>(status));
  out_.append(" ").append(http_reason(status));
  out_.append("\r\nDate: ").append(server_.date()).append("\r\n");
  bool has_type = has_no_body(status) || length == 0;
  for (const HttpHeader& header : response.headers()) {
    if (is_framing_header(header.name) || equals_ignoring_case(header.name, "Date")) continue;
    has_type = has_type || equals_ignoring_case(header.name, "Content-Type");
    out_.append(header.name).append(": ").append(header.value).append("\r\n");
  }
  if (!has_type) out_.append("Content-Type: text/plain; charset=utf-8\r\n");
  if (length && !has_no_body(status)) {
    out_.append("Content-Length: ");
    append_number(out_, *length);
    out_.append("\r\n");
  }
  append_connection(status);
  if (progress_ == Sending::chunks) out_.append("Transfer-Encoding: chunked\r\n");
  out_.append("\r\n");
}

void HttpConnection::append_connection(int status) {
  if (status == 101 || (status == 426 && offers_upgrade_)) {
    out_.append("Connection: Upgrade\r\n");
    if (status == 101) return;
    out_.append("Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n");
  }
  if (stopping_.is_set()) expect(Next::close);
  if (next_ != Next::request) {
    out_.append("Connection: close\r\n");
  } else if (head_.is_http_1_0) {
    out_.append("Connection: keep-alive\r\n");
  }
  if (const Duration idle = options_.idle_max; idle < kUsualIdleTime && next_ == Next::request) {
    out_.append("Keep-Alive: timeout=")
        .append(std::to_string(idle / std::chrono::seconds(1)))
        .append("\r\n");
  }
}

// In parts, because a canceled write copies its rest.
Task<> HttpConnection::write(std::string_view text) {
  if (!text.empty()) text.remove_prefix(std::exchange(sent_ahead_, 0));
  while (!text.empty()) {
    const std::string_view part = text.substr(0, 2 * kPartBytes);
    const SlowReader reader(*this);
    try {
      co_await stream_.write(part);
    } catch (const Error&) {
      fail_writing(reader);
    }
    text.remove_prefix(part.size());
  }
}

// Called while the Error of a write is being handled.
void HttpConnection::fail_writing(const SlowReader& reader) {
  expect(Next::gone);
  if (!reader.was_too_slow()) throw;
  expect(Next::reset);  // or the kernel would keep the unsent bytes for minutes
  throw TimedOut("write", peer_name());
}

// Decides how the client will recognize the end of the body.
void HttpConnection::begin_stream(HttpResponse& head) {
  const bool has_events = head.header("Content-Type").value_or("").starts_with(kEventStream);
  if (has_events && !head.header("X-Accel-Buffering")) {
    head.add_header("X-Accel-Buffering", "no");  // or nginx waits until its buffer is full
  }
  for (const HttpResponseHook& hook : server_.response_hooks_) hook(request_, head);
  const std::optional<std::string_view> text = head.header("Content-Length");
  std::optional<std::uint64_t> length = parse_decimal(text.value_or(""));
  if (text && !length) throw Error(EINVAL, "set header", "Content-Length: " + std::string(*text));
  left_ = length;
  is_event_stream_ = has_events && !length;
  // Without memory to spare, it answers as if the client did not accept gzip.
  if (options_.compresses &&
      choose_gzip(held_.is_room_scarce() ? HttpHeaders() : head_.headers, head, length)) {
    deflater_ = std::make_unique<Deflater>(DeflateFormat::gzip);
    held_.hold(held_.bytes() + Deflater::kMemoryBytes);
    length.reset();
  }
  if (std::exchange(must_continue_, false)) expect(Next::close);  // it may not send the body now
  if (has_no_body(head.status()) || head_.method == "HEAD") {
    progress_ = Sending::head_only;
    left_.reset();
  } else if (length) {
    progress_ = Sending::sized;
  } else if (head_.is_http_1_0) {
    progress_ = Sending::until_close;
    expect(Next::close);
  } else {
    progress_ = Sending::chunks;
  }
  append_head(head, length);
}

void HttpConnection::append_part(std::string_view part) {
  if (progress_ == Sending::chunks && !part.empty()) {
    append_number(out_, part.size(), 16);
    out_.append("\r\n").append(part).append("\r\n");
  } else if (progress_ != Sending::head_only) {
    out_.append(part);
  }
}

Task<> HttpConnection::write_part(HttpResponse& head, std::string_view part) {
  if (progress_ == Sending::upgraded) throw Error(EPIPE, "write", "a body after a WebSocket");
  out_.clear();
  const bool is_first = progress_ == Sending::nothing;
  if (is_first) begin_stream(head);
  if (left_ && part.size() > *left_) {
    if (is_first) deflater_.reset();
    if (is_first) progress_ = Sending::nothing;  // there can still be another response
    throw Error(EMSGSIZE, "write", "a body that is longer than the Content-Length");
  }
  do {
    const std::string_view now = part.substr(0, kPartBytes);
    if (left_) *left_ -= now.size();
    std::string compressed;
    if (deflater_ != nullptr && !now.empty()) deflater_->append(compressed, now);
    append_part(deflater_ != nullptr ? compressed : now);
    co_await write(out_);
    if (progress_ == Sending::head_only) throw Error(EPIPE, "write", "the client wants no body");
    out_.clear();
    part.remove_prefix(now.size());
    if (deflater_ != nullptr && !part.empty()) co_await yield();
  } while (!part.empty());
}

// A small file goes out together with the head.
Task<> HttpConnection::write_file(HttpResponse& head, File& file, std::uint64_t offset,
                                  std::uint64_t bytes) {
  if (bytes > kPartBytes) co_await write_part(head, {});
  for (std::size_t sent = 0; bytes > 0; offset += sent, bytes -= sent) {
    if (progress_ == Sending::sized && bytes <= left_) {
      const SlowReader reader(*this);
      try {
        sent = co_await stream_.write_file(file, offset, bytes);
      } catch (const Error& error) {
        if (error.code() == std::errc::io_error) throw;  // of the disk: the handler has failed
        fail_writing(reader);
      }
      *left_ -= sent;
    } else {
      std::string part(std::min<std::uint64_t>(bytes, kPartBytes), ' ');
      sent = co_await file.read_at(std::as_writable_bytes(std::span(part)), offset);
      co_await write_part(head, std::string_view(part).substr(0, sent));
    }
    if (sent == 0) throw Error(EIO, "send", file.path() + " (it is shorter than expected)");
  }
}

Task<> HttpConnection::finish_stream() {
  if (progress_ == Sending::upgraded) co_return;
  if (left_ > 0 && next_ != Next::reset) {
    report_failure("the body is shorter than the Content-Length");
  }
  if (next_ == Next::reset) co_return;
  out_.clear();
  if (deflater_ != nullptr) {
    std::string end;
    std::exchange(deflater_, nullptr)->append(end, {}, /*is_last=*/true);
    append_part(end);
  }
  if (progress_ == Sending::chunks) out_.append("0\r\n\r\n");
  co_await write(out_);
  if (!reader_.skip_body()) expect(Next::drop);
}

// A stream that is destroyed gives up after kLinger, and a slow client would lose the end of its
// response.
Task<> HttpConnection::deliver_rest() {
  if (std::cmp_less(stream_.unacknowledged_bytes(), kLinger / kTimePerByte)) co_return;
  const SlowReader reader(*this);
  try {
    co_await stream_.finish();
  } catch (const Error&) {
    fail_writing(reader);
  }
}

Task<> HttpConnection::write_event(HttpResponse& head, std::string_view event) {
  if (progress_ == Sending::nothing) {
    head.set_header("Content-Type", kEventStream);
    if (!head.header("Cache-Control")) head.add_header("Cache-Control", "no-cache");
    expect(Next::close);
    if (!std::exchange(sends_comments_, true)) {
      group_->spawn("comment on events", &HttpConnection::send_comments, this);
    }
  }
  return write_part(head, event);
}

std::string_view HttpConnection::comment() const {
  if (progress_ == Sending::chunks) return "3\r\n:\n\n\r\n";
  return progress_ == Sending::until_close ? ":\n\n" : "";
}

// Comments between events keep proxies from closing the connection, and show when the client has
// vanished without a word.
Task<> HttpConnection::send_comments() {
  for (bool is_open = true; is_open;) {
    co_await sleep_for(kEventPause);
    if (step_ != Step::answers || is_writing_) continue;
    try {
      is_open = co_await try_for(options_.silence_max, stream_.write(comment()));
    } catch (const Error&) {
      is_open = false;
    }
  }
  expect(Next::gone);
  group_->cancel();
}

}  // namespace coracle::net
