// A client of a cluster of real processes, in a program that forks.
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include <coracle/runtime/run.h>
#include "apps/cli/map/map_client.h"
#include "tests/apps/program.h"
#include "tests/net/unused_address.h"
#include "tests/runtime/forked.h"
#include "tests/runtime/temporary_directory.h"

namespace coracle::app {
namespace {

// In one session, the second write with the same number would be taken for a repetition.
Task<> append_from_both(std::string address) {
  MapClientOptions options;
  options.timeout = std::chrono::seconds(60);
  const std::vector<net::HostPort> servers{*net::HostPort::parse(address)};
  MapClient client(servers, options);
  co_await client.append("key", "before ");
  const bool is_good = co_await passes_after_fork([&]() -> Task<bool> {
    co_await client.append("key", "child ");
    co_await client.close();
    co_return true;
  });
  EXPECT_TRUE(is_good);
  co_await client.append("key", "parent");
  const std::optional<std::string> value = co_await client.get("key");
  EXPECT_EQ(value, "before child parent");
}

TEST(ForkedClient, WritesInASessionOfItsOwn) {
  const TemporaryDirectory directory;
  const std::string address = net::unused_address().to_string();
  const Program server({Program::path("coracle"), "serve", "--id", "1", "--members", "1=" + address,
                        "--data", directory / "1"});
  run(append_from_both(address));
}

}  // namespace
}  // namespace coracle::app
