// A client that is newer than its servers, and one with a backlog.
#include <gtest/gtest.h>

#include <coracle/net/json.h>
#include <coracle/raft/service/typed/trailing_defaults.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/loop.h>

#include "tests/raft/service/typed_world.h"

namespace coracle::raft::newer_clients {
namespace {

using namespace std::chrono_literals;

// clang-format off
struct OldItem { int count = 0; static constexpr std::string_view kTag = "item"; };
CORACLE_FIELDS(OldItem, count)
struct OldOrder { std::vector<OldItem> items; std::string host; };
CORACLE_FIELDS(OldOrder, items, host)
struct OldTotal {};                                   CORACLE_FIELDS(OldTotal)

std::string own_host;
struct Item { int count = 0; int size = 42; static constexpr std::string_view kTag = "item"; };
CORACLE_FIELDS(Item, count, size)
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

TEST_F(NewerClient, SendsAllFieldsThatAServerKnows) {
  for (const Service<Shop>* binary : {&old_, &new_}) {
    cluster_.start_all(*binary);
    std::string host;
    EXPECT_EQ(cluster_.run([&]() -> Task<> {
      ServiceClient client(new_, cluster_.servers);
      own_host = "client";
      const Order order{.items = {{1}}};
      auto calling = client.call(order);
      if (binary == &new_) own_host = "";  // as the server has it
      host = co_await std::move(calling);
      own_host = "";
    }),
              "");
    EXPECT_EQ(host, "client");
  }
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
struct Preset {
  Item item{.size = 7};
};
CORACLE_FIELDS(Preset, item)

// Returns    what is sent after a server that knows the request as `Known` has refused it.
template <class Known, class Request>
std::string sent_for(const Request& request) {
  const service_detail::Value value(request);
  const SharedBytes whole = value.packed();
  net::Unpacker in = net::json_detail::wary_unpacker(whole, net::UnknownFields::refuse);
  Known known{};
  EXPECT_FALSE(net::unpack_value(in, known));
  return net::json_detail::to_text(without_unknown_defaults(whole, value.type, in.error()),
                                   net::json_detail::shape_of<net::Packed>());
}

// clang-format off
struct OldPreset { OldItem item; };     CORACLE_FIELDS(OldPreset, item)
struct Renamed { OldItem thing; };      CORACLE_FIELDS(Renamed, thing)
// clang-format on

TEST(UnknownFields, AreOmittedIfTheDecoderFillsThemIn) {
  EXPECT_EQ(sent_for<OldItem>(Item{}), "[0]");
  EXPECT_EQ(sent_for<OldTotal>(Item{}), "[]");
  EXPECT_EQ(sent_for<OldItem>(Item{.size = 0}), "[0,0]");
  EXPECT_EQ(sent_for<OldItem>(Required{}), "[0]");
  EXPECT_EQ(sent_for<OldTotal>(Required{}), "[0,0]");
  EXPECT_EQ(sent_for<OldPreset>(Preset{.item = {1, 7}}), "[[1]]");
  EXPECT_EQ(sent_for<OldPreset>(Preset{.item = {1, 42}}), "[[1,42]]");
  EXPECT_EQ(sent_for<Renamed>(Preset{}), "[[0,7]]");
  EXPECT_EQ(sent_for<std::vector<OldItem>>(std::vector<Plain>{{}, {5}}), "[[0],[5]]");
  using OldDeep = std::pair<int, std::map<int, std::optional<std::variant<int, OldItem>>>>;
  using Deep = std::pair<int, std::map<int, std::optional<std::variant<int, Item>>>>;
  EXPECT_EQ(sent_for<OldDeep>(Deep{1, {{2, Item{3}}, {4, 5}, {6, std::nullopt}}}),
            R"([1,{"2":["item",[3]],"4":["integer",5],"6":null}])");
}

// Returns    how often a task of the client is resumed for 12,000 calls, with so many at once.
template <class Request>
std::uint64_t resumptions_for(TypedWorld& cluster, const Service<Shop>& shop,
                              const Request& request, int at_once) {
  constexpr int kCalls = 12'000;
  std::uint64_t resumptions = 0;
  const auto send = [&request](ServiceClient<Shop>& client, int times) -> Task<> {
    for (; times > 0; --times) co_await client.call(request);
  };
  EXPECT_EQ(cluster.run([&]() -> Task<> {
    ServiceClient client(shop, cluster.servers);
    co_await client.call(request);
    const std::uint64_t before = Loop::current().resumptions();
    std::vector<Task<>> tasks;
    tasks.reserve(kCalls);
    for (int each = 0; each < at_once; ++each) tasks.push_back(send(client, kCalls / at_once));
    co_await when_all(std::move(tasks));
    resumptions = Loop::current().resumptions() - before;
  }),
            "");
  return resumptions;
}

TEST_F(NewerClient, DoesNoMoreForACommandIfItHasABacklog) {
  cluster_.start_all(new_);
  const Order order{.items = {{1}}};
  EXPECT_LT(resumptions_for(cluster_, new_, order, 12'000),
            2 * resumptions_for(cluster_, new_, order, 1000));
  EXPECT_EQ(cluster_.call(new_, Total()), 2 * 12'001);
}

TEST_F(NewerClient, DoesNoMoreForAQueryIfItHasABacklog) {
  cluster_.start_all(new_);
  EXPECT_LT(resumptions_for(cluster_, new_, Total(), 12'000),
            resumptions_for(cluster_, new_, Total(), 1000) * 3 / 2);
}

// All queries are refused before the first is answered.
TEST_F(NewerClient, SeesProgressInTheRefusalsOfAnOlderServer) {
  cluster_.start_all(old_);
  EXPECT_LT(resumptions_for(cluster_, new_, Total(), 12'000),
            resumptions_for(cluster_, new_, Total(), 1000) * 3 / 2);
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
