// Responses as the bytes of HTTP/1.1.
#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <utility>

#include <coracle/net/http/http_connection.h>
#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/core/timer_heap.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/run/limit_reports.h>

namespace coracle::net {
namespace {

// Clients do not expect a shorter `idle_max`, so they are told.
constexpr Duration kUsualIdleTime = std::chrono::minutes(1);

void append_number(std::string& out, std::uint64_t number, int base = 10) {
  std::array<char, 24> digits{};
  const char* end = std::to_chars(digits.data(), digits.data() + digits.size(), number, base).ptr;
  out.append(digits.data(), static_cast<std::size_t>(end - digits.data()));
}

}  // namespace

// Breaks the connection if the client reads too slowly during a write. It counts what the client
// has acknowledged: the kernel's buffer can hold megabytes, and reports room only when a third is
// free.
class HttpConnection::SlowReader final : private runtime_detail::TimerNode {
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
  runtime_detail::TimerHeap& timers_ = Loop::current().timers();
  std::size_t left_ = 0;
  bool was_too_slow_ = false;
};

Task<> HttpConnection::send_whole(HttpResponse& response, std::optional<std::uint64_t> length) {
  if (!reader_.skip_body()) expect(Next::drop);
  const std::string& body = response.body();
  out_.clear();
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
  count_refusal("silence_max");
  throw TimedOut("write", peer_name());
}

void HttpConnection::append_piece(std::string_view piece, std::size_t rest) {
  if (!std::exchange(has_unsent_head_, false)) out_.clear();
  if (progress_ == Sending::chunks && !piece.empty()) {
    if (!std::exchange(is_inside_chunk_, rest > 0)) {
      append_number(out_, piece.size() + rest, 16);
      out_.append("\r\n");
    }
    out_.append(piece).append(rest > 0 ? "" : "\r\n");
  } else if (progress_ != Sending::head_only) {
    out_.append(piece);
  }
}

// The client would take any further byte, also a comment or a probe, for the rest of the part.
void HttpConnection::abandon_part() {
  if (progress_ != Sending::chunks) return;
  expect(Next::reset);
  stream_.stop_sending(EPIPE);
}

// Decides how the client will recognize the end of the body. The head waits for the first part.
void HttpConnection::begin_body(const HttpResponse& head, std::optional<std::uint64_t> length) {
  if (progress_ == Sending::chunks && head_.is_http_1_0) {
    progress_ = Sending::until_close;
    expect(Next::close);
  }
  out_.clear();
  append_head(head, length);
  has_unsent_head_ = true;
}

Task<> HttpConnection::write_piece(std::string_view piece, std::size_t rest) {
  append_piece(piece, rest);
  return write(out_);
}

Task<std::size_t> HttpConnection::write_piece_of(HttpResponse& head, File& file,
                                                 std::uint64_t offset, std::uint64_t bytes) {
  if (progress_ != Sending::sized || bytes > left_)
    co_return co_await HttpExchange::write_piece_of(head, file, offset, bytes);
  const SlowReader reader(*this);
  try {
    const std::size_t sent = co_await stream_.write_file(file, offset, bytes);
    *left_ -= sent;
    co_return sent;
  } catch (const Error& error) {
    if (error.code() == std::errc::io_error) throw;  // of the disk: the handler has failed
    fail_writing(reader);
  }
}

Task<> HttpConnection::end_body(std::string_view rest) {
  append_piece(rest, 0);
  if (progress_ == Sending::chunks) {
    out_.append("0\r\n");
    for (const auto& [name, value] : trailers_.view()) {
      if (!is_framing_header(name)) out_.append(name).append(": ").append(value).append("\r\n");
    }
    out_.append("\r\n");
  }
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

// Thousands of streams may be idle after a large event.
void HttpConnection::free_buffer() {
  constexpr std::size_t kIdleBytes = 2048;
  if (out_.capacity() > kIdleBytes) std::string().swap(out_);
}

std::string_view HttpConnection::comment() const {
  if (progress_ == Sending::chunks) return "3\r\n:\n\n\r\n";
  return progress_ == Sending::until_close ? ":\n\n" : "";
}

Task<> HttpConnection::write_comment() { co_await stream_.write(comment()); }

}  // namespace coracle::net
