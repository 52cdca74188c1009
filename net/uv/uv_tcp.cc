#include <coracle/net/uv/uv_tcp.h>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <climits>
#include <cstdint>

#include <coracle/net/uv/tcp_info.h>
#include <coracle/runtime/error.h>

namespace coracle::net::uv {

namespace {

// Returns    0 or an errno value.
int set_option(int descriptor, int level, int option, int value) {
  return setsockopt(descriptor, level, option, &value, sizeof(value)) == 0 ? 0 : errno;
}

int set_no_delay(int descriptor, bool on) {
  return set_option(descriptor, IPPROTO_TCP, TCP_NODELAY, on ? 1 : 0);
}

int set_keep_alive(int descriptor, const KeepAlive& probes) {
  const auto seconds = [](Duration span) {
    return static_cast<int>(std::chrono::ceil<std::chrono::seconds>(span).count());
  };
  const bool on = probes.probes > 0;
  int error = set_option(descriptor, SOL_SOCKET, SO_KEEPALIVE, on ? 1 : 0);
  if (!on) return error;
  const auto set = [&](int option, int value) {
    if (error == 0) error = set_option(descriptor, IPPROTO_TCP, option, value);
  };
  set(TCP_KEEPIDLE, seconds(probes.idle));
  set(TCP_KEEPINTVL, seconds(probes.interval));
  set(TCP_KEEPCNT, probes.probes);
  return error;
}

}  // namespace

// If it fails, the connection is broken, and its first read reports what is wrong.
void set_tcp_options(int descriptor) {
  static_cast<void>(set_no_delay(descriptor, true));
  static_cast<void>(set_keep_alive(descriptor, {}));
}

void reset_at_close(int descriptor) {
  const linger at_once{1, 0};
  setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
}

Address local_address_of(int descriptor) {
  sockaddr_storage storage{};
  socklen_t bytes = sizeof(storage);
  getsockname(descriptor, reinterpret_cast<sockaddr*>(&storage), &bytes);
  return from_system(storage);
}

std::optional<Address> peer_address_of(int descriptor) {
  sockaddr_storage storage{};
  socklen_t bytes = sizeof(storage);
  const int code = getpeername(descriptor, reinterpret_cast<sockaddr*>(&storage), &bytes);
  return code == 0 ? std::optional(from_system(storage)) : std::nullopt;
}

void UvTcp::expect(int error) const {
  if (error != 0) throw Error(error, "set an option of", name());
}

void UvTcp::set_no_delay(bool on) { expect(uv::set_no_delay(descriptor(), on)); }

void UvTcp::set_keep_alive(const KeepAlive& probes) {
  expect(uv::set_keep_alive(descriptor(), probes));
}

void UvTcp::set_buffers(int send_bytes, int receive_bytes) {
  if (send_bytes > 0) expect(set_option(descriptor(), SOL_SOCKET, SO_SNDBUF, send_bytes));
  if (receive_bytes > 0) expect(set_option(descriptor(), SOL_SOCKET, SO_RCVBUF, receive_bytes));
}

void UvTcp::set_user_timeout(Duration span) {
  const auto milliseconds = std::chrono::ceil<std::chrono::milliseconds>(span).count();
  const auto value = static_cast<unsigned int>(std::clamp<std::int64_t>(milliseconds, 1, INT_MAX));
  setsockopt(descriptor(), IPPROTO_TCP, TCP_USER_TIMEOUT, &value, sizeof(value));
}

void UvTcp::acknowledge_now() {
  static_cast<void>(set_option(descriptor(), IPPROTO_TCP, TCP_QUICKACK, 1));
}

SegmentCounts UvTcp::segment_counts() const { return segment_counts_of(descriptor()); }

// A socket for both families gives the addresses of an IPv4 connection in the form of IPv6.
Address UvTcp::in_own_family(const Address& address) const {
  return name().starts_with('[') ? address : unmapped(address);
}

Address UvTcp::local_address() const { return in_own_family(local_address_of(descriptor())); }

// The kernel forgets the address when the connection is reset.
Address UvTcp::peer_address() const {
  const std::optional<Address> known = peer_address_of(descriptor());
  return known ? in_own_family(*known) : Address::from(name());
}

// Returns how many bytes the peer's kernel has not acknowledged; the end of the stream counts as
// one.
std::ptrdiff_t UvTcp::unacknowledged() {
  if (const int error = take_error(); error != 0) return -error;
  int unsent = 0;
  if (ioctl(descriptor(), TIOCOUTQ, &unsent) != 0) return -errno;
  return unsent;
}

void UvTcp::end_with_reset() { reset_at_close(descriptor()); }

}  // namespace coracle::net::uv
