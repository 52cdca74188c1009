// One TCP connection of a simulated process. Mechanism.
#pragma once

#include <coracle/net/core/tcp_core.h>
#include <coracle/net/sim/connection.h>
#include <coracle/net/sim/network.h>
#include <coracle/net/sim/sim_stream.h>

namespace coracle::net::sim {

class SimTcp final : public SimStream, public TcpSocket {
 public:
  SimTcp(SimNet& net, Endpoint& end);

  [[nodiscard]] Address local_address() const override { return local_; }
  [[nodiscard]] Address peer_address() const override { return peer_; }
  void set_no_delay(bool /*on*/) override {}
  void set_keep_alive(const KeepAlive& /*probes*/) override {}
  void set_buffers(int /*send_bytes*/, int /*receive_bytes*/) override {}
  [[nodiscard]] int descriptor() const override { return -1; }
  [[nodiscard]] std::string peer_subject() const override { return certificate().subject; }
  [[nodiscard]] bool proves_name(std::string_view name) const override {
    return !name.empty() && name == certificate().name;
  }

 private:
  ~SimTcp() override = default;
  // That of the peer, which may choose it after it has connected.
  [[nodiscard]] const Certificate& certificate() const;

  const Address local_;
  const Address peer_;
  const Fabric& fabric_;
  mutable std::optional<Certificate> certificate_;
};

}  // namespace coracle::net::sim
