// Who waits for memory, who is refused, and who is disconnected.
#include <algorithm>
#include <tuple>

#include "tests/net/http/http_world.h"

namespace coracle::net {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kMemoryLimit = 1'000'000;

// The sizes are a multiple of what the simulated kernels buffer.
struct MemoryWorld : HttpWorld {
  MemoryWorld()
      : HttpWorld([this](HttpServer& server) { add_pages(server); },
                  {.body_bytes_max = 10 * kMemoryLimit, .held_bytes_max = kMemoryLimit}) {}

  void add_pages(HttpServer& server) {
    server.get("/large/{bytes}", [this](HttpRequest& request) -> Task<HttpResponse> {
      co_await request.reserve_response(std::stoul(request.parameter("bytes")));
      most_at_once = std::max(most_at_once, ++begun - ended);
      co_return std::string(std::stoul(request.parameter("bytes")), 'x');
    });
    server.get("/late/{bytes}", [](HttpRequest& request) -> Task<HttpResponse> {
      co_await sleep_for(1s);
      co_return std::string(std::stoul(request.parameter("bytes")), 'x');
    });
    server.get("/poll/{seconds}", [](HttpRequest& request) -> Task<HttpResponse> {
      co_await sleep_for(std::stoi(request.parameter("seconds")) * 1s);
      co_return std::string(400'000, 'x');
    });
    server.get("/medium", [](HttpRequest&) { return std::string(70'000, 'x'); });
    server.post("/", [](HttpRequest& request) -> Task<HttpResponse> {
      const std::string body = co_await request.body();
      co_await sleep_for(8s);  // not the client's fault
      co_return std::to_string(body.size());
    });
  }

  // Reads 50 KB after each `pause`.
  Task<> download(std::string path, Duration pause) {
    TcpStream stream = co_await TcpStream::connect(at_b);
    co_await stream.write(get(path));
    std::vector<std::byte> part(50'000);
    try {
      for (std::size_t bytes = 1; bytes > 0;) {
        co_await sleep_for(pause);
        bytes = co_await stream.read(part);
      }
      ++whole;
    } catch (const Error&) {
      ++broken;
    }
    ++ended;
  }

  Task<> download_at_once(int clients, std::string path, Duration pause) {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (int i = 0; i < clients; ++i)
        group.spawn("get", &MemoryWorld::download, this, path, pause);
      co_return;
    });
  }

  int begun = 0;
  int ended = 0;
  int most_at_once = 0;
  int whole = 0;
  int broken = 0;
};

TEST(HttpMemory, HasRoomForOneResponseOfAnySizeEvenIfItsClientPauses) {
  MemoryWorld world;
  world.run_client([&](HttpClient&) -> Task<> {
    for (int i = 0; i < 2; ++i) {
      TcpStream stream = co_await TcpStream::connect(world.at_b);
      co_await stream.write(get("/large/5000000"));
      co_await sleep_for(20s);
      const std::string response = co_await read_to_end(stream);
      EXPECT_EQ(body_of(response).size(), 5'000'000U);
    }
  });
}

TEST(HttpMemory, LetsSlowReadersTakeTurns) {
  MemoryWorld world;
  world.run_client(
      [&](HttpClient&) { return world.download_at_once(10, "/large/4000000", 200ms); });
  EXPECT_EQ(world.whole, 10);
  EXPECT_LE(world.most_at_once, 4) << "two in the server, and the ends of two in kernels";
  EXPECT_TRUE(world.has_logged("limit_delays limit=held_bytes_max")) << world.logged;
  EXPECT_FALSE(world.has_logged("http_closed")) << world.logged;
}

TEST(HttpMemory, SendsResponsesThatWereMadeAtOnce) {
  MemoryWorld world;
  world.run_client([&](HttpClient&) { return world.download_at_once(10, "/late/800000", 200ms); });
  EXPECT_EQ(world.whole, 10);
}

TEST(HttpMemory, DisconnectsClientsThatDoNotReadForTheSakeOfOthers) {
  MemoryWorld world;
  world.run_client([&](HttpClient& client) -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("idle", &MemoryWorld::download_at_once, &world, 2, "/late/5000000", 25s);
      co_await sleep_for(2s);
      const TimePoint began = now();
      for (int i = 0; i < 2; ++i) co_await client.get(world.url("/medium"));
      EXPECT_LT(now() - began, 1s) << "large responses do not hold up smaller ones";
      const HttpResponse large = co_await client.get(world.url("/large/4000000"));
      EXPECT_EQ(large.body().size(), 4'000'000U);
      EXPECT_GT(now() - began, 13s);
      EXPECT_LT(now() - began, 17s);
      group.cancel();
    });
  });
  EXPECT_TRUE(world.has_logged("http_closed")) << world.logged;
}

TEST(HttpMemory, AnswersSmallRequestsToTheRouteOfLargeDownloads) {
  MemoryWorld world;
  world.run_client([&](HttpClient& client) -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("slow", &MemoryWorld::download_at_once, &world, 2, "/large/3000000", 1s);
      co_await sleep_for(3s);
      const TimePoint began = now();
      for (int i = 0; i < 20; ++i) co_await client.get(world.url("/large/10"));
      EXPECT_LT(now() - began, 100ms);
    });
  });
  EXPECT_EQ(world.whole, 2);
}

TEST(HttpMemory, ForgetsALargeResponseOnceItIsSent) {
  MemoryWorld world;
  world.run_client([&](HttpClient& client) -> Task<> {
    co_await client.get(world.url("/late/2000000"));
    const TimePoint began = now();
    co_await world.download_at_once(100, "/late/10", 0s);
    EXPECT_LT(now() - began, 1100ms);
  });
  EXPECT_EQ(world.whole, 100);
}

// Many that have only begun, or one that is beyond the limit.
TEST(HttpMemory, IsNotTakenBySlowUploads) {
  for (const auto& [clients, size, sent] :
       {std::tuple{3, 900'000, 70'000}, {1, 9'000'000, 2'000'000}}) {
    MemoryWorld world;
    const std::string head =
        request_with("POST", "/", "Content-Length: " + std::to_string(size) + "\r\n");
    const std::string begun = head + std::string(static_cast<std::size_t>(sent), 'x');
    std::vector<TcpStream> slow(static_cast<std::size_t>(clients));
    world.run_client([&](HttpClient& client) -> Task<> {
      std::vector<TcpStream> streams = std::move(slow);
      for (TcpStream& stream : streams) {
        stream = co_await TcpStream::connect(world.at_b);
        co_await stream.write(begun);
      }
      co_await sleep_for(1s);
      const TimePoint began = now();
      const std::string body(400'000, 'x');
      co_await client.post(world.url("/"), body, "text/plain");
      EXPECT_LT(now() - began, 8s + 500ms);
    });
    EXPECT_FALSE(world.has_logged("http_closed")) << world.logged;
  }
}

TEST(HttpMemory, IsNotTakenByLongPolls) {
  MemoryWorld world;
  world.run_client([&](HttpClient& client) -> Task<> {
    co_await client.get(world.url("/poll/0"));
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("polls", &MemoryWorld::download_at_once, &world, 20, "/poll/200", 0s);
      co_await sleep_for(100ms);
      const TimePoint began = now();
      co_await client.get(world.url("/poll/0"));
      EXPECT_LT(now() - began, 500ms);
    });
  });
  EXPECT_EQ(world.whole, 20);
}

// Each takes 8 s to be answered.
TEST(HttpMemory, RefusesUploadsRatherThanLetThemWaitForHandlers) {
  MemoryWorld world;
  const std::string body(1'000'000, 'x');
  std::map<int, int> statuses;
  world.run_client([&](HttpClient& client) -> Task<> {
    const TimePoint began = now();
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (int i = 0; i < 20; ++i) {
        group.spawn("post", [&]() -> Task<> {
          const HttpResponse response = co_await client.post(world.url("/"), body, "text/plain");
          ++statuses[response.status()];
          EXPECT_LT(now() - began, response.header("Retry-After") ? 1s : 9s);
          EXPECT_EQ(response.header("Retry-After").has_value(), response.status() == 503);
        });
      }
      co_await sleep_for(1s);
      const HttpResponse small = co_await client.post(world.url("/"), "small", "text/plain");
      EXPECT_EQ(small.status(), 200);
    });
    const HttpResponse later = co_await client.post(world.url("/"), body, "text/plain");
    EXPECT_EQ(later.status(), 200);
  });
  EXPECT_EQ(statuses, (std::map<int, int>{{200, 10}, {503, 10}}));
  EXPECT_TRUE(world.has_logged("limit_refuses limit=held_bytes_max")) << world.logged;
}

TEST(HttpMemory, RefusesResponsesFarBeyondTheBudget) {
  MemoryWorld world;
  world.run_client([&](HttpClient&) { return world.download_at_once(12, "/late/1000000", 200ms); });
  EXPECT_TRUE(world.has_logged("limit_refuses limit=held_bytes_max")) << world.logged;
}

TEST(HttpMemory, SparesTenDownloadsOf10MBAndOneOf70MB) {
  HttpWorld world([](HttpServer& server) {
    server.get("/{bytes}", [](HttpRequest& request) {
      return std::string(std::stoul(request.parameter("bytes")), 'x');
    });
  });
  world.run_client([&](HttpClient& client) -> Task<> {
    const auto download = [&](std::size_t bytes) -> Task<> {
      HttpClientRequest request("GET", world.url("/" + std::to_string(bytes)));
      HttpDownload body = co_await client.open(request);
      std::vector<std::byte> part(100'000);
      while (const std::size_t got = co_await body.read(part)) bytes -= got;
      EXPECT_EQ(bytes, 0U);
    };
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (int i = 0; i <= 10; ++i)
        group.spawn("get", download, i == 0 ? 70'000'000U : 10'000'000U);
      co_return;
    });
  });
  EXPECT_EQ(world.logged, "");
}

TEST(HttpMemory, SendsALargeEventInPieces) {
  std::string data;
  std::string expected;
  for (std::size_t length = 16'370; length < 16'390; ++length) {
    data += std::string(length, 'x') + (length % 2 == 0 ? "\r\n" : "\r");
    expected += "data: " + std::string(length, 'x') + "\n";
  }
  HttpWorld world([&](HttpServer& server) {
    server.get("/", [&](HttpRequest&, HttpResponseStream& out) { return out.send_event(data); });
  });
  world.run_client([&](HttpClient& client) -> Task<> {
    const HttpResponse response = co_await client.get(world.url("/"));
    EXPECT_TRUE(response.body() == expected + "data: \n\n");
  });
}

TEST(HttpChunks, AreOneForEachWrite) {
  const std::string large(100'000, 'x');
  HttpWorld world([&](HttpServer& server) {
    server.get("/", [&](HttpRequest&, HttpResponseStream& out) -> Task<> {
      for (const std::string_view part : {std::string_view(large), {"a"}, {}, {large}})
        co_await out.write(part);
    });
  });
  const std::string chunk = "186a0\r\n" + large + "\r\n";
  EXPECT_TRUE(body_of(world.ask(get("/"))) == chunk + "1\r\na\r\n" + chunk + "0\r\n\r\n");
}

// Neither a comment, nor a probe, nor a later part may be taken for the rest of the chunk.
TEST(HttpChunks, AreFollowedByNothingIfTheirWriteIsCanceled) {
  for (const Duration pause : {0s, 100s}) {
    const std::string large(5'000'000, 'x');
    HttpWorld world([&](HttpServer& server) {
      server.get("/", [&](HttpRequest&, HttpResponseStream& out) -> Task<> {
        co_await out.send_event("first");
        const bool is_sent = co_await try_for(1s, out.write(large));
        EXPECT_FALSE(is_sent);
        co_await sleep_for(pause);
        co_await out.write("later");
      });
    });
    world.run_client([&](HttpClient&) -> Task<> {
      TcpStream stream = co_await TcpStream::connect(world.at_b);
      co_await stream.write(get("/"));
      co_await sleep_for(2s);
      Reader reader;
      co_await reader.read_from(stream);
      EXPECT_EQ(reader.code, std::errc::connection_reset);
      const std::size_t size = reader.text.find("4c4b40\r\n");
      EXPECT_TRUE(size == std::string::npos ||
                  reader.text.find_first_not_of('x', size + 8) == std::string::npos);
    });
  }
}

TEST(HttpChunks, EndWithAResetIfACompressedWriteIsCanceled) {
  Random random(1);
  std::string noise;
  while (noise.size() < 2'000'000) noise += static_cast<char>(random.next());
  HttpWorld world(
      [&](HttpServer& server) {
        server.get("/", [&](HttpRequest&, HttpResponseStream& out) -> Task<> {
          out.set_header("Content-Type", "text/plain");
          co_await try_for(1s, out.write(noise));
        });
      },
      {.compresses = true});
  world.run_client([&](HttpClient&) -> Task<> {
    TcpStream stream = co_await TcpStream::connect(world.at_b);
    co_await stream.write(get("/", "Accept-Encoding: gzip\r\n"));
    co_await sleep_for(2s);
    Reader reader;
    co_await reader.read_from(stream);
    EXPECT_EQ(reader.code, std::errc::connection_reset);
  });
}

// On virtual time, a call takes about a millisecond.
TEST(HttpMemory, EncodesOnThreadsThatBlockingCallsCannotOccupy) {
  const std::vector<std::string> list(100, std::string(1000, 'x'));
  std::vector<bool> is_aside;
  HttpWorld world(
      [&](HttpServer& server) {
        server.get("/block", [](HttpRequest&) -> Task<HttpResponse> {
          co_await task_group([](TaskGroup& group) -> Task<> {
            for (int i = 0; i < 800; ++i)
              group.spawn("block", []() -> Task<> { co_await run_blocking([] {}); });
            co_return;
          });
          co_return "done";
        });
        server.get("/list", [&](HttpRequest&) { return list; });
        server.get("/aside", [&](HttpRequest&) { return json_response_aside(list); });
        server.on_response([&](const HttpRequest& request, HttpResponse&) {
          is_aside.push_back(now() - request.arrived() >= 20us);
        });
      },
      {.compresses = true});
  world.run_client([&](HttpClient& client) -> Task<> {
    co_await try_for(5ms, client.get(world.url("/block")));
    for (const char* path : {"/list", "/aside"}) {
      HttpClientRequest request("GET", world.url(path));
      const HttpResponse response = co_await with_timeout(20ms, client.send(request));
      EXPECT_TRUE(response.body() == print_json(list) + "\n");
    }
    EXPECT_EQ(is_aside, std::vector<bool>(2, true));
  });
}

TEST(HttpMemory, DisconnectsAnUploadThatHasStopped) {
  MemoryWorld world;
  world.run_client([&](HttpClient& client) -> Task<> {
    TcpStream stopped = co_await TcpStream::connect(world.at_b);
    co_await stopped.write(request_with("POST", "/", "Content-Length: 3000000\r\n"));
    co_await stopped.write(std::string(2'000'000, 'x'));
    co_await sleep_for(20s);
    EXPECT_FALSE(world.has_logged("http_closed")) << "nobody needs the memory";
    const TimePoint began = now();
    const std::string body(3'000'000, 'x');
    const HttpResponse response = co_await client.post(world.url("/"), body, "text/plain");
    EXPECT_EQ(response.body(), "3000000");
    EXPECT_LT(now() - began, 8s + 2s);
  });
  EXPECT_TRUE(world.has_logged("http_closed")) << world.logged;
}

}  // namespace
}  // namespace coracle::net
