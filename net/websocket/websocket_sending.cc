// How messages get to the stream. Each frame is one write, so tasks cannot mix theirs.
#include <cerrno>

#include <coracle/net/core/back_end.h>
#include <coracle/net/websocket/websocket_core.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/run_blocking.h>

namespace coracle::net {
namespace {

// Posted frames up to this size share a write, and the stream may copy them.
constexpr std::size_t kJoinedFrameBytes = std::size_t{32} << 10;

}  // namespace

Task<> WebSocketCore::send(Opcode opcode, std::string_view payload) {
  const std::optional<MaskKey> mask = next_mask();
  const auto encode = [&] { return make_frame(opcode, payload, mask, terms_.window_bits); };
  std::string frame;
  if (terms_.window_bits != 0 && payload.size() > kDeflatedOnLoopBytesMax) {
    frame = co_await run_blocking(encode);
  } else {
    frame = encode();
  }
  // The answers to messages that have arrived together share a write.
  if ((writes_backlog_ || !inbox_.empty()) && !is_closing_ && sending_bytes_ == 0 &&
      backlog_bytes_ + frame.size() <=
          std::min(kJoinedFrameBytes, options_.backlog_bytes_max / 2)) {
    co_return enqueue(std::make_shared<std::string>(std::move(frame)));
  }
  const std::size_t bytes = payload.size() + frame.size();
  sending_bytes_ += bytes;
  count_held();
  const ScopeGuard at_end([&] {
    sending_bytes_ -= bytes;
    count_held();
  });
  for (const std::uint64_t earlier = enqueued_; dequeued_ < earlier && writes_backlog_;)
    co_await advanced_.wait();
  if (is_closing_) refuse_to_send();
  written_ += frame.size();
  try {
    co_await stream_.write(frame);
  } catch (const Error&) {
    if (!refusal_) refusal_ = std::current_exception();
    refuse_to_send();
  }
}

void WebSocketCore::refuse_to_send() {
  if (!refusal_)
    refusal_ = failure_
                   ? failure_
                   : std::make_exception_ptr(Error(
                         EPIPE, "send to", stream_.peer_name() + " (the WebSocket is closed)"));
  std::rethrow_exception(refusal_);
}

bool WebSocketCore::post(const WebSocketBroadcast& message) {
  if (is_closing_) return false;
  WebSocketBroadcast::Frames& frames = *message.frames_;
  if (writes_backlog_ && backlog_bytes_ > options_.backlog_bytes_max) {
    backlog_.clear();
    backlog_bytes_ = 0;
    close(kPolicyViolation, "too slow to keep up");
    return false;
  }
  if (terms_.is_client) {
    enqueue(std::make_shared<std::string>(
        make_frame(frames.opcode, frames.payload, next_mask(), terms_.window_bits)));
    return true;
  }
  const bool compresses = terms_.window_bits == 15;
  if (compresses && frames.compressed.empty())
    frames.compressed = make_frame(frames.opcode, frames.payload, {}, 15);
  const std::string& frame = compresses ? frames.compressed : frames.plain;
  const bool is_in_burst =
      std::exchange(posted_in_pass_, Loop::current().pass()) == Loop::current().pass();
  if (is_in_burst || writes_backlog_ || frame.size() > kJoinedFrameBytes ||
      stream_.unsent_bytes() > 0) {
    enqueue(Frame(message.frames_, &frame));
  } else {
    write_now(frame);
  }
  return true;
}

void WebSocketCore::close(int code, std::string_view reason) {
  if (std::exchange(is_closing_, true)) return;
  enqueue(std::make_shared<std::string>(
      make_frame(Opcode::close, close_payload(code, reason), next_mask())));
  silent_looks_ = stuck_looks_ = 0;
  look_again();
}

void WebSocketCore::enqueue(Frame frame) {
  if (group_ == nullptr) return write_now(*frame);
  backlog_bytes_ += sizeof(WebSocketBroadcast::Frames) + frame->size();
  backlog_.push_back(std::move(frame));
  ++enqueued_;
  if (!std::exchange(writes_backlog_, true))
    group_->spawn("write frames", &WebSocketCore::write_backlog, this);
}

Task<> WebSocketCore::write_backlog() {
  const auto take = [this] {
    Frame frame = std::move(backlog_.front());
    backlog_.pop_front();
    backlog_bytes_ -= sizeof(WebSocketBroadcast::Frames) + frame->size();
    written_ += frame->size();
    ++dequeued_;
    return frame;
  };
  try {
    while (!backlog_.empty()) {
      std::string joined;
      while (!backlog_.empty() && joined.size() + backlog_.front()->size() <= kJoinedFrameBytes)
        joined += *take();
      const Frame frame =
          joined.empty() ? take() : std::make_shared<std::string>(std::move(joined));
      advanced_.notify_all();
      co_await stream_.write(*frame);
    }
  } catch (const Error&) {  // the reading task notices it, too
    is_closing_ = true;
    backlog_.clear();
  }
  writes_backlog_ = false;
  advanced_.notify_all();
}

// It waits only for a peer that pings and does not read: two sides that both wait for room to send
// must go on reading.
Task<> WebSocketCore::send_pong(std::string_view payload) {
  constexpr std::size_t kUnsentPongsMax = 256;
  if (is_closing_ && !writes_backlog_) co_return;
  const std::string frame = make_frame(Opcode::pong, payload, next_mask());
  unsent_pongs_ = stream_.unsent_bytes() == 0 ? 0 : unsent_pongs_ + 1;
  if (unsent_pongs_ <= kUnsentPongsMax) co_return write_now(frame);
  written_ += frame.size();
  co_await stream_.write(frame);
}

void WebSocketCore::write_now(std::string_view frame) {
  written_ += frame.size();
  stream_.write_now(std::as_bytes(std::span(frame)));
}

std::optional<MaskKey> WebSocketCore::next_mask() {
  if (!terms_.is_client) return std::nullopt;
  if (masks_.empty()) {
    masks_.resize(64);
    BackEnd::current().fill_unpredictably(std::as_writable_bytes(std::span(masks_)));
  }
  const MaskKey mask = masks_.back();
  masks_.pop_back();
  return mask;
}

}  // namespace coracle::net
