// What all requests of an HttpServer pass through, and what handlers learn about them.
#include <stdexcept>

#include <coracle/net/core/back_end.h>
#include "tests/net/http/http_world.h"

namespace coracle::net {
namespace {

void add_pages_of_all_kinds(HttpServer& server) {
  server.get("/", [](HttpRequest& request) {
    return std::string(request.header("Host").value_or("")).append(request.target());
  });
  server.get("/parts",
             [](HttpRequest&, HttpResponseStream& response) { return response.write("a"); });
  server.get("/bug", [](HttpRequest&) -> HttpResponse { throw std::logic_error("a bug"); });
}

TEST(HttpHooks, SeeEveryResponse) {
  HttpWorld world([](HttpServer& server) {
    add_pages_of_all_kinds(server);
    server.on_response([](const HttpRequest& request, HttpResponse& response) {
      response.add_header("Seen", std::to_string(response.status()).append(request.route()));
    });
  });
  EXPECT_EQ(header_of(world.ask(get("/parts")), "Seen"), "200/parts");
  EXPECT_EQ(header_of(world.ask(get("/bug?password=secret")), "Seen"), "500/bug");
  EXPECT_FALSE(world.has_logged("secret")) << world.logged;
  EXPECT_EQ(header_of(world.ask(get("/none")), "Seen"), "404");
  EXPECT_EQ(header_of(world.ask(request_with("OPTIONS", "/")), "Seen"), "204");
  const std::string two = world.ask("GET /parts HTTP/1.1\r\nHost: b\r\n\r\nnonsense\r\n\r\n");
  EXPECT_EQ(count_of(two, "Seen: 400\r\n"), 1) << two;
  EXPECT_EQ(count_of(two, "chunked"), 1) << two;
}

TEST(HttpHooks, ThatThrowCause500) {
  HttpWorld world([](HttpServer& server) {
    add_pages_of_all_kinds(server);
    server.on_response([](const HttpRequest& request, HttpResponse& response) {
      response.set_header("Id", request.parameter("id"));
    });
  });
  for (const char* path : {"/", "/parts", "/none"}) EXPECT_EQ(status_of(world.ask(get(path))), 500);
}

TEST(HttpHooks, CanAnswerInsteadOfTheHandler) {
  HttpWorld world([](HttpServer& server) {
    add_pages_of_all_kinds(server);
    server.on_request([](HttpRequest& request) -> std::optional<HttpResponse> {
      if (request.route() == "/bug") return HttpResponse(403);
      return std::nullopt;
    });
    server.on_request([](HttpRequest& request) -> Task<std::optional<HttpResponse>> {
      co_await sleep_for(1ms);
      if (!request.header("Key")) throw HttpError(401, "who are you?");
      co_return std::nullopt;
    });
  });
  EXPECT_EQ(status_of(world.ask(get("/%62ug"))), 403);
  EXPECT_EQ(status_of(world.ask(get("/none"))), 401);
  EXPECT_EQ(status_of(world.ask(get("/parts", "Key: 1\r\n"))), 200);
}

TEST(HttpRequests, HaveTheHostOfAnAbsoluteUrl) {
  HttpWorld world(add_pages_of_all_kinds);
  EXPECT_EQ(body_of(world.ask(get("http://b:80/"))), "b:80/");
  EXPECT_EQ(body_of(world.ask(get("HTTP://other?x", "Content-Length: 1\r\n") + "1")), "other/?x");
  EXPECT_EQ(body_of(world.ask("GET http://old HTTP/1.0\r\n\r\n")), "old/");
}

TEST(HttpRequests, MayHaveAnyMethodThatHasARoute) {
  for (const char* method : {"QUERY", "GETALL", "PLAY", "brew"}) {
    HttpWorld world([&](HttpServer& server) {
      server.handle(method, "/", [](HttpRequest& request) -> Task<HttpResponse> {
        co_return co_await request.body();
      });
    });
    EXPECT_EQ(body_of(world.ask(request_with(method, "/", "Content-Length: 2\r\n") + "ok")), "ok");
    EXPECT_EQ(status_of(world.ask(request_with("OTHER", "/"))), 501);
  }
}

TEST(HttpRequests, ForTheHeadOfAStreamAreNoFailures) {
  HttpWorld world([](HttpServer& server) {
    add_pages_of_all_kinds(server);
    server.get("/failures", [](HttpRequest&) {
      return std::to_string(
          BackEnd::current().statistics().http_routes.of("GET /parts").failures.value());
    });
  });
  EXPECT_EQ(status_of(world.ask(request_with("HEAD", "/parts"))), 200);
  EXPECT_EQ(body_of(world.ask(get("/failures"))), "0");
}

TEST(HttpRequests, ThatChangeSomethingHavePreconditionsToo) {
  HttpWorld world([](HttpServer& server) {
    server.put("/{tag...}", [](HttpRequest& request) {
      return HttpResponse(request.check_preconditions(request.parameter("tag")) ? 204 : 304);
    });
  });
  EXPECT_EQ(status_of(world.ask(request_with("PUT", "/", "If-None-Match: *\r\n"))), 204);
  EXPECT_EQ(status_of(world.ask(request_with("PUT", "/", "If-Match: *\r\n"))), 412);
  EXPECT_EQ(status_of(world.ask(request_with("PUT", "/%221%22", "If-None-Match: *\r\n"))), 412);
  EXPECT_EQ(status_of(world.ask(request_with("PUT", "/%221%22", "If-Match: \"1\"\r\n"))), 204);
}

}  // namespace
}  // namespace coracle::net
