// Compiled alone: glibc's tcp_info lacks these fields, and its header conflicts with the kernel's.
#include <coracle/net/uv/tcp_info.h>

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <chrono>

namespace coracle::net::uv {

SegmentCounts segment_counts_of(int descriptor) {
  tcp_info info{};
  socklen_t bytes = sizeof(info);
  if (getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &bytes) != 0) return {};
  const bool is_measured = info.tcpi_min_rtt != ~0U;
  return {.sent = info.tcpi_data_segs_out,
          .resent = info.tcpi_total_retrans,
          .received = info.tcpi_segs_in,
          .round_trip = std::chrono::microseconds(is_measured ? info.tcpi_min_rtt : 0)};
}

}  // namespace coracle::net::uv
