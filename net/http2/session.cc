#include <coracle/net/http2/session.h>

#include <nghttp2/nghttp2.h>

#include <array>
#include <cerrno>
#include <limits>

#include <coracle/runtime/quote.h>

namespace coracle::net {
namespace {

// Streams have their own windows. That of the connection is given back at once, so that a stream
// which nobody reads holds up no other.
constexpr std::int32_t kConnectionWindow = 16 << 20;
// What the kernel of a slow reader may have acknowledged in advance.
constexpr std::size_t kPeerBufferBytes = std::size_t{32} << 20;
constexpr std::array<std::uint8_t, 8> kLastPing{1};

std::string_view view_of(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

// No exception may pass through C.
template <auto function, class... Args>
int without_exceptions(Args... args) noexcept {
  try {
    return function(args...);
  } catch (const std::exception&) {
    return NGHTTP2_ERR_CALLBACK_FAILURE;
  }
}

}  // namespace

struct Http2Session::Callbacks {
  using Raw = nghttp2_session*;
  using Frame = const nghttp2_frame*;
  using Bytes = const std::uint8_t*;

  static Http2Session& session(void* own) { return *static_cast<Http2Session*>(own); }
  static Http2Stream* stream(void* own, std::int32_t id) { return session(own).find(id); }
  static bool ends_stream(Frame frame) {
    return frame->hd.type <= NGHTTP2_HEADERS && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
  }

  static int begin_frame(Raw raw, const nghttp2_frame_hd* head, void* own) {
    const bool has_data = head->type == NGHTTP2_DATA &&
                          (head->length > 0 || (head->flags & NGHTTP2_FLAG_END_STREAM) != 0);
    const bool is_useful = has_data || head->type == NGHTTP2_WINDOW_UPDATE ||
                           (head->type == NGHTTP2_HEADERS &&
                            head->stream_id > nghttp2_session_get_last_proc_stream_id(raw));
    if (!is_useful) ++session(own).overhead_;
    return 0;
  }

  static int begin_headers(Raw /*raw*/, Frame frame, void* own) {
    if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST)
      session(own).on_request(frame->hd.stream_id);
    Http2Stream* const own_stream = stream(own, frame->hd.stream_id);
    if (own_stream == nullptr) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    own_stream->received_.bytes = 0;
    return 0;
  }

  // One byte can stand for a header of 4 KB, so long headers count as overhead.
  static int header(Raw raw, Frame frame, Bytes name, std::size_t name_size, Bytes value,
                    std::size_t value_size, std::uint8_t /*flags*/, void* own) {
    Http2Stream* const to = stream(own, frame->hd.stream_id);
    if (to == nullptr) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    to->received_.bytes += name_size + value_size + 4;
    if (to->received_.bytes <= session(own).head_bytes_max_) {
      to->add_header(view_of(name, name_size), view_of(value, value_size));
      return 0;
    }
    ++session(own).overhead_;
    to->received_.is_too_long = true;
    if (to->received_.has_head || to->received_.bytes / 4 > session(own).head_bytes_max_) {
      // For gRPC, that means RESOURCE_EXHAUSTED.
      nghttp2_submit_rst_stream(raw, 0, frame->hd.stream_id, NGHTTP2_ENHANCE_YOUR_CALM);
      return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    // It decides about the form of the refusal.
    if (view_of(name, name_size) == "content-type")
      to->add_header("content-type", view_of(value, value_size));
    return 0;
  }

  static int data(Raw raw, std::uint8_t /*flags*/, std::int32_t id, Bytes bytes, std::size_t size,
                  void* own) {
    if (Http2Stream* const to = stream(own, id)) {
      to->received_.body_bytes += static_cast<std::uint32_t>(size);
      session(own).received_bytes_ += size;
      to->input_.append(view_of(bytes, size));
      to->changed.notify_all();
    }
    return nghttp2_session_consume_connection(raw, size);
  }

  static void note_goaway(Http2Session& self, const nghttp2_goaway& frame, std::string_view who) {
    if (frame.error_code == NGHTTP2_NO_ERROR) return;
    self.why_ = std::string(who) + nghttp2_http2_strerror(frame.error_code) + " " +
                quote(view_of(frame.opaque_data, frame.opaque_data_len), 100);
  }

  static int received(Raw raw, Frame frame, void* own) {
    Http2Session& self = session(own);
    if (Http2Stream* const to =
            frame->hd.type <= NGHTTP2_HEADERS ? stream(own, frame->hd.stream_id) : nullptr) {
      to->received_.has_ended = ends_stream(frame);
      if (frame->hd.type == NGHTTP2_HEADERS) to->end_headers();
      to->changed.notify_all();
    } else if (frame->hd.type == NGHTTP2_SETTINGS && !std::exchange(self.has_settings_, true)) {
      self.changed_.notify_all();
    } else if (frame->hd.type == NGHTTP2_GOAWAY) {
      note_goaway(self, frame->goaway, "it says ");
      self.pings_too_often_ |=
          view_of(frame->goaway.opaque_data, frame->goaway.opaque_data_len) == "too_many_pings";
      const auto last = static_cast<std::uint32_t>(frame->goaway.last_stream_id);
      self.has_taken_some_ = last > 0 && last < nghttp2_session_get_next_stream_id(raw);
    } else if (frame->hd.type == NGHTTP2_RST_STREAM) {
      self.has_refused_ |= frame->rst_stream.error_code == NGHTTP2_REFUSED_STREAM;
    } else if (frame->hd.type == NGHTTP2_PING && self.has_announced_end_ &&
               (frame->hd.flags & NGHTTP2_FLAG_ACK) != 0 &&
               frame->ping.opaque_data[0] == kLastPing[0]) {
      self.take_no_more();
    }
    return 0;
  }

  // Only this text names the header. It also has the value, which may be a secret.
  static int error(Raw /*raw*/, int code, const char* text, std::size_t size, void* own) {
    constexpr std::string_view kBefore = "name: [";
    const std::string_view all(text, size);
    const std::size_t begin = all.find(kBefore);
    if (code != NGHTTP2_ERR_HTTP_HEADER || begin == std::string_view::npos) return 0;
    const std::string_view rest = all.substr(begin + kBefore.size());
    if (rest.starts_with(']')) return 0;
    const std::size_t end = rest.find_first_of("]:= \t", 1);  // the name may be a whole line
    session(own).bad_header_ = rest.substr(0, std::min<std::size_t>(end, 100));
    return 0;
  }

  static int invalid_frame(Raw /*raw*/, Frame /*frame*/, int code, void* own) {
    Http2Session& self = session(own);
    const std::string name = std::exchange(self.bad_header_, {});
    if (code != NGHTTP2_ERR_HTTP_HEADER && code != NGHTTP2_ERR_HTTP_MESSAGING) return 0;
    ++self.explained_resets_;
    self.on_violation(name.empty()
                          ? "a header is missing, or the headers contradict each other"
                          : "the header " + name + " is malformed, or not allowed in HTTP/2");
    return 0;
  }

  // Of other violations, only nghttp2's reset tells. This class sends none with these codes.
  static void report_reset(Http2Session& self, std::uint32_t code) {
    if (code == NGHTTP2_PROTOCOL_ERROR && self.explained_resets_ > 0) {
      --self.explained_resets_;
    } else if (code == NGHTTP2_PROTOCOL_ERROR) {
      self.on_violation("PROTOCOL_ERROR, such as a body that does not match its Content-Length");
    } else if (code == NGHTTP2_FLOW_CONTROL_ERROR || code == NGHTTP2_STREAM_CLOSED) {
      self.on_violation(nghttp2_http2_strerror(code));
    }
  }

  // A ping would overtake the announcement.
  static int sent(Raw raw, Frame frame, void* own) {
    if (frame->hd.type == NGHTTP2_RST_STREAM) {
      ++session(own).overhead_;
      report_reset(session(own), frame->rst_stream.error_code);
    }
    if (frame->hd.type == NGHTTP2_DATA && session(own).overhead_ > -1000) --session(own).overhead_;
    if (frame->hd.type == NGHTTP2_GOAWAY) {
      note_goaway(session(own), frame->goaway, "it does not keep to HTTP/2: ");
      if (const nghttp2_goaway& said = frame->goaway; said.error_code != NGHTTP2_NO_ERROR) {
        const std::string_view detail = view_of(said.opaque_data, said.opaque_data_len);
        session(own).on_violation(detail.empty() ? nghttp2_http2_strerror(said.error_code)
                                                 : detail);
      }
      if (session(own).has_announced_end_) nghttp2_submit_ping(raw, 0, kLastPing.data());
    }
    if (Http2Stream* const from = ends_stream(frame) ? stream(own, frame->hd.stream_id) : nullptr) {
      from->has_sent_end_ = true;
      from->changed.notify_all();
    }
    return 0;
  }

  static int not_sent(Raw /*raw*/, Frame frame, int error, void* own) {
    Http2Stream* const from =
        frame->hd.type == NGHTTP2_HEADERS ? stream(own, frame->hd.stream_id) : nullptr;
    if (from == nullptr || error != NGHTTP2_ERR_FRAME_SIZE_ERROR) return 0;
    from->received_.is_too_long = true;
    frame->headers.cat == NGHTTP2_HCAT_REQUEST ? from->close(Http2Code::internal_error)
                                               : from->reset(Http2Code::internal_error);
    return 0;
  }

  static int closed(Raw /*raw*/, std::int32_t id, std::uint32_t code, void* own) {
    if (Http2Stream* const ended = stream(own, id))
      ended->close(static_cast<Http2Code>(std::min(code, 255U)));
    return 0;
  }

  // Resets the stream (RFC 9113, section 8.2.1). Some versions of nghttp2 would only drop the
  // field.
  static int invalid_header(Raw /*raw*/, const nghttp2_frame* /*frame*/, nghttp2_rcbuf* /*name*/,
                            nghttp2_rcbuf* /*value*/, std::uint8_t /*flags*/, void* /*own*/) {
    return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
  }

  static auto make() {
    nghttp2_session_callbacks* all = nullptr;
    if (nghttp2_session_callbacks_new(&all) != 0) throw std::bad_alloc();
    nghttp2_session_callbacks_set_on_begin_frame_callback(all, begin_frame);
    nghttp2_session_callbacks_set_on_begin_headers_callback(all, without_exceptions<begin_headers>);
    nghttp2_session_callbacks_set_on_header_callback(all, without_exceptions<header>);
    nghttp2_session_callbacks_set_on_invalid_header_callback2(all, invalid_header);
    nghttp2_session_callbacks_set_error_callback2(all, without_exceptions<error>);
    nghttp2_session_callbacks_set_on_invalid_frame_recv_callback(all,
                                                                 without_exceptions<invalid_frame>);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(all, without_exceptions<data>);
    nghttp2_session_callbacks_set_on_frame_recv_callback(all, without_exceptions<received>);
    nghttp2_session_callbacks_set_on_frame_send_callback(all, without_exceptions<sent>);
    nghttp2_session_callbacks_set_on_frame_not_send_callback(all, without_exceptions<not_sent>);
    nghttp2_session_callbacks_set_on_stream_close_callback(all, without_exceptions<closed>);
    return std::shared_ptr<nghttp2_session_callbacks>(all, nghttp2_session_callbacks_del);
  }
};

Http2Session::Http2Session(HttpSide side, const Http2Options& options, std::size_t head_bytes_max)
    : options_(options), head_bytes_max_(head_bytes_max), side_(side) {
  constexpr std::uint64_t kUnlimited = std::numeric_limits<std::uint64_t>::max();
  const auto callbacks = Callbacks::make();
  nghttp2_option* chosen = nullptr;
  if (nghttp2_option_new(&chosen) != 0) throw std::bad_alloc();
  nghttp2_option_set_no_auto_window_update(chosen, 1);
  // gRPC's libraries send values that end with a space. HttpHeaders trims them.
  nghttp2_option_set_no_rfc9113_leading_and_trailing_ws_validation(chosen, 1);
  // These count by the real clock, and disconnect honest clients that cancel much: see
  // take_overhead().
  nghttp2_option_set_stream_reset_rate_limit(chosen, kUnlimited, 0);
#if NGHTTP2_VERSION_NUM >= 0x014300
  nghttp2_option_set_glitch_rate_limit(chosen, kUnlimited, 0);
#endif
  const bool is_server = side == HttpSide::server;
  const int failed = (is_server ? nghttp2_session_server_new2 : nghttp2_session_client_new2)(
      &raw_, callbacks.get(), this, chosen);
  nghttp2_option_del(chosen);
  if (failed != 0) throw std::bad_alloc();
  // HTTP/2 counts 32 more bytes for each header.
  const std::array<nghttp2_settings_entry, 2> settings{
      {{is_server ? NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS : NGHTTP2_SETTINGS_ENABLE_PUSH,
        is_server ? options.streams_max : 0},
       {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE,
        2 * static_cast<std::uint32_t>(std::min<std::size_t>(head_bytes_max, 1 << 20))}}};
  nghttp2_submit_settings(raw_, 0, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(raw_, 0, 0, kConnectionWindow);
}

Http2Session::~Http2Session() {
  timers_.disarm(*this);
  nghttp2_session_del(raw_);
}

Http2Stream* Http2Session::find(std::int32_t id) {
  if (latest_ == nullptr || latest_->id_ != id)
    latest_ = static_cast<Http2Stream*>(nghttp2_session_get_stream_user_data(raw_, id));
  return latest_;
}

void Http2Session::receive(std::string_view bytes) {
  if (has_ended()) return;
  heard_at_ = now();
  if (std::exchange(awaits_pong_, false)) {
    timers_.disarm(*this);
    watch();
  }
  const auto result = nghttp2_session_mem_recv(
      raw_, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
  has_given_up_ = result < 0;
  if (!has_given_up_) return;
  const std::string_view reason = nghttp2_strerror(static_cast<int>(result));
  on_violation(reason);
  end(EPROTO, reason);
}

void Http2Session::produce(std::string& out) {
  constexpr std::size_t kBytesPerWrite = std::size_t{48} << 10;
  out.clear();
  while (!has_ended() && out.size() < kBytesPerWrite) {
    const std::uint8_t* bytes = nullptr;
    const auto size = nghttp2_session_mem_send(raw_, &bytes);
    if (size < 0) end(EPROTO, nghttp2_strerror(static_cast<int>(size)));
    if (size <= 0) break;
    out.append(view_of(bytes, static_cast<std::size_t>(size)));
  }
  if (out.empty()) explained_resets_ = 0;
  if (out.empty() && !has_ended() && nghttp2_session_want_read(raw_) == 0 &&
      nghttp2_session_want_write(raw_) == 0)
    end(why_.empty() ? ECONNRESET : EPROTO);
}

void Http2Session::end(int error, std::string_view why) {
  if (has_ended()) return;
  error_ = error;
  if (why_.empty()) why_ = why;
  timers_.disarm(*this);
  for (Http2Stream* stream : streams_) stream->close(std::nullopt);
  changed_.notify_all();
  on_end();
}

Error Http2Session::failure() const {
  return {error_, "talk to", why_.empty() ? peer_name() : peer_name() + " (" + why_ + ")"};
}

void Http2Session::announce_end() {
  has_announced_end_ = true;
  nghttp2_submit_shutdown_notice(raw_);
}

void Http2Session::take_no_more() {
  has_announced_end_ = false;
  nghttp2_submit_goaway(raw_, 0, nghttp2_session_get_last_proc_stream_id(raw_), NGHTTP2_NO_ERROR,
                        nullptr, 0);
}

bool Http2Session::takes_requests() const {
  return !has_ended() && nghttp2_session_check_request_allowed(raw_) != 0;
}

std::size_t Http2Session::peer_streams_max() const {
  return nghttp2_session_get_remote_settings(raw_, NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS);
}

std::size_t Http2Session::queued_frames() const {
  return nghttp2_session_get_outbound_queue_size(raw_);
}

void Http2Session::watch() {
  if (armed() || has_ended()) return;
  const TimePoint due = deadline_after(heard_at_, options_.ping_after);
  if (due != kNever) timers_.arm(*this, due);
}

// On a slow link, a ping may wait behind much else.
void Http2Session::expired() {
  if (awaits_pong_) {
    const auto moved = static_cast<std::int32_t>(traffic() - traffic_);
    if (moved == 0 || before_ping_ == 0) return end(ETIMEDOUT, "it does not answer a ping");
    traffic_ += static_cast<std::uint32_t>(moved);
    if (moved > 0) before_ping_ -= std::min(before_ping_, static_cast<std::size_t>(moved));
    return timers_.arm(*this, deadline_after(now(), options_.ping_timeout));
  }
  if (streams_.empty()) return;
  if (now() - heard_at_ < Duration(options_.ping_after)) return watch();
  awaits_pong_ = true;
  before_ping_ = unacknowledged_bytes();
  if (before_ping_ > Http2Stream::kUnsentBytesMax) before_ping_ += kPeerBufferBytes;
  traffic_ = traffic();
  timers_.arm(*this, deadline_after(now(), options_.ping_timeout));
  nghttp2_submit_ping(raw_, 0, nullptr);
  flush();
}

}  // namespace coracle::net
