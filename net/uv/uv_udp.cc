#include <netinet/in.h>
#include <netinet/udp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <utility>

#include <coracle/net/udp.h>
#include <coracle/net/uv/inherited_sockets.h>
#include <coracle/net/uv/udp_source.h>
#include <coracle/net/uv/uv_tcp.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/uv/poll.h>

namespace coracle::net::uv {
namespace {

// How many datagrams one system call sends or receives at most.
constexpr std::size_t kPerCall = 64;

// UDP_SEGMENT requires that each datagram fits into one packet. Up to this size it does, on every
// IPv6 link and practically every IPv4 link: 1,280 bytes minus the headers (RFC 8200, section 5).
constexpr std::size_t kGroupedBytesMax = 1232;

// Clients that differ in nothing else may have asked at different addresses.
bool is_same_way(const Address& one, const Address& other) {
  return one == other && one.arrival().bytes == other.arrival().bytes &&
         one.arrival().port == other.arrival().port;
}

// Returns how many datagrams, starting with the first, the kernel can take as one packet and split
// late (UDP_SEGMENT, Linux 4.18): they must have the same address and size; only the last one may
// be smaller.
std::size_t group_of(std::span<const DatagramSlot> datagrams, bool connected) {
  const DatagramSlot& first = datagrams.front();
  if (first.bytes == 0 || first.bytes > kGroupedBytesMax) return 1;
  std::size_t count = 1;
  std::size_t bytes = first.bytes;
  for (const DatagramSlot& next : datagrams.subspan(1)) {
    bytes += next.bytes;
    if (next.bytes == 0 || next.bytes > first.bytes || bytes > kDatagramBytesMax) break;
    if (!connected && !is_same_way(next.address, first.address)) break;
    ++count;
    if (next.bytes < first.bytes) break;
  }
  return count;
}

// Converts slots to the arguments of sendmmsg() and recvmmsg().
class Messages {
 public:
  // For receiving into slots. `shared_port`: that of a socket at all addresses, otherwise 0.
  Messages(std::span<DatagramSlot> places, std::uint16_t shared_port)
      : shared_port_(shared_port), count_(std::min(places.size(), kPerCall)) {
    for (std::size_t i = 0; i < count_; ++i) {
      set(i, places[i].space);
      headers_[i].msg_hdr.msg_name = &addresses_[i];
      headers_[i].msg_hdr.msg_namelen = sizeof(sockaddr_storage);
      if (shared_port_ == 0) continue;
      headers_[i].msg_hdr.msg_control = controls_[i].bytes.data();
      headers_[i].msg_hdr.msg_controllen = controls_[i].bytes.size();
    }
  }
  // For sending slots, to their addresses unless the socket is connected. If `grouped`, several
  // datagrams may share one message.
  Messages(std::span<const DatagramSlot> datagrams, bool connected, bool grouped,
           std::uint16_t shared_port)
      : shared_port_(shared_port) {
    const std::size_t taken = std::min(datagrams.size(), kPerCall);
    for (std::size_t i = 0; i < taken; ++count_) {
      const DatagramSlot& first = datagrams[i];
      const auto rest = datagrams.subspan(i, taken - i);
      const std::size_t size = grouped ? group_of(rest, connected) : 1;
      set_group(i, rest.first(size));
      if (!connected) {
        const SocketAddress to = to_system(first.address);
        addresses_[count_] = to.storage;
        headers_[count_].msg_hdr.msg_name = &addresses_[count_];
        headers_[count_].msg_hdr.msg_namelen = to.bytes;
        if (shared_port_ != 0 && first.address.arrival().port == shared_port_)
          answer(first.address);
      }
      i += size;
    }
  }
  Messages(const Messages&) = delete;
  Messages& operator=(const Messages&) = delete;

  [[nodiscard]] mmsghdr* get() { return headers_.data(); }
  [[nodiscard]] unsigned int count() const { return static_cast<unsigned int>(count_); }

  // Returns how many datagrams the first `messages` messages contain.
  [[nodiscard]] int datagrams_in(int messages) const {
    std::size_t datagrams = 0;
    for (int i = 0; i < messages; ++i) datagrams += group_size(static_cast<std::size_t>(i));
    return static_cast<int>(datagrams);
  }
  [[nodiscard]] std::size_t group_size(std::size_t i) const {
    return headers_[i].msg_hdr.msg_iovlen;
  }

  // Fills in the slot `i` after a receive.
  void tell(std::size_t i, DatagramSlot& place) {
    place.datagram_bytes = headers_[i].msg_len;
    place.bytes = std::min(place.datagram_bytes, place.space.size());
    place.address = from_system(addresses_[i]);
    if (shared_port_ != 0) place.address.set_arrival(arrival_of(headers_[i].msg_hdr));
    place.error = 0;
  }

 private:
  // For a broadcast or multicast, IPv4 names the interface's own address, and IPv6 does not.
  [[nodiscard]] Address::Arrival arrival_of(msghdr& header) const {
    Address::Arrival arrival;
    const cmsghdr* const found = CMSG_FIRSTHDR(&header);
    if (found == nullptr) return arrival;
    if (found->cmsg_level == IPPROTO_IP && found->cmsg_type == IP_PKTINFO) {
      std::memcpy(arrival.bytes.data(), CMSG_DATA(found) + offsetof(in_pktinfo, ipi_spec_dst), 4);
      arrival.port = shared_port_;
    } else if (found->cmsg_level == IPPROTO_IPV6 && found->cmsg_type == IPV6_PKTINFO) {
      std::memcpy(arrival.bytes.data(), CMSG_DATA(found) + offsetof(in6_pktinfo, ipi6_addr), 16);
      if (arrival.bytes[0] != std::byte{0xff}) arrival.port = shared_port_;
    }
    return arrival;
  }
  // Lets the next message come from the address that `client` has asked.
  void answer(const Address& client) {
    if (client.family() == Address::Family::ipv6) {
      in6_pktinfo source{};
      std::memcpy(&source.ipi6_addr, client.arrival().bytes.data(), sizeof(source.ipi6_addr));
      source.ipi6_ifindex = client.scope();
      add_control(IPPROTO_IPV6, IPV6_PKTINFO, source);
    } else {
      in_pktinfo source{};
      std::memcpy(&source.ipi_spec_dst, client.arrival().bytes.data(), sizeof(source.ipi_spec_dst));
      add_control(IPPROTO_IP, IP_PKTINFO, source);
    }
  }
  template <class Value>
  void add_control(int level, int type, const Value& value) {
    msghdr& header = headers_[count_].msg_hdr;
    std::byte* const place = controls_[count_].bytes.data() + header.msg_controllen;
    cmsghdr added{};
    added.cmsg_len = CMSG_LEN(sizeof(value));
    added.cmsg_level = level;
    added.cmsg_type = type;
    std::memset(place, 0, CMSG_SPACE(sizeof(value)));
    std::memcpy(place, &added, sizeof(added));
    std::memcpy(place + CMSG_LEN(0), &value, sizeof(value));
    header.msg_control = controls_[count_].bytes.data();
    header.msg_controllen += CMSG_SPACE(sizeof(value));
  }
  void set(std::size_t i, std::span<std::byte> bytes) {
    pieces_[i] = {bytes.data(), bytes.size()};
    headers_[i] = {};
    headers_[i].msg_hdr.msg_iov = &pieces_[i];
    headers_[i].msg_hdr.msg_iovlen = 1;
  }
  // Makes the next message from `group`, whose first datagram is the `i`th of all.
  void set_group(std::size_t i, std::span<const DatagramSlot> group) {
    for (std::size_t k = 0; k < group.size(); ++k) {
      pieces_[i + k] = {group[k].space.data(), group[k].bytes};
    }
    headers_[count_] = {};
    msghdr& header = headers_[count_].msg_hdr;
    header.msg_iov = &pieces_[i];
    header.msg_iovlen = group.size();
    if (group.size() == 1) return;
    add_control(SOL_UDP, UDP_SEGMENT, static_cast<std::uint16_t>(group.front().bytes));
  }

  // Where the kernel is to split the message, and this machine's address.
  struct Control {
    alignas(cmsghdr) std::array<std::byte, CMSG_SPACE(sizeof(std::uint16_t)) +
                                               CMSG_SPACE(sizeof(in6_pktinfo))> bytes;
  };

  const std::uint16_t shared_port_;
  std::size_t count_ = 0;
  // Not initialized, so that a call for one datagram does not pay for 64.
  std::array<mmsghdr, kPerCall> headers_;
  std::array<iovec, kPerCall> pieces_;
  std::array<sockaddr_storage, kPerCall> addresses_;
  std::array<Control, kPerCall> controls_;
};

// Returns whether UDP_SEGMENT may be the reason for an error: the kernel does not support it, the
// network device cannot compute checksums, or the MTU is too small. The datagrams themselves may
// still be fine.
bool is_about_groups(int error) {
  return error == EINVAL || error == EIO || error == EOPNOTSUPP || error == EMSGSIZE ||
         error == ENOPROTOOPT;
}

class UvUdp final : public UdpCore, private coracle::runtime_detail::uv::PollSink {
 public:
  UvUdp(coracle::runtime_detail::uv::Poll socket, std::optional<Address> peer)
      : socket_(std::move(socket)), peer_(std::move(peer)), source_(descriptor(), peer_) {
    socket_.set_sink(*this);
    const Address own = local_address();
    is_ipv6_ = own.family() == Address::Family::ipv6;
    if (!peer_ && own.bytes() == Address().bytes()) {
      const int error = is_ipv6_ ? set_option(IPPROTO_IPV6, IPV6_RECVPKTINFO, 1)
                                 : set_option(IPPROTO_IP, IP_PKTINFO, 1);
      if (error == 0) shared_port_ = own.port();
    }
    // A kernel without UDP_SEGMENT would ignore it, and send a group as one datagram.
    int value = 0;
    socklen_t size = sizeof(value);
    may_group_ = getsockopt(descriptor(), SOL_UDP, UDP_SEGMENT, &value, &size) == 0;
  }

  [[nodiscard]] Address local_address() const override { return local_address_of(descriptor()); }
  [[nodiscard]] std::optional<Address> peer_address() const override { return peer_; }

  [[nodiscard]] int set(UdpSetting setting, int value) override {
    switch (setting) {
      case UdpSetting::broadcast: return set_option(SOL_SOCKET, SO_BROADCAST, value);
      case UdpSetting::ttl:
        return is_ipv6_ ? set_option(IPPROTO_IPV6, IPV6_UNICAST_HOPS, value)
                        : set_option(IPPROTO_IP, IP_TTL, value);
      case UdpSetting::multicast_ttl:
        // The kernel takes -1 as "use the default"; here it is invalid.
        if (value < 0) return EINVAL;
        return is_ipv6_ ? set_option(IPPROTO_IPV6, IPV6_MULTICAST_HOPS, value)
                        : set_option(IPPROTO_IP, IP_MULTICAST_TTL, value);
      case UdpSetting::multicast_loop:
        return is_ipv6_ ? set_option(IPPROTO_IPV6, IPV6_MULTICAST_LOOP, value)
                        : set_option(IPPROTO_IP, IP_MULTICAST_LOOP, value);
    }
    return EINVAL;
  }
  [[nodiscard]] int set_multicast_interface(const Address& interface) override {
    if (is_ipv6_) return set_option(IPPROTO_IPV6, IPV6_MULTICAST_IF, interface.scope());
    return set_option(IPPROTO_IP, IP_MULTICAST_IF, ipv4_of(interface));
  }
  [[nodiscard]] int set_member(const Address& group, const Address& interface,
                               bool member) override;
  [[nodiscard]] std::size_t receive_buffer_bytes() const override { return buffer(SO_RCVBUF); }
  [[nodiscard]] std::size_t send_buffer_bytes() const override { return buffer(SO_SNDBUF); }

 private:
  int try_receive(std::span<DatagramSlot> places) override;
  int try_send(std::span<const DatagramSlot> datagrams) override;
  void watch(bool readable, bool writable) override { socket_.watch(readable, writable); }
  void ready(bool is_readable, bool is_writable) override {
    if (is_readable) readable();
    if (is_writable) writable();
  }

  [[nodiscard]] int descriptor() const override { return socket_.descriptor(); }
  [[nodiscard]] std::string describe() const override {
    return "the UDP socket " + local_address().to_string();
  }
  template <class Value>
  [[nodiscard]] int set_option(int level, int option, const Value& value) const {
    return setsockopt(descriptor(), level, option, &value, sizeof(value)) == 0 ? 0 : errno;
  }
  [[nodiscard]] std::size_t buffer(int option) const {
    int bytes = 0;
    socklen_t size = sizeof(bytes);
    getsockopt(descriptor(), SOL_SOCKET, option, &bytes, &size);
    return static_cast<std::size_t>(bytes);
  }
  [[nodiscard]] static in_addr ipv4_of(const Address& address) {
    in_addr result{};
    std::copy_n(address.bytes().begin(), sizeof(result), reinterpret_cast<std::byte*>(&result));
    return result;
  }

  coracle::runtime_detail::uv::Poll socket_;
  const std::optional<Address> peer_;
  UdpSource source_;
  std::uint16_t shared_port_ = 0;  // its port, if it has all addresses of the machine
  bool is_ipv6_ = false;
  bool may_group_ = false;
};

int UvUdp::set_member(const Address& group, const Address& interface, bool member) {
  const bool group_is_ipv6 = group.family() == Address::Family::ipv6;
  if (group_is_ipv6 != is_ipv6_) return EAFNOSUPPORT;
  if (is_ipv6_) {
    ipv6_mreq request{};
    std::copy_n(group.bytes().begin(), sizeof(request.ipv6mr_multiaddr),
                reinterpret_cast<std::byte*>(&request.ipv6mr_multiaddr));
    request.ipv6mr_interface = interface.scope() != 0 ? interface.scope() : group.scope();
    return set_option(IPPROTO_IPV6, member ? IPV6_JOIN_GROUP : IPV6_LEAVE_GROUP, request);
  }
  const ip_mreq request{.imr_multiaddr = ipv4_of(group), .imr_interface = ipv4_of(interface)};
  return set_option(IPPROTO_IP, member ? IP_ADD_MEMBERSHIP : IP_DROP_MEMBERSHIP, request);
}

int UvUdp::try_receive(std::span<DatagramSlot> places) {
  Messages messages(places, shared_port_);
  // With MSG_TRUNC, the kernel returns the original length even if the datagram is truncated.
  const int received =
      recvmmsg(descriptor(), messages.get(), messages.count(), MSG_DONTWAIT | MSG_TRUNC, nullptr);
  if (received < 0) return -errno;
  for (int i = 0; i < received; ++i) {
    const auto index = static_cast<std::size_t>(i);
    messages.tell(index, places[index]);
  }
  return received;
}

int UvUdp::try_send(std::span<const DatagramSlot> datagrams) {
  if (const int error = source_.renew_if_due()) return -error;
  Messages messages(datagrams, peer_.has_value(), may_group_, shared_port_);
  const int sent =
      sendmmsg(descriptor(), messages.get(), messages.count(), MSG_DONTWAIT | MSG_NOSIGNAL);
  if (sent >= 0) return messages.datagrams_in(sent);
  const int error = errno;
  const bool may_have_moved = error == EINVAL || error == ENETUNREACH;
  if (may_have_moved) {
    const Address before = source_.address();
    if (const int lost = source_.renew()) return -lost;
    if (source_.address() != before) return try_send(datagrams);
  }
  if (may_have_moved && shared_port_ != 0 && messages.group_size(0) == 1 &&
      datagrams.front().address.arrival().port == shared_port_) {
    DatagramSlot from_anywhere = datagrams.front();  // the machine no longer has that address
    from_anywhere.address.set_arrival({});
    return try_send({&from_anywhere, 1});
  }
  if (messages.group_size(0) == 1) return -error;
  if (error == ENETUNREACH) return try_send(datagrams.first(1));
  if (!is_about_groups(error)) return -error;
  // If the first datagram can be sent on its own, grouping was the problem: leave it off.
  may_group_ = false;
  const int singly = try_send(datagrams);
  may_group_ = singly <= 0;
  return singly;
}

// Sets up a UDP socket. If a call fails, throws its Error and closes the descriptor.
class NewUdpSocket {
 public:
  NewUdpSocket(const Address& address, const char* operation, const UdpOptions& options)
      : address_(address), system_(to_system(address)), operation_(operation) {
    const bool is_ipv6 = address.family() == Address::Family::ipv6;
    descriptor_ =
        socket(is_ipv6 ? AF_INET6 : AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    expect(descriptor_ >= 0);
    if (is_ipv6) set(IPPROTO_IPV6, IPV6_V6ONLY, 1);
    // Otherwise the socket would receive every group that any process on the machine has joined.
    // Emulators such as qemu do not know the option, and UDP should work there all the same.
    const int off = 0;
    expect(setsockopt(descriptor_, is_ipv6 ? IPPROTO_IPV6 : IPPROTO_IP,
                      is_ipv6 ? IPV6_MULTICAST_ALL : IP_MULTICAST_ALL, &off, sizeof(off)) == 0 ||
           errno == ENOPROTOOPT);
    if (options.reuse_port) set(SOL_SOCKET, SO_REUSEPORT, 1);
    if (options.reuse_address) set(SOL_SOCKET, SO_REUSEADDR, 1);
    set_buffer(SO_RCVBUF, options.receive_buffer_bytes);
    set_buffer(SO_SNDBUF, options.send_buffer_bytes);
  }
  NewUdpSocket(const NewUdpSocket&) = delete;
  NewUdpSocket& operator=(const NewUdpSocket&) = delete;
  ~NewUdpSocket() {
    if (descriptor_ >= 0) close(descriptor_);
  }

  void bind() const { expect(::bind(descriptor_, system_.get(), system_.bytes) == 0); }
  void connect() const { expect(::connect(descriptor_, system_.get(), system_.bytes) == 0); }
  // Hands the socket over to the loop.
  [[nodiscard]] coracle::runtime_detail::uv::Poll take(UvNet& net) {
    coracle::runtime_detail::uv::Poll socket;
    const int error = socket.open_socket(net.polls(), std::exchange(descriptor_, -1));
    if (error != 0) throw Error(error, operation_, address_.to_string());
    return socket;
  }

 private:
  void set(int level, int option, int value) const {
    expect(setsockopt(descriptor_, level, option, &value, sizeof(value)) == 0);
  }
  void set_buffer(int option, std::size_t bytes) const {
    constexpr std::size_t kMost = 1U << 30U;
    if (bytes > 0) set(SOL_SOCKET, option, static_cast<int>(std::min(bytes, kMost)));
  }
  void expect(bool done) const {
    if (!done) throw Error(errno, operation_, address_.to_string());
  }

  const Address& address_;
  const SocketAddress system_;
  const char* operation_;
  int descriptor_ = -1;
};

}  // namespace

std::unique_ptr<UdpCore> UvNet::bind_udp(const Address& address, const UdpOptions& options) {
  coracle::runtime_detail::uv::Poll passed = passed_socket_at(*this, address, SocketKind::udp);
  if (passed.is_open()) return std::make_unique<UvUdp>(std::move(passed), std::nullopt);
  NewUdpSocket socket(address, "bind", options);
  socket.bind();
  return std::make_unique<UvUdp>(socket.take(*this), std::nullopt);
}

std::unique_ptr<UdpCore> UvNet::connect_udp(const Address& peer, const UdpOptions& options) {
  NewUdpSocket socket(peer, "connect", options);
  socket.connect();
  return std::make_unique<UvUdp>(socket.take(*this), peer);
}

}  // namespace coracle::net::uv
