// Many readers, slow readers and paused readers of large responses, in each protocol.
#include <coracle/net/http2.h>
#include <coracle/net/http2/session.h>
#include <coracle/runtime/combinators.h>
#include "tests/net/http/http_world.h"

namespace coracle::net {

using runtime_detail::ScopeGuard;

namespace {

using namespace std::literals;

const Http2 kForReaders({.without_tls = true});

// The parameters are the version of HTTP, and the path.
struct LargeReaders : testing::TestWithParam<std::tuple<std::string, std::string>>, HttpWorld {
  LargeReaders()
      : HttpWorld([this](HttpServer& server) { add_to(server); },
                  {.held_bytes_max = 1'000'000, .http2 = &kForReaders}) {}
  ~LargeReaders() override { b.end_all(); }

  // The streams stay open after their message.
  void add_to(HttpServer& server) {
    server.get("/whole", [this](HttpRequest& request) -> Task<std::string> {
      co_await request.reserve_response(bytes);
      co_return std::string(bytes, 'x');
    });
    server.get("/cut", [this](HttpRequest&, HttpResponseStream& out) -> Task<> {
      const std::string text(bytes, 'x');
      co_await try_for(1s, out.write(text));
    });
    server.get("/{kind}", [this](HttpRequest& request, HttpResponseStream& out) -> Task<> {
      co_await request.reserve_response(bytes);
      most = std::max(most, ++made);
      {
        const ScopeGuard at_end([this] { --made; });
        const std::string text(bytes, 'x');
        if (request.parameter("kind") == "prefixed") co_await out.write("[");
        Task<> sending =
            request.parameter("kind") == "event" ? out.send_event(text) : out.write(text);
        co_await std::move(sending);
      }
      co_await sleep_for(24h);
    });
  }

  // Reads 20 KB after each `pause`, and stays.
  Task<> read(HttpClient& client, Duration pause) {
    const HttpClientRequest request("GET", url(std::get<1>(GetParam())));
    HttpDownload body = co_await client.open(request);
    std::vector<std::byte> part(20'000);
    for (std::size_t all = 0; all < bytes;) {
      co_await sleep_for(pause);
      const std::size_t got = co_await body.read(part);
      if (got == 0) co_return;
      all += got;
    }
    ++whole;
    has_read.notify_all();
    co_await sleep_for(24h);
  }

  // Starts readers with these pauses, one every 100 ms, until `count` of them have all.
  void run(const std::vector<Duration>& pauses, int count) {
    run_client(
        [&](HttpClient& client) {
          return task_group([&](TaskGroup& group) -> Task<> {
            for (const Duration pause : pauses) {
              group.spawn("read", &LargeReaders::read, this, std::ref(client), pause);
              co_await sleep_for(100ms);
            }
            while (whole < count) co_await has_read.wait();
            took = since_begin();
            group.cancel();
          });
        },
        {.timeout = 1h, .http2 = std::get<0>(GetParam()) == "2" ? &kForReaders : nullptr});
  }

  std::size_t bytes = 3'000'000;
  int made = 0;
  int most = 0;
  int whole = 0;
  Duration took{};
  Condition has_read;
};
INSTANTIATE_TEST_SUITE_P(Http, LargeReaders,
                         testing::Combine(testing::Values("1.1", "2"),
                                          testing::Values("/whole", "/part", "/prefixed",
                                                          "/event")));

TEST_P(LargeReaders, TakeTurnsAndHoldNothingAfterwards) {
  run(std::vector<Duration>(6, 10ms), 6);
  EXPECT_LE(most, 2);
  EXPECT_LT(took, 12s);
  EXPECT_FALSE(has_logged("http_closed")) << logged;
}

TEST_P(LargeReaders, LoseTheirRoomAfter15SecondsWithoutProgress) {
  run({1h, 1h, 0s}, 1);
  EXPECT_GT(took, 15s);
  EXPECT_LT(took, 17s);
  EXPECT_TRUE(has_logged("http_closed")) << logged;
}

TEST_P(LargeReaders, MayBeSlow) {
  run({1s, 1s, 0s}, 3);
  EXPECT_GT(took, 100s);
  EXPECT_FALSE(has_logged("http_closed")) << logged;
}

using LargeStreams = LargeReaders;
INSTANTIATE_TEST_SUITE_P(Http, LargeStreams, testing::Values(std::tuple("2", "/whole")));

TEST_P(LargeStreams, NoticeACanceledWrite) {
  const auto read_all = [&](HttpClient& client) -> Task<> {
    const HttpClientRequest request("GET", url("/cut"));
    HttpDownload body = co_await client.open(request);
    co_await sleep_for(2s);
    std::vector<std::byte> part(20'000);
    for (std::size_t got = 1; got > 0;) got = co_await body.read(part);
  };
  run_client(
      [&](HttpClient& client) -> Task<> {
        const std::error_code code = co_await code_of(read_all(client));
        EXPECT_EQ(code, std::errc::connection_reset);
      },
      {.http2 = &kForReaders});
}

// The bytes of one stream wait behind those of all others.
TEST_P(LargeStreams, MayShareASlowLink) {
  bytes = 200'000;
  network.link(b, a, {.bytes_per_second = 10'000});
  run(std::vector<Duration>(12, 0s), 12);
  EXPECT_FALSE(has_logged("http_closed")) << logged;
}

// Its peer never answers, and 1,000 bytes are ahead of the first ping.
struct UnansweredSession final : Http2Session {
  UnansweredSession()
      : Http2Session(HttpSide::client, {.ping_after = 10s, .ping_timeout = 5s}, 1000) {}
  using Http2Session::has_ended;
  void flush() override {}
  [[nodiscard]] const std::string& peer_name() const override { return name; }
  std::uint32_t traffic() override { return moved; }
  std::size_t unacknowledged_bytes() override { return 1000; }

  std::string name = "b";
  std::uint32_t moved = 100;
};

// The count of a real socket may fall a little during a write.
TEST(Http2Ping, WaitsForTheBytesAheadAlthoughTheTrafficHasFallen) {
  TwoHosts hosts;
  hosts.a.start([]() -> Task<> {
    UnansweredSession session;
    const Http2Stream request(session);
    co_await sleep_for(11s);
    for (const std::uint32_t moved : {90U, 600U, 1100U}) {
      session.moved = moved;
      co_await sleep_for(5s);
      EXPECT_FALSE(session.has_ended()) << moved;
    }
    co_await sleep_for(5s);
    EXPECT_TRUE(session.has_ended());
  });
  run_to_the_end(hosts.world);
}

}  // namespace
}  // namespace coracle::net
