// What only some clients may do.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "tests/net/rpc/rpc_service.h"

namespace coracle::net {
namespace {

// Returns the error code of a refused call.
Task<std::string> code_of_refusal(RpcClient& client, std::string method, std::string parameter) {
  try {
    co_await client.call(method, parameter);
  } catch (const RpcError& refusal) {
    co_return refusal.fault().code;
  }
  co_return "none";
}

// A client that may not call a method gets an error, and its parameters are not decoded.
TEST(Rpc, AGuardRefusesCallersBeforeTheirParametersAreDecoded) {
  with_service([](Service& service, Address address) -> Task<> {
    std::uint64_t member = 0;  // the number of its connection
    const auto join = [&](RpcPeer& caller) { member = caller.number(); };
    const auto members_only = [&](const RpcPeer& caller) {
      if (caller.number() != member) throw RpcError("not_a_member", "call join first");
    };
    service.server.handle("join", join);
    service.server.handle("double", [](int number) { return 2 * number; }, members_only);

    RpcClient client = co_await RpcClient::connect(address);
    std::string code = co_await code_of_refusal(client, "double", "no number");
    EXPECT_EQ(code, "not_a_member");
    co_await client.call("join");
    code = co_await code_of_refusal(client, "double", "no number");
    EXPECT_EQ(code, "bad_params");
    const int four = co_await client.call<int>("double", 2);
    EXPECT_EQ(four, 4);
  });
}

TEST(Rpc, AChosenClientMayExceedTheLimitsAndHearsOfItsProgress) {
  with_service([](Service& service, Address address) -> Task<> {
    const std::string large(2 * MessageLimits().message_bytes_max, 'x');
    service.server.handle("join", [&](RpcPeer& caller) {
      caller.raise_limits(2 * large.size(), 1);
      caller.report_progress();
    });
    service.server.handle("size", [](const std::string& text) { return text.size(); });
    RpcClientOptions options;
    options.limits.message_bytes_max = 2 * large.size();

    RpcClient chosen = co_await RpcClient::connect(address, options);
    co_await chosen.call("join");
    int reports = 0;
    chosen.on_progress([&reports] { ++reports; });
    const auto size = co_await chosen.call<std::size_t>("size", large);
    EXPECT_EQ(size, large.size());
    EXPECT_GT(reports, 0);

    RpcClient other = co_await RpcClient::connect(address, options);
    const std::string code = co_await code_of_refusal(other, "size", large);
    EXPECT_EQ(code, kBadMessage);
  });
}

}  // namespace
}  // namespace coracle::net
