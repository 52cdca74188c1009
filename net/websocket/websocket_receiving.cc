// How messages get from the stream to a handler.
#include <cerrno>

#include <coracle/net/websocket/websocket_core.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {
namespace {

constexpr std::size_t kInboxBytesMax = std::size_t{64} << 10;
constexpr std::size_t kBytesPerMessage = 64;  // even an empty one takes memory
constexpr std::size_t kIdleBufferBytes = 512;
constexpr std::size_t kBusyBufferBytes = std::size_t{64} << 10;

}  // namespace

Task<std::optional<WebSocketMessage>> WebSocketCore::receive() {
  ++received_;
  ++receivers_;
  const ScopeGuard at_end([this] { --receivers_; });
  while (inbox_.empty()) {
    if (close_code_ != 0 && is_closing_) {
      if (failure_) std::rethrow_exception(failure_);
      co_return std::nullopt;
    }
    changed_.notify_all();
    co_await arrived_.wait();
  }
  WebSocketMessage message = std::move(inbox_.front());
  inbox_.pop_front();
  inbox_bytes_ -= kBytesPerMessage + message.data().size();
  count_held();
  changed_.notify_all();
  co_return message;
}

// Returns    true at a close frame; false at a fault.
Task<bool> WebSocketCore::read_frames() {
  using Found = FrameReader::Found;
  bool was_full = false;
  std::size_t work = 0;  // since other tasks had a turn: a few bytes can inflate to many
  for (std::span<char> input = buffer_;;) {
    if (needs_room()) co_await await_room();
    if (input.empty()) {
      input = co_await read_more(was_full);
      was_full = input.size() == buffer_.size();
      work = 0;
    }
    const std::size_t before = reader_.held_bytes();
    const Found found = reader_.read(input);
    work += reader_.held_bytes() - std::min(before, reader_.held_bytes());
    if (found == Found::close || found == Found::fault) {
      static_cast<void>(reader_.take_message());
      co_return found == Found::close;
    }
    // A handler that waits may answer the earlier messages first.
    if (found == Found::ping && !inbox_.empty() && receivers_ > 0) co_await yield();
    if (found == Found::ping) co_await send_pong(reader_.control());
    if (found == Found::text || found == Found::binary) {
      WebSocketMessage message(reader_.take_message(), found == Found::text);
      if (!has_handler_ended_) {
        inbox_bytes_ += kBytesPerMessage + message.data().size();
        inbox_.push_back(std::move(message));
        arrived_.notify_one();
      }
    }
    count_held();
    if (work > FrameReader::kGrowthMax) {
      work = 0;
      co_await yield();
    }
  }
}

bool WebSocketCore::needs_room() const {
  return inbox_bytes_ >= kInboxBytesMax ||
         (held_ != nullptr && reader_.held_bytes() > HeldBytes::kFreeBytes);
}

// For the handler to receive, and for memory of the server. Meanwhile, only writing shows whether
// the peer has gone; its messages so far are still received.
Task<> WebSocketCore::await_room() {
  is_paused_ = true;
  const ScopeGuard at_end([this] { is_paused_ = false; });
  while (inbox_bytes_ >= kInboxBytesMax && !has_handler_ended_) {
    const bool has_received = co_await changed_.wait_until(
        deadline_after(now(), std::max<Duration>(options_.closing_max, std::chrono::seconds(1))));
    if (!has_received) co_await stream_.write(std::string_view());
  }
  if (held_ == nullptr || reader_.held_bytes() <= HeldBytes::kFreeBytes) co_return;
  if (!held_->try_take(kBusyBufferBytes, HeldBytes::Use::request))
    co_await held_->take(kBusyBufferBytes);
}

// The buffer grows while it is filled, and shrinks after a quiet second.
Task<std::span<char>> WebSocketCore::read_more(bool was_full) {
  if (was_full || buffer_.size() < kIdleBufferBytes)
    buffer_.resize(std::clamp(8 * buffer_.size(), kIdleBufferBytes, kBusyBufferBytes));
  if (held_ != nullptr) held_->set_receiving(reader_.is_inside_message());
  std::optional<std::size_t> bytes;
  if (buffer_.size() > kIdleBufferBytes) {
    bytes = co_await try_for(std::chrono::seconds(1),
                             stream_.read(std::as_writable_bytes(std::span(buffer_))));
    if (!bytes) std::string(kIdleBufferBytes, '\0').swap(buffer_);
  }
  if (!bytes) bytes = co_await stream_.read(std::as_writable_bytes(std::span(buffer_)));
  if (held_ != nullptr) held_->set_receiving(false);
  if (has_timed_out_) throw TimedOut("receive from", stream_.peer_name());
  if (*bytes == 0)
    throw Error(ECONNRESET, "receive from",
                stream_.peer_name() + " (it has left without a close frame)");
  has_heard_ = true;
  co_return std::span(buffer_).first(*bytes);
}

}  // namespace coracle::net
