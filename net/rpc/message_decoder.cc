#include <coracle/net/rpc/message_decoder.h>

#include <algorithm>
#include <cstring>

#include <coracle/runtime/check.h>

namespace coracle::net {
namespace {

// A larger buffer is released as soon as it is empty, so that idle peers do not hold megabytes.
constexpr std::size_t kKeptCapacity = std::size_t{1} << 20;
// A smaller one shrinks after this many messages that left three quarters of it unused.
constexpr std::uint32_t kQuietMessages = 256;
// A buffer that would grow beyond this gets room for the whole message at once, if its length is
// known: copying megabytes from buffer to buffer costs more than reading them. The system provides
// memory only for the part that is written to.
constexpr std::size_t kGrownCapacity = std::size_t{64} << 10;

}  // namespace

std::span<std::byte> MessageDecoder::space(std::size_t bytes_min) {
  if (begin_ == end_) start_over();
  if (buffer_.capacity() - end_ < bytes_min) {
    const std::size_t needed = end_ - begin_ + bytes_min;
    if (needed <= buffer_.capacity() / 2) {
      move_to(buffer_.capacity());  // not again before half of the capacity has arrived
    } else {
      std::size_t roomy = 2 * buffer_.capacity();
      if (roomy > kGrownCapacity) roomy = std::max(roomy, scanner_.size() + bytes_min);
      roomy = std::min(roomy, limits_.message_bytes_max + bytes_min);
      move_to(std::max({needed, roomy, kSmallestBuffer}));
    }
  }
  return {buffer_.data() + end_, buffer_.capacity() - end_};
}

void MessageDecoder::received(std::size_t bytes) {
  CORACLE_CHECK(bytes <= buffer_.capacity() - end_,
                "the received bytes must fit into the buffer from space()");
  end_ += bytes;
  largest_ = std::max(largest_, end_);
  buffer_.touch(end_);
}

void MessageDecoder::receive(std::span<const std::byte> bytes) {
  if (bytes.empty()) return;
  std::memcpy(space(bytes.size()).data(), bytes.data(), bytes.size());
  received(bytes.size());
}

Decoded MessageDecoder::next(RpcMessage& message) {
  if (!malformed_.empty()) return Decoded::malformed;
  const std::span<const std::byte> unread(buffer_.data() + begin_, end_ - begin_);
  Malformation malformation;
  const Decoded decoded = scan_message(scanner_, unread, message, malformation);
  if (decoded == Decoded::malformed) {
    const std::uint64_t place = stream_base_ + begin_ + malformation.offset;
    malformed_ = "byte " + std::to_string(place) + " of the stream: " + malformation.why;
  }
  if (decoded != Decoded::message) return decoded;
  begin_ += scanner_.size();
  scanner_.reset();
  ++messages_;
  has_shrunk_ = false;
  return decoded;
}

std::optional<std::uint32_t> MessageDecoder::malformed_request() const {
  if (malformed_.empty()) return std::nullopt;
  return request_id_of({buffer_.data() + begin_, end_ - begin_});
}

void MessageDecoder::shrink() {
  const std::size_t enough = std::max(kSmallestBuffer, arrived() + kReadBytesMin);
  if (inside_message() ? memory() <= 2 * enough : buffer_.capacity() <= enough) return;
  has_shrunk_ = inside_message();
  move_to(enough);
}

void MessageDecoder::move_to(std::size_t capacity) {
  const std::size_t unread = end_ - begin_;
  if (capacity == buffer_.capacity()) {
    std::memmove(buffer_.data(), buffer_.data() + begin_, unread);
  } else {
    // A used buffer would bring the memory back, and the message would be copied after each read.
    ReadBuffer buffer(capacity, /*may_reuse=*/!has_shrunk_);
    if (unread > 0) std::memcpy(buffer.data(), buffer_.data() + begin_, unread);
    buffer.touch(unread);
    buffer_ = std::move(buffer);
  }
  stream_base_ += begin_;
  begin_ = 0;
  end_ = unread;
}

// The buffer is empty, so this is the time to replace it by a smaller one.
void MessageDecoder::start_over() {
  stream_base_ += begin_;
  begin_ = end_ = 0;
  if (buffer_.capacity() > kKeptCapacity) {
    move_to(kSmallestBuffer);
  } else if (messages_ >= kQuietMessages) {
    if (largest_ < buffer_.capacity() / 4) move_to(std::max(2 * largest_, kSmallestBuffer));
    messages_ = 0;
    largest_ = 0;
  }
}

}  // namespace coracle::net
