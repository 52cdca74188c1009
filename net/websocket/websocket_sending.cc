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
  const std::size_t bytes = 2 * payload.size();  // with its frame
  ++senders_;
  sending_bytes_ += bytes;
  count_held();
  const ScopeGuard at_end([&] {
    if (Loop::current().tearing_down()) return;  // this may be the task of another connection
    --senders_;
    sending_bytes_ -= bytes;
    count_held();
    if (group_ == nullptr) changed_.notify_all();
  });
  const std::optional<MaskKey> mask = next_mask();
  const auto encode = [&] { return make_frame(opcode, payload, mask, terms_.window_bits); };
  const bool takes_long = terms_.window_bits != 0 && payload.size() > kDeflatedOnLoopBytesMax;
  std::string frame = takes_long ? std::string() : encode();
  if (takes_long) frame = co_await run_blocking(encode);
  if (is_closing_) refuse_to_send();
  if (writes_backlog_ || !inbox_.empty() || frame.size() > kJoinedFrameBytes ||
      stream_.unsent_bytes() > 0) {
    co_return co_await send_in_turn(std::move(frame));
  }
  written_ += frame.size();
  try {
    co_await stream_.write(frame);  // has room for it
  } catch (const Error&) {
    refuse_to_send();
  }
}

// Small frames do not wait, so the answers to messages that have arrived together share a write.
// Others wait before they join the backlog, or canceled ones would pile up.
Task<> WebSocketCore::send_in_turn(std::string frame) {
  const bool waits =
      backlog_bytes_ + frame.size() > std::min(kJoinedFrameBytes, options_.backlog_bytes_max / 2);
  for (const std::uint64_t earlier = enqueued_; waits && finished_ < earlier && writes_backlog_;)
    co_await advanced_.wait();
  if (is_closing_) refuse_to_send();
  enqueue(std::make_shared<std::string>(std::move(frame)), waits);
  if (!waits) co_await YieldPoint();
  for (const std::uint64_t own = enqueued_; waits && std::min(finished_, last_kept_) < own;) {
    if (!writes_backlog_) refuse_to_send();
    co_await advanced_.wait();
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
  if (writes_backlog_ && backlog_bytes_ > options_.backlog_bytes_max &&
      stream_.unsent_bytes() > 0) {
    last_kept_ = enqueued_ - backlog_.size();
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
  silent_looks_ = 0;
  has_heard_ = false;
  closed_at_ = now();
  look_again();
}

void WebSocketCore::enqueue(Frame frame, bool is_awaited) {
  if (group_ == nullptr) return write_now(*frame);
  const std::size_t bytes = is_awaited ? 0 : sizeof(WebSocketBroadcast::Frames) + frame->size();
  backlog_bytes_ += bytes;
  backlog_.emplace_back(std::move(frame), bytes);
  ++enqueued_;
  if (!std::exchange(writes_backlog_, true))
    group_->spawn("write frames", &WebSocketCore::write_backlog, this);
}

Task<> WebSocketCore::write_backlog() {
  std::uint64_t taken = finished_;
  const auto take = [&] {
    Frame frame = std::move(backlog_.front().first);
    backlog_bytes_ -= backlog_.front().second;
    backlog_.pop_front();
    written_ += frame->size();
    ++taken;
    return frame;
  };
  try {
    while (!backlog_.empty()) {
      std::string joined;
      while (!backlog_.empty() &&
             joined.size() + backlog_.front().first->size() <= kJoinedFrameBytes)
        joined += *take();
      const Frame frame =
          joined.empty() ? take() : std::make_shared<std::string>(std::move(joined));
      co_await stream_.write(*frame);
      finished_ = taken;
      advanced_.notify_all();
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
