// How messages get to the stream. Each frame is one write, so tasks cannot mix theirs.
#include <cerrno>

#include <coracle/net/core/back_end.h>
#include <coracle/net/websocket/websocket_core.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/waiting_for.h>
#include <coracle/runtime/run/limit_reports.h>
#include <coracle/runtime/run/run_aside.h>

namespace coracle::net {

using runtime_detail::WorkerPool;

namespace {

// Posted frames up to this size share a write, and the stream may copy them.
constexpr std::size_t kJoinedFrameBytes = std::size_t{32} << 10;
constexpr std::size_t kCopiedOnLoopBytesMax = std::size_t{8} << 20;
constexpr std::string_view kNoMemory = "the server has no memory for the next message";

// A sender may be the task of another connection. If the process dies, the socket can go first.
class SendersTurn {
 public:
  explicit SendersTurn(Mutex::Guard guard) : guard_(std::move(guard)) {}
  SendersTurn(const SendersTurn&) = delete;
  SendersTurn& operator=(const SendersTurn&) = delete;
  ~SendersTurn() {
    if (!Loop::current().tearing_down()) guard_.unlock();
  }

 private:
  union {
    Mutex::Guard guard_;
  };
};

}  // namespace

// A call of send(), for which run() waits.
class WebSocketCore::Sender {
 public:
  explicit Sender(WebSocketCore& socket) : socket_(socket) { ++socket.senders_; }
  Sender(const Sender&) = delete;
  Sender& operator=(const Sender&) = delete;
  ~Sender() {
    if (Loop::current().tearing_down()) return;  // this may be the task of another connection
    --socket_.senders_;
    if (socket_.group_ == nullptr) socket_.changed_.notify_all();
  }

 private:
  WebSocketCore& socket_;
};

Task<> WebSocketCore::send(Opcode opcode, std::string_view payload) {
  const Sender sender(*this);
  HeldBytes::Part room;
  if (held_ != nullptr) room = held_detail::use_up(*reservation_, held_->sending, payload.size());
  if (held_ != nullptr && room.bytes() == 0 && payload.size() > kJoinedFrameBytes)
    room = co_await await_memory(payload);
  const std::optional<MaskKey> mask = next_mask();
  const auto encode = [&] { return make_frame(opcode, payload, mask, terms_.window_bits); };
  const bool takes_long =
      payload.size() > (terms_.window_bits != 0 ? kDeflatedOnLoopBytesMax : kCopiedOnLoopBytesMax);
  std::string frame = takes_long ? std::string() : encode();
  if (takes_long) frame = co_await run_aside(WorkerPool::messages, encode);
  if (is_closing_) refuse_to_send();
  if (writes_backlog_ || !inbox_.empty() || frame.size() > kJoinedFrameBytes ||
      stream_.unsent_bytes() > 0) {
    if (frame.size() < room.bytes()) room = HeldBytes::Part(held_->sending, frame.size());
    Frame own{.bytes = std::make_shared<std::string>(std::move(frame)), .room = std::move(room)};
    co_return co_await send_in_turn(std::move(own));
  }
  written_ += frame.size();
  try {
    co_await stream_.write(frame);  // has room for it
  } catch (const Error&) {
    refuse_to_send();
  }
}

Task<> WebSocketCore::send(const WebSocketBroadcast& message) {
  const Sender sender(*this);
  WebSocketBroadcast::Frames& frames = *message.frames_;
  if (!terms_.is_client && terms_.window_bits == 15 &&
      frames.payload.size() > kDeflatedOnLoopBytesMax) {
    if (frames.compressing == nullptr) frames.compressing = std::make_unique<Mutex>();
    const Mutex::Guard turn = co_await frames.compressing->lock();
    const auto compress = [&] { return make_frame(frames.opcode, frames.payload, {}, 15); };
    std::string compressed;
    if (frames.compressed.empty()) compressed = co_await run_aside(WorkerPool::messages, compress);
    if (frames.compressed.empty()) frames.compressed = std::move(compressed);  // or post() has
  }
  std::optional<Frame> frame = is_closing_ ? std::nullopt : frame_for(message);
  if (held_ != nullptr)
    held_detail::use_up(*reservation_, held_->sending, frames.payload.size()).release();
  if (!frame) refuse_to_send();
  co_await send_in_turn(*std::move(frame));
}

// Meanwhile the payload is its handler's. Many handlers may send the same one, and an echo is
// counted already.
Task<HeldBytes::Part> WebSocketCore::await_memory(std::string_view payload) {
  const std::size_t bytes = payload.size();
  if (held_->sending.has_room(bytes, HeldBytes::Use::response))
    co_return HeldBytes::Part(held_->sending, bytes);
  const std::size_t uncounted = bytes - std::min(bytes, handled_bytes_);
  if (held_->handling.refuses(uncounted, payload.data())) close(kTryAgainLater, kNoMemory);
  if (is_closing_) refuse_to_send();
  const HeldBytes::Part waiting(held_->handling, uncounted, payload.data());
  auto first = co_await when_any(held_->sending.reserve(bytes), await_closing());
  if (is_closing_) refuse_to_send();
  co_return *std::move(std::get<0>(first.results));
}

WebSocketCore::Queues& WebSocketCore::queues() {
  if (queues_ == nullptr) queues_ = std::make_unique<Queues>();
  return *queues_;
}

Task<> WebSocketCore::await_closing() {
  const SendersTurn turn(co_await queues().for_memory.lock());
  while (!is_closing_) co_await advanced_.wait();
}

// Small frames do not wait, so the answers to messages that have arrived together share a write.
// Others wait before they join the backlog, or canceled ones would pile up.
Task<> WebSocketCore::send_in_turn(Frame frame) {
  const runtime_detail::WaitingFor step("room to send a WebSocket message");
  const bool waits = backlog_bytes_ + frame.bytes->size() >
                     std::min(kJoinedFrameBytes, options_.backlog_bytes_max / 2);
  if (waits) co_await await_written(enqueued_);
  if (is_closing_) refuse_to_send();
  enqueue(std::move(frame), waits);
  if (!waits) co_return co_await runtime_detail::YieldPoint();
  const std::uint64_t own = enqueued_;
  co_await await_written(own);
  if (std::min(finished_, last_kept_) < own) refuse_to_send();
}

// Senders come here in the order of their frames.
Task<> WebSocketCore::await_written(std::uint64_t frame) {
  if (finished_ >= frame || !writes_backlog_) co_return;
  const SendersTurn turn(co_await queues().for_write.lock());
  while (finished_ < frame && writes_backlog_) co_await advanced_.wait();
}

void WebSocketCore::refuse_to_send() {
  if (!refusal_)
    refusal_ = failure_
                   ? failure_
                   : std::make_exception_ptr(Error(
                         EPIPE, "send to", stream_.peer_name() + " (the WebSocket is closed)"));
  std::rethrow_exception(refusal_);
}

bool WebSocketCore::post(const WebSocketBroadcast& message, bool may_write) {
  if (is_closing_) return false;
  if (writes_backlog_ && backlog_bytes_ > options_.backlog_bytes_max &&
      stream_.unsent_bytes() > 0) {
    report_refusal("backlog_bytes_max", stream_.peer_name());
    drop_peer(kPolicyViolation, "too slow to keep up");
    return false;
  }
  const bool is_in_burst =
      std::exchange(posted_in_pass_, Loop::current().pass()) == Loop::current().pass();
  if (may_write && !terms_.is_client && !is_in_burst && !writes_backlog_ &&
      bytes_for(message).size() <= kJoinedFrameBytes && stream_.unsent_bytes() == 0) {
    write_now(bytes_for(message));
    return true;
  }
  std::optional<Frame> frame = frame_for(message);
  if (!frame) return false;
  enqueue(*std::move(frame));
  return true;
}

const std::string& WebSocketCore::bytes_for(const WebSocketBroadcast& message) const {
  WebSocketBroadcast::Frames& frames = *message.frames_;
  if (terms_.window_bits != 15) return frames.plain;
  if (frames.compressed.empty())
    frames.compressed = make_frame(frames.opcode, frames.payload, {}, 15);
  return frames.compressed;
}

// Returns    nothing if the server has no memory for it; then the connection is closing.
std::optional<WebSocketCore::Frame> WebSocketCore::frame_for(const WebSocketBroadcast& message) {
  const WebSocketBroadcast::Frames& frames = *message.frames_;
  if (terms_.is_client) {
    return Frame{.bytes = std::make_shared<std::string>(
                     make_frame(frames.opcode, frames.payload, next_mask(), terms_.window_bits))};
  }
  Frame frame{.bytes = {message.frames_, &bytes_for(message)}};
  const std::size_t bytes = sizeof(frames) + frames.plain.size();
  if (held_ == nullptr || backlog_bytes_ + bytes <= HeldBytes::kFreeBytes) return frame;
  if (held_->sending.refuses(backlog_bytes_ + bytes, &frames)) {
    drop_peer(kTryAgainLater, kNoMemory);
    return std::nullopt;
  }
  frame.room = HeldBytes::Part(held_->sending, bytes, &frames);
  return frame;
}

void WebSocketCore::drop_peer(int code, std::string_view reason) {
  last_kept_ = enqueued_ - backlog_.size();
  backlog_.clear();
  backlog_bytes_ = 0;
  close(code, reason);
}

void WebSocketCore::close(int code, std::string_view reason) {
  if (std::exchange(is_closing_, true)) return;
  enqueue({.bytes = std::make_shared<std::string>(
               make_frame(Opcode::close, close_payload(code, reason), next_mask()))});
  silent_looks_ = 0;
  has_heard_ = false;
  closed_at_ = now();
  look_again();
}

void WebSocketCore::enqueue(Frame frame, bool is_awaited) {
  if (group_ == nullptr) return write_now(*frame.bytes);
  frame.in_backlog = is_awaited ? 0 : sizeof(WebSocketBroadcast::Frames) + frame.bytes->size();
  backlog_bytes_ += frame.in_backlog;
  backlog_.push_back(std::move(frame));
  ++enqueued_;
  if (!std::exchange(writes_backlog_, true))
    group_->spawn("write frames", &WebSocketCore::write_backlog, this);
}

Task<> WebSocketCore::write_backlog() {
  std::uint64_t taken = finished_;
  const auto take = [&] {
    Frame frame = std::move(backlog_.front());
    backlog_bytes_ -= frame.in_backlog;
    backlog_.pop_front();
    written_ += frame.bytes->size();
    ++taken;
    return frame;
  };
  try {
    while (!backlog_.empty()) {
      std::string joined;
      while (!backlog_.empty() &&
             joined.size() + backlog_.front().bytes->size() <= kJoinedFrameBytes)
        joined += *take().bytes;
      const Frame large = joined.empty() ? take() : Frame();
      const std::string& bytes = joined.empty() ? *large.bytes : joined;
      co_await stream_.write(bytes);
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
