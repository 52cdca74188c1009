#include <sys/socket.h>

#include <cerrno>
#include <utility>

#include <coracle/net/uv/uv_tcp.h>

namespace coracle::net::uv {
namespace {

// True if the socket is connected to itself. If nobody listens at a port of this machine, the
// kernel may choose that very port for our end, and TCP then connects it to itself.
bool is_its_own_peer(int descriptor) {
  return peer_address_of(descriptor) == local_address_of(descriptor);
}

// Ends with the attempt, or when it is abandoned.
class UvConnectAttempt final : public ConnectAttempt,
                               private coracle::runtime_detail::uv::PollSink {
 public:
  UvConnectAttempt(UvNet& net, const Address& address, ConnectOperation& operation,
                   coracle::runtime_detail::uv::Poll socket)
      : net_(net), address_(address), operation_(operation), socket_(std::move(socket)) {
    socket_.set_sink(*this);
    socket_.watch(/*readable=*/false, /*writable=*/true);
  }

  void abandon() override { delete this; }

 private:
  ~UvConnectAttempt() = default;

  [[nodiscard]] std::string describe() const override {
    return "the connection " + address_.to_string();
  }
  void ready(bool /*readable*/, bool /*writable*/) override {
    int error = take_error_of(socket_.descriptor());
    if (error == 0 && is_its_own_peer(socket_.descriptor())) {
      // Otherwise no server could listen at this port for a minute (TIME_WAIT).
      reset_at_close(socket_.descriptor());
      error = ECONNREFUSED;
    }
    operation_.done(error == 0 ? new UvTcp(net_, address_, std::move(socket_)) : nullptr, error);
    delete this;
  }

  UvNet& net_;
  const Address address_;
  ConnectOperation& operation_;
  coracle::runtime_detail::uv::Poll socket_;
};

// Returns    the errno value if the attempt failed at once, otherwise 0.
int begin_connecting(int descriptor, const Address& address) {
  const SocketAddress system = to_system(address);
  const bool has_begun = ::connect(descriptor, system.get(), system.bytes) == 0 ||
                         errno == EINPROGRESS || errno == EINTR;
  return has_begun ? 0 : errno;
}

}  // namespace

ConnectAttempt* UvNet::connect(const Address& address, ConnectOperation& operation) {
  const int family = address.family() == Address::Family::ipv4 ? AF_INET : AF_INET6;
  const int descriptor = ::socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  int error = descriptor < 0 ? errno : 0;
  coracle::runtime_detail::uv::Poll socket;
  if (error == 0) error = socket.open_socket(polls(), descriptor);
  if (error == 0) {
    set_tcp_options(descriptor);
    error = begin_connecting(descriptor, address);
  }
  if (error == 0) return new UvConnectAttempt(*this, address, operation, std::move(socket));
  operation.done(nullptr, error);
  return nullptr;
}

}  // namespace coracle::net::uv
