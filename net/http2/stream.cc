#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <cerrno>

#include <coracle/net/http2/session.h>
#include <coracle/net/http_wire/http_grammar.h>

namespace coracle::net {
namespace {

// A stream that is read may have more in flight, or a long link would be slow.
constexpr std::int32_t kWideWindow = 1 << 20;
constexpr std::ptrdiff_t kBusyWindowsMax = 8;
// No window can be taken back, so a client could fill all of them at once.
constexpr std::size_t kWideWindowsOfServerMax = 32;
constexpr Duration kQuietAfter = std::chrono::seconds(1);

// RFC 9113, section 8.2.2
bool is_only_for_http1(std::string_view name) {
  static constexpr std::array<std::string_view, 7> kNames{
      "Connection", "Host", "Keep-Alive", "Proxy-Connection", "TE", "Transfer-Encoding", "Upgrade"};
  return std::ranges::any_of(
      kNames, [name](std::string_view each) { return equals_ignoring_case(each, name); });
}

// Valid until the next call. nghttp2 copies the texts, with names in lower case.
const std::vector<nghttp2_nv>& fields_of(std::span<const HttpHeader> own, HttpHeaders others) {
  thread_local std::vector<nghttp2_nv> all;
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
  };
  const auto add = [&](const HttpHeader& each) {
    all.push_back({bytes(each.name), bytes(each.value), each.name.size(), each.value.size(), 0});
  };
  all.clear();
  for (const HttpHeader& each : own) {
    if (!each.value.empty()) add(each);
  }
  for (const HttpHeader& each : others) {
    const auto replaces = [&](const HttpHeader& other) {
      return equals_ignoring_case(other.name, each.name);
    };
    if (!is_only_for_http1(each.name) && std::ranges::none_of(own, replaces)) add(each);
  }
  return all;
}

// Drops the used part of a buffer, once that is worth it.
void compact(std::string& buffer, std::size_t& used) {
  if (used < buffer.size() - used) return;
  buffer.erase(0, std::exchange(used, 0));
  if (buffer.empty() && buffer.capacity() > 4 * Http2Stream::kUnsentBytesMax)
    buffer.shrink_to_fit();
}

}  // namespace

Http2Stream::Http2Stream(Http2Session& of, std::int32_t id)
    : session(of), id_(id), place_(of.streams_.size()) {
  session.streams_.push_back(this);
  ++session.open_streams_;
  if (id != 0) nghttp2_session_set_stream_user_data(session.raw_, id, this);
  session.watch();
}

Http2Stream::~Http2Stream() {
  reset(Http2Code::cancel);
  if (has_wide_window_) std::erase(session.wide_, this);
  (session.streams_[place_] = session.streams_.back())->place_ = place_;
  session.streams_.pop_back();
}

void Http2Stream::reset(Http2Code code) {
  if (!is_closed_ && id_ > 0)
    nghttp2_submit_rst_stream(session.raw_, 0, id_, static_cast<std::uint32_t>(code));
  close(code);
}

// From here on, no callback finds it.
void Http2Stream::close(std::optional<Http2Code> code) {
  if (std::exchange(is_closed_, true)) return;
  --session.open_streams_;
  if (id_ > 0) nghttp2_session_set_stream_user_data(session.raw_, id_, nullptr);
  if (session.latest_ == this) session.latest_ = nullptr;
  reset_code_ = code;
  if (Loop::current().tearing_down()) return;
  changed.notify_all();
  on_close();
}

Error Http2Stream::failure() const {
  if (received_.is_too_long)
    return {EMSGSIZE, "talk to", session.peer_name() + " (the headers are too long)"};
  if (!reset_code_) return session.failure();
  return {reset_code_ == Http2Code::refused_stream ? ECONNREFUSED : ECONNRESET, "talk to",
          session.peer_name() + " (the stream has ended with " +
              nghttp2_http2_strerror(static_cast<std::uint32_t>(*reset_code_)) + ")"};
}

// ---- Receiving ----

// nghttp2 has checked names and values, and which of them a message must have.
void Http2Stream::add_header(std::string_view name, std::string_view value) {
  if (name.starts_with(':')) {
    if (name == ":method") received_.method = value;
    if (name == ":path") received_.path = value;
    if (name == ":authority") received_.authority = value;
    if (name == ":status") received_.status = static_cast<int>(parse_decimal(value).value_or(0));
  } else if (name == "host") {
    if (received_.authority.empty() && !received_.has_head) received_.authority = value;
  } else if (name == "cookie" && !received_.has_head) {
    received_.cookies.append(received_.cookies.empty() ? "" : "; ").append(value);
  } else {
    std::string& lines = received_.has_head ? received_.trailers : received_.lines;
    if (lines.empty()) lines.reserve(256);
    append_header(lines, name, value);
  }
}

void Http2Stream::end_headers() {
  if (received_.has_head) return;
  if (received_.status / 100 == 1) {
    received_ = Received();
    return;
  }
  if (!received_.authority.empty()) append_header(received_.lines, "host", received_.authority);
  if (!received_.cookies.empty()) append_header(received_.lines, "cookie", received_.cookies);
  received_.has_head = true;
  on_head();
}

void Http2Stream::consume(std::size_t bytes) {
  consumed_ += bytes;
  compact(input_, consumed_);
  if (bytes == 0 || received_.has_ended || is_closed_) return;
  for (consumed_since_bulk_ += bytes; consumed_since_bulk_ >= kUnsentBytesMax;
       consumed_since_bulk_ -= kUnsentBytesMax)
    widen_if_fast();
  nghttp2_session_consume_stream(session.raw_, id_, bytes);
  if (Loop::current().work_began() - reported_at_ >= kQuietAfter) report_progress();
  if (session.queued_frames() > 0) session.flush();
}

// nghttp2 waits until half of the window is consumed. To its peer, a slow reader would look stalled
// for that long.
void Http2Stream::report_progress() {
  reported_at_ = Loop::current().work_began();
  const std::int32_t consumed =
      nghttp2_session_get_stream_effective_recv_data_length(session.raw_, id_) -
      static_cast<std::int32_t>(input().size());
  if (consumed > 0) nghttp2_submit_window_update(session.raw_, 0, id_, consumed);
}

void Http2Stream::widen_if_fast() {
  const TimePoint time = now();
  if (time - std::exchange(bulk_at_, time) > kQuietAfter || has_wide_window_) return;
  if (session.side_ == HttpSide::server && session.wide_.size() >= kWideWindowsOfServerMax) return;
  const auto is_busy = [time](const Http2Stream* each) {
    return time - each->bulk_at_ <= kQuietAfter || each->input().size() > kUnsentBytesMax;
  };
  if (std::ranges::count_if(session.wide_, is_busy) >= kBusyWindowsMax) return;
  has_wide_window_ = true;
  session.wide_.push_back(this);
  nghttp2_session_set_local_window_size(session.raw_, 0, id_, kWideWindow);
}

std::size_t Http2Stream::take(std::span<std::byte> into) {
  const std::size_t bytes = input().copy(reinterpret_cast<char*>(into.data()), into.size());
  consume(bytes);
  return bytes;
}

// ---- Sending ----

void Http2Stream::send_head(std::span<const HttpHeader> own, HttpHeaders others, bool has_body) {
  if (id_ == 0 && !session.takes_requests()) close(Http2Code::refused_stream);
  if (is_closed_) return;
  nghttp2_data_provider body{};
  body.read_callback = [](nghttp2_session* raw, std::int32_t id, std::uint8_t* into,
                          std::size_t room, std::uint32_t* flags, nghttp2_data_source*,
                          void*) noexcept -> ssize_t {
    auto* const self = static_cast<Http2Stream*>(nghttp2_session_get_stream_user_data(raw, id));
    if (self == nullptr) return NGHTTP2_ERR_DEFERRED;
    return self->provide({reinterpret_cast<char*>(into), room}, *flags);
  };
  const std::vector<nghttp2_nv>& all = fields_of(own, others);
  const int result =
      id_ == 0 ? id_ = nghttp2_submit_request(session.raw_, nullptr, all.data(), all.size(),
                                              has_body ? &body : nullptr, this)
               : nghttp2_submit_response(session.raw_, id_, all.data(), all.size(),
                                         has_body ? &body : nullptr);
  if (result < 0) reset(Http2Code::internal_error);
}

void Http2Stream::send_continue() {
  const HttpHeader status{":status", "100"};
  nghttp2_submit_headers(session.raw_, 0, id_, nullptr, fields_of({&status, 1}, {}).data(), 1,
                         nullptr);
}

void Http2Stream::send_data(std::string bytes) {
  if (bytes.empty() || is_closed_) return;
  unsent_ += bytes.size();
  if (output_.empty()) {
    output_ = std::move(bytes);
  } else if (later_.empty() && output_.size() + bytes.size() <= 2 * kUnsentBytesMax) {
    output_.append(bytes);
  } else {
    later_.push_back(std::move(bytes));
  }
  resume();
}

void Http2Stream::send_end(HttpHeaders trailers) {
  end_ = trailers;
  resume();
}

void Http2Stream::resume() {
  if (std::exchange(is_deferred_, false) && !is_closed_)
    nghttp2_session_resume_data(session.raw_, id_);
}

std::ptrdiff_t Http2Stream::provide(std::span<char> into, std::uint32_t& flags) {
  std::size_t bytes = 0;
  while (bytes < into.size() && !output_.empty()) {
    const std::size_t more = output_.copy(into.data() + bytes, into.size() - bytes, sent_);
    bytes += more;
    sent_ += more;
    if (sent_ < output_.size()) break;
    compact(output_, sent_);
    if (later_.empty()) break;
    output_.swap(later_.front());
    later_.pop_front();
  }
  unsent_ -= bytes;
  sent_ever_ += bytes;
  session.sent_bytes_ += bytes;
  if (output_.empty() && end_) {
    const std::vector<nghttp2_nv>& trailers = fields_of({}, *end_);
    flags |= NGHTTP2_DATA_FLAG_EOF;
    if (!trailers.empty()) flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
    if (!trailers.empty())
      nghttp2_submit_trailer(session.raw_, id_, trailers.data(), trailers.size());
  } else if (bytes == 0) {
    is_deferred_ = true;
    return NGHTTP2_ERR_DEFERRED;
  }
  if (unsent_bytes() < kUnsentBytesMax) {
    on_sent();
    changed.notify_all();
  }
  return static_cast<std::ptrdiff_t>(bytes);
}

bool Http2Stream::has_window() const {
  return nghttp2_session_get_stream_remote_window_size(session.raw_, id_) > 0;
}

}  // namespace coracle::net
