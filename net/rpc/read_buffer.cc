#include <coracle/net/rpc/read_buffer.h>

#include <algorithm>
#include <iterator>
#include <vector>

namespace coracle::net {
namespace {

constexpr std::size_t kLargeBytes = std::size_t{128} << 10;
constexpr std::size_t kSpareBuffersMax = 16;
constexpr std::size_t kSpareBytesMax = std::size_t{16} << 20;

// False before the first large buffer of a thread, and while the thread ends.
constinit thread_local bool keeps_buffers = false;

struct SpareBuffers {
  SpareBuffers() {
    all.reserve(kSpareBuffersMax);
    keeps_buffers = true;
  }
  ~SpareBuffers() { keeps_buffers = false; }

  std::vector<ReadBuffer> all;
  std::size_t touched = 0;
};

SpareBuffers& spare_buffers() {
  thread_local SpareBuffers spare;
  return spare;
}

}  // namespace

// Prefers the buffer that was freed last, because it is most likely still in the processor's cache.
ReadBuffer::ReadBuffer(std::size_t capacity, bool may_reuse) {
  if (may_reuse && capacity >= kLargeBytes) {
    SpareBuffers& spare = spare_buffers();
    const auto found = std::find_if(spare.all.rbegin(), spare.all.rend(),
                                    [&](const ReadBuffer& b) { return b.capacity() >= capacity; });
    if (found != spare.all.rend()) {
      spare.touched -= found->touched();
      *this = std::move(*found);
      spare.all.erase(std::next(found).base());
      return;
    }
  }
  bytes_ = std::make_unique_for_overwrite<std::byte[]>(capacity);
  capacity_ = capacity;
}

ReadBuffer::~ReadBuffer() {
  if (capacity_ < kLargeBytes || !keeps_buffers) return;
  SpareBuffers& spare = spare_buffers();
  if (spare.all.size() == kSpareBuffersMax || spare.touched + touched_ > kSpareBytesMax) return;
  spare.touched += touched_;
  spare.all.push_back(std::move(*this));
}

}  // namespace coracle::net
