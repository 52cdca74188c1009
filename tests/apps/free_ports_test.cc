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

}  // namespace
}  // namespace coracle::raft::service_detail
