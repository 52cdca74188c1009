// Cancels and destroys an HTTP server with its client at each suspension: nothing may remain, and
// no check may fail.
#include <fstream>

#include <coracle/runtime/file.h>
#include "tests/net/http/http_world.h"
#include "tests/runtime/sweep.h"
#include "tests/runtime/temporary_directory.h"

namespace coracle::net {
namespace {

Task<> send_three_events(HttpRequest&, HttpResponseStream& response) {
  for (int i = 0; i < 3; ++i) co_await response.send_event(std::to_string(i));
}

Task<HttpResponse> echo_body(HttpRequest& request) { co_return co_await request.body(); }

Task<> ask_for_everything(std::string url) {
  HttpClient client;
  const std::string body(100'000, 'x');
  for (int i = 0; i < 2; ++i) {  // the second time over the same connection
    const HttpResponse echo = co_await client.post(url + "/echo", body, "text/plain");
    EXPECT_EQ(echo.body().size(), body.size());
  }
  const HttpResponse missing = co_await client.get(url + "/missing");
  EXPECT_EQ(missing.status(), 404);
  HttpDownload events = co_await client.open(HttpClientRequest("GET", url + "/events"));
  std::array<std::byte, 100> part{};
  std::size_t size = 0;
  while (const std::size_t bytes = co_await events.read(part)) size += bytes;
  EXPECT_EQ(size, 3 * std::string_view("data: 0\n\n").size());
}

Task<> serve_and_ask_for_everything() {
  HttpServer server;
  server.post("/echo", echo_body);
  server.get("/events", send_three_events);
  TcpListener listener = TcpListener::listen(Address::loopback(0));
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn("server", [&] { return server.serve(listener, {.drain = 10ms}); });
    co_await ask_for_everything("http://" + listener.local_address().to_string());
    group.cancel();
  });
}

TEST(HttpSweep, CanBeCanceledAnywhere) {
  EXPECT_GT(sweep::cancel_everywhere(serve_and_ask_for_everything), 0);
}

TEST(HttpSweep, CanBeDestroyedAnywhere) {
  EXPECT_GT(sweep::crash_everywhere(serve_and_ask_for_everything), 0);
  EXPECT_GT(sweep::crash_while_canceling_everywhere(serve_and_ask_for_everything), 0);
}

TEST(HttpSweep, AFileCanBeStoppedAnywhere) {
  const TemporaryDirectory directory;
  std::ofstream(directory / "file") << pattern(300'000);
  const auto download = [&]() -> Task<> {
    HttpServer server;
    server.get("/{path...}", HttpFiles(directory / ""));
    TcpListener listener = TcpListener::listen(Address::loopback(0));
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("server", [&] { return server.serve(listener); });
      HttpClient client;
      const HttpResponse response = co_await client.get("http://" + listener.name() + "/file");
      EXPECT_EQ(response.body().size(), 300'000U);
      group.cancel();
    });
  };
  EXPECT_GT(sweep::cancel_everywhere(download), 0);
  EXPECT_GT(sweep::crash_everywhere(download), 0);
}

}  // namespace
}  // namespace coracle::net
