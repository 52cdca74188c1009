// How a WebSocket begins, notices a dead peer, and ends.
#include <coracle/net/websocket/websocket_core.h>

#include <cerrno>

#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/run/limit_reports.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {
namespace {

// Within `idle_max`, or `closing_max`.
constexpr int kLooks = 4;

}  // namespace

WebSocketCore::WebSocketCore(Stream& stream, std::string early, WebSocketTerms terms,
                             const WebSocketOptions& options, HeldShares* held,
                             HeldBytes::Part* reserved)
    : stream_(stream),
      terms_(std::move(terms)),
      held_(held),
      reservation_(reserved),
      options_(options),
      reader_({.is_masked = !terms_.is_client,
               .may_be_compressed = terms_.window_bits != 0,
               .keeps_window = terms_.peer_keeps_window,
               .message_bytes_max = options.message_bytes_max,
               .fragments_max = options.fragments_max}),
      buffer_(std::move(early)) {}

WebSocketCore::~WebSocketCore() { timers_.disarm(*this); }

// It does what task_group() does, whose two frames would stay with each idle connection.
Task<> WebSocketCore::run(const WebSocketHandler& handler) {
  std::exception_ptr thrown;
  look_again();
  try {
    TaskGroup group;
    group_ = &group;
    group.spawn("read frames", &WebSocketCore::read_until_end, this);
    try {
      try {
        WebSocket socket(*this);
        co_await handler(socket);
      } catch (const Canceled&) {
        throw;
      } catch (...) {
        thrown = std::current_exception();
      }
      has_handler_ended_ = true;
      changed_.notify_all();
      if (close_code_ == 0) close(thrown ? kInternalError : kNormalClosure, {});
    } catch (...) {
      group.body_failed();
    }
    while (group.size() > 0) co_await group.join();
    group.finish();
  } catch (const Canceled&) {
    group_ = nullptr;
    for (const Frame& frame : backlog_) write_now(*frame.bytes);
    close(kGoingAway, {});
    if (!thrown || has_caused(thrown)) thrown = std::current_exception();
  }
  group_ = nullptr;
  if (senders_ + receivers_ > 0) co_await end_other_tasks();
  if (thrown) std::rethrow_exception(thrown);
}

Task<> WebSocketCore::end_other_tasks() {
  if (close_code_ == 0) close_code_ = kNoCloseFrame;
  is_closing_ = true;
  writes_backlog_ = false;
  arrived_.notify_all();
  advanced_.notify_all();
  while (senders_ + receivers_ > 0) co_await shielded(Duration::max(), changed_.wait());
}

// `found`: a close frame or a fault, unless reading has failed.
Task<> WebSocketCore::end_reading(FrameReader::Found found, std::exception_ptr failure) {
  try {
    if (failure) std::rethrow_exception(failure);
    co_await answer_end(found == FrameReader::Found::close);
    co_await await_end_of_stream();
  } catch (const Error&) {
    if (close_code_ == 0) failure_ = std::current_exception();
    if (close_code_ == 0) close_code_ = kNoCloseFrame;
    stream_.stop_sending(EPIPE);
  }
  is_closing_ = true;
  static_cast<void>(reader_.take_message());  // the handler may go on for long
  reserved_ = 0;
  count_held();
  timers_.disarm(*this);
  advanced_.notify_all();
  arrived_.notify_all();
  if (!terms_.is_client) co_await await_handler();
}

Duration WebSocketCore::patience_with_handler() const {
  return received_ > 0 ? options_.after_leaving_max : options_.closing_max;
}

// A server's handler may wait for something else, and would never notice.
Task<> WebSocketCore::await_handler() {
  while (!has_handler_ended_) {
    const bool has_received =
        co_await changed_.wait_until(deadline_after(now(), patience_with_handler()));
    if (!has_received) co_return group_->cancel();
  }
}

// A handler that receives gets a moment to answer the messages that came before.
Task<> WebSocketCore::answer_end(bool is_closed) {
  if (!is_closed && reader_.code() == kMessageTooBig && held_ != nullptr)
    report_refusal("message_bytes_max", stream_.peer_name());
  if (is_closed) close_reason_ = reader_.control();
  if (!is_closed)
    failure_ = std::make_exception_ptr(Error(reader_.code() == kMessageTooBig ? EMSGSIZE : EPROTO,
                                             "receive from",
                                             stream_.peer_name() + " (" + reader_.control() + ")"));
  close_code_ = is_closed ? reader_.code() : kNoCloseFrame;

  const TimePoint deadline = deadline_after(now(), std::chrono::milliseconds(500));
  while (!is_closing_ && !has_handler_ended_ && received_ > 0 &&
         (receivers_ == 0 || !inbox_.empty())) {
    const bool in_time = co_await changed_.wait_until(deadline);
    if (!in_time) break;
  }
  close(reader_.code(), reader_.control());
  arrived_.notify_all();
}

// The server ends the TCP connection first. Closing it with unread input would cause a reset, which
// may overtake the close frame.
Task<> WebSocketCore::await_end_of_stream() {
  while (writes_backlog_) co_await advanced_.wait();
  if (!terms_.is_client || failure_)
    static_cast<void>(co_await try_for(Duration::zero(), stream_.finish()));
  for (std::size_t bytes = 1; bytes > 0 && !has_timed_out_;) {
    buffer_.resize(std::max(buffer_.size(), std::size_t{failure_ ? 65536U : 64U}));
    bytes = co_await stream_.read(room());
  }
}

void WebSocketCore::look_again() {
  const Duration patience = is_closing_ ? options_.closing_max : options_.idle_max;
  timers_.disarm(*this);
  if (patience != Duration::max())
    timers_.arm(*this, deadline_after(now(), std::max<Duration>(patience / kLooks,
                                                                std::chrono::milliseconds(1))));
}

// A ping or a close frame may wait behind much data, so a peer that takes such data is alive.
void WebSocketCore::expired() {
  const std::size_t before = std::exchange(unacknowledged_, stream_.unacknowledged_bytes());
  const bool has_read = unacknowledged_ < before + std::exchange(written_, 0);
  const bool is_behind = before > 0 && unacknowledged_ > 0;
  constexpr std::size_t kControlBytes = 256;
  const bool has_heard = std::exchange(has_heard_, false);
  // The answer to a close frame may be behind what either side has yet to read. A client does not
  // wait for a server that just goes on sending.
  const bool is_busy = (is_paused_ || (has_heard && !terms_.is_client)) &&
                       now() - closed_at_ < Duration(options_.idle_max);
  const bool is_alive = is_closing_ ? unacknowledged_ > kControlBytes || is_busy
                                    : has_heard || is_paused_ || (is_behind && has_read);
  silent_looks_ = is_alive ? 0 : silent_looks_ + 1;
  if (!is_behind || has_read) read_at_ = now();
  const bool is_stuck = now() - read_at_ >= Duration(options_.idle_max) / kLooks * (kLooks - 1);
  if (is_stuck || silent_looks_ >= (is_closing_ ? kLooks : kLooks - 1)) {
    has_timed_out_ = is_closing_ = true;
    stream_.stop_sending(ETIMEDOUT);
    stream_.stop_receiving();
  } else {
    if (!is_closing_ && (silent_looks_ == 1 || is_paused_))
      write_now(make_frame(Opcode::ping, {}, next_mask()));
    look_again();
  }
}

void WebSocketCore::count_held() {
  if (held_ == nullptr) return;
  held_->receiving.hold(std::max(reader_.held_bytes(), reserved_));
  held_->handling.hold(inbox_bytes_ + handled_bytes_);
}

}  // namespace coracle::net
