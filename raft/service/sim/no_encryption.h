// Real TLS would make runs differ, so the simulated network says who a peer is.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include <coracle/net/encryption.h>
#include <coracle/net/tcp.h>

namespace coracle::raft::service_detail {

class NoEncryption final : public net::Encryption {
 public:
  // `connected` learns the local port of each connection of a client.
  explicit NoEncryption(std::function<void(std::uint16_t port)> connected = {})
      : connected_(std::move(connected)) {}

  Task<net::Stream> accept(net::Stream plain) const override { co_return std::move(plain); }
  Task<net::Stream> connect(net::Stream plain, std::string /*server*/) const override {
    net::TcpStream stream(std::move(plain));
    if (connected_) connected_(stream.local_address().port());
    co_return std::move(stream);
  }
  [[nodiscard]] WallTime expires() const override { return WallTime::max(); }

 private:
  std::function<void(std::uint16_t)> connected_;
};

}  // namespace coracle::raft::service_detail
