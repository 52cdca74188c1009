#include <coracle/raft/service/demo/free_ports.h>

#include <utility>

#include <coracle/net/tcp.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/random.h>

namespace coracle::raft::service_detail {
namespace {

constexpr std::uint64_t kFirstPort = 20000;
constexpr std::uint64_t kPorts = 12000;  // the ephemeral ports of Linux start at 32768

}  // namespace

net::Address FreePorts::take() {
  for (std::uint64_t tries = 1;; ++tries) {
    const auto port = static_cast<std::uint16_t>(kFirstPort + rng().below(kPorts));
    const net::Address address = net::Address::loopback(port);
    try {
      net::UdpSocket claim = net::UdpSocket::bind(address);
      static_cast<void>(net::TcpListener::listen(address));  // another program may have it
      claims_.push_back(std::move(claim));
      return address;
    } catch (const Error& error) {
      if (error.code() != std::errc::address_in_use || tries > kPorts) throw;
    }
  }
}

void FreePorts::claim(const net::Address& address) {
  if (address.port() < kFirstPort || address.port() >= kFirstPort + kPorts) return;
  try {
    claims_.push_back(net::UdpSocket::bind(address));
  } catch (const Error&) {  // NOLINT(bugprone-empty-catch): then take() cannot bind it either
  }
}

Members FreePorts::take_members(std::uint64_t count) {
  Members members;
  while (members.size() < count) members.emplace(members.size() + 1, take());
  return members;
}

}  // namespace coracle::raft::service_detail
