#include <csignal>
#include <set>

#include <coracle/net/unix.h>
#include "tests/net/grpc/grpc_world.h"
#include "tests/net/http2/frames.h"

namespace coracle::net {
namespace {

struct GrpcChannels : testing::Test, GrpcWorld {};

TEST_F(GrpcChannels, NoCallFailsOrRunsTwiceWhenAServerStops) {
  use_both();
  set_latency(20ms);
  on_b.on_empty_call = taking(3s);
  at(300ms, [&] { b.signal(SIGTERM); });
  run([](Client client) -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (int i = 0; i < 200; ++i) {
        group.spawn("call", [&] { return expect_outcome("OK", client.EmptyCall({})); });
        co_await sleep_for(3ms);
      }
    });
  });
  EXPECT_EQ(on_b.calls + on_c.calls, 200);
  EXPECT_GT(on_c.calls, 50);
  EXPECT_FALSE(b.running());
}

TEST_F(GrpcChannels, OnlyACallThatWasRefusedIsRepeated) {
  set_latency(1s);
  channel_options.connect_timeout = 1min;
  server_options.http.idle_max = 10s;
  run([&](Client client) -> Task<> {
    co_await client.EmptyCall(Empty());
    co_await sleep_for(9s);  // it crosses the GOAWAY
    co_await client.EmptyCall(Empty());
    at(since_begin() + 1500ms, [&] { network.reset(a, b); });
    on_b.on_empty_call = taking(1h);
    co_await expect_outcome("UNAVAILABLE", client.EmptyCall(Empty()));
  });
  EXPECT_EQ(on_b.calls, 3);
}

// Says `answer` on each connection, once its requests have arrived.
Task<> answer_each_connection(const std::string& answer, int& connections) {
  TcpListener listener = TcpListener::listen(Address::loopback(7000));
  for (;;) {
    TcpStream stream = co_await listener.accept();
    ++connections;
    const std::string settings = by_hand::frame(by_hand::kSettings, 0, 0);
    co_await stream.write(settings);
    co_await sleep_for(100ms);
    co_await stream.write(answer);
    co_await sleep_for(100ms);
  }
}

TEST_F(GrpcChannels, RefusedRequestsAreRepeatedWhileEachConnectionServesSome) {
  using namespace by_hand;
  const auto last_is = [](std::size_t id) {
    return frame(kGoaway, 0, 0, big_endian(id) + big_endian(0));
  };
  const std::string one = frame(kHeaders, 5, 1, "\x88" + field("grpc-status", "5")) + last_is(1);
  run([&](Client) -> Task<> {
    GrpcChannel channel("127.0.0.1:7000");
    const Http2 http2({.without_tls = true});
    HttpClient http({.http2 = &http2});
    for (const std::string& answer : {one, last_is(0), reset_of(1, 7) + last_is(1)}) {
      const bool serves = answer == one;
      for (const bool is_grpc : {true, false}) {
        const auto ask = [&]() -> Task<> {
          if (is_grpc) {
            co_await expect_outcome(serves ? "NOT_FOUND" : "UNAVAILABLE",
                                    Client(channel).EmptyCall(Empty()));
          } else {
            const std::error_code code = co_await code_of(http.get("http://127.0.0.1:7000/"));
            EXPECT_EQ(!code, serves);
          }
        };
        std::vector<Task<>> calls;
        for (int i = 0; i < 10; ++i) calls.push_back(ask());
        int connections = 0;
        co_await when_any(answer_each_connection(answer, connections), when_all(std::move(calls)));
        EXPECT_EQ(connections, serves ? 10 : 4);
      }
    }
  });
}

TEST_F(GrpcChannels, GiveRareFailuresTheStatusOfTheSpecification) {
  using namespace by_hand;
  const std::string head =
      "\x88" + field("content-type", "application/grpc") + field("grpc-encoding", "snappy");
  const std::vector<std::pair<std::string, std::string>> answers{
      {frame(kHeaders, 4, 1, head) + frame(kData, 0, 1, '\1' + big_endian(1) + "x") +
           frame(kHeaders, 5, 1, field("grpc-status", "0")),
       "INTERNAL"},
      {reset_of(1, 12), "PERMISSION_DENIED"}};
  run([&](Client) -> Task<> {
    for (const auto& [answer, status] : answers) {
      GrpcChannel channel("127.0.0.1:7000");
      int connections = 0;
      co_await when_any(answer_each_connection(answer, connections),
                        expect_outcome(status, Client(channel).EmptyCall(Empty())));
    }
  });
}

// Taking the reply sends a window update, and that finds the connection broken.
TEST_F(GrpcChannels, AnUploadFailsIfItsServerEndsAfterAnEarlyReply) {
  using namespace by_hand;
  std::string answer = frame(kHeaders, 4, 1, "\x88" + field("content-type", "application/grpc")) +
                       frame(kData, 0, 1, '\0' + big_endian(45'000));
  for (int i = 0; i < 3; ++i) answer += frame(kData, 0, 1, std::string(15'000, '\0'));
  const std::string settings = frame(kSettings, 0, 0);
  addresses = "unix:/socket";
  run([&](Client client) -> Task<> {
    UnixListener listener = UnixListener::listen("/socket");
    const auto answer_early = [&]() -> Task<> {
      UnixStream stream = co_await listener.accept();
      co_await stream.write(settings);
      std::vector<std::byte> dropped(100'000);
      while (co_await try_for(1s, stream.read(dropped))) continue;
      co_await stream.write(answer);
    };
    const auto upload = [&]() -> Task<> {
      auto stream = co_await client.StreamingInputCall();
      const auto piece = with_zeros<proto::Piece>(10'000);
      while (co_await stream.send(piece)) continue;
    };
    co_await when_all(answer_early(), expect_outcome("UNAVAILABLE", upload()));
  });
}

TEST_F(GrpcChannels, ReconnectsWithBackoff) {
  at(1s, [&] { b.crash(); });
  at(60s, [&] { b.restart(); });
  run([&](Client client) -> Task<> {
    co_await sleep_for(2s);
    for (int i = 0; i < 100; ++i)
      co_await expect_outcome("UNAVAILABLE: " + addresses, client.EmptyCall(Empty()));
    GrpcCall call{.timeout = 1s, .waits_for_ready = true};
    co_await expect_outcome("DEADLINE_EXCEEDED: no server", client.EmptyCall(Empty(), call));
    call.timeout = 63s;
    co_await client.EmptyCall(Empty(), call);
  });
  EXPECT_LT(network.counters().resets_sent, 25U);
}

TEST_F(GrpcChannels, ShortCallsGetPastAnAddressThatDoesNotAnswer) {
  use_both();
  network.cut(a, b);
  run([](Client client) -> Task<> {
    GrpcCall call{.timeout = 100ms};
    for (int i = 0; i < 10; ++i) co_await outcome_of(client.EmptyCall(Empty(), call));
  });
  EXPECT_EQ(on_c.calls, 9);
}

TEST_F(GrpcChannels, RoundRobinUsesAllAddresses) {
  use_both();
  channel_options.round_robin = true;
  run([](Client client) -> Task<> {
    for (int i = 0; i < 10; ++i) co_await client.EmptyCall(Empty());
  });
  EXPECT_EQ(on_c.calls, 5);
}

struct GrpcRoundRobin : testing::TestWithParam<bool>, GrpcWorld {
  GrpcRoundRobin() {
    addresses = "dns:///pods.test:7000";
    channel_options.round_robin = true;
  }
  // The parameter says whether it connects in the background.
  void run_calls(const std::function<Task<>(std::function<Task<>(int)>)>& program) {
    run([&](Client client, GrpcChannel& channel) -> Task<> {
      const auto call = [&](int times) -> Task<> {
        on_b.calls = on_c.calls = 0;
        for (; times > 0; --times) {
          co_await expect_outcome("OK", client.EmptyCall(Empty()));
          co_await sleep_for(100ms);
        }
      };
      co_await task_group([&](TaskGroup& group) -> Task<> {
        if (GetParam()) group.spawn("connect", [&] { return channel.connect_in_background(); });
        co_await program(call);
        group.cancel();
      });
    });
  }
};
INSTANTIATE_TEST_SUITE_P(InBackground, GrpcRoundRobin, testing::Bool());

TEST_P(GrpcRoundRobin, UsesAllAddressesOfANameThatAnswer) {
  network.set_addresses("pods.test", {sim::Network::address_of(a, 7000), at_b, at_c});
  run_calls([&](std::function<Task<>(int)> call) -> Task<> {
    co_await call(100);
    EXPECT_NEAR(on_b.calls, 50, 3);
  });
}

TEST_P(GrpcRoundRobin, FollowsTheNameWhenItConnectsAgain) {
  channel_options.http2.age_max = 5s;
  network.set_addresses("pods.test", {at_b});
  run_calls([&](std::function<Task<>(int)> call) -> Task<> {
    const std::vector<std::pair<std::vector<Address>, int>> steps{
        {{at_b, at_c}, 20}, {{at_c}, 0}, {{at_b}, 40}, {{at_c, at_b}, 20}, {{}, 20}};
    co_await call(10);
    for (const auto& [found, calls_on_b] : steps) {
      network.set_addresses("pods.test", found);
      co_await call(60);
      co_await call(40);
      EXPECT_NEAR(on_b.calls, calls_on_b, 2);
    }
  });
}

TEST_F(GrpcChannels, KeepaliveFindsAHungPeerOnBothSides) {
  channel_options.http2 = server_options.http2 = {.ping_after = 2s, .ping_timeout = 1s};
  on_b.on_empty_call = taking(1h);
  at(600s, [&] { network.partition({&a}, {&b}); });
  run([](Client client) -> Task<> {
    co_await expect_outcome("UNAVAILABLE", client.EmptyCall(Empty()));
    EXPECT_EQ(since_begin() / 4s, 150);
  });
  EXPECT_EQ(finished, "CANCELLED ");
}

TEST_F(GrpcChannels, LongCallsBlockNoOthers) {
  server_options.http2.streams_max = 2;
  on_b.on_empty_call = taking(10s);
  run([](Client client) -> Task<> {
    std::vector<Task<Empty>> calls;
    for (int i = 0; i < 9; ++i) calls.push_back(client.EmptyCall({}));
    co_await when_all(std::move(calls));
    EXPECT_LT(since_begin(), 11s);
  });
}

TEST_F(GrpcChannels, CallsAndMessagesThatAreReadyTogetherShareAWrite) {
  run([&](Client client) -> Task<> {
    co_await client.EmptyCall(Empty());
    co_await sleep_for(1s);
    const std::uint64_t before = network.counters().segments_sent;
    std::vector<Task<Empty>> calls;
    for (int i = 0; i < 20; ++i) calls.push_back(client.EmptyCall({}));
    co_await when_all(std::move(calls));
    auto stream = co_await client.StreamingInputCall();
    for (int i = 0; i < 20; ++i) co_await stream.send(with_zeros<proto::Piece>(10));
    const proto::Total total = co_await stream.finish();
    EXPECT_EQ(total.size(), 200);
    EXPECT_EQ(network.counters().segments_sent - before, 4U);
  });
}

TEST_F(GrpcChannels, AnUploadDoesNotWaitForTheLoopWhileItsWindowIsOpen) {
  run([](Client client) -> Task<> {
    auto stream = co_await client.StreamingInputCall();
    const auto piece = with_zeros<proto::Piece>(20'000);
    const std::uint64_t before = Loop::current().resumptions();
    for (int i = 0; i < 3; ++i) co_await stream.send(piece);
    EXPECT_EQ(Loop::current().resumptions(), before);
  });
}

TEST_F(GrpcChannels, StreamsThatHaveEndedLeaveRoomOnTheirConnection) {
  server_options.http2.streams_max = 2;
  std::set<std::string> peers;
  on_b.on_empty_call = [&](GrpcContext& call) -> Task<> {
    peers.insert(call.request().peer_name());
    co_return;
  };
  run([](Client client) -> Task<> {
    std::vector<GrpcStream<proto::Piece, proto::Total>> kept;
    for (int i = 0; i < 5; ++i) {
      co_await client.EmptyCall(Empty());
      kept.push_back(co_await client.StreamingInputCall());
      co_await kept.back().finish();
    }
  });
  EXPECT_EQ(peers.size(), 1U);
}

TEST_F(GrpcChannels, ACallThatIsDroppedAtOnceStillArrives) {
  run([](Client client) -> Task<> {
    auto stream = co_await client.StreamingInputCall();
    co_await stream.send(with_zeros<proto::Piece>(10'000));
  });
  EXPECT_GT(network.counters().bytes_delivered, 10'000U);
}

TEST_F(GrpcChannels, TakesUnixSockets) {
  for (const char* wrong : {"", "host", "http://a:1", "a:1,b"})
    EXPECT_THROW(GrpcChannel{wrong}, Error) << wrong;
  addresses = "unix:///socket";
  run([&](Client client) -> Task<> {
    GrpcServer server;
    server.add(on_c);
    UnixListener listener = UnixListener::listen("/socket");
    co_await when_any(server.serve(listener), client.EmptyCall(Empty()));
  });
  EXPECT_EQ(on_c.calls, 1);
}

TEST_F(GrpcChannels, InTheBackgroundConnectingCostsNoCall) {
  use_both();
  channel_options.round_robin = true;
  network.set_default_link({.latency = exactly(100ms)});
  network.cut(a, b);
  at(15s, [&] { network.heal(); });
  run([&](Client client, GrpcChannel& channel) -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("connect", &GrpcChannel::connect_in_background, &channel);
      co_await sleep_for(1s);
      GrpcCall call{.timeout = 300ms};
      for (int i = 0; i < 150; ++i) co_await client.EmptyCall(Empty(), call);
      at(since_begin(), [&] {
        b.crash();
        c.crash();
      });
      co_await sleep_for(1s);
      co_await expect_outcome("UNAVAILABLE", client.EmptyCall(Empty()));
      group.cancel();
    });
    co_await expect_outcome("UNAVAILABLE", client.EmptyCall(Empty()));
  });
  EXPECT_GT(on_b.calls, 10);
}

TEST_F(GrpcChannels, ANewConnectionWakesOnlyTheCallsThatItHasRoomFor) {
  constexpr std::uint64_t kCalls = 400;
  server_options.http2.streams_max = 2;
  on_b.on_empty_call = taking(1h);
  run([&](Client client, GrpcChannel& channel) -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("connect", &GrpcChannel::connect_in_background, &channel);
      co_await sleep_for(1s);
      std::vector<Task<Empty>> calls;
      calls.reserve(kCalls);
      while (calls.size() < kCalls) calls.push_back(client.EmptyCall({}));
      co_await when_all(std::move(calls));
      group.cancel();
    });
    EXPECT_LT(Loop::current().resumptions(), 60 * kCalls);
  });
}

TEST_F(GrpcChannels, AStreamThatWasRefusedIsRepeated) {
  set_latency(1s);
  server_options.http.idle_max = 10s;
  run([](Client client) -> Task<> {
    co_await client.EmptyCall(Empty());
    co_await sleep_for(8500ms);
    auto stream = co_await client.StreamingInputCall();
    const auto send_all = [&]() -> Task<> {
      for (int i = 0; i < 20; ++i) co_await stream.send(with_zeros<proto::Piece>(20'000));
      stream.close_send();
    };
    co_await when_all(send_all(), stream.await_headers());
    const proto::Total total = co_await stream.finish();
    EXPECT_EQ(total.size(), 400'000);
  });
}

TEST_F(GrpcChannels, APingMayWaitBehindASlowTransfer) {
  channel_options.http2 = server_options.http2 = {.ping_after = 10s, .ping_timeout = 5s};
  network.set_default_link({.bytes_per_second = 20'000});
  run([](Client client) -> Task<> {
    auto request = with_zeros<proto::UnaryRequest>(2'000'000);
    request.set_size(2'000'000);
    co_await expect_outcome("OK", client.UnaryCall(request));
  });
}

TEST_F(GrpcChannels, HasMetadataAndAnAuthority) {
  channel_options.authority = "shop";
  on_b.on_empty_call = [](GrpcContext& call) -> Task<> {
    call.trailers.add("long", std::string(100'000, 'x'));  // must not cost the status
    throw GrpcError(GrpcCode::aborted, *call.metadata().find("a") + *call.metadata().find("b") +
                                           std::string(*call.request().header("Host")));
  };
  run([](Client client, GrpcChannel& channel) -> Task<> {
    GrpcCall call;
    channel.metadata.add("a", "1");
    channel.metadata.add("b", "2");
    call.metadata.add("b", "3");
    co_await expect_outcome("ABORTED: 13shop", client.EmptyCall(Empty(), call));
  });
}

TEST_F(GrpcChannels, CancelEndsTheWaitForAnotherAttempt) {
  set_latency(1s);
  at(10s, [&] { b.signal(SIGTERM); });
  server_options.http.after_stopping_max = 10ms;
  run([](Client client) -> Task<> {
    co_await client.EmptyCall(Empty());
    co_await sleep_until(TimePoint(10s));
    GrpcCall call{.waits_for_ready = true};
    auto stream = co_await client.FullDuplexCall(call);
    const auto cancel_later = [&]() -> Task<> {
      co_await sleep_for(1min);
      stream.cancel();
    };
    co_await when_all(expect_outcome("CANCELLED", stream.receive()), cancel_later());
  });
}

}  // namespace
}  // namespace coracle::net
