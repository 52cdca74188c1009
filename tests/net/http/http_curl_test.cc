// curl as a client, over real sockets.
#include <coracle/net/unix.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/process.h>
#include "tests/net/http/http_world.h"

namespace coracle::net {
namespace {

struct Curl {
  Address server;

  // Runs curl with `arguments`, and `url` after the address.
  //   Returns    what it printed, and its exit code if that is not 0.
  Task<std::string> operator()(std::vector<std::string> arguments, std::string path) const {
    arguments.insert(arguments.begin(), {"--silent", "--show-error", "--max-time", "20"});
    arguments.push_back("http://" + server.to_string() + path);
    const ProcessOptions curl("curl", arguments);
    const ProcessOutput output = co_await run_process(curl, "");
    std::string text = output.output;
    if (output.status.code != 0) text += "exit code " + std::to_string(output.status.code);
    co_return text;
  }
};

template <class Body>
void with_curl(Body body) {
  in_loop([&]() -> Task<> {
    HttpServer server;
    server.get("/hello", [](HttpRequest&) { return "hello\n"; });
    server.post("/echo", [](HttpRequest& request) -> Task<HttpResponse> {
      co_return co_await request.body();
    });
    server.post("/refuse", [](HttpRequest&) { return HttpResponse(403, "no\n"); });
    server.get("/events", [](HttpRequest&, HttpResponseStream& response) -> Task<> {
      for (int i = 0; i < 3; ++i) co_await response.send_event(std::to_string(i));
    });
    TcpListener listener = TcpListener::listen(Address::loopback(0));
    const Curl curl{listener.local_address()};
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("server", [&] { return server.serve(listener); });
      co_await body(curl);
      group.cancel();
    });
  });
}

TEST(HttpCurl, GetsPages) {
  with_curl([](const Curl& curl) -> Task<> {
    const std::vector<std::string> none;
    std::string text = co_await curl(none, "/hello");
    EXPECT_EQ(text, "hello\n");
    text = co_await curl(none, "/events");
    EXPECT_EQ(text, "data: 0\n\ndata: 1\n\ndata: 2\n\n");
    const std::vector<std::string> http_1_0 = {"--http1.0"};
    text = co_await curl(http_1_0, "/events");
    EXPECT_EQ(text, "data: 0\n\ndata: 1\n\ndata: 2\n\n");
    const std::vector<std::string> http_2 = {"--http2"};  // offers to upgrade to HTTP/2
    text = co_await curl(http_2, "/hello");
    EXPECT_EQ(text, "hello\n");
    const std::vector<std::string> head = {"--head", "--write-out", "%{http_code}"};
    text = co_await curl(head, "/hello");
    EXPECT_TRUE(text.ends_with("\r\n\r\n200")) << text;
  });
}

TEST(HttpCurl, UploadsFiles) {
  with_curl([](const Curl& curl) -> Task<> {
    const std::string directory = co_await make_temporary_directory("http-");
    const std::string path = directory + "/body";
    const std::string body = pattern(900'000);
    co_await replace_file(path, body);
    for (const char* header : {"Expect: 100-continue", "Transfer-Encoding: chunked", "Expect:"}) {
      const std::vector<std::string> arguments = {"--data-binary", "@" + path, "--header", header};
      const std::string echo = co_await curl(arguments, "/echo");
      expect_equal_bytes(echo, body);
      // The answer comes before the body was read. curl must get it, and must not wait a second for
      // `100 Continue`.
      const std::string refused = co_await curl(arguments, "/refuse");
      EXPECT_EQ(refused, "no\n") << header;
    }
    co_await remove_tree(directory);
  });
}

TEST(HttpCurl, UsesOneConnectionForSeveralRequests) {
  with_curl([](const Curl& curl) -> Task<> {
    const std::string page = "http://" + curl.server.to_string() + "/hello";
    const std::vector<std::string> arguments = {"--write-out", "%{num_connects}\n", page, page};
    const std::string text = co_await curl(arguments, "/hello");
    EXPECT_EQ(text, "hello\n1\nhello\n0\nhello\n0\n");
  });
}

// Any listener will do.
TEST(HttpClient, TalksToUnixSockets) {
  in_loop([]() -> Task<> {
    const std::string directory = co_await make_temporary_directory("http-");
    HttpServer server;
    server.get("/hello", [](HttpRequest& request) {
      return std::string(request.header("Host").value_or(""));
    });
    {
      UnixListener listener = UnixListener::listen(directory + "/a b.sock");
      co_await task_group([&](TaskGroup& group) -> Task<> {
        group.spawn("server", [&] { return server.serve(listener); });
        std::string path = directory + "/a%20b.sock";
        for (std::size_t at = path.find('/'); at != path.npos; at = path.find('/')) {
          path.replace(at, 1, "%2F");
        }
        HttpClient client({.allows_unix_sockets = true});
        const HttpResponse response = co_await client.get("http+unix://" + path + "/hello");
        EXPECT_EQ(response.body(), "localhost");
        group.cancel();
      });
    }
    co_await remove_tree(directory);
  });
}

}  // namespace
}  // namespace coracle::net
