#include <netinet/in.h>

#include <utility>

#include <coracle/net/tcp.h>
#include <coracle/net/uv/inherited_sockets.h>
#include <coracle/net/uv/uv_listener.h>
#include <coracle/net/uv/uv_tcp.h>

namespace coracle::net::uv {
namespace {

// What it takes to open a listening socket again.
struct TcpPort {
  Address address;
  ListenOptions options;
  bool is_ipv6_only = true;
  bool is_inherited = false;  // the socket that is open now

  [[nodiscard]] coracle::runtime_detail::uv::Poll open(UvNet& net) {
    coracle::runtime_detail::uv::Poll passed =
        passed_socket_at(net, address, SocketKind::tcp_listener);
    is_inherited = passed.is_open();
    if (is_inherited) return passed;
    const bool is_ipv4 = address.family() == Address::Family::ipv4;
    NewSocket socket(is_ipv4 ? AF_INET : AF_INET6, address.to_string());
    if (!is_ipv4) socket.set(IPPROTO_IPV6, IPV6_V6ONLY, is_ipv6_only);
    socket.set(SOL_SOCKET, SO_REUSEADDR);
    if (options.reuse_port) socket.set(SOL_SOCKET, SO_REUSEPORT);
    set_tcp_options(socket.descriptor());
    socket.bind(to_system(address));
    socket.listen(options.backlog);
    return socket.take(net);
  }
};

class UvTcpListener final : public UvListener {
 public:
  UvTcpListener(UvNet& net, const TcpPort& port, coracle::runtime_detail::uv::Poll socket)
      : UvListener(net, port.address.to_string(), std::move(socket)), port_(port) {}

 private:
  StreamCore* make_stream(coracle::runtime_detail::uv::Poll socket,
                          const sockaddr_storage& peer) override {
    if (port_.is_inherited) set_tcp_options(socket.descriptor());  // the listener is not ours alone
    return new UvTcp(net(), unmapped(from_system(peer)), std::move(socket));
  }

  void listen_again() override { use(port_.open(net())); }

  TcpPort port_;
};

}  // namespace

std::unique_ptr<ListenerCore> UvNet::listen(Address& address, const ListenOptions& options) {
  TcpPort port{.address = address, .options = options};
  coracle::runtime_detail::uv::Poll socket = port.open(*this);
  address = port.address = local_address_of(socket.descriptor());
  return std::make_unique<UvTcpListener>(*this, port, std::move(socket));
}

std::unique_ptr<ListenerCore> UvNet::adopt_tcp_listener(int descriptor, Address& address) {
  coracle::runtime_detail::uv::Poll socket =
      adopt_socket(*this, descriptor, SocketKind::tcp_listener);
  address = local_address_of(descriptor);
  const TcpPort port{
      .address = address,
      .options = {.reuse_port = option_of(descriptor, SOL_SOCKET, SO_REUSEPORT) == 1},
      .is_ipv6_only = option_of(descriptor, IPPROTO_IPV6, IPV6_V6ONLY) != 0,
      .is_inherited = true};
  return std::make_unique<UvTcpListener>(*this, port, std::move(socket));
}

}  // namespace coracle::net::uv
