// Combines many small writes into a few large ones.
//
//   net::BufferedWriter writer(stream);
//   co_await writer.write("PING\r\n");
//   co_await writer.flush();
#pragma once

#include <algorithm>
#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

#include <coracle/net/stream.h>
#include <coracle/runtime/task.h>

namespace coracle::net {

// Collects written bytes until there are `limit` of them, or until flush(). Several fibers may
// write; bytes are sent in the order of the calls. Destroying it drops unflushed bytes.
class BufferedWriter {
 public:
  static constexpr std::size_t kLimit = 16 * 1024;

  //   Borrows    `stream`, which must live as long.
  explicit BufferedWriter(Stream& stream, std::size_t limit = kLimit);
  BufferedWriter(const BufferedWriter&) = delete;
  BufferedWriter& operator=(const BufferedWriter&) = delete;

  // Appends `bytes`. Waits only if the limit is reached and it has to flush, so memory is bounded
  // by the limit plus the stream's high-water mark.
  //   Throws     Error when the connection is known to be broken.
  //   Canceled   all bytes are still accepted; the call throws if it had to flush.
  //   Borrows    `bytes` until it returns.
  [[nodiscard]] Task<> write(std::span<const std::byte> bytes);
  [[nodiscard]] Task<> write(std::string_view text) {
    return write(std::as_bytes(std::span(text)));
  }

  // Passes all collected bytes to the stream.
  //   Throws     Error when the connection is known to be broken.
  //   Canceled   all bytes are still accepted; the call throws.
  [[nodiscard]] Task<> flush();

  // Returns    how many bytes are waiting to be flushed.
  [[nodiscard]] std::size_t unflushed_bytes() const { return gathered_.size(); }

 private:
  friend class MessageWriter;

  // Does what write() does if that need not flush, without the cost of a coroutine.
  //   Returns    whether it could.
  [[nodiscard]] bool try_gather(std::span<const std::byte> bytes) {
    if (gathered_.size() + bytes.size() >= std::min(limit_, gathered_.capacity())) return false;
    gathered_.insert(gathered_.end(), bytes.begin(), bytes.end());
    return true;
  }

  Stream& stream_;
  std::size_t limit_;
  std::vector<std::byte> gathered_;
  std::vector<std::byte> spare_;  // an emptied buffer, kept for the next round
};

}  // namespace coracle::net
