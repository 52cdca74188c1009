// What RFC 6455 and RFC 7692 require of a client, beyond the rules for frames that it shares with a
// server. The numbers are their sections.
#include <set>

#include <coracle/net/core/back_end.h>
#include <coracle/net/websocket/handshake.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/run.h>
#include "tests/net/websocket/websocket_world.h"

namespace coracle::net {
namespace {

// Our client, which echoes, and a server that sends what the test says.
struct FakeWebSocketServer : TwoHosts {
  Task<> answer() {
    TcpStream stream = co_await accept_at(at_b);
    request = co_await read_once(stream, 4096);
    HttpResponse proof;
    static_cast<void>(answer_handshake(
        HttpHeaders(std::string_view(request).substr(request.find('\n') + 1)), {}, proof));
    const std::string text =
        replaced(
            "HTTP/1.1 101 \r\nUpgrade: WebSocket\r\nConnection: upgrade\r\nSec-WebSocket-Accept: " +
                std::string(*proof.header("Sec-WebSocket-Accept")) + "\r\nX: y\r\n\r\n",
            part, by) +
        frames + close_frame(1000, "", false);
    co_await stream.write(text);
    co_await sent.read_from(stream);
  }

  // Returns    the client's frames; or its error, if it has sent none.
  std::string run(WebSocketOptions options = {.compresses = true, .subprotocols = "v1, v2"}) {
    a.options().log_sink = [](std::string_view) {};
    b.start([this] { return answer(); });
    a.start([this, options]() -> Task<> {
      HttpClient client;
      co_await client.websocket(url, echo_messages, options);
    });
    world.run_for(1min);
    b.end_all();
    return sent.text.empty() && a.failure() ? describe_exception(a.failure())
                                            : summary_of(sent.text);
  }

  std::string url = "WS://" + at_b.to_string() + "?a=1";
  std::string part = "X: y";
  std::string by = part;
  std::string frames;
  std::string request;
  Reader sent;
};

std::string client_sends_for(const std::string& header, const std::string& frames = {}) {
  FakeWebSocketServer server;
  server.by = header;
  server.frames = frames;
  return server.run();
}

#define EXPECT_SAYS(text, part) EXPECT_PRED_FORMAT2(testing::IsSubstring, part, text)

TEST(Rfc6455Client, S3_RefusesInvalidUrls) {
  for (const char* url : {"ws://b/#part", "ws:///", "ftp://b/", "ws://b/a b", "wss://b/"}) {
    FakeWebSocketServer server;
    server.url = replaced(url + "?b"s, "b", server.at_b.to_string());
    EXPECT_NE(server.run(), "");
    EXPECT_EQ(server.request, "") << url;
  }
}

TEST(Rfc6455Client, S4_1_SendsAValidHandshakeAndWaits) {
  FakeWebSocketServer server;
  EXPECT_EQ(server.run(), "1000");
  EXPECT_TRUE(server.request.starts_with("GET /?a=1 HTTP/1.1\r\nHost: " + server.at_b.to_string()));
  EXPECT_EQ(header_of(server.request, "Sec-WebSocket-Protocol"), "v1, v2");
  EXPECT_EQ(body_of(server.request), "");
  EXPECT_GT(server.sent.last, 4s) << "7.1.1: it lets the server end the connection";
  const std::string first = server.request;
  server.run();
  EXPECT_NE(header_of(first, "Sec-WebSocket-Key"), header_of(server.request, "Sec-WebSocket-Key"));
  for (const char* names : {"a, a", "a b"})
    EXPECT_SAYS(FakeWebSocketServer().run({.subprotocols = names}), "subprotocols");
}

TEST(Rfc6455Client, S4_1_HasOneHandshakeAtATimeWithEachServer) {
  int connecting = 0;
  HttpWorld world([&](HttpServer& server) {
    server.get("/", [&](HttpRequest&, HttpResponseStream& response) -> Task<> {
      EXPECT_EQ(++connecting, 1);
      co_await sleep_for(1s);
      --connecting;
      co_await response.accept_websocket(echo_messages);
    });
  });
  world.run_client([&](HttpClient& client) -> Task<> {
    const auto stay = [](WebSocket&) -> Task<> { co_await sleep_for(10s); };
    co_await when_all(client.websocket(world.url("/"), stay),
                      client.websocket(world.url("/"), stay));
    EXPECT_LT(since_begin(), 13s);
  });
}

TEST(Rfc6455Client, S4_1_ChecksTheAnswer) {
  const std::array<const char*, 3> cases[] = {
      {"101", "401", "401"},
      {"Upgrade:", "X:", "Upgrade"},
      {"WebSocket\r", "h2c\r", "Upgrade"},
      {"upgrade", "close", "Connection"},
      {"-Accept", "-X", "Accept"},
      {"Accept: ", "Accept: A", "Accept"},
      {"X: y", "Sec-WebSocket-Accept: x", "Accept"},
      {"X: y", "Sec-WebSocket-Protocol: v3", "Protocol"},
      {"X: y", "Sec-WebSocket-Protocol: v1, v2", "Protocol"},
      {"X: y", "Sec-WebSocket-Extensions: other", "Extensions"}};
  for (const auto& [part, by, error] : cases) {
    FakeWebSocketServer server;
    server.part = part;
    server.by = by;
    EXPECT_SAYS(server.run(), error) << by;
  }
}

TEST(Rfc6455Client, S5_3_MasksEachFrameAnew) {
  FakeWebSocketServer server;
  for (int each = 0; each < 100; ++each)
    server.frames += frame(0x81, "a", false) + frame(0x89, "", false);
  server.run();
  std::set<std::string> keys;
  for (const RawFrame& each : frames_in(server.sent.text)) keys.insert(each.key);
  EXPECT_EQ(keys.size(), 201U);
  EXPECT_FALSE(keys.contains(""));
}

TEST(Rfc6455Client, S5_1_RefusesMasks) {
  EXPECT_EQ(client_sends_for("X: y", frame(0x81, "a")), "1002");
}

TEST(Rfc6455Client, S5_S8_RefusesWhatAServerRefuses) {
  for (const int first : {0xc1, 0x83, 0x80, 0x09})
    EXPECT_EQ(client_sends_for("X: y", frame(first, "", false)), "1002");
  EXPECT_EQ(client_sends_for("X: y", frame(0x81, "\xff", false)), "1007");
}

TEST(Rfc6455Client, S5_1_AlsoMasksPostsAndPings) {
  WebSocketWorld().talk(
      [](WebSocket& socket) -> Task<> {
        co_await sleep_for(10s);
        socket.post(WebSocketBroadcast("a"));
        const auto echo = co_await socket.receive();
        EXPECT_TRUE(echo);
      },
      {.idle_max = 2s});
}

TEST(Rfc6455Client, S10_3_TakesRealMasksFromTheSystem) {
  in_loop([]() -> Task<> {
    std::array<std::array<std::byte, 16>, 2> drawn{};
    for (auto& bytes : drawn) {
      rng() = Random(1);
      BackEnd::current().fill_unpredictably(bytes);
    }
    EXPECT_NE(drawn[0], drawn[1]);
    co_return;
  });
}

TEST(Rfc7692Client, S7_1_ChecksTheAnswer) {
  const std::string agrees = "Sec-WebSocket-Extensions: permessage-deflate";
  for (const char* rest :
       {"; x", "; \"", "; client_max_window_bits=7", "; client_no_context_takeover=9",
        "; client_max_window_bits", "; server_max_window_bits=16", ", permessage-deflate",
        "; server_no_context_takeover; server_no_context_takeover"})
    EXPECT_SAYS(client_sends_for(agrees + rest), "Extensions") << rest;
  for (const char* rest : {"; client_no_context_takeover", "; server_no_context_takeover",
                           "; server_max_window_bits=8"})
    EXPECT_EQ(client_sends_for(agrees + rest), "1000") << rest;
  FakeWebSocketServer unasked;
  unasked.by = agrees;
  EXPECT_SAYS(unasked.run({}), "Extensions");
}

TEST(Rfc7692Client, S7_2_KeepsToBothWindows) {
  const std::string agrees = "Sec-WebSocket-Extensions: permessage-deflate";
  for (const std::string& hello :
       {"\xf2\x48\xcd\xc9\xc9\x07\0"s, "\xf3\x48\xcd\xc9\xc9\x07\0\0"s}) {
    EXPECT_EQ(client_sends_for(agrees, frame(0xc1, hello, false) + frame(0x81, "plain", false) +
                                           frame(0xc1, "\xf2\0\x11\0\0"s, false)),
              "81:Hello 81:plain 81:Hello 1000");
  }
  const std::string noise = noise_twice(1100);
  for (const int bits : {8, 10, 12, 15}) {
    const std::string once = bits > 10 ? "c2:" + deflated(noise) : "82:" + noise;
    EXPECT_TRUE(
        client_sends_for(
            fmt::format("{}; client_no_context_takeover; client_max_window_bits={}", agrees, bits),
            frame(0x82, noise, false) + frame(0x82, noise, false)) == once + " " + once + " 1000")
        << bits;
  }
}

}  // namespace
}  // namespace coracle::net
