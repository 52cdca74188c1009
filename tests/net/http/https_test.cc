// HTTP over TLS: between our own client and server in a simulation, and with curl.
#include <coracle/net/http.h>

#include <gtest/gtest.h>

#include <coracle/net/buffered_reader.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/process.h>
#include "tests/net/sim/hosts.h"
#include "tests/net/tls/tls_world.h"

namespace coracle::net {
namespace {

Task<> serve_hello(Address address, TlsOptions options) {
  const Tls tls(std::move(options));
  HttpServer server;
  server.get("/hello", [](HttpRequest& /*request*/) { return "hello\n"; });
  server.websocket("/ws", [](HttpRequest&, WebSocket& socket) { return socket.send("hello"); });
  TcpListener listener = TcpListener::listen(address);
  const ServeOptions encrypted{.encryption = &tls};
  co_await server.serve(listener, encrypted);
}

Task<> get_twice(std::string url, TlsOptions options, std::string& seen) {
  const Tls tls(std::move(options));
  HttpClientOptions encrypted;
  encrypted.encryption = &tls;
  HttpClient client(encrypted);
  for (int i = 0; i < 2; ++i) {
    try {
      const HttpResponse response = co_await client.get(url);
      seen += response.body();
    } catch (const Error& error) {
      seen += error.what();
    }
  }
}

TEST(Https, ClientsCheckTheName) {
  TwoHosts hosts;
  Certificates certificates;
  certificates.issue_for("server", {"web.test"});
  hosts.network.set_addresses("web.test", {hosts.at_b});
  hosts.network.set_addresses("other.test", {hosts.at_b});
  hosts.b.start(serve_hello, hosts.at_b, certificates.options("server"));
  std::string seen;
  hosts.a.start(get_twice, "https://web.test:7000/hello", certificates.options(), std::ref(seen));
  hosts.world.run_for(5s);
  EXPECT_EQ(seen, "hello\nhello\n");
  seen.clear();
  hosts.a.start(get_twice, "https://other.test:7000/hello", certificates.options(), std::ref(seen));
  hosts.world.run_for(5s);
  EXPECT_NE(seen.find("The peer's certificate is for another name"), seen.npos) << seen;
}

// RFC 6455, section 4.1
TEST(Https, WebSocketsNameTheirServerAndUsePort443) {
  TwoHosts hosts;
  Certificates certificates;
  Reader hello;
  hosts.network.set_addresses("web.test", {hosts.at_b});
  hosts.b.start(accept_and_read, sim::Network::address_of(hosts.b, 443), std::ref(hello));
  hosts.a.start([&]() -> Task<> {
    const Tls tls(certificates.options());
    HttpClient client({.encryption = &tls});
    co_await code_of(
        client.websocket("wss://web.test", [](WebSocket& socket) { return socket.send(""); }));
  });
  run_to_the_end(hosts.world);
  EXPECT_NE(hello.text.find("web.test"), std::string::npos);
  EXPECT_EQ(hello.text.find("GET /"), std::string::npos);
}

TEST(Https, CarriesWebSocketsAlsoThroughAProxy) {
  TwoHosts hosts;
  Certificates certificates;
  certificates.issue_for("server", {"web.test"});
  Host& between = hosts.world.add_host("proxy");
  const Address proxy = sim::Network::address_of(between, 3128);
  for (const char* name : {"web.test", "other.test"})
    hosts.network.set_addresses(name, {hosts.at_b});
  hosts.b.start(serve_hello, hosts.at_b, certificates.options("server"));
  std::string seen;
  between.start([&]() -> Task<> {
    const auto pass = [](Stream& from, Stream& to) -> Task<> {
      for (std::string bytes = "x"; !bytes.empty();) {
        bytes = co_await read_once(from, 4096);
        co_await to.write(bytes);
      }
    };
    TcpListener listener = TcpListener::listen(proxy);
    co_await serve(listener, [&](TcpStream client) -> Task<> {
      const std::string request = co_await read_once(client, 4096);
      seen += request.substr(0, 9);
      TcpStream server = co_await TcpStream::connect(hosts.at_b);
      co_await client.write("HTTP/1.1 200 OK\r\n\r\n");
      co_await when_any(pass(client, server), pass(server, client));
    });
  });
  const auto hear = [&](WebSocket& socket) -> Task<> {
    while (const auto message = co_await socket.receive()) seen += message->data();
    seen += std::to_string(socket.close_code());
  };
  for (const std::string& via : {std::string(), proxy.to_string()}) {
    hosts.a.start([&]() -> Task<> {
      const Tls tls(certificates.options());
      HttpClient client({.encryption = &tls, .proxy = via});
      co_await client.websocket("wss://web.test:7000/ws", hear);
      const std::error_code code =
          co_await code_of(client.websocket("wss://other.test:7000/ws", hear));
      EXPECT_TRUE(code);
      const HttpResponse response = co_await client.get("https://web.test:7000/hello");
      seen += response.body();
    });
    hosts.world.run_for(3s);
  }
  EXPECT_EQ(seen, "hello1000hello\nCONNECT whello1000CONNECT oCONNECT whello\n");
  between.end_all();
}

TEST(Https, CurlGetsAPage) {
  Certificates certificates;
  certificates.issue_for("server", {"localhost"});
  in_loop([&]() -> Task<> {
    TlsOptions options = certificates.options("server");
    options.protocols = {"http/1.1"};
    const Tls tls(options);
    HttpServer server;
    server.get("/hello", [](HttpRequest& /*request*/) { return "hello\n"; });
    TcpListener listener = TcpListener::listen(Address::loopback(0));
    const ServeOptions encrypted{.encryption = &tls};
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("server", [&] { return server.serve(listener, encrypted); });
      const std::string port = std::to_string(listener.local_address().port());
      const std::string url = "https://localhost:" + port + "/hello";
      const std::vector<std::string> arguments{"-sS",
                                               "--noproxy",
                                               "*",
                                               "--max-time",
                                               "20",
                                               "--cacert",
                                               certificates.path("ca.crt"),
                                               "--resolve",
                                               "localhost:" + port + ":127.0.0.1",
                                               url,
                                               url};
      ProcessOptions curl("curl", arguments);
      const ProcessOutput output = co_await run_process(std::move(curl));
      EXPECT_EQ(output.output + output.error, "hello\nhello\n");
      group.cancel();
    });
  });
}

TEST(Https, HandlersSeeTheCertificateAndTheEndOfTheirClient) {
  TlsWorld net;
  std::string seen;
  net.b.start([&]() -> Task<> {
    TlsOptions options = net.certificates.options("server");
    options.clients_need_certificates = true;
    const Tls tls(options);
    HttpServer server;
    server.post("/", [&](HttpRequest& request) -> Task<HttpResponse> {
      seen = request.peer_subject();
      EXPECT_TRUE(request.proves_name("client.test"));
      EXPECT_FALSE(request.proves_name("db.test"));
      co_await sleep_for(1h);
      co_return "late";
    });
    TcpListener listener = TcpListener::listen(net.at_b);
    co_await server.serve(listener, {.encryption = &tls});
  });
  net.network.set_addresses("db.test", {net.at_b});
  net.a.start([&]() -> Task<> {
    const Tls tls(net.certificates.options("client"));
    HttpClient client({.encryption = &tls, .timeout = 1s});
    co_await code_of(client.post("https://db.test:7000/", pattern(20'000), "a/b"));
  });
  net.world.run_for(3s);
  EXPECT_EQ(seen, "CN=client");
  EXPECT_EQ(net.network.sockets_of(net.b), 1U);
}

// The server's process is killed after its response, so it sends no end mark.
std::error_code outcome_without_end_mark(std::string response, bool needs_end_mark) {
  TlsWorld net;
  net.b.start([&]() -> Task<> {
    const Tls tls(net.certificates.options("server"));
    TcpStream plain = co_await accept_at(net.at_b);
    Stream stream = co_await tls.accept(std::move(plain));
    co_await read_once(stream, 4096);
    co_await stream.write(response);
    net.b.crash();
    co_await sleep_for(1s);
  });
  net.network.set_addresses("db.test", {net.at_b});
  std::error_code code = std::make_error_code(std::errc::operation_in_progress);
  net.a.start([&]() -> Task<> {
    const Tls tls(net.certificates.options());
    HttpClientOptions options{.encryption = &tls};
    if (!needs_end_mark) options.needs_end_mark = false;
    HttpClient client(options);
    code = co_await code_of(client.get("https://db.test:7000/"));
  });
  net.world.run_for(5s);
  return code;
}

TEST(Https, NeedsTheEndMarkOnlyWithoutALength) {
  const std::string ok = "HTTP/1.1 200 OK\r\n";
  EXPECT_EQ(outcome_without_end_mark(ok + "\r\nhello", false), std::error_code());
  EXPECT_EQ(outcome_without_end_mark(ok + "\r\nhello", true), TlsError::cut_off);
  EXPECT_EQ(outcome_without_end_mark(ok + "Content-Length: 5\r\n\r\nhello", true),
            std::error_code());
  EXPECT_EQ(outcome_without_end_mark(ok + "Content-Length: 6\r\n\r\nhello", false),
            FramingError::ended_inside);
}

}  // namespace
}  // namespace coracle::net
