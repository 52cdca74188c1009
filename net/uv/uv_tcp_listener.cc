#include <linux/filter.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#include <array>
#include <cstdint>
#include <utility>

#include <coracle/net/tcp.h>
#include <coracle/net/uv/uv_listener.h>
#include <coracle/net/uv/uv_tcp.h>

namespace coracle::net::uv {
namespace {

class UvTcpListener final : public UvListener {
 public:
  UvTcpListener(UvNet& net, const Address& address, coracle::uv::Poll socket,
                const ListenOptions& options)
      : UvListener(net, address.to_string(), std::move(socket)),
        address_(address),
        options_(options) {}

 private:
  StreamCore* make_stream(coracle::uv::Poll socket, const sockaddr_storage& peer) override {
    return new UvTcp(net(), from_system(peer), std::move(socket));
  }

  // A filter drops the first packet of each handshake. Those that have begun can end.
  bool ignore_new_clients(bool on) override {
    if (!on && options_.reuse_port) listen_again();
    constexpr std::uint32_t kFlagsInHeader = 13;
    std::array<sock_filter, 4> steps = {{
        {BPF_LD | BPF_B | BPF_ABS, 0, 0, kFlagsInHeader},
        {BPF_JMP | BPF_JSET | BPF_K, 0, 1, TH_SYN},
        {BPF_RET | BPF_K, 0, 0, 0},           // drop it
        {BPF_RET | BPF_K, 0, 0, UINT32_MAX},  // keep all of it
    }};
    const sock_fprog filter{.len = steps.size(), .filter = steps.data()};
    return setsockopt(descriptor(), SOL_SOCKET, on ? SO_ATTACH_FILTER : SO_DETACH_FILTER, &filter,
                      sizeof(filter)) == 0;
  }

  bool stop_sharing() override {
    return options_.reuse_port && shutdown(descriptor(), SHUT_RD) == 0;
  }

  // bind() is needed only for a port that the kernel chose. The next accept reports a failure.
  void listen_again() const {
    const SocketAddress address = to_system(address_);
    static_cast<void>(bind(descriptor(), address.get(), address.bytes));
    static_cast<void>(listen(descriptor(), options_.backlog));
  }

  const Address address_;
  const ListenOptions options_;
};

}  // namespace

std::unique_ptr<ListenerCore> UvNet::listen(Address& address, const ListenOptions& options) {
  const bool is_ipv4 = address.family() == Address::Family::ipv4;
  NewSocket socket(is_ipv4 ? AF_INET : AF_INET6, address.to_string());
  if (!is_ipv4) socket.set(IPPROTO_IPV6, IPV6_V6ONLY);
  socket.set(SOL_SOCKET, SO_REUSEADDR);
  if (options.reuse_port) socket.set(SOL_SOCKET, SO_REUSEPORT);
  set_tcp_options(socket.descriptor());
  socket.bind(to_system(address));
  socket.listen(options.backlog);
  address = local_address_of(socket.descriptor());
  return std::make_unique<UvTcpListener>(*this, address, socket.take(*this), options);
}

}  // namespace coracle::net::uv
