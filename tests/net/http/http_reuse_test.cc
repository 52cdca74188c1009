// When an HttpClient uses a connection again, and how it sends large requests, on virtual time.
#include <set>

#include <coracle/runtime/combinators.h>
#include "tests/net/http/http_world.h"

namespace coracle::net {
namespace {

void add_peer_page(HttpServer& server) {
  server.post("/", [](HttpRequest& request) { return request.peer_name(); });
}

Task<std::vector<HttpResponse>> post_fifty(HttpClient& client) {
  std::vector<Task<HttpResponse>> asked;
  for (int i = 0; i < 50; ++i) asked.push_back(client.post("http://b:7000/", "", "a/b"));
  return when_all(std::move(asked));
}

TEST(HttpReuse, KeepsAsManyConnectionsAsTheLoadNeeds) {
  HttpWorld world(add_peer_page);
  std::set<std::string> connections;
  world.run_client([&](HttpClient& client) -> Task<> {
    for (int round = 0; round < 3; ++round) {
      const std::vector<HttpResponse> responses = co_await post_fifty(client);
      for (const HttpResponse& response : responses) connections.insert(response.body());
    }
  });
  EXPECT_EQ(connections.size(), 50U);
}

TEST(HttpReuse, EndsBeforeTheServersTimeout) {
  HttpWorld world(add_peer_page, {.idle_max = 5s});
  world.set_latency(50ms);
  world.run_client([&](HttpClient& client) -> Task<> {
    const HttpResponse first = co_await client.post(world.url("/"), "", "a/b");
    co_await sleep_for(3s);
    const HttpResponse second = co_await client.post(world.url("/"), "", "a/b");
    EXPECT_EQ(second.body(), first.body());
    co_await sleep_for(4950ms);  // the request would cross the end of the connection
    const HttpResponse third = co_await client.post(world.url("/"), "", "a/b");
    EXPECT_NE(third.body(), first.body());
  });
}

TEST(HttpReuse, NoticesThatANameHasMoved) {
  HttpWorld world(add_peer_page);
  world.network.set_addresses("web", {world.at_b});
  world.run_client([&](HttpClient& client) -> Task<> {
    std::error_code code;
    while (!code && since_begin() < 5min) {
      code = co_await code_of(client.post("http://web:7000/", "", "a/b"));
      world.network.set_addresses("web", {sim::Network::address_of(world.a, 7000)});
      co_await sleep_for(1s);
    }
    EXPECT_EQ(code, std::errc::connection_refused);
    EXPECT_EQ(since_begin() / 1s, 61);
  });
}

// The request itself makes the server drop each connection that carries it.
TEST(HttpReuse, RepeatsARequestOnlyOnce) {
  TwoHosts hosts;
  int attempts = 0;
  const auto answer = [&](TcpStream peer) -> Task<> {
    std::string request = co_await read_once(peer, 4096);
    while (request.starts_with("POST")) {
      co_await peer.write("HTTP/1.1 204 No Content\r\n\r\n");
      request = co_await read_once(peer, 4096);
    }
    if (!request.empty()) ++attempts;
  };
  hosts.b.start([&]() -> Task<> {
    TcpListener listener = TcpListener::listen(hosts.at_b);
    static_cast<void>(co_await try_for(1min, serve(listener, answer)));
  });
  hosts.a.start([&]() -> Task<> {
    HttpClient client;
    co_await post_fifty(client);
    const std::error_code code = co_await code_of(client.get("http://b:7000/"));
    EXPECT_EQ(code, std::errc::connection_reset);
  });
  run_to_the_end(hosts.world);
  EXPECT_EQ(attempts, 2);
}

// Loses its bytes if it is canceled.
HttpBodySource slow_source_of(std::string_view& rest, Duration pause = 1ms) {
  return [&rest, pause](std::span<std::byte> buffer) -> Task<std::size_t> {
    const std::size_t bytes = rest.copy(reinterpret_cast<char*>(buffer.data()), buffer.size());
    rest.remove_prefix(bytes);
    co_await sleep_for(pause);
    co_return bytes;
  };
}

Task<> echo_in_parts(HttpRequest& request, HttpResponseStream& response) {
  std::vector<char> part(50'000);
  while (const std::size_t bytes = co_await request.read(std::as_writable_bytes(std::span(part)))) {
    co_await response.write({part.data(), bytes});
  }
}

TEST(HttpUploads, GoOnWhileTheServerAnswers) {
  HttpWorld world([](HttpServer& server) { server.post("/", echo_in_parts); });
  const std::string body = pattern(12'000'000);
  world.run_client([&](HttpClient& client) -> Task<> {
    HttpClientRequest request("POST", world.url("/"), body);
    HttpResponse response = co_await client.send(request);
    expect_equal_bytes(response.body(), body);
    std::string_view rest = body;
    request.set_body(slow_source_of(rest));
    response = co_await client.send(request);
    expect_equal_bytes(response.body(), body);
  });
}

TEST(HttpUploads, EndAtARefusalButNotAtAnEarlyAgreement) {
  HttpWorld world([](HttpServer& server) {
    server.post("/closes", [](HttpRequest&) { return "ok"; });
    server.post("/reads", [](HttpRequest& request, HttpResponseStream& response) -> Task<> {
      response.set_header("Content-Length", "2");
      co_await response.write("ok");
      co_await request.body();
    });
  });
  const std::string body = pattern(300'000);
  world.run_client([&](HttpClient& client) -> Task<> {
    for (const std::string_view path : {"/reads", "/closes", "/missing"}) {
      std::string_view rest = body;
      HttpClientRequest request("POST", world.url(path));
      request.set_body(slow_source_of(rest, 1s));
      const HttpDownload download = co_await client.open(request);
      EXPECT_EQ(rest.empty(), path == "/reads") << path;
      EXPECT_EQ(download.status(), path == "/missing" ? 404 : 200);
    }
  });
}

TEST(HttpUploads, HaveTheLengthThatIsKnown) {
  std::vector<std::string> stored;
  HttpWorld world([&](HttpServer& server) {
    server.put("/", [&](HttpRequest& request) -> Task<HttpResponse> {
      co_await request.body();
      co_return stored.emplace_back(request.header("Content-Length").value_or("none"));
    });
  });
  const std::string body = pattern(100'000);
  world.run_client([&](HttpClient& client) -> Task<> {
    for (const std::uint64_t length : {0U, 32'768U, 99'999U, 100'001U, 100'000U}) {
      std::string_view rest = body;
      HttpClientRequest request("PUT", world.url("/"));
      request.set_body(slow_source_of(rest), length);
      const std::error_code code = co_await code_of(client.send(request));
      EXPECT_EQ(code == std::errc::message_size, length != body.size()) << length;
    }
  });
  EXPECT_EQ(stored, std::vector<std::string>{"100000"});
}

}  // namespace
}  // namespace coracle::net
