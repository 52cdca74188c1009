// Datagrams in memory: what UdpSocket (udp.h) receives into and sends from.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include <coracle/net/address.h>
#include <coracle/runtime/core/build_mode.h>

namespace coracle::net {

// The largest datagram over IPv4: 65,535 bytes minus the headers. A network usually splits anything
// above 1,472 bytes into fragments, and the datagram is lost if any fragment is.
inline constexpr std::size_t kDatagramBytesMax = 65'507;

// The result of one receive.
struct ReceivedDatagram {
  std::size_t bytes = 0;           // how many are in the buffer; a datagram can be empty
  std::size_t datagram_bytes = 0;  // how many were sent: more if the buffer was too small
  Address from;

  // True if the datagram did not fit into the buffer; the rest of it is lost.
  [[nodiscard]] bool truncated() const { return datagram_bytes > bytes; }
};

// One datagram of a batch. Mechanism.
struct DatagramSlot {
  std::span<std::byte> space;
  std::size_t bytes = 0;
  std::size_t datagram_bytes = 0;
  Address address;
  int error = 0;
};

// Up to `capacity` datagrams of at most `bytes_each` bytes, in memory that is allocated once. You
// can change received datagrams in place and send them back to their senders:
//
//   DatagramBatch batch(32);
//   for (;;) {
//     co_await socket.receive_batch(batch);
//     co_await socket.send_batch(batch);
//   }
class DatagramBatch {
 public:
  //   Requires   a capacity that is not 0.
  explicit DatagramBatch(std::size_t capacity, std::size_t bytes_each = 2048);

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::size_t capacity() const { return slots_.size(); }
  [[nodiscard]] bool empty() const { return size_ == 0; }
  void clear() { size_ = 0; }

  // The bytes of the datagram at `index`.
  //   Requires   index < size(), here and below.
  [[nodiscard]] std::span<std::byte> bytes(std::size_t index);
  [[nodiscard]] std::span<const std::byte> bytes(std::size_t index) const;
  // The sender of a received datagram, or the destination of one to be sent.
  [[nodiscard]] const Address& address(std::size_t index) const { return slot(index).address; }
  // Returns    whether it was longer than `bytes_each` when it was received.
  [[nodiscard]] bool truncated(std::size_t index) const;
  // Returns    why send_batch() could not send it (an errno value), or 0.
  [[nodiscard]] int error(std::size_t index) const { return slot(index).error; }

  // Appends a datagram to be sent, copying its bytes.
  //   Returns    false if the batch is full; then nothing happens.
  //   Requires   at most `bytes_each` bytes.
  bool add(std::span<const std::byte> bytes, const Address& to);
  bool add(std::string_view text, const Address& to) {
    return add(std::as_bytes(std::span(text)), to);
  }
  // Changes the length of a datagram. The values of added bytes are unspecified.
  //   Requires   at most `bytes_each` bytes.
  void resize(std::size_t index, std::size_t bytes);
  void set_address(std::size_t index, const Address& to) { slot(index).address = to; }

  // Mechanism, for UdpSocket: all slots; the first size() are in use.
  [[nodiscard]] std::span<DatagramSlot> slots() { return slots_; }
  void set_size(std::size_t size) { size_ = size; }

 private:
  [[nodiscard]] DatagramSlot& slot(std::size_t index);
  [[nodiscard]] const DatagramSlot& slot(std::size_t index) const;

  std::unique_ptr<std::byte[]> memory_;
  std::vector<DatagramSlot> slots_;
  std::size_t size_ = 0;
};

}  // namespace coracle::net
