// Ports on the loopback interface for servers that start later, or are down for a while.
#pragma once

#include <cstdint>
#include <vector>

#include <coracle/net/address.h>
#include <coracle/net/udp.h>
#include <coracle/raft/service/flags/members_flag.h>

namespace coracle::raft::service_detail {

// No outgoing connection takes these TCP ports. Nor does another FreePorts, in any process, as long
// as this one exists: it binds the UDP port with the same number, as a claim.
//   Requires   a current loop, which outlives it.
class FreePorts {
 public:
  //   Throws     Error when no port is free.
  [[nodiscard]] net::Address take();

  // Keeps every FreePorts from taking a port that the user has chosen.
  void claim(const net::Address& address);

  // Returns    `count` ports, as members 1, 2, ...
  [[nodiscard]] Members take_members(std::uint64_t count);

 private:
  std::vector<net::UdpSocket> claims_;
};

}  // namespace coracle::raft::service_detail
