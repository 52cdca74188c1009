// A client that is newer than its servers, and one with a backlog.
#include <gtest/gtest.h>

#include <coracle/net/json.h>
#include <coracle/raft/service/trailing_defaults.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/loop.h>

#include "tests/raft/program/typed_world.h"

namespace coracle::raft::newer_clients {
namespace {

using namespace std::chrono_literals;

// clang-format off
struct OldItem { int count = 0; };                    CORACLE_FIELDS(OldItem, count)
struct OldOrder { std::vector<OldItem> items; std::string host; };
CORACLE_FIELDS(OldOrder, items, host)
struct OldTotal {};                                   CORACLE_FIELDS(OldTotal)

std::string own_host;
struct Item { int count = 0; int size = 42; };        CORACLE_FIELDS(Item, count, size)
struct Order { std::vector<Item> items; std::string host = own_host; std::string coupon{}; };
CORACLE_FIELDS(Order, items, host, coupon)
struct Total { bool with_tax = true; };               CORACLE_FIELDS(Total, with_tax)
// clang-format on

struct Shop {
  int sold = 0;

  std::string apply(const auto& order, Step& /*step*/)
    requires requires { order.items; }
  {
    for (const auto& item : order.items) sold += item.count;
    return order.host;
  }
  [[nodiscard]] int query(OldTotal) const { return sold; }
  [[nodiscard]] int query(Total) const { return sold; }
};
CORACLE_FIELDS(Shop, sold)

template <class Command, class Query>
Service<Shop> shop_with() {
  Service<Shop> shop("shop");
  shop.command<Command>("order");
  shop.query<Query>("total");
  return shop;
}

class NewerClient : public testing::Test {
 protected:
  const Service<Shop> old_ = shop_with<OldOrder, OldTotal>();
  const Service<Shop> new_ = shop_with<Order, Total>();
  TypedWorld cluster_;
};

TEST_F(NewerClient, IsServedWhileItsNewFieldsHaveTheirDefaults) {
  cluster_.start_all(old_);
  EXPECT_EQ(cluster_.call(new_, Order{.items = {{1}, {2}}, .host = "a"}), "a");
  EXPECT_EQ(cluster_.call(new_, Total()), 3);
  int local = 0;
  EXPECT_EQ(cluster_.run([&]() -> Task<> {
    ServiceClient client(new_, cluster_.servers);
    const Order order{.items = {{4}}};
    WatchPosition position;
    co_await client.call(order, &position);
    const ReadBounds bounds{.min_position = position};
    local = co_await client.call_local(Total(), bounds);
  }),
            "");
  EXPECT_EQ(local, 7);
}

TEST_F(NewerClient, IsRefusedIfItUsesANewField) {
  cluster_.start_all(old_);
  for (const Order& order :
       {Order{.items = {{1}}, .coupon = "x"}, Order{.items = {{1}, {1, 43}}}}) {
    cluster_.call(new_, order);
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "1 more than the known fields", cluster_.error);
  }
  cluster_.call(new_, Total{.with_tax = false});
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "bad_request", cluster_.error);
  EXPECT_EQ(cluster_.call(new_, Total()), 0);
}

TEST_F(NewerClient, SendsAllFieldsToAServerThatKnowsThem) {
  cluster_.start_all(new_);
  std::string host;
  EXPECT_EQ(cluster_.run([&]() -> Task<> {
    ServiceClient client(new_, cluster_.servers);
    own_host = "client";
    const Order order;
    auto calling = client.call(order);
    own_host = "";  // as the server has it
    host = co_await std::move(calling);
  }),
            "");
  EXPECT_EQ(host, "client");
}

struct Required {
  int first = 0;
  int second = 0;
  static constexpr std::size_t kRequiredFields = 1;
};
CORACLE_FIELDS(Required, first, second)
struct Plain {
  int first = 0;
  std::optional<int> second{};
  static auto fields(auto& self) { return std::tie(self.first, self.second); }
};
struct Nested {
  Item preset{.size = 7};
  std::map<int, std::variant<int, std::string>> choices{};
  std::optional<Required> required{};
  std::set<int> numbers{};
  std::vector<Plain> plain{};
  int last = 0;
};
CORACLE_FIELDS(Nested, preset, choices, required, numbers, plain, last)

template <class Request>
std::string sent_for(const Request& request) {
  const service_detail::Value value(request);
  return net::json_detail::to_text(without_trailing_defaults(value.packed(), value.type),
                                   net::json_detail::shape_of<net::Packed>());
}

TEST(TrailingDefaults, AreThoseThatTheDecoderFillsIn) {
  EXPECT_EQ(sent_for(Item{}), "[]");
  EXPECT_EQ(sent_for(Item{.size = 0}), "[0,0]");
  EXPECT_EQ(sent_for(Required{}), "[0]");
  EXPECT_EQ(sent_for(Nested{.preset = {1, 7}}), "[[1]]");
  EXPECT_EQ(sent_for(Nested{.preset = {1, 42}}), "[[1,42]]");
  EXPECT_EQ(sent_for(Nested{
                .choices = {{1, "a"}}, .required = Required(), .numbers = {0}, .plain = {{}, {5}}}),
            R"([[],{"1":["string","a"]},[0],[0],[[0],[5]]])");
}

// Counts how often a task of the client is resumed.
TEST_F(NewerClient, DoesNoMoreForACommandIfItHasABacklog) {
  constexpr int kCommands = 12'000;
  cluster_.start_all(new_);
  std::map<int, std::uint64_t> resumptions;
  const Order order{.items = {{1}}};
  const auto send = [&order](ServiceClient<Shop>& client, int times) -> Task<> {
    for (; times > 0; --times) co_await client.call(order);
  };
  EXPECT_EQ(cluster_.run([&]() -> Task<> {
    ServiceClient client(new_, cluster_.servers);
    co_await client.call(order);
    for (const int at_once : std::array{1000, kCommands}) {
      const std::uint64_t before = Loop::current().resumptions();
      std::vector<Task<>> tasks;
      tasks.reserve(kCommands);
      for (int each = 0; each < at_once; ++each) tasks.push_back(send(client, kCommands / at_once));
      co_await when_all(std::move(tasks));
      resumptions[at_once] = Loop::current().resumptions() - before;
    }
  }),
            "");
  EXPECT_LT(resumptions[kCommands], 2 * resumptions[1000]);
  EXPECT_EQ(cluster_.call(new_, Total()), 2 * kCommands + 1);
}

TEST_F(NewerClient, GivesUpWritesThatWaitForTheirTurn) {
  cluster_.start_all(new_);
  std::map<std::string, std::size_t> outcomes;
  const Order order{.items = {{1}}};
  const auto send = [&](ServiceClient<Shop>& client) -> Task<> {
    try {
      co_await client.call(order);
    } catch (const OutcomeUnknown&) {
      ++outcomes["unknown"];
    } catch (const TimedOut&) {
      ++outcomes["not done"];
    }
  };
  EXPECT_EQ(cluster_.run([&]() -> Task<> {
    ServiceClient client(new_, cluster_.servers, {.timeout = 2s});
    co_await client.call(order);
    for (ServerId id = 1; id <= 3; ++id) cluster_.host(id).pause();
    std::vector<Task<>> tasks;
    tasks.reserve(Sessions::kWindow + 100);
    while (tasks.size() < Sessions::kWindow + 100) tasks.push_back(send(client));
    const TimePoint began = now();
    co_await when_all(std::move(tasks));
    EXPECT_LT(now() - began, 2100ms);
  }),
            "");
  EXPECT_EQ(outcomes["unknown"] + outcomes["not done"], Sessions::kWindow + 100);
  EXPECT_GE(outcomes["not done"], 100U);
}

}  // namespace
}  // namespace coracle::raft::newer_clients
