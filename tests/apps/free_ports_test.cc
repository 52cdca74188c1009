#include <coracle/raft/service/demo/free_ports.h>

#include <gtest/gtest.h>

#include <set>
#include <string>

#include <coracle/net/tcp.h>
#include <coracle/runtime/run.h>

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

// Without the claims, about 12 of these ports would be the user's.
TEST(FreePorts, AreNotThoseThatTheUserHasChosen) {
  run([]() -> Task<> {
    FreePorts chosen;
    FreePorts other;
    for (std::uint16_t port = 20000; port < 20400; ++port) {
      chosen.claim(net::Address::loopback(port));
    }
    EXPECT_NO_THROW(other.claim(net::Address::loopback(20000)));
    for (int each = 0; each < 400; ++each) EXPECT_GE(other.take().port(), 20400);
    co_return;
  }());
}

}  // namespace
}  // namespace coracle::raft::service_detail
