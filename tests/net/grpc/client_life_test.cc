// Connections that live for long, and servers that are slow: the same questions for each client.
#include <coracle/net/core/back_end.h>
#include <coracle/net/rpc.h>
#include <coracle/raft/client.h>
#include "tests/net/grpc/grpc_world.h"
#include "tests/net/http2/frames.h"
#include "tests/net/tls/certificates.h"
#include "tests/runtime/failures.h"

namespace coracle::net {
namespace {

struct ClientLife : testing::Test, GrpcWorld {
  ClientLife() {
    a.options().log_sink = [this](std::string_view line) { logged += line; };
    prepare = [this](GrpcServer& server) {
      server.http().get("/", [](HttpRequest&) { return "hello"; });
      server.http().on_response(
          [this](const HttpRequest& request, HttpResponse&) { peers.insert(request.peer_name()); });
    };
  }
  ~ClientLife() override { other.end_all(); }

  // Starts a further server.
  void serve_other(const std::function<Task<>(Stream)>& handler, const Encryption* tls = nullptr) {
    other.options().log_sink = [](std::string_view) {};
    other.start([this, handler, tls]() -> Task<> {
      TcpListener listener = TcpListener::listen(at_other);
      co_await net::serve(listener, [&](Stream peer) { return handler(std::move(peer)); },
                          {.encryption = tls});
    });
  }
  static Task<> stay_silent(Stream /*peer*/) { co_await sleep_for(24h); }

  Host& other = world.add_host("other");
  const Address at_other = sim::Network::address_of(other, 7000);
  const Http2 http2{{.without_tls = true}};
  const std::array<const Http2*, 2> versions{nullptr, &http2};
  const std::string url = "http://" + addresses + "/";
  std::set<std::string> peers;
};

#define EXPECT_HAS(text, part) EXPECT_PRED_FORMAT2(testing::IsSubstring, part, text)

// ---- Connecting ----

TEST_F(ClientLife, ConnectingOutlivesAnHttpRequest) {
  set_latency(100ms);
  run([&](Client) -> Task<> {
    for (const Http2* version : versions) {
      HttpClient client({.http2 = version});
      co_await when_any(client.connect_in_background(),
                        when_all(try_for(50ms, client.get(url)), sleep_for(1s)));
      const auto response = co_await try_for(250ms, client.get(url));
      EXPECT_TRUE(response);
    }
  });
}

TEST_F(ClientLife, ARequestOutlivesTheTaskThatConnects) {
  set_latency(100ms);
  run([&](Client) -> Task<> {
    for (const Http2* version : versions) {
      HttpClient client({.http2 = version});
      const auto all = co_await when_all(try_for(50ms, client.connect_in_background()),
                                         client.get(url), client.get(url));
      EXPECT_EQ(std::get<1>(all).body() + std::get<2>(all).body(), "hellohello");
    }
  });
}

TEST_F(ClientLife, AbandonedAttemptsAreBoundedAndLogged) {
  network.cut(a, b);
  network.link(a, c, {.latency = exactly(100ms)});
  run([&](Client) -> Task<> {
    HttpClient client;
    const auto ask = [&]() -> Task<> {
      for (int i = 0; i < 200; ++i) co_await try_for(1ms, client.get(url));
      co_await try_for(50ms, client.get("http://c:7000/"));
      co_await sleep_for(1s);
      const auto of_healthy_host = co_await try_for(250ms, client.get("http://c:7000/"));
      EXPECT_TRUE(of_healthy_host);
      co_await sleep_for(1min);
    };
    co_await when_any(client.connect_in_background(), ask());
  });
  EXPECT_HAS(
      logged,
      R"(cannot_connect server="10.0.0.2:7000" error="wait for a connection: Connection timed out" count=16)");
  EXPECT_EQ(logged.find("count=32"), logged.npos);
}

TEST_F(ClientLife, ConnectingOutlivesACallOfACluster) {
  network.link(a, other, {.latency = exactly(50ms)});
  int accepted = 0;
  serve_other([&](Stream) -> Task<> {
    ++accepted;
    co_await sleep_for(2s);
  });
  run([&](Client) -> Task<> {
    raft::Client client({HostPort(at_other)});
    const auto ask = [&]() -> Task<> {
      for (int i = 0; i < 2; ++i) co_await try_for(10ms, client.members());
      co_await sleep_for(5min);
    };
    co_await when_any(client.connect_in_background(), ask());
    EXPECT_EQ(accepted, 1);
    EXPECT_EQ(network.connections(), 0);
    co_await when_all(try_for(10ms, client.connect_in_background()),
                      try_for(200ms, client.members()));
    EXPECT_EQ(accepted, 2) << "the caller takes over";
  });
}

TEST_F(ClientLife, ATimeoutNamesItsStep) {
  serve_other(stay_silent);
  network.cut(a, c);
  on_b.on_empty_call = taking(1h);
  run([&](Client client) -> Task<> {
    std::string said;
    // The second of two waits for the first.
    const auto twice = [&](auto begin) -> Task<> {
      const auto both = co_await when_all(error_of(with_timeout(200ms, begin())),
                                          error_of(with_timeout(100ms, begin())));
      for (const std::string& why : {std::get<0>(both), std::get<1>(both)})
        said += why.substr(9, why.find(':') - 9) + ";";
      said += "\n";
    };
    const Tls tls;
    HttpClient plain({.encryption = &tls});
    HttpClient shared({.http2 = &http2});
    const std::string silent = at_other.to_string();
    GrpcChannel channel(silent);
    RpcClient rpc = co_await RpcClient::connect(at_other);
    const auto nothing = [](WebSocket&) -> Task<> { co_return; };
    co_await twice([&] { return plain.get("http://c:7000/"); });
    co_await twice([&] { return plain.get("https://" + silent); });
    co_await twice([&] { return plain.get("http://" + silent); });
    co_await twice([&] { return plain.websocket("ws://" + silent, nothing); });
    co_await twice([&] { return shared.get("http://" + silent); });
    co_await twice([&] { return Client(channel).EmptyCall(Empty()); });
    co_await twice([&] { return client.EmptyCall(Empty()); });
    co_await twice([&] { return rpc.call("sum"); });
    EXPECT_EQ(said,
              "a connection;a connection;\n"
              "the TLS handshake;the TLS handshake;\n"
              "the response;the response;\n"
              "the response;the WebSocket handshake;\n"
              "the server to begin HTTP/2;a connection;\n"
              "the server to begin HTTP/2;a connection;\n"
              "the gRPC server to answer;the gRPC server to answer;\n"
              "the reply to a call;the reply to a call;\n");
  });
}

TEST_F(ClientLife, TargetsOfOtherLibrariesWork) {
  run([&](Client) -> Task<> {
    const std::vector<std::string> targets{"dns:b:7000", "DNS:///b:7000", "passthrough:///b:7000",
                                           "ipv4:10.0.0.2:1," + addresses};
    for (const std::string& target : targets) {
      GrpcChannel channel(target);
      co_await Client(channel).EmptyCall(Empty());
    }
    GrpcChannel without_port("dns:///b");
    co_await expect_outcome("UNAVAILABLE: b:443", Client(without_port).EmptyCall(Empty()));
  });
  EXPECT_NO_THROW(GrpcChannel("ipv6:::1,::2,[::1]:5"));
  EXPECT_NO_THROW(GrpcChannel("unix-abstract:a"));
  EXPECT_THROW(GrpcChannel("dns://10.0.0.53/b:7000"), Error);
}

TEST_F(ClientLife, AlpnBindsTheServer) {
  Certificates certificates;
  certificates.issue_for("server", {"db.test"});
  const Tls tls(certificates.options("server"));
  serve_other(
      [&](Stream peer) -> Task<> {
        HttpServer server({.http2 = &http2});
        co_await server.serve(std::move(peer));
      },
      &tls.with_http2());
  run([&](Client) -> Task<> {
    const std::vector<std::string> offers{"", "h2", "http/1.1", "http/1.0", "smtp"};
    const std::vector<std::string> requests{"GET / HTTP/1.0\r\n\r\n",
                                            "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"};
    std::string served;
    for (const std::string& offer : offers) {
      TlsOptions options = certificates.options("server");
      if (!offer.empty()) options.protocols.push_back(offer);
      const Tls own(options);
      for (const std::string& request : requests) {
        try {
          Stream stream = co_await TcpStream::connect(at_other);
          stream = co_await own.connect(std::move(stream), "db.test");
          co_await stream.write(request);
          const std::string answer = co_await read_once(stream);
          served += answer.starts_with("HTTP/1.1 404") ? "1" : answer.starts_with('\0') ? "2" : "-";
        } catch (const Error&) {
          served += "-";
        }
      }
      served += " ";
    }
    EXPECT_EQ(served, "12 -2 1- 12 -- ");
  });
  other.end_all();
}

// ---- Ending ----

TEST_F(ClientLife, IdleConnectionsAreClosedWithoutAnotherRequest) {
  server_options.http.idle_max = 10s;
  run([&](Client stub) -> Task<> {
    const auto open = [] { return BackEnd::current().statistics().connections.value(); };
    for (const Http2* version : versions) {
      HttpClient impatient({.idle_max = 2s, .http2 = version});
      HttpClient patient({.idle_max = 1h, .age_max = 1h, .http2 = version});
      co_await when_all(impatient.get(url), patient.get(url), stub.EmptyCall(Empty()));
      EXPECT_EQ(open(), 3);
      co_await sleep_for(4s);
      EXPECT_EQ(open(), 2);
      co_await sleep_for(8s);
      EXPECT_EQ(open(), 0);
      co_await when_all(impatient.get(url), patient.get(url));
    }
  });
}

TEST_F(ClientLife, AnRpcClientSeesTheEndBehindALateReply) {
  serve_other([](Stream peer) -> Task<> {
    RpcServer server;
    server.handle("slow", []() -> Task<> { co_await sleep_for(1s); });
    co_await try_for(2s, server.serve(std::move(peer)));
  });
  run([&](Client) -> Task<> {
    RpcClient client = co_await RpcClient::connect(at_other);
    const RpcClient unused = co_await RpcClient::connect(at_other);
    co_await try_for(10ms, client.call("slow"));
    co_await sleep_for(1500ms);
    EXPECT_TRUE(client.is_open());
    co_await sleep_for(1s);
    EXPECT_FALSE(client.is_open() || unused.is_open());
    const std::string why = co_await error_of(client.notify("slow"));
    EXPECT_HAS(why, "the server closed the connection");
  });
}

struct ClientLifeOnSide : ClientLife, testing::WithParamInterface<bool> {};
INSTANTIATE_TEST_SUITE_P(Both, ClientLifeOnSide, testing::Bool());

TEST_P(ClientLifeOnSide, AMaximumAgeMovesCallsAndInterruptsNone) {
  (GetParam() ? server_options.http2 : channel_options.http2).age_max = 10s;
  set_latency(20ms);
  network.set_addresses("service", {at_b});
  at(15s, [&] { network.set_addresses("service", {at_c}); });
  addresses = "service:7000";
  on_b.on_empty_call = taking(30s);
  run([&](Client client) -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (int i = 0; i < 1000; ++i) {
        group.spawn("call", [&] { return expect_outcome("OK", client.EmptyCall({})); });
        co_await sleep_for(40ms);
      }
    });
    co_await sleep_for(15s);
    EXPECT_EQ(BackEnd::current().statistics().connections.value(), 0);
  });
  EXPECT_EQ(on_b.calls + on_c.calls, 1000);
  EXPECT_NEAR(on_b.calls, 480, 35);
}

// ---- Streams, pings and metadata ----

TEST_F(ClientLife, SubscriptionsThatFillAConnectionRetireItButSlowCallsDoNot) {
  server_options.http2.streams_max = 2;
  on_b.on_empty_call = taking(3s);
  on_b.on_duplex = [](GrpcReader<proto::StreamRequest>,
                      GrpcWriter<proto::Piece> replies) -> Task<> {
    co_await sleep_for(3s);
    co_await replies.send(proto::Piece());
  };
  run([&](Client client) -> Task<> {
    co_await when_all(client.EmptyCall(Empty()), client.EmptyCall(Empty()));
    EXPECT_HAS(logged, "limit_delays limit=streams_max");
    auto one = co_await client.FullDuplexCall();
    auto two = co_await client.FullDuplexCall();
    co_await when_all(one.finish(), two.finish());
    EXPECT_EQ(peers.size(), 1);
    co_await client.EmptyCall(Empty());
    EXPECT_EQ(peers.size(), 2);
  });
}

TEST_F(ClientLife, QuietStreamsDoNotSlowOthers) {
  set_latency(25ms);
  on_b.on_duplex = [](GrpcReader<proto::StreamRequest> requests,
                      GrpcWriter<proto::Piece> replies) -> Task<> {
    co_await requests.receive();
    co_await replies.send(with_zeros<proto::Piece>(1'000'000));
    for (;; co_await sleep_for(300ms)) co_await replies.send(proto::Piece());
  };
  run([&](Client client) -> Task<> {
    std::vector<GrpcStream<proto::StreamRequest, proto::Piece>> streams;
    const auto request = with_zeros<proto::StreamRequest>(1'000'000);
    for (int i = 0; i < 12; ++i) {
      streams.push_back(co_await client.FullDuplexCall());
      const TimePoint began = now();
      co_await streams.back().send(request);
      co_await streams.back().receive();
      EXPECT_LT((now() - began) / 1ms, 700) << i;
    }
  });
}

TEST_F(ClientLife, PingsKeepTheirIntervalWhichDoublesAfterAComplaint) {
  using namespace by_hand;
  std::string seconds;
  serve_other([&](Stream peer) -> Task<> {
    co_await peer.write(frame(kSettings, 0, 0));
    const std::string zeros(8, '\0');
    for (int pings = 0; pings < 2;) {
      const std::string got = co_await read_once(peer);
      if (got != frame(kPing, 0, 0, zeros)) continue;
      seconds += std::to_string(since_begin() / 1s) + " ";
      const std::string answer =
          ++pings == 1 ? frame(kPing, 1, 0, zeros)
                       : frame(kGoaway, 0, 0, big_endian(1) + big_endian(11) + "too_many_pings");
      co_await peer.write(answer);
    }
  });
  addresses = at_other.to_string();
  channel_options.http2.ping_after = 1s;
  run([](Client client) -> Task<> {
    for (int i = 0; i < 3; ++i) co_await expect_outcome("UNAVAILABLE", client.EmptyCall(Empty()));
  });
  EXPECT_EQ(seconds, "1 2 4 6 10 14 ");
  EXPECT_HAS(logged, "grpc_too_many_pings ping_after=4s");
}

TEST_F(ClientLife, MetadataCanBePassedOnOrIsRefusedWithAStatus) {
  on_b.on_empty_call = [](GrpcContext& call) -> Task<> {
    for (const auto& [key, value] : call.metadata().all()) call.trailers.add(key, value);
    co_return;
  };
  server_options.http.head_bytes_max = 4000;
  run([&](Client stub) -> Task<> {
    HttpClient client({.http2 = &http2});
    HttpClientRequest request("POST", url + "grpc.testing.TestService/EmptyCall",
                              std::string(5, '\0'));
    request.set_header("name", "José\tM")
        .set_header("odd~key", "1")
        .set_header("Content-Type", "application/grpc");
    HttpResponse response = co_await client.send(request);
    EXPECT_EQ(response.trailers().find("name"), "José\tM");
    EXPECT_EQ(response.trailers().find("grpc-status"), "0");
    HttpClientRequest large("POST", request.url());
    large.set_header("token", std::string(5000, 'x'))
        .set_header("Content-Type", "application/grpc");
    response = co_await client.send(large);
    EXPECT_EQ(response.header("grpc-status"), "8");
    GrpcCall huge;
    huge.metadata.add("token", std::string(30'000, 'x'));
    co_await expect_outcome("RESOURCE_EXHAUSTED", stub.EmptyCall(Empty(), huge));
  });
}

// ---- Requests keep their meaning ----

TEST_F(ClientLife, ARedirectKeepsConditionsButNoCredentials) {
  prepare = [](GrpcServer& server) {
    server.http().put("/{status}", [](HttpRequest& request) {
      return HttpResponse(std::stoi(request.parameter("status")))
          .set_header("Location", "http://c:7000/");
    });
    for (const char* method : {"GET", "PUT"}) {
      server.http().handle(method, "/", [](HttpRequest& request) {
        std::string names;
        for (const auto& [name, value] : request.headers())
          names += value == "v" ? std::string(name) + " " : "";
        return names;
      });
    }
  };
  const auto put = [&](const char* status) {
    HttpClientRequest request("PUT", url + status, "body");
    for (const char* name :
         {"If-Match", "x-goog-if-generation-match", "Content-Range", "Idempotency-Key",
          "Authorization", "X-Api-Key", "X-Verify", "X-HTTP-Method-Override"})
      request.set_header(name, "v");
    return request;
  };
  run([&](Client) -> Task<> {
    HttpClient client({.redirects_max = 1});
    const auto both = co_await when_all(client.send(put("307")), client.send(put("303")));
    EXPECT_EQ(std::get<0>(both).body(),
              "If-Match x-goog-if-generation-match Content-Range Idempotency-Key "
              "X-HTTP-Method-Override ");
    EXPECT_EQ(std::get<1>(both).body(), "Idempotency-Key ");
  });
}

TEST_F(ClientLife, ASubprotocolMayBeAHeaderAndAnyTextAPartOfTheUrl) {
  std::string text;
  for (int byte = 0; byte < 256; ++byte) text += static_cast<char>(byte);
  std::string seen;
  prepare = [&](GrpcServer& server) {
    server.http().websocket("/{name}",
                            [&](HttpRequest& request, WebSocket&) -> Task<> {
                              seen = request.parameter("name") + request.query("q").value_or("");
                              co_return;
                            },
                            {.subprotocols = "v2"});
  };
  run([&](Client) -> Task<> {
    HttpClient client;
    HttpClientRequest request("GET", url + percent_encode(text) + "?q=" + percent_encode(text));
    request.set_header("sec-websocket-protocol", "v1, v2");
    co_await client.websocket(request, [](WebSocket& socket) -> Task<> {
      EXPECT_EQ(socket.subprotocol(), "v2");
      co_return;
    });
  });
  EXPECT_EQ(seen, text + text);
  EXPECT_EQ(percent_encode("a-Z_0.~ ü+"), "a-Z_0.~%20%C3%BC%2B");
}

}  // namespace
}  // namespace coracle::net
