#include <coracle/net/uv/udp_source.h>

#include <ifaddrs.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstring>

#include <coracle/net/uv/uv_tcp.h>
#include <coracle/runtime/sleep.h>

namespace coracle::net::uv {
namespace {

constexpr Duration kLookEvery = std::chrono::seconds(1);

struct Trial {
  int error = 0;
  Address own{};  // with port 0
};

// Calls bind() or connect() for a socket of its own.
Trial try_out(int (*call)(int, const sockaddr*, socklen_t), const Address& address) {
  const SocketAddress system = to_system(address);
  const int trial = socket(system.get()->sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (trial < 0) return {.error = errno};
  const int error = call(trial, system.get(), system.bytes) == 0 ? 0 : errno;
  const Address own = local_address_of(trial).with_port(0);
  close(trial);
  return {.error = error, .own = own};
}

bool is_refused(const Address& own) { return try_out(::bind, own).error == EADDRNOTAVAIL; }

// Returns    nothing if this process may not list the addresses.
std::optional<bool> is_on_an_interface(const Address& own) {
  ifaddrs* all = nullptr;
  if (getifaddrs(&all) != 0) return std::nullopt;
  const SocketAddress wanted = to_system(own);
  bool is_found = false;
  for (const ifaddrs* each = all; each != nullptr && !is_found; each = each->ifa_next) {
    if (each->ifa_addr == nullptr || each->ifa_addr->sa_family != wanted.get()->sa_family) continue;
    sockaddr_storage listed{};
    std::memcpy(&listed, each->ifa_addr, wanted.bytes);
    is_found = from_system(listed).bytes() == own.bytes();
  }
  freeifaddrs(all);
  return is_found;
}

// Until a new IPv6 address is ready, the kernel offers such an address even for a distant peer.
bool stays_on_its_link(const Address& own) {
  in6_addr as_ipv6{};
  std::memcpy(&as_ipv6, own.bytes().data(), sizeof(as_ipv6));
  const bool is_ipv6 = own.family() == Address::Family::ipv6;
  return own.is_loopback() || (is_ipv6 && IN6_IS_ADDR_LINKLOCAL(&as_ipv6));
}

}  // namespace

// A socket that was passed to this process may be bound to an address that the machine never had.
UdpSource::UdpSource(int descriptor, std::optional<Address> peer)
    : descriptor_(descriptor), peer_(peer), own_(local_address_of(descriptor).with_port(0)) {
  const bool can_be_lost = peer_ || (own_.bytes() != Address().bytes() && !is_refused(own_));
  next_look_ = can_be_lost ? deadline_after(now(), kLookEvery) : kNever;
}

int UdpSource::renew_if_due() { return next_look_ != kNever && now() >= next_look_ ? renew() : 0; }

int UdpSource::renew() {
  if (next_look_ == kNever) return 0;
  const int error = peer_ ? connect_again_if_lost() : (is_refused(own_) ? EADDRNOTAVAIL : 0);
  next_look_ = error == 0 ? deadline_after(now(), kLookEvery) : TimePoint::min();
  return error;
}

// The kernel may prefer another address although this one works. And bind() says nothing on a
// machine with `ip_nonlocal_bind`.
int UdpSource::connect_again_if_lost() {
  const Trial offer = try_out(::connect, *peer_);
  if (offer.error != 0) return is_on_an_interface(own_).value_or(true) ? 0 : offer.error;
  if (offer.own == own_) return 0;
  const bool reaches_further = stays_on_its_link(own_) && !stays_on_its_link(offer.own);
  if (!reaches_further && is_on_an_interface(own_).value_or(false)) return 0;
  // Only AF_UNSPEC makes the kernel choose anew (connect(2)).
  const sockaddr nobody{.sa_family = AF_UNSPEC, .sa_data = {}};
  const SocketAddress peer = to_system(*peer_);
  if (::connect(descriptor_, &nobody, sizeof(nobody)) != 0) return errno;
  const int error = ::connect(descriptor_, peer.get(), peer.bytes) == 0 ? 0 : errno;
  own_ = local_address_of(descriptor_).with_port(0);
  return error;
}

}  // namespace coracle::net::uv
