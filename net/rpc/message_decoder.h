// Splits a stream of bytes into messages of MessagePack-RPC.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include <coracle/net/message_limits.h>
#include <coracle/net/msgpack/value_scanner.h>
#include <coracle/net/rpc/message_frame.h>
#include <coracle/net/rpc/read_buffer.h>
#include <coracle/net/rpc/rpc_message.h>

namespace coracle::net {

// Takes bytes as they arrive, in pieces of any size, and returns complete messages as views of its
// buffer: nothing is copied, and steady traffic allocates nothing. The buffer uses memory only for
// bytes that have arrived, never more than one message and one read, and shrinks again after a
// large message. Typical use:
//
//   RpcMessage message;
//   for (;;) {
//     switch (decoder.next(message)) {
//       case Decoded::message: handle(message); break;
//       case Decoded::malformed: close(decoder.malformed()); return;
//       case Decoded::incomplete: decoder.received(read_into(decoder.space())); break;
//     }
//   }
class MessageDecoder {
 public:
  explicit MessageDecoder(MessageLimits limits = {}) : limits_(limits), scanner_(limits) {}

  // Returns space for the next bytes, at least `bytes_min`. Invalidates all messages returned so
  // far.
  //   Requires   that next() has returned `incomplete`; otherwise the buffer may exceed its limit.
  [[nodiscard]] std::span<std::byte> space(std::size_t bytes_min = kReadBytesMin);
  // The first `bytes` bytes of space() have been filled.
  void received(std::size_t bytes);
  // Copies in bytes from another buffer.
  void receive(std::span<const std::byte> bytes);

  // Decodes the next message.
  //   Returns    message, and `message` is valid until the next space() or receive(); incomplete;
  //              or malformed: the rest of the stream cannot be read, and malformed() says why.
  [[nodiscard]] Decoded next(RpcMessage& message);

  // Returns whether a message has begun but not ended: if the stream ends now, it was cut off.
  [[nodiscard]] bool inside_message() const { return begin_ != end_; }
  // Returns how many bytes of that message have arrived, and how many it has at least.
  [[nodiscard]] std::size_t arrived() const { return end_ - begin_; }
  [[nodiscard]] std::size_t announced() const { return scanner_.size(); }
  // Returns what is wrong, and where: "byte 17 of the stream: 0xc1 cannot begin a value".
  [[nodiscard]] const std::string& malformed() const { return malformed_; }
  // Returns the id of a malformed request; nullopt if it is another message, or has no id.
  [[nodiscard]] std::optional<std::uint32_t> malformed_request() const;
  // Frees the memory of the messages returned so far, which invalidates them.
  void shrink();

  // Changes the size limit, also for a message that has begun.
  void set_message_bytes_max(std::size_t bytes) {
    limits_.message_bytes_max = bytes;
    scanner_.set_bytes_max(bytes);
  }

  // Returns how much memory the buffer uses: as many bytes as were ever in it.
  [[nodiscard]] std::size_t memory() const { return buffer_.touched(); }

  static constexpr std::size_t kReadBytesMin = 2048;
  static constexpr std::size_t kSmallestBuffer = 4096;

 private:
  void start_over();
  void move_to(std::size_t capacity);

  MessageLimits limits_;
  ValueScanner scanner_;
  ReadBuffer buffer_;
  std::size_t begin_ = 0;          // the first byte after the last returned message
  std::size_t end_ = 0;            // the end of the bytes that have arrived
  std::uint64_t stream_base_ = 0;  // the position of buffer_[0] in the stream
  std::size_t largest_ = 0;        // the most bytes in use since the size was last checked
  std::uint32_t messages_ = 0;     // how many were returned since then
  bool has_shrunk_ = false;        // during this message
  std::string malformed_;
};

}  // namespace coracle::net
