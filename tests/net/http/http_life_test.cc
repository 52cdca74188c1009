// How connections and handlers end: when the server stops, is canceled, or the client leaves.
#include <map>
#include <stdexcept>

#include <coracle/runtime/event.h>
#include "tests/net/http/http_world.h"

namespace coracle::net {
namespace {

using namespace std::chrono_literals;

// A server that is told to stop after a second.
struct StoppingServer : TwoHosts {
  explicit StoppingServer(std::function<void(HttpServer&)> prepare, Duration drain = 20s) {
    b.start([this, prepare = std::move(prepare), drain]() -> Task<> {
      HttpServer server;
      prepare(server);
      TcpListener listener = TcpListener::listen(at_b);
      static_cast<void>(co_await try_for(1s, server.serve(listener, {.drain = drain})));
      ended = since_begin();
    });
  }
  HttpAnswer send(std::string request) { return send({std::move(request)}, 1ms); }
  HttpAnswer send(std::vector<std::string> parts, Duration pause) {
    HttpAnswer answer;
    a.start(send_parts, at_b, std::move(parts), pause, std::ref(answer));
    run_to_the_end(world);
    return answer;
  }
  Duration ended{};
};

void add_slow_page(HttpServer& server) {
  server.get("/slow", [](HttpRequest&) -> Task<HttpResponse> {
    co_await sleep_for(10s);
    co_return "slow\n";
  });
  server.get("/", [](HttpRequest&) { return "fast\n"; });
}

TEST(HttpDrain, ClosesIdleConnectionsAfterASecond) {
  StoppingServer server(add_slow_page);
  const HttpAnswer answer = server.send("GET / HTTP/1.1\r\nHost: b\r\n\r\n");
  EXPECT_EQ(body_of(answer.text), "fast\n");
  EXPECT_EQ(answer.code, std::error_code());
  EXPECT_LT(server.ended, 2100ms);
}

TEST(HttpDrain, FinishesRequestsThatHaveArrived) {
  StoppingServer server(add_slow_page);
  const std::string request = "GET /slow HTTP/1.1\r\nHost: b\r\n\r\n";
  const HttpAnswer answer = server.send(request + request);
  EXPECT_EQ(count_of(answer.text, "slow\n"), 1) << "the second one would take until later";
  EXPECT_NE(answer.text.find("Connection: close"), std::string::npos);
  EXPECT_GE(server.ended, 10s);
  EXPECT_LT(server.ended, 11s);
}

TEST(HttpDrain, CancelsWhatTakesLonger) {
  StoppingServer server(add_slow_page, 2s);
  const HttpAnswer answer = server.send("GET /slow HTTP/1.1\r\nHost: b\r\n\r\n");
  EXPECT_EQ(answer.text, "");
  EXPECT_GE(server.ended, 3s);
  EXPECT_LT(server.ended, 4s);
}

struct Ended {
  bool& flag;
  ~Ended() { flag = true; }
};

void add_events(HttpServer& server, Event& more, bool& ended) {
  server.get("/events", [&](HttpRequest&, HttpResponseStream& response) -> Task<> {
    const Ended at_end{ended};
    co_await response.send_event("one\r\ntwo\nthree\n", "tick", "7");
    co_await more.wait();
    co_await response.send_event("last");
  });
}

TEST(HttpEvents, AreFormattedForBrowsers) {
  Event more;
  bool ended = false;
  HttpWorld world([&](HttpServer& server) {
    server.get("/old", [](HttpRequest&, HttpResponseStream& response) -> Task<> {
      co_await response.send_event("one\r\ntwo\nthree\n", "tick", "7");
      co_await response.send_event("");
    });
    server.get("/bad", [](HttpRequest&, HttpResponseStream& response) -> Task<> {
      co_await response.send_event("x", "a\ndata: forged");
    });
    add_events(server, more, ended);
  });
  const std::string answer = world.ask("GET /old HTTP/1.0\r\n\r\n");
  EXPECT_NE(answer.find("Content-Type: text/event-stream\r\n"), std::string::npos) << answer;
  EXPECT_EQ(body_of(answer),
            "event: tick\nid: 7\ndata: one\ndata: two\ndata: three\ndata: \n\ndata: \n\n");
  EXPECT_EQ(status_of(world.ask(get("/bad"))), 500);
}

TEST(HttpEvents, CancelTheirHandlerWhenTheClientHasGone) {
  Event more;
  bool ended = false;
  HttpWorld world([&](HttpServer& server) { add_events(server, more, ended); });
  std::string seen;
  world.a.start([&]() -> Task<> {
    TcpStream stream = co_await TcpStream::connect(world.at_b);
    co_await stream.write(get("/events"));
    static_cast<void>(co_await try_for(40s, [&]() -> Task<> {
      for (;;) seen += co_await read_once(stream);
    }));
  });
  world.world.run_for(39s);
  EXPECT_EQ(count_of(seen, "3\r\n:\n\n\r\n"), 2) << "a comment every 15 s keeps proxies content";
  EXPECT_FALSE(ended);
  world.world.run_for(40s);
  EXPECT_TRUE(ended);
  EXPECT_EQ(world.network.sockets_of(world.b), 1U);
  EXPECT_FALSE(world.has_logged("http_failed")) << world.logged;
}

TEST(HttpStream, EndsWhenTheClientHasGone) {
  bool ended = false;
  HttpWorld world([&](HttpServer& server) {
    server.get("/endless", [&](HttpRequest&, HttpResponseStream& response) -> Task<> {
      const Ended at_end{ended};
      for (;;) {
        co_await response.write("more");
        co_await sleep_for(1s);
      }
    });
  });
  world.a.start([&]() -> Task<> {
    TcpStream stream = co_await TcpStream::connect(world.at_b);
    co_await stream.write(get("/endless"));
    co_await sleep_for(3s);
  });
  world.world.run_for(2s);
  EXPECT_FALSE(ended);
  world.world.run_for(5s);
  EXPECT_TRUE(ended);
  EXPECT_FALSE(world.has_logged("http_failed")) << "that is not the fault of the handler";
}

// The handler turns the Error of its client into something else.
TEST(HttpStream, ABugIsLoggedEvenIfTheClientHasGone) {
  HttpWorld world([](HttpServer& server) {
    server.post("/upload", [](HttpRequest& request) -> Task<HttpResponse> {
      try {
        co_return co_await request.body();
      } catch (const Error&) {
        throw std::logic_error("no upload");
      }
    });
    server.get("/", [](HttpRequest&) { return "still here"; });
  });
  world.a.start([&]() -> Task<> {
    TcpStream stream = co_await TcpStream::connect(world.at_b);
    co_await stream.write("POST /upload HTTP/1.1\r\nHost: b\r\nContent-Length: 9\r\n\r\nhalf");
    co_await sleep_for(1s);
    stream.reset();
  });
  world.world.run_for(5s);
  EXPECT_TRUE(world.has_logged("http_failed")) << world.logged;
  EXPECT_TRUE(world.has_logged("no upload")) << world.logged;
  EXPECT_FALSE(world.has_logged("handler_threw")) << world.logged;
  EXPECT_EQ(body_of(world.ask(get("/"))), "still here");
}

TEST(HttpStream, CanAnswerWhileItReads) {
  HttpWorld world([&](HttpServer& server) {
    server.post("/echo", [&](HttpRequest& request, HttpResponseStream& response) -> Task<> {
      std::array<std::byte, 100> buffer{};
      response.set_header("Content-Length", *request.header("Content-Length"));
      while (const std::size_t bytes = co_await request.read(buffer)) {
        co_await response.write({reinterpret_cast<const char*>(buffer.data()), bytes});
      }
    });
  });
  const std::string body = pattern(100'000);
  const std::string request = "POST /echo HTTP/1.1\r\nHost: b\r\nContent-Length: 100000\r\n";
  expect_equal_bytes(body_of(world.ask(request + "Connection: close\r\n\r\n" + body)), body);
}

TEST(HttpStream, MustKeepItsPromiseOfALength) {
  HttpWorld world([&](HttpServer& server) {
    server.get("/{length}", [&](HttpRequest& request, HttpResponseStream& response) -> Task<> {
      response.set_header("Content-Length", request.parameter("length"));
      co_await response.write("123");
    });
  });
  EXPECT_EQ(world.send({get("/3")}).code, std::error_code());
  EXPECT_EQ(world.send({get("/4")}).code, std::errc::connection_reset);
  EXPECT_EQ(status_of(world.ask(get("/2"))), 500);
  EXPECT_EQ(status_of(world.ask(get("/x"))), 500);
  EXPECT_TRUE(world.has_logged("shorter than the Content-Length")) << world.logged;
}

TEST(HttpDrain, AnswersARequestThatWasOnItsWay) {
  StoppingServer server(add_slow_page);
  server.set_latency(50ms);
  const std::string request = "GET / HTTP/1.1\r\nHost: b\r\n\r\n";
  const HttpAnswer answer = server.send({request, request}, 880ms);
  EXPECT_EQ(count_of(answer.text, "fast\n"), 2);
  EXPECT_EQ(count_of(answer.text, "Connection: close"), 1);
}

// Whoever has connected gets an answer, and later clients can go elsewhere at once. Closing resets
// those in the middle of connecting: one round trip of 50 ms.
TEST(HttpDrain, AnswersAllClientsThatHaveConnected) {
  StoppingServer server(add_slow_page);
  server.set_latency(25ms);
  std::map<std::error_code, int> outcomes;
  const auto ask = [&](std::string path) -> Task<> {
    HttpClient client;
    const std::error_code code = co_await code_of(client.get("http://b:7000" + path));
    ++outcomes[code];
  };
  server.a.start([&]() -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (int i = 0; i < 200; ++i) {
        group.spawn("client", ask, i == 0 ? "/slow" : "/");
        co_await sleep_for(10ms);
      }
    });
  });
  run_to_the_end(server.world);
  EXPECT_EQ(outcomes[std::error_code()], 93);
  EXPECT_EQ(outcomes[std::make_error_code(std::errc::connection_reset)], 5);
  EXPECT_EQ(outcomes[std::make_error_code(std::errc::connection_refused)], 102);
}

TEST(HttpDrain, LeavesARealListenerFitForTheNextServer) {
  in_loop([]() -> Task<> {
    HttpServer server;
    add_slow_page(server);
    TcpListener listener = TcpListener::listen(Address::loopback(0));
    static_cast<void>(co_await try_for(1ms, server.serve(listener, {.drain = 10s})));
    const std::error_code early = co_await code_of(TcpStream::connect(listener.local_address()));
    EXPECT_EQ(early, std::errc::connection_refused);
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("server", [&] { return server.serve(listener); });
      while (!listener.is_accepting()) co_await yield();
      HttpClient client;
      const HttpResponse response = co_await client.get("http://" + listener.name());
      EXPECT_EQ(response.body(), "fast\n");
      group.cancel();
    });
  });
}

TEST(HttpDrain, EndsEventStreamsInGoodOrder) {
  Event more;
  bool ended = false;
  StoppingServer server([&](HttpServer& pages) { add_events(pages, more, ended); });
  const HttpAnswer answer = server.send(get("/events"));
  EXPECT_TRUE(answer.text.ends_with("\n\n\r\n0\r\n\r\n")) << answer.text;
  EXPECT_EQ(header_of(answer.text, "X-Accel-Buffering"), "no");
  EXPECT_LT(server.ended, 2100ms);
}

TEST(HttpDrain, IsLeftToHandlersThatAskForIt) {
  StoppingServer server([](HttpServer& pages) {
    pages.get("/", [](HttpRequest& request, HttpResponseStream& response) -> Task<> {
      co_await response.send_event("hello");
      co_await request.stopping().wait();
      co_await sleep_for(3s);
      co_await response.send_event("bye");
    });
  });
  EXPECT_EQ(count_of(server.send(get("/")).text, "data: bye"), 1);
  EXPECT_LT(server.ended, 4100ms);
}

// As nginx asks by default: such a response has no mark at its end.
TEST(HttpDrain, BreaksAResponseThatWouldLookWhole) {
  StoppingServer server([](HttpServer& pages) {
    pages.get("/", [](HttpRequest&, HttpResponseStream& response) -> Task<> {
      co_await response.write("half");
      co_await sleep_for(1h);
    });
  });
  EXPECT_EQ(server.send("GET / HTTP/1.0\r\n\r\n").code, std::errc::connection_reset);
}

// Returns    how long a handler that waits for a minute goes on after its client has left.
Duration time_after_leaving(std::string request, bool resets, HttpServerOptions options = {}) {
  bool ended = false;
  const auto wait = [&](HttpRequest& asked, HttpResponseStream& response) -> Task<> {
    const Ended at_end{ended};
    if (asked.target() == "/part") co_await response.write("part");
    if (asked.target() == "/event") co_await response.send_event("event");
    co_await sleep_for(1min);
  };
  HttpWorld world([&](HttpServer& server) { server.get("/{kind}", wait); }, options);
  world.a.start([&]() -> Task<> {
    TcpStream stream = co_await TcpStream::connect(world.at_b);
    co_await stream.write(request);
    Reader reader;
    static_cast<void>(co_await try_for(1s, reader.read_from(stream)));
    if (resets) stream.reset();
  });
  EXPECT_TRUE(world.world.run_until([&] { return ended; }, 2min));
  const Duration time = world.world.now().time_since_epoch() - 1s;
  world.world.run_for(1s);
  EXPECT_EQ(world.network.sockets_of(world.b), 1U);
  EXPECT_FALSE(world.has_logged("http_failed")) << world.logged;
  return time;
}

TEST(HttpLeaving, CancelsTheHandler) {
  for (const bool resets : {false, true}) {
    for (const std::string& request : {get("/poll"), get("/event"), get("/part"),
                                       get("/poll", "Content-Length: 9000\r\n") + pattern(9000)}) {
      const Duration time = time_after_leaving(request, resets);
      EXPECT_GE(time, 1s) << "short handlers can finish";
      EXPECT_LT(time, 1100ms);
    }
    EXPECT_LT(time_after_leaving("GET /part HTTP/1.0\r\n\r\n", resets), 3100ms);
  }
  EXPECT_GE(time_after_leaving(get("/poll"), false, {.after_leaving_max = Duration::max()}), 59s);
}

void note_statuses(HttpServer& server, std::string& seen) {
  add_slow_page(server);
  server.post(
      "/", [](HttpRequest& request) -> Task<HttpResponse> { co_return co_await request.body(); });
  server.on_response([&seen](const HttpRequest& request, HttpResponse& response) {
    seen.append(request.target()).append(" ").append(std::to_string(response.status()));
  });
}

TEST(HttpLeaving, IsShownToTheHooks) {
  for (const std::string& request :
       {get("/slow"), request_with("POST", "/", "Content-Length: 9\r\n") + "half"}) {
    std::string seen;
    HttpWorld world([&](HttpServer& server) { note_statuses(server, seen); });
    world.run_client([&](HttpClient&) -> Task<> {
      TcpStream stream = co_await TcpStream::connect(world.at_b);
      co_await stream.write(request);
      co_await sleep_for(100ms);
    });
    world.world.run_for(1min);
    EXPECT_EQ(seen, request.starts_with("GET") ? "/slow 499" : "/ 499");
  }
}

TEST(HttpDrain, ShowsTheHooksWhatItCancels) {
  std::string seen;
  StoppingServer server([&](HttpServer& pages) { note_statuses(pages, seen); }, 2s);
  server.send(get("/slow"));
  EXPECT_EQ(seen, "/slow 503");
}

TEST(HttpLeaving, IsNotTheSameAsHavingFinishedSending) {
  HttpWorld world(add_slow_page);
  Reader reader;
  world.a.start([&]() -> Task<> {
    TcpStream stream = co_await TcpStream::connect(world.at_b);
    co_await stream.write("GET /slow HTTP/1.1\r\nHost: b\r\n\r\n" + get("/slow"));
    co_await stream.finish();
    co_await reader.read_from(stream);
  });
  world.world.run_for(1min);
  EXPECT_EQ(status_of(reader.text), 200);
  EXPECT_EQ(count_of(reader.text, "slow\nHTTP/1.1 200 OK\r\n"), 1) << reader.text;
}

// Like most clients, it reads only after it has sent everything.
TEST(HttpSlowClient, LearnsThatItsUploadIsTooLarge) {
  HttpWorld world([](HttpServer& server) {
    server.post(
        "/", [](HttpRequest& request) -> Task<HttpResponse> { co_return co_await request.body(); });
  });
  world.run_client([&](HttpClient&) -> Task<> {
    TcpStream stream = co_await TcpStream::connect(world.at_b);
    co_await stream.write(request_with("POST", "/", "Content-Length: 2000000\r\n"));
    for (int i = 0; i < 20; ++i) {
      co_await sleep_for(8s);
      co_await stream.write(std::string(100'000, 'x'));
    }
    const std::string answer = co_await read_once(stream);
    EXPECT_EQ(status_of(answer), 413);
  });
}

TEST(HttpSlowClient, GetsAllOfALargeResponse) {
  HttpWorld world(
      [](HttpServer& server) { server.get("/", [](HttpRequest&) { return pattern(1'000'000); }); });
  world.network.link(world.a, world.b, {.bytes_per_second = 1800});
  EXPECT_EQ(body_of(world.ask(get("/"))).size(), 1'000'000U);
}

TEST(HttpLeaving, IsNoticedAfterABodyThatFilledTheBuffer) {
  bool ended = false;
  HttpWorld world([&](HttpServer& server) {
    server.post("/", [&](HttpRequest& request) -> Task<HttpResponse> {
      const Ended at_end{ended};
      co_await sleep_for(1s);
      co_await request.body();
      co_await sleep_for(1h);
      co_return "late";
    });
  });
  world.run_client([&](HttpClient&) -> Task<> {
    TcpStream stream = co_await TcpStream::connect(world.at_b);
    co_await stream.write(request_with("POST", "/", "Content-Length: 65536\r\n"));
    co_await sleep_for(100ms);
    co_await stream.write(pattern(65536));
  });
  EXPECT_TRUE(world.world.run_until([&] { return ended; }, 3s));
}

TEST(HttpDrain, LetsTheEventsOfAPostEnd) {
  StoppingServer server([](HttpServer& pages) {
    pages.post("/", [](HttpRequest&, HttpResponseStream& response) -> Task<> {
      co_await response.send_event("first");
      co_await sleep_for(5s);
      co_await response.send_event("last");
    });
  });
  EXPECT_EQ(count_of(server.send(request_with("POST", "/")).text, "data: last"), 1);
}

TEST(HttpDrain, DoesNotWaitForARefusedClientThatIsSilent) {
  StoppingServer server(add_slow_page);
  server.send({request_with("POST", "/", "Content-Length: 9\r\n"), "x"}, 1min);
  EXPECT_LT(server.ended, 2100ms);
}

// The next server has the same listener, or another one with the same port.
TEST(HttpDrain, LeavesNewClientsToTheNextServer) {
  for (const bool shares_listener : {true, false}) {
    in_loop([&]() -> Task<> {
      HttpServer server;
      add_slow_page(server);
      TcpListener old = TcpListener::listen(Address::loopback(0), {.reuse_port = true});
      TcpListener next;
      if (!shares_listener) next = TcpListener::listen(old.local_address(), {.reuse_port = true});
      const auto ask_often = [&](TcpListener& listener, bool stops_old) -> Task<> {
        co_await task_group([&](TaskGroup& group) -> Task<> {
          group.spawn("next", [&] { return server.serve(listener); });
          while (!listener.is_accepting()) co_await yield();
          if (stops_old)
            static_cast<void>(co_await try_for(1ms, server.serve(old, {.drain = 10s})));
          for (int i = 0; i < 20; ++i) {
            HttpClient client;
            const HttpResponse response = co_await client.get("http://" + old.name());
            EXPECT_EQ(response.body(), "fast\n");
          }
          group.cancel();
        });
      };
      TcpListener& successor = shares_listener ? old : next;
      co_await ask_often(successor, true);
      next = TcpListener();
      co_await ask_often(old, false);
    });
  }
}

}  // namespace
}  // namespace coracle::net
