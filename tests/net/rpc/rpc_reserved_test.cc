// Methods that a library adds to an application's server: their names never collide.
#include <gtest/gtest.h>

#include <string>

#include <coracle/net/core/back_end.h>
#include "tests/net/rpc/rpc_service.h"

namespace coracle::net {
namespace {

// Calls the method `name` with a text.
Task<std::string> say(RpcClient& client, std::string name, std::string text) {
  try {
    co_return co_await client.call<std::string>(name, text);
  } catch (const RpcError& refusal) {
    co_return refusal.fault().code;
  }
}

std::string of_application(std::string text) { return "application: " + text; }
std::string of_library(std::string text) { return "library: " + text; }

std::uint64_t calls_counted_as(std::string_view label) {
  return BackEnd::current().statistics().rpc_methods.of(label).seconds.count();
}

TEST(ReservedMethods, AnswerOnlyToTheirNameWithThePrefix) {
  with_service([](Service& service, Address address) -> Task<> {
    service.server.handle_reserved({.name = "short", .has_short_label = true}, of_library);
    RpcClient client = co_await RpcClient::connect(address);
    EXPECT_EQ(co_await say(client, "coracle.short", "x"), "library: x");
    EXPECT_EQ(co_await say(client, "short", "x"), "unknown_method");
  });
}

// It does not matter who comes first. Each method has a label of its own.
TEST(ReservedMethods, LeaveTheirNameAndItsLabelToTheApplication) {
  with_service([](Service& service, Address address) -> Task<> {
    service.server.handle("before", of_application);
    for (const char* name : {"before", "after", "alone"})
      service.server.handle_reserved({.name = name, .has_short_label = true}, of_library);
    service.server.handle_reserved({.name = "long"}, of_library);
    service.server.handle("after", of_application);
    RpcClient client = co_await RpcClient::connect(address);
    for (const std::string name : {"before", "after"}) {
      EXPECT_EQ(co_await say(client, name, "x"), "application: x");
      for (int call = 0; call < 2; ++call)
        EXPECT_EQ(co_await say(client, "coracle." + name, "x"), "library: x");
      EXPECT_EQ(calls_counted_as(name), 1U);
      EXPECT_EQ(calls_counted_as("coracle." + name), 2U);
    }
    for (const char* name : {"coracle.alone", "coracle.long"}) co_await say(client, name, "x");
    EXPECT_EQ(calls_counted_as("alone"), 1U);
    EXPECT_EQ(calls_counted_as("coracle.long"), 1U);
  });
}

TEST(ReservedMethods, AreNeverMistakenForThoseOfTheApplication) {
  with_service([](Service& service, Address address) -> Task<> {
    RpcClient client = co_await RpcClient::connect(address);
    const std::string said = co_await error_of(client.call_reserved<int>("sum", 1, 2));
    EXPECT_NE(said.find("unknown_method"), said.npos) << said;
    service.server.handle_reserved({.name = "sum"}, [](int a, int b) { return 10 * (a + b); });
    const int sum = co_await client.call_reserved<int>("sum", 1, 2);
    EXPECT_EQ(sum, 30);
  });
}

TEST(ReservedMethodsDeathTest, CannotBeRegisteredByApplications) {
  const auto take_name = [] {
    RpcServer server;
    server.handle("coracle.mine", of_application);
  };
  EXPECT_DEATH(take_name(), "must not begin with `coracle.`");
}

}  // namespace
}  // namespace coracle::net
