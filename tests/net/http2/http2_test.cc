#include <coracle/net/http2.h>

#include <csignal>
#include <set>

#include <coracle/runtime/combinators.h>
#include <coracle/runtime/run.h>
#include "tests/net/http/http_world.h"
#include "tests/net/http/turns.h"
#include "tests/net/socket_option.h"
#include "tests/net/tls/certificates.h"

namespace coracle::net {
namespace {

const Http2 kAssumed({.without_tls = true});

Task<> echo_with_trailer(HttpRequest& request, HttpResponseStream& response) {
  const std::string body = co_await request.body();
  co_await response.write(body);
  response.add_trailer("Sum", request.trailers().find("sum").value_or("none"));
}

void add_all_kinds(HttpServer& server) {
  server.get("/hello/{name}", [](HttpRequest& request) {
    return request.parameter("name") + request.query("q").value_or("") +
           request.cookie("c").value_or("") + std::string(request.version());
  });
  server.post("/echo", echo_with_trailer);
  server.get("/slow", [](HttpRequest& request) -> Task<std::string> {
    co_await sleep_for(5s);
    co_return request.peer_name();
  });
  server.get("/large", [](HttpRequest&) {
    return HttpResponse(std::string(3'000'000, 'x')).set_header("Keep-Alive", "timeout=5");
  });
  server.get("/broken", [](HttpRequest&, HttpResponseStream& response) -> Task<> {
    co_await response.write("half");
    throw std::runtime_error("bug");
  });
  server.get("/events", [](HttpRequest&, HttpResponseStream& response) -> Task<> {
    co_await response.send_event("a");
    co_await sleep_for(1h);
  });
  server.put("/file", [](HttpRequest& request) -> Task<std::string> {
    std::string body = co_await request.body();
    co_await replace_file("/file", body);
    co_return "";
  });
  server.get("/files/{path...}", HttpFiles("/"));
  server.websocket("/ws", [](HttpRequest&, WebSocket& socket) { return socket.send(""); });
  server.on_response(
      [](const HttpRequest&, HttpResponse& response) { response.set_header("Seen", "yes"); });
}

struct BothVersions : testing::TestWithParam<std::string>, HttpWorld {
  BothVersions()
      : HttpWorld(add_all_kinds, {.compresses = true, .http2 = &kAssumed}, {.drain = 1h}) {}
  void run(std::function<Task<>(HttpClient&)> program) {
    run_client(std::move(program), {.http2 = GetParam() == "2" ? &kAssumed : nullptr});
  }
  HttpResponse answer_to(const HttpClientRequest& request) {
    HttpResponse response;
    run([&](HttpClient& client) -> Task<> { response = co_await client.send(request); });
    EXPECT_EQ(response.header("Seen"), "yes");
    return response;
  }
};
INSTANTIATE_TEST_SUITE_P(Http, BothVersions, testing::Values("1.1", "2"));

TEST_P(BothVersions, ShareRoutesAndLimits) {
  HttpClientRequest hello("GET", url("/hello/a%20b?q=c"));
  EXPECT_EQ(answer_to(hello.set_header("Cookie", "b=1; c=d")).body(), "a bcd" + GetParam());
  EXPECT_EQ(answer_to(hello.set_header("Long", std::string(20'000, 'x'))).status(), 431);
  EXPECT_EQ(answer_to({"GET", url("/none")}).status(), 404);
  EXPECT_EQ(answer_to({"GET", url("/echo")}).header("Allow"), "POST");
  EXPECT_EQ(answer_to({"POST", url("/echo"), std::string(2'000'000, 'x')}).status(), 413);
  EXPECT_EQ(answer_to({"HEAD", url("/large")}).header("Content-Length"), "3000000");
  EXPECT_EQ(answer_to({"HEAD", url("/events")}).status(), 200);
  EXPECT_EQ(answer_to({"GET", url("/large")}).body().size(), 3'000'000U);
  EXPECT_EQ(answer_to({"GET", url("/ws")}).status() / 100, 4);
}

TEST_P(BothVersions, ServeFiles) {
  const std::string content = pattern(300'000);
  answer_to({"PUT", url("/file"), content});
  HttpClientRequest request("GET", url("/files/file"));
  const HttpResponse part = answer_to(request.set_header("Range", "bytes=5-"));
  EXPECT_TRUE(part.body() == content.substr(5));
  EXPECT_EQ(answer_to(request.set_header("If-None-Match", part.header("ETag").value())).status(),
            304);
}

TEST_P(BothVersions, HaveTrailersInBothDirections) {
  for (const std::size_t size : {0U, 200'000U}) {
    std::size_t sent = 0;
    HttpClientRequest request("POST", url("/echo"));
    request.add_trailer("Sum", [&] { return "a   " + std::to_string(sent); });
    request.set_body([&](std::span<std::byte> buffer) -> Task<std::size_t> {
      const std::size_t bytes = std::min(buffer.size(), size - sent);
      sent += bytes;
      co_return bytes;
    });
    const HttpResponse response = answer_to(request);
    EXPECT_EQ(response.body().size(), size);
    EXPECT_EQ(response.trailers().find("Sum"), "a   " + std::to_string(size));
  }
}

TEST(Http2Bodies, LoopsThatNeverWaitYield) {
  std::array<std::byte, 1> one{};
  const auto handler = [&](HttpRequest& request, HttpResponseStream& response) -> Task<> {
    co_await sleep_for(1s);
    co_await expect_to_yield([&] { return request.read(one); });
    co_await expect_to_yield([&] { return response.write("x"); });
  };
  HttpWorld world([&](HttpServer& server) { server.post("/", handler); }, {.http2 = &kAssumed});
  world.run_client(
      [&](HttpClient& client) -> Task<> {
        int pieces = 0;
        std::set<std::uint64_t> turns;
        HttpClientRequest request("POST", world.url("/"));
        request.set_body([&](std::span<std::byte>) -> Task<std::size_t> {
          turns.insert(Loop::current().resumptions());
          co_return pieces++ < 300 ? 1 : 0;
        });
        HttpDownload download = co_await client.open(request);
        EXPECT_GT(turns.size(), 1U);
        co_await sleep_for(1s);
        co_await expect_to_yield([&] { return download.read(one); });
      },
      {.http2 = &kAssumed});
}

TEST_P(BothVersions, ABrokenResponseIsNoticedAndHarmsNoOther) {
  run([&](HttpClient& client) -> Task<> {
    const auto codes =
        co_await when_all(code_of(client.get(url("/slow"))), code_of(client.get(url("/broken"))));
    EXPECT_FALSE(std::get<0>(codes));
    EXPECT_TRUE(std::get<1>(codes));
  });
}

TEST_P(BothVersions, AStopFinishesRequestsAndEndsEvents) {
  world.at(TimePoint(1s), [&] { b.signal(SIGTERM); });
  run([&](HttpClient& client) -> Task<> {
    const auto both = co_await when_all(client.get(url("/slow")), client.get(url("/events")));
    EXPECT_EQ(std::get<1>(both).body(), "data: a\n\n");
    co_await sleep_for(3s);
    EXPECT_FALSE(b.running());
  });
}

TEST(Http2Client, SharesConnectionsUpToTheLimitOfStreams) {
  HttpWorld hosts(add_all_kinds, {.http2 = &kAssumed});
  hosts.run_client(
      [&](HttpClient& client) -> Task<> {
        const HttpDownload unread =
            co_await client.open(HttpClientRequest("GET", hosts.url("/large")));
        std::vector<Task<HttpResponse>> requests;
        for (int i = 0; i < 300; ++i) requests.push_back(client.get(hosts.url("/slow")));
        const auto responses = co_await when_all(std::move(requests));
        std::set<std::string> peers;
        for (const HttpResponse& each : responses) peers.insert(each.body());
        EXPECT_EQ(peers.size(), 2U);
        EXPECT_LT(since_begin(), 6s);
      },
      {.http2 = &kAssumed});
}

TEST(Http2Client, FillsALongLink) {
  const auto time_with = [](const Http2* http2) {
    HttpWorld hosts(add_all_kinds, {.http2 = &kAssumed});
    hosts.set_latency(50ms);
    hosts.run_client(
        [&](HttpClient& client) -> Task<> { co_await client.get(hosts.url("/large")); },
        {.http2 = http2});
    return hosts.world.now().time_since_epoch() / 1ms;
  };
  EXPECT_LT(time_with(&kAssumed), time_with(nullptr) + 1000);
}

// As after this machine has got another address. The kernel's part is not tested here.
TEST(Http2Client, WaitsTwoMinutesForAPeerThatTakesNothing) {
  run([]() -> Task<> {
    TcpListener listener = TcpListener::listen(Address::loopback(0));
    HttpServer server({.http2 = &kAssumed});
    server.get("/", [](HttpRequest& request) { return request.peer_name(); });
    HttpClient client({.http2 = &kAssumed});
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("serve", [&]() -> Task<> {
        Event stopping;
        TcpStream stream = co_await listener.accept();
        co_await server.serve(std::move(stream), stopping);
      });
      const HttpResponse own = co_await client.get("http://" + listener.name() + "/");
      EXPECT_EQ(option_of(Address::from(own.body()), listener.local_address(), IPPROTO_TCP,
                          TCP_USER_TIMEOUT),
                120'000);
      group.cancel();
    });
  }());
}

TEST(Http2Client, NamesAServerThatLacksIt) {
  HttpWorld hosts(add_all_kinds);
  std::string said;
  hosts.run_client(
      [&](HttpClient& client) -> Task<> {
        try {
          co_await client.get(hosts.url("/"));
        } catch (const Error& error) {
          said = error.what();
        }
      },
      {.http2 = &kAssumed});
  EXPECT_EQ(count_of(said, "only HTTP/1.1"), 1) << said;
}

TEST(Http2Tls, IsChosenIfBothSidesHaveIt) {
  Certificates certificates;
  certificates.issue_for("server", {"web.test"});
  const Http2 http2;
  for (int sides = 0; sides < 4; ++sides) {
    const Tls server(certificates.options("server"));
    const Tls own(certificates.options());
    HttpWorld hosts(add_all_kinds, {.http2 = sides % 2 == 1 ? &http2 : nullptr},
                    {.encryption = &server});
    hosts.network.set_addresses("web.test", {hosts.at_b});
    hosts.run_client(
        [&](HttpClient& client) -> Task<> {
          const auto both = co_await when_all(client.get("https://web.test:7000/hello/v"),
                                              client.get("https://web.test:7000/large"));
          EXPECT_EQ(std::get<0>(both).body(), sides == 3 ? "v2" : "v1.1");
          EXPECT_EQ(std::get<1>(both).body().size(), 3'000'000U);
          co_await client.websocket("wss://web.test:7000/ws",
                                    [](WebSocket& socket) { return socket.send(""); });
        },
        {.encryption = &own, .http2 = sides >= 2 ? &http2 : nullptr});
  }
}

TEST_P(BothVersions, AClientMayReadSlowly) {
  std::size_t all = 0;
  run([&](HttpClient& client) -> Task<> {
    HttpDownload download = co_await client.open(HttpClientRequest("GET", url("/large")));
    std::vector<std::byte> part(10'000);
    while (const std::size_t bytes = co_await download.read(part)) {
      all += bytes;
      co_await sleep_for(static_cast<int>(bytes) * 100us);
    }
  });
  EXPECT_EQ(all, 3'000'000U);
}

TEST(Http2Server, HandlersMayOutliveTheirConnection) {
  int status = 0;
  HttpWorld hosts(
      [&](HttpServer& server) {
        add_all_kinds(server);
        server.on_response(
            [&](const HttpRequest&, HttpResponse& response) { status = response.status(); });
      },
      {.after_leaving_max = Duration::max(), .http2 = &kAssumed});
  hosts.run_client(
      [&](HttpClient& client) -> Task<> { co_await try_for(1s, client.get(hosts.url("/slow"))); },
      {.http2 = &kAssumed});
  hosts.world.run_for(10s);
  EXPECT_EQ(status, 200);
  EXPECT_EQ(hosts.network.sockets_of(hosts.b), 1U);
}

TEST(HttpHeaderLists, TakeTheirOwnValues) {
  HttpHeaderList list;
  const std::string value(100, 'x');
  list.add("a", value);
  for (int i = 0; i < 10; ++i) list.add("b", *list.view().find("a"));
  list.set("a", *list.view().find("a"));
  for (const HttpHeader& each : list.view()) EXPECT_EQ(each.value, value);
}

TEST(HttpTrailers, NeedAName) {
  HttpWorld hosts([](HttpServer& server) {
    server.post("/", [](HttpRequest& request) -> Task<std::string> {
      std::string seen = co_await request.body();
      for (const HttpHeader& each : request.trailers()) seen += each.value;
      co_return seen;
    });
  });
  const std::string answer = hosts.ask(request_with("POST", "/", "Transfer-Encoding: chunked\r\n") +
                                       "0\r\na: 1\r\n: 2\r\nb: 3\r\n\r\n");
  EXPECT_TRUE(body_of(answer) == "13" || status_of(answer) == 400)
      << answer;  // by the version of llhttp
}

}  // namespace
}  // namespace coracle::net
