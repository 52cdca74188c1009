// HttpClient, against HttpServer and against servers that misbehave, on virtual time.
#include <coracle/net/buffered_reader.h>
#include <coracle/net/http/http_url.h>
#include <coracle/runtime/combinators.h>
#include "tests/net/http/http_world.h"

namespace coracle::net {
namespace {

void add_client_pages(HttpServer& server) {
  server.get("/hello", [](HttpRequest& request) {
    return std::string(request.header("X-Name").value_or("nobody"));
  });
  server.post("/echo", [](HttpRequest& request) -> Task<HttpResponse> {
    const std::string type(request.header("Content-Type").value_or(""));
    const std::string body = co_await request.body();
    co_return HttpResponse(201, body).set_header("Content-Type", type);
  });
  server.get("/moved",
             [](HttpRequest&) { return HttpResponse(302).set_header("Location", "/hello"); });
  server.get("/peer", [](HttpRequest& request) { return request.peer_name(); });
  server.get("/count", [](HttpRequest&, HttpResponseStream& response) -> Task<> {
    for (int i = 0; i < 3; ++i) {
      co_await response.write(std::to_string(i));
      co_await sleep_for(1s);
    }
  });
  server.get("/slow", [](HttpRequest&) -> Task<HttpResponse> {
    co_await sleep_for(1min);
    co_return "slow";
  });
}

TEST(HttpClient, SendsRequests) {
  HttpWorld world(add_client_pages);
  world.run_client([&](HttpClient& client) -> Task<> {
    HttpResponse response = co_await client.get(world.url("/hello?a=b#fragment"));
    EXPECT_EQ(response.status(), 200);
    EXPECT_EQ(response.body(), "nobody");
    EXPECT_EQ(response.header("content-type"), "text/plain; charset=utf-8");
    const std::string body = pattern(500'000);
    response = co_await client.post(world.url("/echo"), body, "a/b");
    EXPECT_EQ(response.status(), 201);
    EXPECT_EQ(response.header("Content-Type"), "a/b");
    expect_equal_bytes(response.body(), body);
    HttpClientRequest request("GET", world.url("/hello"));
    request.set_header("X-Name", "ann");
    response = co_await client.send(request);
    EXPECT_EQ(response.body(), "ann");
    response = co_await client.send(HttpClientRequest("HEAD", world.url("/hello")));
    EXPECT_EQ(response.body(), "");
    EXPECT_EQ(response.header("Content-Length"), "6");
  });
}

TEST(HttpClient, DoesNotFollowRedirects) {
  HttpWorld world(add_client_pages);
  world.run_client([&](HttpClient& client) -> Task<> {
    const HttpResponse response = co_await client.get(world.url("/moved"));
    EXPECT_EQ(response.status(), 302);
    EXPECT_EQ(response.header("Location"), "/hello");
  });
}

TEST(HttpClient, UsesConnectionsAgain) {
  HttpWorld world(add_client_pages);
  world.run_client([&](HttpClient& client) -> Task<> {
    const HttpResponse first = co_await client.get(world.url("/peer"));
    const HttpResponse second = co_await client.get(world.url("/peer"));
    EXPECT_EQ(first.body(), second.body());
    // Two at a time need two connections.
    const auto both =
        co_await when_all(client.get(world.url("/peer")), client.get(world.url("/peer")));
    EXPECT_NE(std::get<0>(both).body(), std::get<1>(both).body());
    co_await sleep_for(31s);
    const HttpResponse later = co_await client.get(world.url("/peer"));
    EXPECT_NE(later.body(), std::get<0>(both).body()) << "it was idle for too long";
    EXPECT_NE(later.body(), std::get<1>(both).body());
  });
}

TEST(HttpClient, ReadsAResponseInParts) {
  HttpWorld world(add_client_pages);
  world.run_client([&](HttpClient& client) -> Task<> {
    std::array<std::byte, 10> buffer{};
    {
      HttpDownload download = co_await client.open(HttpClientRequest("GET", world.url("/count")));
      EXPECT_EQ(download.status(), 200);
      for (int i = 0; i < 3; ++i) {
        const std::size_t bytes = co_await download.read(buffer);
        EXPECT_EQ(bytes, 1U);
        EXPECT_EQ(buffer[0], static_cast<std::byte>('0' + i));
        EXPECT_LT(since_begin(), (i + 1) * 1s) << "as soon as it arrives";
      }
      const std::size_t bytes = co_await download.read(buffer);
      EXPECT_EQ(bytes, 0U);
    }
    // One that is not read to the end costs its connection.
    const HttpResponse before = co_await client.get(world.url("/peer"));
    {
      const HttpDownload download =
          co_await client.open(HttpClientRequest("GET", world.url("/count")));
    }
    const HttpResponse after = co_await client.get(world.url("/peer"));
    EXPECT_NE(before.body(), after.body());
  });
}

TEST(HttpClient, SendsABodyInParts) {
  HttpWorld world(add_client_pages);
  world.run_client([&](HttpClient& client) -> Task<> {
    const std::string body = pattern(100'000);
    std::size_t sent = 0;
    HttpClientRequest request("POST", world.url("/echo"));
    request.set_body([&](std::span<std::byte> buffer) -> Task<std::size_t> {
      const std::size_t bytes = std::min({buffer.size(), body.size() - sent, std::size_t{7000}});
      std::memcpy(buffer.data(), body.data() + sent, bytes);
      sent += bytes;
      co_return bytes;
    });
    const HttpResponse response = co_await client.send(request);
    expect_equal_bytes(response.body(), body);
    request.set_body([](std::span<std::byte>) -> Task<std::size_t> {
      throw Error(EIO, "read", "disk");
      co_return 0;
    });
    const std::error_code code = co_await code_of(client.send(request));
    EXPECT_EQ(code, std::errc::io_error) << "the connection is closed, not used again";
    const HttpResponse next = co_await client.get(world.url("/hello"));
    EXPECT_EQ(next.body(), "nobody");
  });
}

TEST(HttpClient, HasATimeout) {
  HttpWorld world(add_client_pages);
  world.run_client([&](HttpClient& client) -> Task<> {
    const std::error_code code = co_await code_of(client.get(world.url("/slow")));
    EXPECT_EQ(code, std::errc::timed_out);
    EXPECT_GE(since_begin(), 30s);
    EXPECT_LT(since_begin(), 31s);
  });
}

TEST(HttpClient, ReachesUnixSocketsOnlyIfAllowed) {
  for (const bool allows : {true, false}) {
    HttpWorld world(add_client_pages);
    HttpClientOptions options;
    if (allows) options.allows_unix_sockets = true;
    const auto program = [&](HttpClient& client) -> Task<> {
      const std::error_code code = co_await code_of(client.get("http+unix://%2Fnone/"));
      EXPECT_EQ(code, allows ? std::errc::no_such_file_or_directory : std::errc::permission_denied);
    };
    world.run_client(program, options);
  }
}

TEST(HttpClient, RefusesUrlsThatItCannotUse) {
  HttpWorld world(add_client_pages);
  world.run_client([&](HttpClient& client) -> Task<> {
    for (const char* url :
         {"", "b:7000/", "ftp://b/", "http://", "http:///a", "http://b:x/", "http://b:99999/",
          "http://user:50%@b/", "http://b/a b", "http://b/\r\nX: y", "http://b/\xc3\xbc",
          "http://b c/", "http+unix:///a", "http+unix://%2/a"}) {
      const std::error_code code = co_await code_of(client.get(url));
      EXPECT_EQ(code, std::errc::invalid_argument) << url;
    }
    const std::error_code code = co_await code_of(client.get("https://b/"));
    EXPECT_EQ(code, std::errc::protocol_not_supported) << "it has no Encryption";
    const std::error_code method =
        co_await code_of(client.send(HttpClientRequest("GET /x HTTP/1.1\r\nA:", world.url("/"))));
    EXPECT_EQ(method, std::errc::invalid_argument);
  });
}

TEST(HttpUrl, HasTheseParts) {
  struct Case {
    const char* url;
    const char* server;
    const char* host;
    const char* target;
  };
  for (const Case& tried : {
           Case{"http://a", "a:80", "a", "/"},
           Case{"HTTP://a.b:80/c?d=e#f", "a.b:80", "a.b", "/c?d=e"},
           Case{"http://a:443/", "a:443", "a:443", "/"},
           Case{"https://a:443?b", "a:443", "a", "/?b"},
           Case{"https://10.0.0.7:8443/%20", "10.0.0.7:8443", "10.0.0.7:8443", "/%20"},
           Case{"http://a:/", "a:80", "a", "/"},
           Case{"http://[fe80::1%25eth0]:7/", "[fe80::1%eth0]:7", "[fe80::1]:7", "/"},
           Case{"http://[fe80::1%eth0]/", "[fe80::1%eth0]:80", "[fe80::1]", "/"},
           Case{"http://[::1]/", "[::1]:80", "[::1]", "/"},
           Case{"http://[::1]:7000/", "[::1]:7000", "[::1]:7000", "/"},
       }) {
    const HttpUrl url = parse_http_url(tried.url);
    EXPECT_EQ(url.server.to_string(), tried.server) << tried.url;
    EXPECT_EQ(url.authority, tried.host) << tried.url;
    EXPECT_EQ(url.target, tried.target) << tried.url;
  }
}

// Answers each connection with the next of these texts, and closes it.
struct ScriptedServer : TwoHosts {
  explicit ScriptedServer(std::vector<std::string> answers, Duration pause = Duration::zero()) {
    b.start([this, answers = std::move(answers), pause]() -> Task<> {
      TcpListener listener = TcpListener::listen(at_b);
      for (const std::string& answer : answers) {
        TcpStream stream = co_await listener.accept();
        requests.push_back(co_await read_once(stream));
        co_await stream.write(answer);
        co_await sleep_for(pause);
      }
    });
  }
  void run_client(std::function<Task<>(HttpClient&)> program, HttpClientOptions options = {}) {
    a.start([program = std::move(program), options]() -> Task<> {
      HttpClient client(options);
      co_await program(client);
    });
    run_to_the_end(world);
  }
  const std::string url = "http://" + at_b.to_string() + "/x";
  std::vector<std::string> requests;
};

TEST(HttpClient, SendsOneWriteInOneForm) {
  ScriptedServer server({"HTTP/1.1 200 OK\r\n\r\nuntil the end"});
  server.run_client([&](HttpClient& client) -> Task<> {
    const HttpResponse response = co_await client.post(server.url, "body", "a/b");
    EXPECT_EQ(response.body(), "until the end");
  });
  EXPECT_EQ(server.requests.at(0),
            "POST /x HTTP/1.1\r\nHost: " + server.at_b.to_string() +
                "\r\nUser-Agent: coracle\r\nContent-Type: a/b"
                "\r\nAccept-Encoding: gzip\r\nContent-Length: 4\r\n\r\nbody");
}

constexpr const char* kKeptResponse = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";

// The server closes each connection after one response, without saying so before.
TEST(HttpClient, NoticesThatAnIdleConnectionWasClosed) {
  ScriptedServer server({kKeptResponse, kKeptResponse});
  server.run_client([&](HttpClient& client) -> Task<> {
    for (int i = 0; i < 2; ++i) {
      const HttpResponse response = co_await client.post(server.url, "", "a/b");
      EXPECT_EQ(response.body(), "ok");
      co_await sleep_for(1s);
    }
  });
}

// The server closes the connection at the moment when the next request is on its way.
TEST(HttpClient, RepeatsOnlyRequestsThatAreSafeToRepeat) {
  for (const bool is_safe : {true, false}) {
    ScriptedServer server({kKeptResponse, kKeptResponse}, 100ms);
    server.set_latency(50ms);
    server.run_client([&](HttpClient& client) -> Task<> {
      const HttpResponse first = co_await client.get(server.url);
      EXPECT_EQ(first.body(), "ok");
      co_await sleep_for(75ms);  // the end of the connection arrives 25 ms later
      const std::error_code code =
          co_await code_of(client.send(HttpClientRequest(is_safe ? "PUT" : "POST", server.url)));
      EXPECT_EQ(code,
                is_safe ? std::error_code() : std::make_error_code(std::errc::connection_reset));
      if (!is_safe) co_await client.get(server.url);  // what the server still waits for
    });
    EXPECT_EQ(server.requests.size(), 2U);
  }
}

TEST(HttpClient, DoesNotUseAConnectionAgainThatWillBeClosed) {
  const std::string last = "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\nok";
  ScriptedServer server({last, kKeptResponse}, 100ms);
  server.run_client([&](HttpClient& client) -> Task<> {
    for (int i = 0; i < 2; ++i) {
      const HttpResponse response = co_await client.post(server.url, "", "a/b");
      EXPECT_EQ(response.body(), "ok");
    }
  });
}

TEST(HttpClient, DoesNotRepeatOnANewConnection) {
  ScriptedServer server({"", kKeptResponse});
  server.run_client([&](HttpClient& client) -> Task<> {
    const std::error_code code = co_await code_of(client.get(server.url));
    EXPECT_EQ(code, std::errc::connection_reset);
    co_await client.get(server.url);
  });
}

TEST(HttpClient, SkipsResponsesThatAreNotFinal) {
  ScriptedServer server(
      {std::string("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nA: b\r\n\r\n") +
       kKeptResponse});
  server.run_client([&](HttpClient& client) -> Task<> {
    const HttpResponse response = co_await client.get(server.url);
    EXPECT_EQ(response.status(), 200);
    EXPECT_EQ(response.body(), "ok");
    EXPECT_EQ(response.header("A"), std::nullopt);
  });
}

// A server may answer a request before it has read all of it, and close the connection.
TEST(HttpClient, ReadsAnEarlyRefusal) {
  HttpWorld world(add_client_pages, {.body_bytes_max = 1000});
  world.run_client([&](HttpClient& client) -> Task<> {
    const HttpResponse response =
        co_await client.post(world.url("/echo"), std::string(5'000'000, 'x'), "a/b");
    EXPECT_EQ(response.status(), 413);
  });
}

TEST(HttpClient, ReportsMalformedAndIncompleteResponses) {
  const std::vector<std::string> answers = {
      "SSH-2.0-OpenSSH_9.2\r\n",
      "220 smtp\r\n",
      "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nok",
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n",
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nx\r\nok\r\n",
      "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\nok",
      "HTTP/1.1 200 OK\r\nContent-Le",
      "HTTP/1.1 101 Switching Protocols\r\nUpgrade: x\r\nConnection: upgrade\r\n\r\n",
      "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nContent-Length: 1\r\n\r\nok",
      "HTTP/1.1 200 OK\r\nA: b\rContent-Length: 2\r\n\r\nok",
  };
  ScriptedServer server(answers);
  server.run_client([&](HttpClient& client) -> Task<> {
    for (const std::string& answer : answers) {
      const std::error_code code = co_await code_of(client.get(server.url));
      EXPECT_TRUE(code) << answer;
    }
  });
}

TEST(HttpClient, HasALimitForResponses) {
  HttpWorld world([](HttpServer& server) {
    server.get("/{size}", [](HttpRequest& request) {
      return std::string(std::stoul(request.parameter("size")), 'x');
    });
  });
  world.run_client(
      [&](HttpClient& client) -> Task<> {
        const HttpResponse good = co_await client.get(world.url("/1000"));
        EXPECT_EQ(good.body().size(), 1000U);
        const std::error_code code = co_await code_of(client.get(world.url("/1001")));
        EXPECT_EQ(code, FramingError::too_long);
      },
      {.body_bytes_max = 1000});
}

TEST(HttpClient, ReadsWhatCurlReads) {
  const std::vector<std::string> answers = {
      "HTTP/1.1 200 OK\nA: b c\nX Y: 1\n: 2\nZ: \x01\nTransfer-Encoding: chunked\n\n3  "
      "\r\nok\n\r\n0 \nT: u v\n\n",
      "HTTP/1.1 200 OK\nA: b c\nContent-Length: 3\n\nok\n",
      "HTTP/1.1 200\r\nA: b\r\n\t c\r\nContent-Length : 3\n\r\nok\n",
      "HTTP/1.1 200 OK\r\nA: b c\r\nContent-Length: 3, 3\r\ncontent-length: 3\r\n\r\nok\n",
      "HTTP/1.1 200 OK\r\nA: b c\r\nContent-Length: 1\r\nTransfer-Encoding: "
      "chunked\r\n\r\n3\r\nok\n\r\n0\r\n\r\n",
      "HTTP/1.1 200 OK\nA: b c\nTransfer-Encoding: chunked\nTransfer-Encoding: "
      "chunked\n\n1\no\n2;x\nk\n\n0\n\n",
      "HTTP/1.1 200 OK\r\nA: b c\r\nTransfer-Encoding: identity\r\n\r\nok\n",
      "HTTP/1.1 103 Early Hints\r\nContent-Length: 9\r\n\r\nHTTP/1.0 200 OK\r\nA: b c\r\n\r\nok\n",
  };
  ScriptedServer server(answers);
  server.run_client([&](HttpClient& client) -> Task<> {
    for (const std::string& answer : answers) {
      const HttpResponse response = co_await client.get(server.url);
      EXPECT_EQ(response.body(), "ok\n") << answer;
      EXPECT_EQ(response.header("A"), "b c") << answer;
    }
  });
  ScriptedServer strict({answers.front()});
  strict.run_client(
      [&](HttpClient& client) -> Task<> {
        const std::error_code code = co_await code_of(client.get(strict.url));
        EXPECT_EQ(code, std::errc::protocol_error);
      },
      {.accepts_bare_line_feeds = false});
}

TEST(HttpClient, WaitsForNoBodyWhereThereIsNone) {
  for (const std::string status : {"204", "304"}) {
    for (const char* header : {"Content-Length: 9", "Transfer-Encoding: chunked"}) {
      ScriptedServer server({"HTTP/1.1 " + status + " X\r\n" + header + "\r\n\r\n"}, 1h);
      server.run_client([&](HttpClient& client) -> Task<> {
        const HttpResponse response = co_await client.get(server.url);
        EXPECT_EQ(std::to_string(response.status()), status);
      });
    }
  }
}

TEST(HttpUrl, KeepsItsSecrets) {
  ScriptedServer server({kKeptResponse});
  server.run_client([&](HttpClient& client) -> Task<> {
    co_await client.get("http://Aladdin:open%20sesame@b:7000/");
    for (const char* url : {"http://ann:secret@b:9/", "ftp://ann:secret@b/", "ann:secret@b",
                            "http://ann:secret/secret@b/", "http://ann:secret#@secret@b/",
                            "http://b/a b?password=secret", "http://b/ ?a@b&secret",
                            "https://secret@b/", "http+unix://ann:secret@%2Fnone/"}) {
      try {
        co_await client.get(url);
        ADD_FAILURE() << url;
      } catch (const Error& error) {
        EXPECT_EQ(count_of(error.what(), "secret"), 0) << error.what();
      }
    }
  });
  EXPECT_EQ(header_of(server.requests.at(0), "Authorization"),
            "Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==");
  EXPECT_EQ(header_of(server.requests.at(0), "Host"), "b:7000");
}

}  // namespace
}  // namespace coracle::net
