// Clients that send their frames by hand.
#include <coracle/net/http2.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/shielded.h>
#include "tests/net/http/http_world.h"
#include "tests/net/http2/frames.h"

namespace coracle::net {

using runtime_detail::ScopeGuard;

namespace {

using namespace std::literals;
using namespace by_hand;

// By default, the request ends with it.
std::string ask_for(std::size_t id, const std::string& path, char flags = 5,
                    const std::string& more = "") {
  return frame(kHeaders, flags, id,
               "\x82\x86" + field(":authority", "b") + field(":path", path) + more);
}
const std::string kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(kSettings, 0, 0);
const std::string kOnePing = frame(kPing, 0, 0, "12345678");
const Http2 kFewStreams({.streams_max = 50, .without_tls = true});

struct Http2Frames : testing::Test, HttpWorld {
  Http2Frames()
      : HttpWorld([this](HttpServer& server) { add_to(server); },
                  {.held_bytes_max = 1 << 20, .http2 = &kFewStreams}) {}
  ~Http2Frames() override { b.end_all(); }

  void add_to(HttpServer& server) {
    server.get("/", [](HttpRequest& request) {
      return "<" + std::string(request.header("Cookie").value_or("")) +
             std::string(request.header("Host").value_or("")) + ">";
    });
    server.get("/body", [](HttpRequest& request) { return request.body(); });
    server.get("/large", [](HttpRequest&) { return std::string(500'000, 'x'); });
    server.get("/wait/{how}", [this](HttpRequest& request) -> Task<std::string> {
      most = std::max(most, ++running);
      const ScopeGuard at_end([this] { --running; });
      if (request.parameter("how") == "shielded") co_await shielded(1h, sleep_for(20s));
      co_await sleep_for(1h);
      co_return "";
    });
    server.on_response([this](const HttpRequest&, HttpResponse& response) {
      ++statuses[response.status()];
      if (since_begin() < 2s) early_bytes += response.body().size();
    });
  }

  // Sends for a second without reading, while another client is served at once.
  //   Returns    how many times.
  std::size_t flood(const std::string& first,
                    const std::function<std::string(std::size_t id)>& next) {
    std::size_t count = 0;
    const auto send_all = [&]() -> Task<> {
      TcpStream stream = co_await TcpStream::connect(at_b);
      co_await stream.write(kPreface + first);
      for (std::string bytes; count < 200'000; bytes.clear()) {
        while (bytes.size() < 10'000) bytes += next(2 * ++count + 1);
        co_await stream.write(bytes);
      }
    };
    run_client(
        [&](HttpClient& client) -> Task<> {
          const auto ask_meanwhile = [&]() -> Task<> {
            co_await sleep_for(500ms);
            co_await with_timeout(5ms, client.get(url("/")));
          };
          co_await when_all(try_for(1s, code_of(send_all())), ask_meanwhile());
        },
        {.http2 = &kFewStreams});
    return count;
  }

  int running = 0;
  int most = 0;
  std::size_t early_bytes = 0;
  std::map<int, int> statuses;
};

TEST_F(Http2Frames, ArriveInAnyPieces) {
  std::vector<std::string> bytes;
  for (const char each :
       kPreface + ask_for(1, "/", 5,
                          field("cookie", "a=1") + field("host", "other") + field("cookie", "b=2")))
    bytes.emplace_back(1, each);
  const HttpAnswer answer = send(bytes);
  EXPECT_EQ(count_of(answer.text, "<a=1; b=2b>"), 1);
  EXPECT_TRUE(answer.text.ends_with(frame(kGoaway, 0, 0, big_endian(1) + big_endian(0))));
  EXPECT_EQ(answer.ended / 1s, 75);
}

TEST_F(Http2Frames, FloodsAreSlowedDownOrEnded) {
  EXPECT_LT(flood("", [](std::size_t id) { return ask_for(id, "/wait/a") + reset_of(id, 8); }),
            50'000U);
  EXPECT_LT(flood("",
                  [](std::size_t id) {
                    return ask_for(id, "/wait/a") + frame(kWindow, 0, id, big_endian(0x7fffffff));
                  }),
            50'000U);
  EXPECT_LT(flood("", [](std::size_t id) { return ask_for(id, "/wait/a"); }), 50'000U);
  for (const std::string& each : {kOnePing, frame(kSettings, 0, 0), frame(kData, 0, 1),
                                  frame(kPriority, 0, 9, "\0\0\0\0\0"s)})
    EXPECT_LT(flood(ask_for(1, "/body", 4), [&](std::size_t) { return each; }), 100'000U)
        << int{each[3]};
  EXPECT_LT(flood(ask_for(1, "/", 1), [](std::size_t) { return frame(kContinuation, 0, 1); }),
            100'000U);
}

TEST_F(Http2Frames, AResetCancelsItsHandlerAtOnce) {
  world.at(TimePoint(10ms), [&] { EXPECT_EQ(running, 0); });
  send({kPreface + ask_for(1, "/wait/a"), reset_of(1, 8)});
  EXPECT_EQ(statuses[499], 1);
}

TEST_F(Http2Frames, AResetRequestCountsUntilItsHandlerHasEnded) {
  std::vector<std::string> parts{kPreface + ask_for(1, "/wait/shielded")};
  for (std::size_t id = 1; id < 600; id += 2)
    parts.push_back(reset_of(id, 8) + ask_for(id + 2, "/wait/shielded"));
  EXPECT_EQ(count_of(send(parts).text, reset_of(599, 7)), 1);
  EXPECT_EQ(most, 100);
}

TEST_F(Http2Frames, ClientsMayCancelMuch) {
  std::string bytes = kPreface;
  for (std::size_t id = 1; id < 6000; id += 2) bytes += ask_for(id, "/wait/a") + reset_of(id, 8);
  EXPECT_EQ(count_of(ask(bytes + ask_for(6001, "/")), "<b>"), 1);
}

TEST_F(Http2Frames, ClientsMayPingForEachResponse) {
  std::vector<std::string> parts{kPreface};
  for (std::size_t id = 1; id < 6000; id += 2) parts.push_back(ask_for(id, "/") + kOnePing);
  world.at(TimePoint(100ms), [&] { EXPECT_EQ(statuses[200], 3000); });
  send(parts, 20us);
}

TEST_F(Http2Frames, AStreamWithAClosedWindowIsReset) {
  std::string bytes = kPreface + frame(kSettings, 0, 0, "\0\4\0\0\0\0"s);
  EXPECT_EQ(count_of(ask(bytes + ask_for(1, "/")), reset_of(1, 11)), 1);
}

TEST_F(Http2Frames, UnreadResponsesDelayNoOtherClient) {
  std::string bytes = kPreface + frame(kSettings, 0, 0, "\0\4\0\0\0\0"s);
  for (std::size_t id = 1; id < 100; id += 2) bytes += ask_for(id, "/large");
  std::vector<std::string> parts(600, kOnePing);  // they are no progress
  parts[0] = bytes;
  HttpAnswer answer;
  world.add_host("c").start(send_parts, at_b, parts, 1s, std::ref(answer));
  run_client(
      [&](HttpClient& client) -> Task<> {
        co_await sleep_for(1s);
        co_await with_timeout(5ms, client.get(url("/")));
        co_await with_timeout(100ms, client.get(url("/large")));
      },
      {.http2 = &kFewStreams});
  EXPECT_LT(early_bytes, 9'500'000U);
}

// Only the window of the connection is closed.
TEST_F(Http2Frames, SendingIsNoProgressInReading) {
  std::vector<std::string> parts(28, frame(kData, 0, 1, std::string(2000, 'x')));
  parts[0] = kPreface + frame(kSettings, 0, 0, "\0\4\1\0\0\0"s) + ask_for(1, "/body", 4);
  for (std::size_t id = 3; id < 13; id += 2) parts[0] += ask_for(id, "/large");
  HttpAnswer answer;
  a.start(send_parts, at_b, parts, 1s, std::ref(answer));
  world.run_for(17s);
  EXPECT_TRUE(has_logged("http_closed")) << logged;
  a.end_all();
}

TEST_F(Http2Frames, SilenceHasLimits) {
  EXPECT_EQ(send({kPreface + ask_for(1, "/", 1)}).ended / 1s, 10);
  EXPECT_EQ(count_of(ask(kPreface + ask_for(1, "/body", 4)), "did not arrive in time"), 1);
}

TEST_F(Http2Frames, MalformedRequestsEndOnlyTheirStream) {
  const std::string bomb = "\x40\1a\x7e" + std::string(126, 'x') + std::string(10'000, '\xbe');
  for (const std::string& more :
       {field("a", "b\r\nc: d"), field("A", "b"), field("content-length", "1"),
        field("transfer-encoding", "chunked"), bomb}) {
    EXPECT_EQ(count_of(ask(kPreface + ask_for(1, "/", 5, more) + ask_for(3, "/")), "<b>"), 1)
        << more.substr(0, 20);
  }
}

TEST_F(Http2Frames, ViolationsAreLoggedWithoutValues) {
  const auto log_of = [this](const std::string& frames) {
    logged.clear();
    ask(kPreface + frames);
    return logged;
  };
  const std::string too_long = ask_for(1, "/body", 4, field("content-length", "1"));
  std::string many;
  for (std::size_t id = 1; id < 40; id += 2) many += ask_for(id, "/", 5, field("A", "secret"));
  for (const auto& [frames, reason] : std::vector<std::pair<std::string, std::string>>{
           {ask_for(1, "/", 5, field("token", "secret\n")), "the header token is malformed"},
           {ask_for(1, "/", 5, field("connection", "secret")), "the header connection is"},
           {frame(kHeaders, 5, 1, "\x82\x86\x84" + field(":authority", "http://secret")),
            "the header :authority is"},
           {ask_for(1, "/", 5, field("token: secret", "")), "the header token is malformed"},
           {frame(kHeaders, 5, 1, "\x82\x86"), "a header is missing"},
           {too_long + frame(kData, 1, 1, "secret"), "PROTOCOL_ERROR, such as a body"},
           {frame(kData, 0, 0, "secret"), "DATA: stream_id == 0"}}) {
    const std::string log = log_of(frames);
    EXPECT_EQ(count_of(log, "http_refused"), 1) << log;
    EXPECT_EQ(count_of(log, "status=0 reason=\"" + reason), 1) << log;
    EXPECT_EQ(count_of(log, "secret"), 0) << log;
  }
  const std::string throttled = log_of(many);
  EXPECT_EQ(count_of(throttled, "http_refused"), count_of(throttled, "the header A is"));
  EXPECT_LT(count_of(throttled, "http_refused"), 6);
  EXPECT_EQ(count_of(log_of(ask_for(1, "/wait/a") + reset_of(1, 1) + ask_for(3, "/")), "refused"),
            0);
}

TEST_F(Http2Frames, FramesAfterTheLastGoawayCauseNoReset) {
  std::string bytes = frame(kGoaway, 0, 0, big_endian(0) + big_endian(0));
  while (bytes.size() < 200'000) bytes += frame(99, 0, 0, std::string(10'000, 'x'));
  run_client([&](HttpClient&) -> Task<> {
    TcpStream stream = co_await TcpStream::connect(at_b);
    co_await stream.write(kPreface);
    co_await sleep_for(1s);
    std::array<std::byte, 1000> buffer{};
    co_await stream.read(buffer);
    stream.write_now(std::as_bytes(std::span(bytes)));
    const std::size_t more = co_await stream.read(buffer);
    EXPECT_EQ(more, 0U);
  });
}

TEST_F(Http2Frames, BlanksAroundAValueAreDropped) {
  EXPECT_EQ(count_of(ask(kPreface + ask_for(1, "/", 5, field("cookie", " a=1 "))), "<a=1b>"), 1);
}

TEST_F(Http2Frames, AnUploadMayWaitForAnother) {
  std::vector<std::string> parts(60, frame(kData, 0, 1, std::string(2000, 'x')));
  parts.front() = kPreface + ask_for(1, "/body", 4) + ask_for(3, "/body", 4);
  parts.back() = frame(kData, 1, 3, "second");
  EXPECT_EQ(count_of(send(parts, 1s).text, "second"), 1);
}

TEST_F(Http2Frames, StalledUploadsMakeRoomForOthers) {
  const std::string piece(16'000, 'x');
  std::vector<std::string> parts{kPreface + ask_for(1, "/body", 4)};
  for (std::size_t id = 3; id < 19; id += 2) {
    parts.push_back(ask_for(id, "/body", 4, field("content-length", "200000")));
    for (int i = 0; i < 5; ++i) parts.push_back(frame(kData, 0, id, piece));
  }
  parts.resize(400, frame(kData, 0, 1, std::string(150, 'x')));
  EXPECT_EQ(count_of(send(parts, 100ms).text, reset_of(3, 11)), 1);
}

}  // namespace
}  // namespace coracle::net
