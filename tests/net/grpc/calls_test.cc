#include <csignal>

#include <coracle/net/core/back_end.h>
#include <coracle/net/grpc/wire.h>
#include <coracle/net/http/http_exchange.h>
#include "tests/net/grpc/grpc_world.h"
#include "tests/net/http/turns.h"
#include "tests/runtime/sweep.h"

namespace coracle::net {
namespace {

struct GrpcCalls : testing::Test, GrpcWorld {
  // Sends any bytes as the body of a call.
  Task<std::string> send_raw(std::string path, std::string body, std::string name = "a",
                             std::string value = "b") {
    const Http2 http2({.without_tls = true});
    HttpClient client({.http2 = &http2});
    HttpClientRequest request("POST", "http://" + addresses + path, body);
    request.set_header("Content-Type", "application/grpc").set_header(name, value);
    const HttpResponse response = co_await client.send(request);
    co_return response.body() +
        std::string(response.header("grpc-status")
                        .value_or(response.trailers().find("grpc-status").value_or("none")));
  }
};

TEST(GrpcInterop, TheSameSeedGivesTheSameRun) {
  const auto hash_of = [](std::uint64_t seed) {
    GrpcWorld hosts(seed);
    hosts.network.set_default_link({.loss = 0.02});
    hosts.run([](GrpcWorld::Client client, GrpcChannel& channel) -> Task<> {
      for (int i = 0; i < 1500; ++i)
        co_await client.FullDuplexCall();  // more resets than nghttp2 allows
      const std::string said = co_await run_interop_cases(channel);
      EXPECT_EQ(said, "15 passed");
    });
    return hosts.world.trace_hash();
  };
  const std::uint64_t first = hash_of(1);
  EXPECT_EQ(first, hash_of(1));
  EXPECT_NE(first, hash_of(2));
}

TEST_F(GrpcCalls, DeadlinesPassOnToFurtherCalls) {
  Duration left{};
  on_b.on_empty_call = [&](GrpcContext&) -> Task<> {
    GrpcChannel next(at_c.to_string());
    co_await sleep_for(2s);
    co_await Client(next).EmptyCall(Empty());
  };
  on_c.on_empty_call = [&](GrpcContext& call) -> Task<> {
    left = current_deadline() - now();
    co_await call.request().stopping().wait();
  };
  at(1s, [&] { network.cut(a, b); });  // so no reset arrives
  run([](Client client) -> Task<> {
    GrpcCall call{.timeout = 5s};
    co_await expect_outcome("DEADLINE_EXCEEDED", client.EmptyCall(Empty(), call));
    EXPECT_EQ(since_begin() / 100ms, 50);
  });
  EXPECT_EQ((left + 50ms) / 100ms, 30);
  EXPECT_TRUE(finished.starts_with("DEADLINE_EXCEEDED ")) << finished;
}

TEST_F(GrpcCalls, ExpiredCredentialsEndStreamsButNoSingleCall) {
  prepare = [](GrpcServer& server) {
    server.http().on_request([](HttpRequest& request) -> std::optional<HttpResponse> {
      HttpExchange::of(request).expire_at(now() + 1s);
      return std::nullopt;
    });
  };
  on_b.on_empty_call = taking(2s);
  int count = 0;
  on_b.on_duplex = [&](auto /*requests*/, GrpcWriter<proto::Piece> replies) -> Task<> {
    for (int i = 0; i < count; ++i) co_await replies.send(with_zeros<proto::Piece>(1));
    co_await sleep_for(1h);
  };
  run([&](Client client) -> Task<> {
    co_await client.EmptyCall(Empty());
    for (; count < 2; ++count) {
      auto stream = co_await client.FullDuplexCall();
      co_await expect_outcome("UNAUTHENTICATED", stream.finish());
    }
  });
  EXPECT_EQ(finished, "OK UNAUTHENTICATED UNAUTHENTICATED ");
}

TEST_F(GrpcCalls, CancelingTheCallerCancelsTheHandler) {
  on_b.on_empty_call = taking(1h);
  run([](Client client) -> Task<> { co_await when_any(client.EmptyCall(Empty()), sleep_for(1s)); });
  EXPECT_EQ(finished, "CANCELLED ");
}

TEST_F(GrpcCalls, AReaderMayPauseAndLosesNothing) {
  run([&](Client client) -> Task<> {
    proto::StreamRequest request;
    for (int i = 0; i < 50; ++i) request.add_wishes()->set_size(40'000);
    request.mutable_status()->set_code(10);
    auto stream = co_await client.StreamingOutputCall(request);
    co_await sleep_for(1h);
    EXPECT_LT(on_b.pieces_sent, 4);
    co_await client.EmptyCall(Empty());
    for (int got = 0; got < 50;) {
      const auto piece = co_await try_for(20us, stream.receive());
      if (piece) got += piece->value().payload().body().size() == 40'000 ? 1 : 0;
    }
    co_await expect_outcome("ABORTED", stream.receive());
  });
}

TEST_F(GrpcCalls, ASenderWaitsForItsHandler) {
  run([](Client client) -> Task<> {
    auto request = with_zeros<proto::StreamRequest>(10'000);
    request.add_wishes()->set_interval_us(1'000'000'000);
    auto stream = co_await client.FullDuplexCall();
    int sent = 0;
    co_await try_for(1s, [&]() -> Task<> {
      for (; sent < 100; ++sent) co_await stream.send(request);
    });
    EXPECT_LT(sent, 15);
  });
}

TEST_F(GrpcCalls, LoopsThatNeverWaitYield) {
  using Requests = GrpcReader<proto::StreamRequest>;
  on_b.on_duplex = [](Requests requests, GrpcWriter<proto::Piece> replies) -> Task<> {
    const proto::Piece piece;
    co_await expect_to_yield([&] { return replies.send(piece); });
    co_await sleep_for(1s);
    co_await expect_to_yield([&] { return requests.receive(); });
  };
  run([](Client client) -> Task<> {
    const proto::StreamRequest request;
    auto stream = co_await client.FullDuplexCall();
    co_await expect_to_yield([&] { return stream.send(request); });
    co_await sleep_for(500ms);
    co_await expect_to_yield([&] { return stream.receive(); });
    co_await sleep_for(1s);
  });
  EXPECT_EQ(finished, "OK ");
}

TEST_F(GrpcCalls, ALargeReplyEndsAnUploadEarly) {
  on_b.on_duplex = [](auto /*requests*/, GrpcWriter<proto::Piece> replies) -> Task<> {
    co_await replies.send(with_zeros<proto::Piece>(2'000'000));
  };
  run([](Client client) -> Task<> {
    const auto request = with_zeros<proto::StreamRequest>(10'000);
    GrpcCall call{.timeout = 1s};
    auto stream = co_await client.FullDuplexCall(call);
    while (co_await stream.send(request)) continue;
    const proto::Piece reply = co_await stream.finish();
    EXPECT_EQ(reply.payload().body().size(), 2'000'000U);
  });
}

TEST_F(GrpcCalls, FinishWantsOneReplyAndLosesNothingIfCanceled) {
  int count = 0;
  on_b.on_duplex = [&](auto /*requests*/, GrpcWriter<proto::Piece> replies) -> Task<> {
    for (int i = 0; i < count; ++i) co_await replies.send(with_zeros<proto::Piece>(100'000));
    co_await sleep_for(2s);
  };
  run([&](Client client) -> Task<> {
    for (const char* outcome : {"INTERNAL", "OK", "INTERNAL"}) {
      auto stream = co_await client.FullDuplexCall();
      if (count < 2) co_await try_for(1s, stream.finish());
      co_await expect_outcome(outcome, stream.finish());
      ++count;
    }
  });
}

TEST_F(GrpcCalls, AStreamKeepsTheDeadlineOfItsOpeningWithoutTheServer) {
  at(100ms, [&] { network.partition({&a}, {&b}); });
  run([](Client client) -> Task<> {
    auto stream = co_await with_timeout(1s, client.FullDuplexCall());
    co_await expect_outcome("DEADLINE_EXCEEDED", stream.receive());
    EXPECT_EQ(since_begin(), 1s);
    const auto reply = co_await try_for(1s, client.EmptyCall(Empty()));  // which does not throw
    EXPECT_FALSE(reply);
  });
}

TEST_F(GrpcCalls, AClientThatCancelsAtItsDeadlineHasMissedIt) {
  on_b.on_empty_call = taking(1h);
  run([](Client client) -> Task<> {
    for (const Duration patience : {9950ms, 9500ms}) {
      GrpcCall call{.timeout = 10s};
      co_await when_any(client.EmptyCall(Empty(), call), sleep_for(patience));
    }
  });
  EXPECT_EQ(finished, "DEADLINE_EXCEEDED CANCELLED ");
}

TEST_F(GrpcCalls, MessagesHaveALimitAlsoWhenCompressed) {
  server_options.message_bytes_max = channel_options.message_bytes_max = 100'000;
  run([](Client client) -> Task<> {
    proto::UnaryRequest greedy;
    greedy.set_size(100'000);
    for (const bool compresses : {false, true}) {
      GrpcCall call{.compresses = compresses};
      co_await expect_outcome("RESOURCE_EXHAUSTED",
                              client.UnaryCall(with_zeros<proto::UnaryRequest>(100'000), call));
      co_await expect_outcome("RESOURCE_EXHAUSTED", client.UnaryCall(greedy, call));
      co_await client.UnaryCall(with_zeros<proto::UnaryRequest>(99'992), call);
    }
  });
}

TEST_F(GrpcCalls, GzipSavesBytesInBothDirections) {
  server_options.http.compresses = true;  // which is not for calls
  run([](Client client) -> Task<> {
    auto request = with_zeros<proto::UnaryRequest>(500'000);
    request.set_size(500'000);
    GrpcCall call{.compresses = true};
    call.metadata.add("accept-encoding", "gzip");
    co_await client.UnaryCall(request, call);
    EXPECT_FALSE(call.headers.find("content-encoding"));
  });
  EXPECT_LT(network.counters().bytes_delivered, 20'000U);
}

TEST_F(GrpcCalls, LargeCallsTakeTurnsWhenMemoryIsShort) {
  server_options.http.held_bytes_max = 1 << 20;
  run([](Client client) -> Task<> {
    auto request = with_zeros<proto::UnaryRequest>(400'000);
    request.set_size(400'000);
    co_await client.UnaryCall(request);
    std::vector<Task<>> calls;
    for (int i = 0; i < 40; ++i) calls.push_back(expect_outcome("OK", client.UnaryCall(request)));
    co_await when_all(std::move(calls));
    EXPECT_LT(since_begin(), 1s);
  });
}

// Each handler holds its request until a call to its own server has ended.
TEST_F(GrpcCalls, ForwardedCallsAreAnsweredOrRefused) {
  server_options.http.held_bytes_max = 500'000;
  on_b.on_duplex = [&](GrpcReader<proto::StreamRequest> in, GrpcWriter<proto::Piece>) -> Task<> {
    co_await in.receive();
    co_await sleep_for(200ms);
    GrpcChannel peer(addresses);
    co_await Client(peer).UnaryCall(with_zeros<proto::UnaryRequest>(200'000));
  };
  run([&](Client client) -> Task<> {
    const auto call = [&]() -> Task<> {
      auto stream = co_await client.FullDuplexCall();
      co_await stream.send(with_zeros<proto::StreamRequest>(200'000));
      co_await stream.receive();
    };
    for (const int count : {10, 40}) {
      std::vector<Task<std::string>> calls;
      for (int i = 0; i < count; ++i) calls.push_back(outcome_of(call()));
      const auto outcomes = co_await with_timeout(1s, when_all(std::move(calls)));
      for (const std::string& each : outcomes)
        EXPECT_TRUE(each == "OK" || (count > 10 && each.starts_with("RESOURCE_EXHAUSTED"))) << each;
    }
  });
  EXPECT_NE(logged.find("limit_refuses limit=held_bytes_max"), logged.npos);
}

TEST_F(GrpcCalls, RepliesThatAreSentAsideWaitForClientsThatDoNotRead) {
  server_options.http.held_bytes_max = 100'000;
  const auto piece = with_zeros<proto::Piece>(2'000'000);
  on_b.on_duplex = [&](GrpcReader<proto::StreamRequest>, GrpcWriter<proto::Piece> out) {
    return out.send_aside(piece);
  };
  run([&](Client client) -> Task<> {
    auto unread = co_await client.FullDuplexCall();
    const auto second = co_await client.FullDuplexCall();
    co_await sleep_for(1s);
    auto read = co_await client.FullDuplexCall();
    co_await with_timeout(100ms, client.UnaryCall(with_zeros<proto::UnaryRequest>(2'000'000)));
    const auto got = co_await read.receive();
    EXPECT_EQ(got.value().ByteSizeLong(), piece.ByteSizeLong());
    EXPECT_GT(since_begin(), 15s);
    EXPECT_LT(since_begin(), 17s);
    co_await expect_outcome("RESOURCE_EXHAUSTED", unread.receive());
  });
}

TEST_F(GrpcCalls, RepliesThatAreSentAsideKeepTheirReservedRoom) {
  constexpr std::size_t kBytes = 300'000;
  server_options.http.held_bytes_max = 1 << 20;
  int made = 0;
  int most = 0;
  on_b.on_duplex = [&](GrpcReader<proto::StreamRequest>, GrpcWriter<proto::Piece> out) -> Task<> {
    co_await on_b.latest_call->request().reserve_response(kBytes);
    most = std::max(most, ++made);
    const auto piece = with_zeros<proto::Piece>(kBytes);
    co_await out.send_aside(piece);
    --made;
  };
  run([&](Client client) -> Task<> {
    const auto watch = [&]() -> Task<> {
      auto stream = co_await client.FullDuplexCall();
      const auto got = co_await stream.receive();
      EXPECT_GT(got.value().ByteSizeLong(), kBytes);
    };
    std::vector<Task<>> calls;
    for (int i = 0; i < 100; ++i) calls.push_back(watch());
    co_await when_all(std::move(calls));
  });
  EXPECT_LE(most, 6);
}

TEST_F(GrpcCalls, StreamsAreRefusedOnConnectionsThatMayNotLast) {
  server_options.http.lasting_connections_max = 0;
  std::vector<const Statistics*> numbers;  // of both servers
  prepare = [&](GrpcServer&) { numbers.push_back(&BackEnd::current().statistics()); };
  run([&](Client client) -> Task<> {
    auto request = with_zeros<proto::UnaryRequest>(10);
    request.set_size(2'000'000);
    for (int i = 0; i < 2; ++i) co_await expect_outcome("OK", client.UnaryCall(request));
    auto stream = co_await client.FullDuplexCall();
    co_await expect_outcome("UNAVAILABLE", stream.receive());
    co_await sleep_for(10s);
    EXPECT_EQ(numbers[0]->accepted.value() + numbers[1]->accepted.value(), 3U);
    EXPECT_EQ(numbers[0]->connections.value() + numbers[1]->connections.value(), 0U);
  });
}

TEST_F(GrpcCalls, AStalledRequestLosesOnlyItsStreamWhenMemoryLacks) {
  using namespace std::literals;
  server_options.http.held_bytes_max = 1 << 20;
  on_b.on_empty_call = taking(20s);
  run([&](Client client) -> Task<> {
    const Http2 http2({.without_tls = true});
    HttpClient raw({.http2 = &http2});
    const std::string url = "http://" + addresses + "/grpc.testing.TestService/EmptyCall";
    const auto stall = [&]() -> Task<> {
      std::size_t sent = 0;
      HttpClientRequest request("POST", url);
      request.set_header("Content-Type", "application/grpc")
          .set_body([&](std::span<std::byte> into) -> Task<std::size_t> {
            into[2] = std::byte{15};  // almost 1 MiB
            if (std::exchange(sent, sent + into.size()) < 800'000) co_return into.size();
            co_await sleep_for(100ms);
            co_return 1;
          });
      const std::error_code code = co_await code_of(raw.send(request));
      EXPECT_EQ(code, std::errc::connection_reset);
    };
    const auto upload = [&]() -> Task<> {
      co_await sleep_for(1s);
      co_await with_timeout(8s, client.UnaryCall(with_zeros<proto::UnaryRequest>(900'000)));
    };
    co_await when_all(stall(), stall(), upload(), raw.post(url, "\0\0\0\0\0"s, "application/grpc"));
  });
}

TEST_F(GrpcCalls, ExceptionsBecomeStatuses) {
  prepare = [](GrpcServer& server) {
    server.on_exception<std::out_of_range>(GrpcCode::out_of_range);
    server.http().on_exception<std::domain_error>(
        [](const HttpRequest&, const std::exception&) { return HttpResponse(504, "perhaps\n"); });
  };
  on_b.on_empty_call = [&](GrpcContext& call) -> Task<> {
    call.trailers.add("Details-Bin", "\xff");
    if (on_b.calls == 1) throw std::out_of_range("far");
    call.send_headers();
    co_await yield();
    if (on_b.calls == 2) throw std::domain_error("");
    if (on_b.calls == 3) throw HttpError(404, "none");
    if (on_b.calls == 4) throw GrpcError(GrpcCode::aborted, " %" + std::string(100'000, '\n'));
    throw std::runtime_error("secret");
  };
  run([](Client client) -> Task<> {
    const std::array expected{"OUT_OF_RANGE: far", "DEADLINE_EXCEEDED: perhaps", "NOT_FOUND: none",
                              "ABORTED:  %\n", "UNKNOWN: the server failed"};
    for (const char* each : expected) {
      GrpcCall call;
      co_await expect_outcome(each, client.EmptyCall(Empty(), call));
      EXPECT_EQ(call.trailers.find("details-bin"), "\xff");
    }
  });
  EXPECT_NE(logged.find("secret"), logged.npos);
}

TEST_F(GrpcCalls, MiddlewareComesFirst) {
  prepare = [](GrpcServer& server) {
    server.http().on_request([](HttpRequest& request) -> std::optional<HttpResponse> {
      if (request.header("authorization")) throw GrpcError(GrpcCode::permission_denied, "not you");
      return HttpResponse(401, "who?\n");
    });
  };
  run([](Client client) -> Task<> {
    GrpcCall call;
    co_await expect_outcome("UNAUTHENTICATED: who?", client.EmptyCall(Empty(), call));
    call.metadata.add("Authorization", "Bearer a");
    co_await expect_outcome("PERMISSION_DENIED: not you", client.EmptyCall(Empty(), call));
    call.metadata.add("long", std::string(20'000, 'x'));
    co_await expect_outcome("RESOURCE_EXHAUSTED", client.EmptyCall(Empty(), call));
  });
  EXPECT_EQ(on_b.calls, 0);
}

TEST_F(GrpcCalls, MalformedCallsReachNoHandler) {
  using namespace std::literals;
  const std::vector<std::array<std::string, 4>> rows{
      {"", "a", "b", "13"},
      {"\0\0\0\0\2\0"s, "a", "b", "13"},
      {"\0\0\0\0\1\xff"s, "a", "b", "13"},
      {"\0\xff\xff\xff\xff"s, "a", "b", "8"},
      {"\1\0\0\0\0"s, "a", "b", "13"},
      {"\1\0\0\0\1x"s, "grpc-encoding", "gzip", "13"},
      {"\1\0\0\0\1x"s, "grpc-encoding", "zstd", "12"},
      {"\0\0\0\0\0"s, "grpc-timeout", "1x", "13"},
      {"\0\0\0\0\0"s, "grpc-timeout", "0n", "4"}};
  run([&](Client) -> Task<> {
    for (const auto& row : rows) {
      const std::string status =
          co_await send_raw("/grpc.testing.TestService/EmptyCall", row[0], row[1], row[2]);
      EXPECT_EQ(status, row[3]) << testing::PrintToString(row);
    }
  });
  EXPECT_EQ(on_b.calls, 0);
}

TEST_F(GrpcCalls, HealthFollowsTheServerUntilItStops) {
  using namespace std::literals;
  prepare = [](GrpcServer& server) { server.set_serving("x", false); };
  at(10s, [&] { b.signal(SIGTERM); });
  run([&](Client) -> Task<> {
    std::string said = co_await send_raw("/grpc.health.v1.Health/Check", "\0\0\0\0\3\n\1x"s);
    EXPECT_EQ(said, "\0\0\0\0\2\b\2"s + "0");
    said = co_await send_raw("/grpc.health.v1.Health/Check", "\0\0\0\0\3\n\1y"s);
    EXPECT_EQ(said, "5");
    said = co_await send_raw("/grpc.health.v1.Health/Check", "\0\0\1\0\0"s);
    EXPECT_EQ(said, "8");
    said = co_await send_raw("/grpc.health.v1.Health/Watch", "\0\0\0\0\0"s);
    EXPECT_EQ(said, "\0\0\0\0\2\b\1\0\0\0\0\2\b\2"s + "14");
  });
  EXPECT_FALSE(b.running());
}

TEST(GrpcWire, MetadataAndTimeouts) {
  GrpcMetadata metadata;
  for (const char* key : {"", "a b", ":path", "Grpc-Status"})
    EXPECT_THROW(metadata.add(key, "x"), Error) << key;
  EXPECT_THROW(metadata.add("a", "x\r\nb: y"), Error);
  EXPECT_EQ(GrpcMetadata(HttpHeaders("a-bin: YQ==,Yg\r\n")).all().at(1).second, "b");
  EXPECT_EQ(print_grpc_timeout(100s + 1ns), "100001m");
  EXPECT_EQ(parse_grpc_timeout("99999999H"), Duration::max());
}

Task<> serve_and_call() {
  HttpServer server;
  GrpcServer::add_to(server).add(std::make_unique<InteropService>());
  TcpListener listener = TcpListener::listen(Address::loopback(0));
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn("server", [&] { return server.serve(listener, {.drain = 10ms}); });
    GrpcChannel channel(listener.local_address().to_string());
    const proto::TestServiceClient client(channel);
    auto request = with_zeros<proto::StreamRequest>(100'000);
    request.add_wishes()->set_size(100'000);
    auto stream = co_await client.FullDuplexCall();
    co_await stream.send(request);
    co_await when_all(stream.finish(), client.EmptyCall(Empty()));
    group.cancel();
  });
}

TEST(GrpcSweep, CanBeStoppedAnywhere) {
  EXPECT_GT(sweep::cancel_everywhere(serve_and_call), 0);
  EXPECT_GT(sweep::crash_everywhere(serve_and_call), 0);
  EXPECT_GT(sweep::crash_while_canceling_everywhere(serve_and_call), 0);
}

}  // namespace
}  // namespace coracle::net
