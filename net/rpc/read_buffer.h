// Memory for incoming messages. Mechanism of RPC.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

namespace coracle::net {

// An uninitialized buffer. The system provides memory only for the part that is written to, and
// getting it again takes longer than reading a message into it. So each thread keeps the memory of
// large buffers, up to 16 MiB, for reuse.
class ReadBuffer {
 public:
  ReadBuffer() = default;
  // A buffer that is reused may be larger, and have its memory already.
  explicit ReadBuffer(std::size_t capacity, bool may_reuse = true);
  ReadBuffer(ReadBuffer&& other) noexcept { *this = std::move(other); }
  ReadBuffer& operator=(ReadBuffer&& other) noexcept {
    std::swap(bytes_, other.bytes_);
    std::swap(capacity_, other.capacity_);
    std::swap(touched_, other.touched_);
    return *this;
  }
  ~ReadBuffer();

  [[nodiscard]] std::byte* data() const { return bytes_.get(); }
  [[nodiscard]] std::size_t capacity() const { return capacity_; }
  // Returns how many bytes of memory it uses.
  [[nodiscard]] std::size_t touched() const { return touched_; }
  // The first `bytes` bytes have been written to.
  void touch(std::size_t bytes) {
    if (bytes > touched_) touched_ = bytes;
  }

 private:
  std::unique_ptr<std::byte[]> bytes_;
  std::size_t capacity_ = 0;
  std::size_t touched_ = 0;
};

}  // namespace coracle::net
