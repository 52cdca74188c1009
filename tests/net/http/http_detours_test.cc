// A client that follows redirects, or uses a proxy.
#include <cstdlib>

#include <coracle/net/http/http_proxies.h>
#include <coracle/net/http/http_redirects.h>
#include "tests/net/http/http_world.h"

namespace coracle::net {
namespace {

TEST(Redirects, ResolveAsInRfc3986) {
  for (const auto& [reference, url] : {std::pair("g", "http://a/b/c/g"),
                                       {"/g", "http://a/g"},
                                       {"//g", "http://g"},
                                       {"?y", "http://a/b/c/d;p?y"},
                                       {"#s", "http://a/b/c/d;p?q"},
                                       {"..", "http://a/b/"},
                                       {"../../../g", "http://a/g"},
                                       {"g?y/../x:", "http://a/b/c/g?y/../x:"},
                                       {"https://x/ü y", "https://x/%C3%BC%20y"}}) {
    EXPECT_EQ(resolve_url("http://a/b/c/d;p?q", reference), url);
  }
}

// Returns    the method, the body and the names of the headers of the next request.
std::string after_redirect(int status, const std::string& location, const char* method = "POST") {
  HttpClientRequest request(method, "https://user:secret@a/", "body");
  request.set_header("X-Api-Key", "k").set_header("Cookie", "c").set_header("Content-Type", "t/t");
  const auto next = redirected(request, status, HttpHeaders("Location: " + location + "\r\n"));
  if (!next) return "none";
  std::string text = next->method() + next->body();
  for (const HttpHeader& header : next->headers()) text.append(" ").append(header.name);
  return text;
}

TEST(Redirects, KeepCredentialsFromOtherHostsAndNeverLeaveHttps) {
  EXPECT_EQ(after_redirect(307, "https://A/x"),
            "POSTbody Authorization X-Api-Key Cookie Content-Type");
  EXPECT_EQ(after_redirect(308, "https://a:444/"), "POSTbody Content-Type");
  EXPECT_EQ(after_redirect(302, "//sub.a/"), "GET");
  EXPECT_EQ(after_redirect(301, "//b/", "PUT"), "PUTbody Content-Type");
  EXPECT_EQ(after_redirect(303, "//b/", "PUT"), "GET");
  EXPECT_EQ(after_redirect(304, "/"), "none");
  EXPECT_THROW(after_redirect(302, "http://a/"), Error);
  EXPECT_THROW(after_redirect(302, "file:///x"), Error);
  EXPECT_THROW(static_cast<void>(redirected({"GET", "http://a/"}, 302,
                                            HttpHeaders("Location: http+unix://%2Fs/\r\n"))),
               Error);
}

TEST(Redirects, DoNotSendAStreamedBodyAgain) {
  HttpClientRequest request("PUT", "http://a/");
  request.set_body([](std::span<std::byte>) -> Task<std::size_t> { co_return 0; });
  const HttpHeaders headers("Location: /b\r\n");
  EXPECT_FALSE(redirected(request, 307, headers));
  EXPECT_TRUE(redirected(request, 303, headers));
}

TEST(Redirects, AreFollowedOnlyAsFarAsAsked) {
  HttpWorld world([](HttpServer& server) {
    server.get("/{n}", [](HttpRequest& request) {
      const int left = std::stoi(request.parameter("n"));
      return HttpResponse(left > 0 ? 302 : 200, "text")
          .set_header("Location", std::to_string(left - 1));
    });
  });
  for (const int most : {0, 3}) {
    world.run_client(
        [&](HttpClient& client) -> Task<> {
          const HttpResponse response = co_await client.get(world.url("/3"));
          EXPECT_EQ(response.status(), most == 0 ? 302 : 200);
          EXPECT_EQ(response.redirected_to(), most == 0 ? "" : world.url("/0"));
          const std::error_code code = co_await code_of(client.get(world.url("/4")));
          EXPECT_EQ(static_cast<bool>(code), most > 0);
        },
        {.redirects_max = most});
  }
}

std::string proxy_of(const char* url, const HttpClientOptions& options) {
  return HttpProxies(options).proxy_for(parse_http_url(url)).value_or(HttpUrl()).authority;
}

TEST(Proxies, HaveExceptions) {
  const HttpClientOptions options{.proxy = "p:1",
                                  .no_proxy = ".A.test, b.test:81 10.1.0.0/16,,[fd00::1]"};
  for (const char* url : {"http://a.test", "https://x.a.test.", "http://b.test:81",
                          "http://10.1.2.3", "http://[fd00::1]", "http+unix://%2Fs/"})
    EXPECT_EQ(proxy_of(url, options), "") << url;
  for (const char* url : {"http://xa.test", "http://b.test", "http://10.2.0.1", "http://127.0.0.1"})
    EXPECT_EQ(proxy_of(url, options), "p:1") << url;
  EXPECT_THROW(proxy_of("http://a", {.proxy = "socks5://p"}), Error);
}

TEST(ProxiesDeathTest, ComeFromTheEnvironmentOnlyIfAsked) {
  const auto print = [] {
    clearenv();
    for (const auto& [name, value] :
         {std::pair("HTTP_PROXY", "p"), {"https_proxy", "http://s/"}, {"NO_PROXY", "n"}})
      setenv(name, value, 1);
    for (const char* url : {"http://a", "https://a", "http://n", "http://localhost"})
      std::cerr << proxy_of(url, {}) << proxy_of(url, {.uses_proxy_variables = true}) << ",";
    setenv("REQUEST_METHOD", "GET", 1);
    std::cerr << proxy_of("http://a", {.uses_proxy_variables = true}) << "end";
    _exit(0);
  };
  EXPECT_EXIT(print(), testing::ExitedWithCode(0), "^p,s,,,end");
}

TEST(Proxies, GetTheWholeUrlOrOpenATunnel) {
  TwoHosts hosts;
  std::vector<std::string> requests;
  hosts.b.start([&]() -> Task<> {
    HttpServer behind;
    behind.websocket("/", [&](HttpRequest& request, WebSocket& socket) {
      return socket.send(request.header("Proxy-Authorization").value_or("no password"));
    });
    TcpListener listener = TcpListener::listen(hosts.at_b);
    for (const int status : {204, 407, 200}) {
      TcpStream stream = co_await listener.accept();
      requests.push_back(co_await read_once(stream, 4096));
      co_await stream.write(fmt::format("HTTP/1.0 {} \r\n\r\n", status));
      if (status == 200) co_await behind.serve(std::move(stream));
    }
  });
  hosts.a.start([&]() -> Task<> {
    HttpClient client({.proxy = "http://u:p@" + hosts.at_b.to_string()});
    const auto hear = [&](WebSocket& socket) -> Task<> {
      const auto message = co_await socket.receive();
      requests.push_back(message.value().data());
    };
    co_await client.get("http://far.test/a?b");
    const std::error_code code = co_await code_of(client.websocket("ws://far.test", hear));
    EXPECT_EQ(code, std::errc::permission_denied);
    co_await client.websocket("ws://far.test", hear);
  });
  run_to_the_end(hosts.world);
  ASSERT_EQ(requests.size(), 4U);
  EXPECT_TRUE(requests[0].starts_with("GET http://far.test/a?b HTTP/1.1\r\nHost: far.test\r\n"));
  EXPECT_TRUE(requests[2].starts_with("CONNECT far.test:80 HTTP/1.1\r\nHost: far.test:80\r\n"));
  for (std::size_t each = 0; each < 3; ++each)
    EXPECT_EQ(header_of(requests[each], "Proxy-Authorization"), "Basic dTpw");
  EXPECT_EQ(requests[3], "no password");
}

}  // namespace
}  // namespace coracle::net
