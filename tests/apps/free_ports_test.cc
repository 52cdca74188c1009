#include <coracle/raft/service/demo/free_ports.h>

#include <gtest/gtest.h>

#include <set>
#include <string>

#include <coracle/net/tcp.h>
#include <coracle/runtime/run.h>
#include "tests/net/sim/hosts.h"

namespace coracle::raft::service_detail {
namespace {

// Without the claims, about 15 of so many random ports would be the same.
TEST(FreePorts, AreGivenOutOnceAlthoughNobodyListensYet) {
  run([]() -> Task<> {
    FreePorts one;
    FreePorts other;
    std::set<std::string> taken;
    for (int each = 0; each < 300; ++each) {
      taken.insert(one.take().to_string());
      taken.insert(other.take().to_string());
    }
    EXPECT_EQ(taken.size(), 600U);
    EXPECT_NO_THROW(static_cast<void>(net::TcpListener::listen(one.take())));
    co_return;
  }());
}

// On a simulated machine, where no other program has a port.
TEST(FreePorts, AreNotThoseThatTheUserHasChosen) {
  net::TwoHosts hosts;
  int taken = 0;
  hosts.a.start([&taken]() -> Task<> {
    FreePorts chosen;
    FreePorts other;
    for (std::uint16_t port = 20000; port < 26000; ++port) {
      chosen.claim(net::Address::loopback(port));
    }
    EXPECT_NO_THROW(other.claim(net::Address::loopback(20000)));
    for (; taken < 20; ++taken) EXPECT_GE(other.take().port(), 26000);
    other.claim(net::Address::loopback(7101));
    EXPECT_NO_THROW(static_cast<void>(net::UdpSocket::bind(net::Address::loopback(7101))));
    co_return;
  });
  net::run_to_the_end(hosts.world);
  EXPECT_EQ(taken, 20);
}

}  // namespace
}  // namespace coracle::raft::service_detail
