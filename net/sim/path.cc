#include <coracle/net/sim/path.h>

#include <algorithm>
#include <chrono>

namespace coracle::net::sim {

std::size_t Path::segment_bytes() const {
  constexpr std::int64_t kPacket = 1460;
  constexpr std::int64_t kLargest = 16384;
  if (link_->bytes_per_second <= 0) return kLargest;
  return static_cast<std::size_t>(std::clamp(link_->bytes_per_second / 250, kPacket, kLargest));
}

TimePoint Path::carry(Random& random, TimePoint now, std::size_t bytes) {
  TimePoint leaves = now;
  if (link_->bytes_per_second > 0) {
    // A datagram has at most 64 KiB, so this product fits into 64 bits.
    constexpr std::int64_t kNanosecondsPerSecond = 1'000'000'000;
    const Duration sending(static_cast<std::int64_t>(bytes) * kNanosecondsPerSecond /
                           link_->bytes_per_second);
    leaves = free_at_ = deadline_after(std::max(now, free_at_), sending);
  }
  const TimePoint arrival = deadline_after(leaves, link_->latency.draw(random));
  if (arrival - now > std::chrono::milliseconds(2)) note_trouble(arrival);
  return arrival;
}

}  // namespace coracle::net::sim
