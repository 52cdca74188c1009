#include <memory>
#include <optional>

#include <coracle/net/sim/sim_listener.h>
#include <coracle/net/sim/sim_tcp.h>
#include <coracle/net/tcp.h>
#include <coracle/runtime/error.h>

namespace coracle::net::sim {
namespace {

class SimTcpListener final : public SimListener {
 public:
  SimTcpListener(SimNet& net, const Address& address, const ListenOptions& options)
      : SimListener(net), address_(address), options_(options) {
    SimTcpListener::listen_again();
    set_name(address_.to_string());
  }

  [[nodiscard]] const Address& address() const { return address_; }

 private:
  [[nodiscard]] bool acceptable() const override { return port_ && port_->acceptable(); }

  [[nodiscard]] StreamCore* accept_one() override {
    Endpoint& end = port_->accept();
    end.trace_with_peer("accepted");
    return new SimTcp(net(), end);
  }

  void close_socket() override { port_.reset(); }
  void listen_again() override {
    SocketEvents& events = *this;
    port_.emplace(net().kernel(), events, address_, options_.backlog, options_.reuse_port);
    if (const int error = port_->listen()) throw Error(error, "listen", address_.to_string());
    address_ = port_->address();
  }

  Address address_;
  const ListenOptions options_;
  std::optional<PortListener> port_;
};

}  // namespace

std::unique_ptr<ListenerCore> SimNet::listen(Address& address, const ListenOptions& options) {
  auto listener = std::make_unique<SimTcpListener>(*this, address, options);
  address = listener->address();
  return listener;
}

}  // namespace coracle::net::sim
