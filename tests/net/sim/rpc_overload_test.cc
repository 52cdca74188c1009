// Clients that need more memory than the server has for them, on virtual time.
#include <algorithm>

#include <coracle/net/rpc.h>
#include "tests/net/sim/hosts.h"

namespace coracle::net {
namespace {

TEST(RpcOverload, LargeNotificationsWaitInTheirSockets) {
  TwoHosts hosts;
  int running = 0;
  int most = 0;
  int answered = 0;
  hosts.b.start([&]() -> Task<> {
    RpcServer server({.running_bytes_max = 500'000});
    server.handle("store", [&](std::string) -> Task<> {
      most = std::max(most, ++running);
      co_await sleep_for(100ms);
      --running;
      ++answered;
    });
    TcpListener listener = TcpListener::listen(hosts.at_b);
    static_cast<void>(co_await try_for(1min, server.serve(listener)));
  });
  hosts.a.start([&]() -> Task<> {
    const std::string value(100'000, 'x');
    RpcClient one = co_await RpcClient::connect(hosts.at_b);
    RpcClient other = co_await RpcClient::connect(hosts.at_b);
    const auto store = [&](RpcClient* client) -> Task<> {
      co_await client->notify("store", value);
    };
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (int i = 0; i < 40; ++i) group.spawn("store", store, i % 2 == 0 ? &one : &other);
      co_await sleep_for(10s);
    });
  });
  run_to_the_end(hosts.world);
  EXPECT_EQ(answered, 40);
  EXPECT_GE(most, 5);
  EXPECT_LE(most, 8) << "the limit, the largest, and one for each connection";
}

// A server with room for a megabyte in each direction.
struct SmallRpcServer : TwoHosts {
  explicit SmallRpcServer(std::size_t running_bytes_max = 64 * kBytes) {
    b.options().log_sink = [this](std::string_view line) { logged.append(line).append("\n"); };
    b.start([this, running_bytes_max]() -> Task<> {
      RpcServer server({.limits = {.message_bytes_max = kBytes + 100},
                        .unread_bytes_max = kBytes,
                        .partial_bytes_max = kBytes,
                        .running_bytes_max = running_bytes_max});
      server.handle("keep", [](std::string) -> Task<> { co_await sleep_for(6s); });
      server.handle("zeros", [](std::size_t bytes) { return std::string(bytes, '0'); });
      server.handle("late_zeros", [](std::size_t bytes) -> Task<std::string> {
        co_await sleep_for(6s);
        co_return std::string(bytes, '0');
      });
      server.handle("size", [](const std::string& text) { return text.size(); });
      TcpListener listener = TcpListener::listen(at_b);
      co_await server.serve(listener);
    });
  }

  void run(const std::function<Task<>()>& program) {
    a.start(program);
    EXPECT_TRUE(world.run_until([this] { return !a.running(); }, 1h));
    expect_no_failure(a);
  }

  Task<RpcClient> connect() const { return RpcClient::connect(at_b, {.call_timeout = 10min}); }

  static constexpr std::size_t kBytes = 1'000'000;
  std::string logged;
};

TEST(RpcOverload, ServesAllClientsThatMakeProgress) {
  SmallRpcServer hosts;
  hosts.network.link(hosts.a, hosts.b, {.bytes_per_second = 1'000'000});
  const std::string text(hosts.kBytes, 'x');
  int served = 0;
  const auto ask = [&]() -> Task<> {
    RpcClient client = co_await hosts.connect();
    const auto size = co_await client.call<std::size_t>("size", text);
    const auto zeros = co_await client.call<std::string>("zeros", size);
    const auto late = co_await client.call<std::string>("late_zeros", size);
    served += zeros.size() == text.size() && late == zeros ? 1 : 0;
  };
  hosts.run([&] {
    return task_group([&](TaskGroup& group) -> Task<> {
      for (int i = 0; i < 12; ++i) group.spawn("ask", ask);
      co_return;
    });
  });
  EXPECT_EQ(served, 12);
  EXPECT_EQ(hosts.logged.find("rpc_closed"), std::string::npos);
  EXPECT_NE(hosts.logged.find("limit_delays limit=partial_bytes_max"), std::string::npos);
}

TEST(RpcOverload, LetsClientsThatNeverPauseTakeTurns) {
  SmallRpcServer hosts;
  hosts.network.link(hosts.a, hosts.b, {.bytes_per_second = 10'000'000});
  const std::string text(hosts.kBytes, 'x');
  std::string order;
  const auto keep_asking = [&](char name) -> Task<> {
    RpcClient client = co_await hosts.connect();
    const auto ask = [&]() -> Task<> {
      co_await client.call<std::size_t>("size", text);
      order += name;
    };
    co_await task_group([&](TaskGroup& calls) -> Task<> {
      for (int i = 0; i < 10; ++i) calls.spawn("ask", ask);
      co_return;
    });
  };
  hosts.run([&] {
    return task_group([&](TaskGroup& group) -> Task<> {
      for (const char name : {'a', 'b', 'c', 'd'}) group.spawn("client", keep_asking, name);
      co_return;
    });
  });
  for (const char name : {'a', 'b', 'c', 'd'}) EXPECT_LT(order.find(name), 8U) << order;
}

TEST(RpcOverload, ForgetsALargeResultOnceItIsSent) {
  SmallRpcServer hosts;
  const auto ask = [&](std::size_t bytes) -> Task<> {
    RpcClient client = co_await hosts.connect();
    co_await client.call<std::string>("late_zeros", bytes);
  };
  hosts.run([&]() -> Task<> {
    co_await ask(hosts.kBytes);
    const TimePoint began = now();
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (int i = 0; i < 100; ++i) group.spawn("ask", ask, std::size_t{10});
      co_return;
    });
    EXPECT_LT(now() - began, 7s);
  });
}

TEST(RpcOverload, ReadsTheCallsOfOthersWhileLargeOnesRun) {
  SmallRpcServer hosts(/*running_bytes_max=*/SmallRpcServer::kBytes + 100);
  const std::string text(hosts.kBytes, 'x');
  const auto ask = [&]() -> Task<> {
    RpcClient client = co_await hosts.connect();
    co_await client.call("keep", text);
  };
  hosts.run([&]() -> Task<> {
    const TimePoint began = now();
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (int i = 0; i < 10; ++i) group.spawn("ask", ask);
      co_return;
    });
    EXPECT_LT(now() - began, 2 * 6s);
  });
}

TEST(RpcOverload, RefusesLargeCallsRatherThanLetThemWaitForHandlers) {
  SmallRpcServer hosts(/*running_bytes_max=*/1);
  const std::string text(hosts.kBytes, 'x');
  hosts.run([&]() -> Task<> {
    RpcClient client = co_await hosts.connect();
    for (int i = 0; i < 2; ++i) co_await try_for(1s, client.call("keep", text));
    try {
      co_await with_timeout(1s, client.call("keep", text));
      ADD_FAILURE();
    } catch (const RpcError& refusal) {
      EXPECT_TRUE(refusal.fault().is_overload());
      EXPECT_EQ(refusal.fault().code, kFailed) << "which clients retry";
    }
    co_await client.notify("size", "small");
    co_await with_timeout(100ms, client.call<std::size_t>("size", "small"));
    co_await sleep_for(6s);
    co_await client.call("keep", text);
  });
  EXPECT_NE(hosts.logged.find("limit_refuses limit=running_bytes_max"), std::string::npos);
}

TEST(RpcOverload, ReadsOthersWhileWholeCallsWaitForHandlers) {
  SmallRpcServer hosts;
  const std::string text(hosts.kBytes, 'x');
  hosts.run([&]() -> Task<> {
    std::vector<std::byte> calls;
    Packer out(calls);
    for (std::uint32_t id = 0; id <= 64; ++id) pack_request(out, id, "keep", id < 64 ? "" : text);
    std::vector<TcpStream> busy;
    for (int i = 0; i < 6; ++i) {
      busy.push_back(co_await TcpStream::connect(hosts.at_b));
      co_await busy.back().write(calls);
    }
    EXPECT_LT(since_begin(), 1s);
    co_await sleep_for(2s);
  });
  EXPECT_NE(hosts.logged.find("limit_delays limit=calls_max"), std::string::npos);
}

TEST(RpcOverload, DisconnectsClientsThatDoNotRead) {
  SmallRpcServer hosts;
  hosts.run([&]() -> Task<> {
    RpcClient modest = co_await hosts.connect();
    co_await modest.call<std::string>("zeros", 1);
    std::vector<std::byte> requests;
    Packer out(requests);
    for (std::uint32_t id = 0; id < 10; ++id) pack_request(out, id, "zeros", hosts.kBytes);
    std::vector<TcpStream> idle;
    for (int i = 0; i < 3; ++i) {
      idle.push_back(co_await TcpStream::connect(hosts.at_b));
      co_await idle.back().write(requests);
    }
    co_await sleep_for(1s);
    co_await with_timeout(100ms, modest.call<std::string>("zeros", 1));
    RpcClient other = co_await hosts.connect();
    co_await with_timeout(2s, other.call<std::string>("zeros", hosts.kBytes));
    co_await sleep_for(16s);
  });
  EXPECT_NE(hosts.logged.find("it does not read its replies"), std::string::npos);
}

TEST(RpcOverload, DisconnectsClientsThatDoNotFinishTheirCalls) {
  SmallRpcServer hosts;
  const std::string text(hosts.kBytes, 'x');
  hosts.run([&]() -> Task<> {
    std::vector<std::byte> request;
    Packer out(request);
    pack_request(out, 1, "size", text);
    request.pop_back();
    std::vector<TcpStream> idle;
    for (int i = 0; i < 3; ++i) {
      idle.push_back(co_await TcpStream::connect(hosts.at_b));
      co_await idle.back().write(request);
    }
    co_await sleep_for(1s);
    RpcClient other = co_await hosts.connect();
    co_await with_timeout(100ms, other.call<std::size_t>("size", "small"));
    co_await with_timeout(7s, other.call<std::size_t>("size", text));
  });
  EXPECT_NE(hosts.logged.find("it does not finish its messages"), std::string::npos);
}

}  // namespace
}  // namespace coracle::net
