// How an HttpServer sends responses in any version: whole, in parts, from files, and as events.
#include <cerrno>
#include <utility>

#include <coracle/net/http/http_compression.h>
#include <coracle/net/http/http_exchange.h>
#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/run/run_aside.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {

using runtime_detail::ScopeGuard;

namespace {

constexpr Duration kEventPause = std::chrono::seconds(15);
constexpr std::size_t kEventPieceBytes = std::size_t{16} << 10;
constexpr std::string_view kEventStream = "text/event-stream";

Task<> compress_body(std::string& body) {
  std::string compressed;
  const auto compress = [&] {
    Deflater::shared(DeflateFormat::gzip).append(compressed, body, /*is_last=*/true);
  };
  if (body.size() > kDeflatedOnLoopBytesMax) {
    co_await run_aside(runtime_detail::WorkerPool::messages, compress);
  } else {
    compress();
  }
  body.swap(compressed);
}

// Moves the next piece of `data` to `text`. A line can end with CR LF, LF or CR. (WHATWG HTML,
// section 9.2.6)
void take_event_lines(std::string_view& data, std::string& text) {
  while (!data.empty() && text.size() < kEventPieceBytes) {
    std::string_view line = data.substr(0, kEventPieceBytes - text.size());
    line = line.substr(0, line.find('\n'));
    line = line.substr(0, line.find('\r'));
    text.append(line);
    data.remove_prefix(line.size());
    if (!data.starts_with('\n') && !data.starts_with('\r')) continue;
    data.remove_prefix(data.starts_with("\r\n") ? 2 : 1);
    text.append("\ndata: ");
  }
}

}  // namespace

void HttpExchange::show_to_hooks(HttpResponse& response) {
  try {
    for (const HttpResponseHook& hook : server_.response_hooks_) hook(request_, response);
  } catch (...) {
    response = describe_failure(describe_exception(std::current_exception()));
  }
}

Task<> HttpExchange::reserve_response(std::size_t bytes) {
  response_room_.release();
  response_room_ = co_await memory_.sending.reserve(bytes);
}

// A response that has got room is not dropped, even if it has turned out larger.
bool HttpExchange::count_response(std::size_t bytes) {
  if (response_room_.bytes() <= HeldBytes::kFreeBytes && memory_.sending.refuses(bytes))
    return false;
  response_room_ = HeldBytes::Part(memory_.sending, bytes);
  return true;
}

HttpResponse HttpExchange::describe_dropped_response() const {
  const bool may_repeat = head_.method == "GET" || head_.method == "HEAD";
  HttpResponse response(may_repeat ? 503 : 500, "the server has no memory for the response\n");
  if (may_repeat) response.set_header("Retry-After", "1");
  return response;
}

// The hooks must see a refusal, and may change the size.
void HttpExchange::count_or_refuse(HttpResponse& response) {
  const auto bytes = [&] { return head_.method == "HEAD" ? 0 : response.body().size(); };
  if (!count_response(bytes())) response = describe_dropped_response();
  if (is_overloaded_ && response.status() == 503) response.set_header("Retry-After", "1");
  show_to_hooks(response);
  if (bytes() != response_room_.bytes()) response_room_ = HeldBytes::Part(memory_.sending, bytes());
}

Task<> HttpExchange::send(HttpResponse& response) {
  count_or_refuse(response);
  std::uint64_t length = response.body().size();
  if (length == 0 && head_.method == "HEAD")
    length = parse_decimal(response.header("Content-Length").value_or("")).value_or(0);
  if (!may_compress_ || !choose_gzip(head_.headers, response, length))
    return send_whole(response, length);
  return response.body().empty() ? send_whole(response, std::nullopt) : send_compressed(response);
}

Task<> HttpExchange::send_compressed(HttpResponse& response) {
  co_await compress_body(response.body());
  response_room_ = HeldBytes::Part(memory_.sending, response.body().size());
  co_await send_whole(response, response.body().size());
}

void HttpExchange::begin_stream(HttpResponse& head, std::size_t first_bytes) {
  const bool has_events = head.header("Content-Type").value_or("").starts_with(kEventStream);
  if (has_events && !head.header("Content-Length")) demand_lasting();
  if (has_events && !head.header("X-Accel-Buffering")) {
    head.add_header("X-Accel-Buffering", "no");  // or nginx waits until its buffer is full
  }
  for (const HttpResponseHook& hook : server_.response_hooks_) hook(request_, head);
  const std::optional<std::string_view> text = head.header("Content-Length");
  std::optional<std::uint64_t> length = parse_decimal(text.value_or(""));
  if (text && !length) throw Error(EINVAL, "set header", "Content-Length: " + std::string(*text));
  const bool has_body = !has_no_body(head.status()) && head_.method != "HEAD";
  left_ = has_body ? length : std::nullopt;
  check_fits(first_bytes);  // while there can still be another response
  is_event_stream_ = has_events && !length;
  // Without memory to spare, it answers as if the client did not accept gzip.
  if (may_compress_ &&
      choose_gzip(memory_.handling.is_room_scarce() ? HttpHeaders() : head_.headers, head,
                  length)) {
    deflater_ = std::make_unique<Deflater>(DeflateFormat::gzip);
    memory_.handling.hold(memory_.handling.bytes() + Deflater::kMemoryBytes);
    length.reset();
  }
  if (std::exchange(must_continue_, false)) expect(Next::close);  // it may not send the body now
  progress_ = !has_body ? Sending::head_only : length ? Sending::sized : Sending::chunks;
  begin_body(head, length);
}

void HttpExchange::check_fits(std::size_t bytes) const {
  if (left_ && bytes > *left_)
    throw Error(EMSGSIZE, "write", "a body that is longer than the Content-Length");
}

Task<> HttpExchange::write_part(HttpResponse& head, std::string_view part) {
  if (progress_ == Sending::upgraded) throw Error(EPIPE, "write", "a body after a WebSocket");
  if (progress_ == Sending::nothing) begin_stream(head, part.size());
  check_fits(part.size());
  const HeldBytes::Part room = part.empty() ? HeldBytes::Part() : use_reserved_room(part.size());
  const bool has_pieces = part.size() > kPartBytes;
  do {
    std::string_view piece = part.substr(0, kPartBytes);
    part.remove_prefix(piece.size());
    if (left_) *left_ -= piece.size();
    std::string compressed;
    if (deflater_ != nullptr && !piece.empty()) {
      deflater_->append(compressed, piece);
      piece = compressed;
    }
    try {
      co_await write_piece(piece, deflater_ == nullptr ? part.size() : 0);
      if (deflater_ != nullptr && !part.empty()) co_await yield();
    } catch (const Canceled&) {
      if (has_pieces) abandon_part();
      throw;
    }
    if (progress_ == Sending::head_only) throw Error(EPIPE, "write", "the client wants no body");
  } while (!part.empty());
}

// A small file goes out together with the head.
Task<> HttpExchange::write_file(HttpResponse& head, File& file, std::uint64_t offset,
                                std::uint64_t bytes) {
  response_room_.release();  // a file needs no memory
  if (bytes > kPartBytes) co_await write_part(head, {});
  for (std::size_t sent = 0; bytes > 0; offset += sent, bytes -= sent) {
    sent = co_await write_piece_of(head, file, offset, bytes);
    if (sent == 0) throw Error(EIO, "send", file.path() + " (it is shorter than expected)");
  }
}

Task<std::size_t> HttpExchange::write_piece_of(HttpResponse& head, File& file, std::uint64_t offset,
                                               std::uint64_t bytes) {
  std::string part(std::min<std::uint64_t>(bytes, kPartBytes), ' ');
  const std::size_t read = co_await file.read_at(std::as_writable_bytes(std::span(part)), offset);
  co_await write_part(head, std::string_view(part).substr(0, read));
  co_return read;
}

Task<> HttpExchange::finish_stream() {
  if (progress_ == Sending::upgraded) co_return;
  if (left_ > 0 && next_ != Next::reset)
    report_failure("the body is shorter than the Content-Length");
  if (next_ == Next::reset) co_return;
  std::string rest;
  if (deflater_ != nullptr) std::exchange(deflater_, nullptr)->append(rest, {}, /*is_last=*/true);
  co_await end_body(rest);
}

void HttpExchange::begin_events(HttpResponse& head) {
  if (progress_ != Sending::nothing) return;
  demand_lasting();
  head.set_header("Content-Type", kEventStream);
  if (!head.header("Cache-Control")) head.add_header("Cache-Control", "no-cache");
  expect(Next::close);
  if (!std::exchange(sends_comments_, true)) {
    group_->spawn("comment on events", &HttpExchange::send_comments, this);
  }
}

// In pieces, so that no stream has a copy of a large event.
Task<> HttpExchange::write_event(HttpResponse& head, std::string fields, std::string_view data) {
  begin_events(head);
  const HeldBytes::Part room = use_reserved_room(data.size());
  is_inside_event_ = true;
  const ScopeGuard at_end([this] { is_inside_event_ = false; });
  std::string& text = fields.append("data: ");
  for (;;) {
    take_event_lines(data, text);
    if (data.empty()) break;
    co_await write_part(head, text);
    text.clear();
  }
  co_await write_part(head, text.append("\n\n"));
  free_buffer();
}

Task<> HttpExchange::write_events(HttpResponseStream& response, std::string_view text) {
  begin_events(response.head_);
  is_inside_event_ = true;
  const ScopeGuard at_end([this] { is_inside_event_ = false; });
  for (std::size_t sent = 0; sent < text.size(); sent += kEventPieceBytes)
    co_await write_part(response.head_, text.substr(sent, kEventPieceBytes));
  free_buffer();
}

// Comments between events keep proxies from closing the connection, and show when the client has
// vanished without a word.
Task<> HttpExchange::send_comments() {
  for (bool is_open = true; is_open;) {
    co_await sleep_for(kEventPause);
    if (step_ != Step::answers || is_writing_ || is_inside_event_) continue;
    try {
      is_open = co_await try_for(options_.silence_max, write_comment());
    } catch (const Error&) {
      is_open = false;
    }
  }
  expect(Next::gone);
  group_->cancel();
}

}  // namespace coracle::net
