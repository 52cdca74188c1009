// How messages get from the stream to a handler.
#include <cerrno>

#include <coracle/net/websocket/websocket_core.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/core/waiting_for.h>
#include <coracle/runtime/run/limit_reports.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {

using runtime_detail::ScopeGuard;
using runtime_detail::WaitingFor;

namespace {

constexpr std::size_t kInboxBytesMax = std::size_t{64} << 10;
constexpr std::size_t kBytesPerMessage = 64;  // even an empty one takes memory
constexpr std::size_t kIdleBufferBytes = 128;
constexpr std::size_t kBusyBufferBytes = std::size_t{64} << 10;

}  // namespace

Task<std::optional<WebSocketMessage>> WebSocketCore::receive() {
  ++received_;
  ++receivers_;
  const ScopeGuard at_end([this] {
    if (Loop::current().tearing_down()) return;
    --receivers_;
    if (group_ == nullptr) changed_.notify_all();
  });
  if (std::exchange(handled_bytes_, 0) > 0) count_held();
  if (!inbox_.empty()) co_await runtime_detail::YieldPoint();
  while (inbox_.empty()) {
    if (close_code_ != 0 && is_closing_) {
      if (failure_) std::rethrow_exception(failure_);
      co_return std::nullopt;
    }
    changed_.notify_all();
    const WaitingFor step("a WebSocket message");
    co_await arrived_.wait();
  }
  co_return take_from_inbox();
}

WebSocketMessage WebSocketCore::take_from_inbox() {
  WebSocketMessage message = std::move(inbox_.front());
  inbox_.pop_front();
  inbox_bytes_ -= kBytesPerMessage + message.data().size();
  handled_bytes_ = message.data().size();
  count_held();
  changed_.notify_all();
  return message;
}

// Its frame stays while the connection is idle, so it leaves what it can to other functions.
Task<> WebSocketCore::read_until_end() {
  using Found = FrameReader::Found;
  const WaitingFor step("the WebSocket to close");
  Found found = Found::nothing;
  std::exception_ptr failure;
  try {
    for (input_ = buffer_;;) {
      if (needs_room()) co_await await_room();
      if (input_.empty() && prepare_buffer()) co_await read_while_busy();
      if (input_.empty()) accept_input(co_await stream_.read(room()));
      found = read_frame();
      if (found == Found::close || found == Found::fault) break;
      if (found == Found::ping || work_ > FrameReader::kGrowthMax) co_await pause_reading(found);
    }
  } catch (const Error&) {
    failure = std::current_exception();
  }
  co_await end_reading(found, failure);
}

// A handler that waits may answer the messages before a ping first.
Task<> WebSocketCore::pause_reading(FrameReader::Found found) {
  if (work_ > FrameReader::kGrowthMax || (!inbox_.empty() && receivers_ > 0)) {
    work_ = 0;
    co_await yield();
  }
  if (found == FrameReader::Found::ping) co_await send_pong(reader_.control());
}

FrameReader::Found WebSocketCore::read_frame() {
  using Found = FrameReader::Found;
  const std::size_t before = reader_.held_bytes();
  Found found = reader_.read(input_);
  work_ += reader_.held_bytes() - std::min(before, reader_.held_bytes());
  if ((found == Found::text || found == Found::binary) && held_ != nullptr &&
      held_->handling.refuses(reader_.held_bytes())) {
    reader_.refuse(kTryAgainLater, "the server has no memory for the message");
    found = Found::fault;
  }
  if ((found == Found::text || found == Found::binary) && !has_handler_ended_) {
    inbox_.push_back({reader_.take_message(), found == Found::text});
    inbox_bytes_ += kBytesPerMessage + inbox_.back().data().size();
    arrived_.notify_one();
  } else if (found != Found::nothing && found != Found::ping && found != Found::pong) {
    static_cast<void>(reader_.take_message());
  }
  if (!reader_.is_inside_message() || found >= Found::close) reserved_ = 0;
  count_held();
  return found;
}

bool WebSocketCore::needs_room() const {
  return inbox_bytes_ >= kInboxBytesMax ||
         (held_ != nullptr && reader_.held_bytes() > std::max(reserved_, HeldBytes::kFreeBytes));
}

// For the handler to receive, and for memory of the server. Meanwhile, only writing shows whether
// the peer has gone; its messages so far are still received.
Task<> WebSocketCore::await_room() {
  is_paused_ = true;
  const ScopeGuard at_end([this] { is_paused_ = false; });
  while (inbox_bytes_ >= kInboxBytesMax && !has_handler_ended_) {
    const Duration patience = std::max<Duration>(patience_with_handler(), std::chrono::seconds(1));
    const bool has_received = co_await changed_.wait_until(deadline_after(now(), patience));
    if (has_received || held_ == nullptr) continue;
    if (held_->handling.is_room_scarce()) {
      report_refusal("held_bytes_max", stream_.peer_name());
      throw Error(ENOBUFS, "keep the unread messages of", stream_.peer_name());
    }
    co_await stream_.write(std::string_view());
  }
  const std::size_t bytes = reader_.held_bytes();
  if (held_ == nullptr || bytes <= std::max(reserved_, HeldBytes::kFreeBytes)) co_return;
  co_await held_->receiving.take(bytes);
  reserved_ = 2 * bytes;
}

// The buffer grows while it is filled.
//   Returns    whether it is larger than that of an idle connection.
bool WebSocketCore::prepare_buffer() {
  if (was_full_ || buffer_.size() < kIdleBufferBytes)
    buffer_.resize(std::clamp(8 * buffer_.size(), kIdleBufferBytes, kBusyBufferBytes));
  if (held_ != nullptr) held_->receiving.set_receiving(reader_.is_inside_message());
  return buffer_.size() > kIdleBufferBytes;
}

// It shrinks after a quiet second.
Task<> WebSocketCore::read_while_busy() {
  const std::optional<std::size_t> bytes =
      co_await try_for(std::chrono::seconds(1), stream_.read(room()));
  if (bytes) co_return accept_input(*bytes);
  std::string(kIdleBufferBytes, '\0').swap(buffer_);
}

void WebSocketCore::accept_input(std::size_t bytes) {
  if (held_ != nullptr) held_->receiving.set_receiving(false);
  if (has_timed_out_) throw TimedOut("receive from", stream_.peer_name());
  if (bytes == 0)
    throw Error(ECONNRESET, "receive from",
                stream_.peer_name() + " (it has left without a close frame)");
  has_heard_ = true;
  was_full_ = bytes == buffer_.size();
  work_ = 0;
  input_ = std::span(buffer_).first(bytes);
}

}  // namespace coracle::net
