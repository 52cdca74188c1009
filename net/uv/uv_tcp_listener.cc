#include <netinet/in.h>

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
    // It may have inherited the demand. Its client sends again what was dropped until now.
    if (has_ignored_clients_) static_cast<void>(demand_ttl(socket.descriptor(), 0));
    return new UvTcp(net(), from_system(peer), std::move(socket));
  }

  // The kernel drops packets with a lower time to live than the socket demands, and hardly any has
  // the highest. Handshakes that have begun still end. A socket filter would need privileges.
  bool ignore_new_clients(bool on) override {
    constexpr int kHighestTtl = 255;
    if (!on && options_.reuse_port) listen_again();
    has_ignored_clients_ = true;
    return demand_ttl(descriptor(), on ? kHighestTtl : 0);
  }

  [[nodiscard]] bool demand_ttl(int socket, int least) const {
    const bool is_ipv4 = address_.family() == Address::Family::ipv4;
    return setsockopt(socket, is_ipv4 ? IPPROTO_IP : IPPROTO_IPV6,
                      is_ipv4 ? IP_MINTTL : IPV6_MINHOPCOUNT, &least, sizeof(least)) == 0;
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
  bool has_ignored_clients_ = false;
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
