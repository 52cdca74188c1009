// Files over HTTP.
#include <fcntl.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <thread>

#include <coracle/net/http/http_date.h>
#include <coracle/net/http/http_range.h>
#include "tests/net/http/http_world.h"
#include "tests/runtime/temporary_directory.h"

namespace coracle::net {
namespace {

struct Site : HttpWorld {
  Site() : HttpWorld([](HttpServer& server) { server.get("/s/{path...}", HttpFiles("/site")); }) {
    b.disk().write_file("/secret", "secret");
    b.disk().write_file("/site/index.html", "<p>front");
    b.disk().write_file("/site/a b/x.txt", "0123456789");
    b.disk().write_file("/site/a b/index.html", "<p>a b");
    b.disk().write_file("/site/.git/config", "secret");
    b.disk().write_file("/site/empty", "");
    b.disk().write_file("/site/large.bin", large);
  }
  const std::string large = pattern(200'000);
};

TEST(HttpFiles, AreSentWithTheirType) {
  Site site;
  const std::string text = site.ask(get("/s/a%20b/x.txt"));
  EXPECT_EQ(status_of(text), 200);
  EXPECT_EQ(header_of(text, "Content-Type"), "text/plain; charset=utf-8");
  EXPECT_EQ(header_of(text, "Content-Length"), "10");
  EXPECT_EQ(body_of(text), "0123456789");
  EXPECT_EQ(body_of(site.ask(get("/s/"))), "<p>front");
  EXPECT_EQ(body_of(site.ask(get("/s/a%20b/"))), "<p>a b");
  EXPECT_EQ(status_of(site.ask(get("/s/empty"))), 200);
  const std::string large = site.ask(get("/s/large.bin"));
  EXPECT_EQ(header_of(large, "Content-Type"), "application/octet-stream");
  expect_equal_bytes(body_of(large), site.large);
  const std::string head =
      site.ask("HEAD /s/large.bin HTTP/1.1\r\nHost: b\r\nConnection: close\r\n\r\n");
  EXPECT_EQ(header_of(head, "Content-Length"), "200000");
  EXPECT_EQ(body_of(head), "");
}

TEST(HttpFiles, NothingElseCanBeReached) {
  Site site;
  for (const char* path : {"none",
                           "../secret",
                           "%2e%2e/secret",
                           "..%2fsecret",
                           "%2e%2e%2fsecret",
                           "a%20b/../../secret",
                           "a%20b/%2E%2E/%2e./secret",
                           "/secret",
                           "//secret",
                           "%2fsecret",
                           "./index.html",
                           "a%20b//x.txt",
                           ".git/config",
                           "%2egit/config",
                           "index.html%00",
                           "index.html%00.txt",
                           "..%00/secret",
                           "..\\secret",
                           "..%5csecret",
                           "....//secret",
                           "..;/secret",
                           "%c0%ae%c0%ae/secret",
                           "%252e%252e/secret",
                           "index.html/",
                           "%zz"}) {
    const std::string answer = site.ask(get(std::string("/s/") + path));
    const int status = status_of(answer);
    EXPECT_TRUE(status == 404 || status == 400) << path << " " << answer;
    EXPECT_EQ(body_of(answer).find("secret\n"), std::string::npos) << path;
    EXPECT_EQ(answer.find("Last-Modified"), std::string::npos) << path;
  }
  EXPECT_FALSE(site.has_logged("http_failed")) << site.logged;
}

TEST(HttpFiles, AreSentInPartsIfAsked) {
  Site site;
  const auto ask = [&](std::string_view range, std::string_view more = {}) {
    return site.ask(
        get("/s/a%20b/x.txt", "Range: " + std::string(range) + "\r\n" + std::string(more)));
  };
  const std::string part = ask("bytes=2-4");
  EXPECT_EQ(status_of(part), 206);
  EXPECT_EQ(header_of(part, "Content-Range"), "bytes 2-4/10");
  EXPECT_EQ(body_of(part), "234");
  const std::string after = ask("bytes=10-");
  EXPECT_EQ(status_of(after), 416);
  EXPECT_EQ(header_of(after, "Content-Range"), "bytes */10");
  EXPECT_EQ(status_of(ask("bytes=0-1,3-4")), 200) << "several parts are not supported";
  const std::string tag = header_of(part, "ETag");
  EXPECT_EQ(status_of(ask("bytes=0-0", "If-Range: " + tag + "\r\n")), 206);
  EXPECT_EQ(status_of(ask("bytes=0-0", "If-Range: \"old\"\r\n")), 200);
}

TEST(HttpFiles, AreNotSentAgainUnlessTheyHaveChanged) {
  Site site;
  const std::string first = site.ask(get("/s/a%20b/x.txt"));
  const std::string tag = "If-None-Match: W/\"x\", " + header_of(first, "ETag") + "\r\n";
  const std::string time = "If-Modified-Since: " + header_of(first, "Last-Modified") + "\r\n";
  for (const std::string& condition : {tag, time}) {
    const std::string known = site.ask(get("/s/a%20b/x.txt", condition));
    EXPECT_EQ(status_of(known), 304) << condition;
    EXPECT_EQ(body_of(known), "");
    EXPECT_EQ(header_of(known, "Content-Length"), "");
  }
  const std::string before = "If-Modified-Since: Thu, 01 Jan 1969 00:00:00 GMT\r\n";
  EXPECT_EQ(status_of(site.ask(get("/s/a%20b/x.txt", before))), 200);
  site.b.disk().write_file("/site/a b/x.txt", "9876543210");
  const std::string changed = site.ask(get("/s/a%20b/x.txt", tag + time));
  EXPECT_EQ(status_of(changed), 200);
  EXPECT_EQ(body_of(changed), "9876543210");
}

TEST(HttpRange, IsParsed) {
  const auto parse = [](std::string_view text) { return parse_http_range(text, 10); };
  EXPECT_EQ(parse("bytes=0-0"), (HttpRange{.begin = 0, .end = 1}));
  EXPECT_EQ(parse("bytes=3-"), (HttpRange{.begin = 3, .end = 10}));
  EXPECT_EQ(parse("bytes=3-99"), (HttpRange{.begin = 3, .end = 10}));
  EXPECT_EQ(parse("bytes=-3"), (HttpRange{.begin = 7, .end = 10}));
  EXPECT_EQ(parse("bytes=-99"), (HttpRange{.begin = 0, .end = 10}));
  EXPECT_EQ(parse("bytes=0-18446744073709551615"), (HttpRange{.begin = 0, .end = 10}));
  EXPECT_EQ(parse("bytes=10-"), (HttpRange{.begin = 10, .end = 10}));
  EXPECT_EQ(parse("bytes=-0"), (HttpRange{.begin = 10, .end = 10}));
  for (const char* bad : {"", "bytes", "bytes=", "bytes=-", "bytes=4-3", "bytes=a-b", "bytes=0-1x",
                          "bytes=0-18446744073709551616", "lines=0-1", "bytes=1", "bytes=+1-2"}) {
    EXPECT_EQ(parse(bad), std::nullopt) << bad;
  }
}

TEST(HttpDate, IsPrintedAndParsed) {
  constexpr const char* kText = "Sun, 06 Nov 1994 08:49:37 GMT";
  const std::chrono::sys_seconds time{std::chrono::seconds(784111777)};
  EXPECT_EQ(print_http_date(time), kText);
  EXPECT_EQ(parse_http_date(kText), time);
  EXPECT_EQ(parse_http_date("Sunday, 06-Nov-94 08:49:37 GMT"), time);
  EXPECT_EQ(parse_http_date("Sun Nov  6 08:49:37 1994"), time);
  EXPECT_EQ(parse_http_date("Friday, 25-Dec-26 00:00:00 GMT"),
            parse_http_date("Fri Dec 25 00:00:00 2026").value());
  for (const char* bad : {"", "Mon, 06 Nov 1994 08:49:37 GMT", "Sun, 06 Nov 1994 08:49:37 CET",
                          "Sun, 06 XXX 1994 08:49:37 GMT", "Sunday, 06-Nov-94 08:49:37 CET",
                          "Sun, 99 Nov 1994 08:49:37 GMT"}) {
    EXPECT_EQ(parse_http_date(bad), std::nullopt) << bad;
  }
}

TEST(HttpFiles, FollowAllPreconditions) {
  Site site;
  const std::string first = site.ask(get("/s/index.html"));
  const std::string tag = header_of(first, "ETag");
  const std::string date = header_of(first, "Last-Modified");
  const std::string before = "Wed, 01 Jan 1969 00:00:00 GMT";
  const std::vector<std::pair<std::string, int>> cases = {
      {"If-Match: " + tag, 206},
      {"If-Match: *", 206},
      {"If-Match: \"a,b\"\r\nif-match: \"c\", " + tag, 206},
      {"If-Match: \"old\"", 412},
      {"If-Match: \"a,*,b\"", 412},
      {"If-Match: W/" + tag, 412},
      {"If-Match: \"old\"\r\nIf-None-Match: " + tag, 412},
      {"If-Unmodified-Since: " + date, 206},
      {"If-Unmodified-Since: " + before, 412},
      {"If-Unmodified-Since: yesterday", 206},
      {"If-Unmodified-Since: " + before + "\r\nIf-Match: " + tag, 206},
      {"If-None-Match: W/" + tag, 304},
      {"If-Range: " + date, 206},
      {"If-Range: " + before, 200},
      {"If-Range: W/" + tag, 200},
  };
  for (const auto& [header, status] : cases) {
    EXPECT_EQ(status_of(site.ask(get("/s/index.html", "Range: Bytes=1-\r\n" + header + "\r\n"))),
              status)
        << header;
  }
  const std::string head = site.ask(request_with("HEAD", "/s/index.html", "Range: bytes=1-\r\n"));
  EXPECT_EQ(status_of(head), 200);
  EXPECT_EQ(header_of(head, "Content-Length"), "8");
}

TEST(HttpFiles, RedirectToTheSlashOfADirectory) {
  Site site;
  const std::string moved = site.ask(get("/s/a%20b?x=/y"));
  EXPECT_EQ(status_of(moved), 301);
  EXPECT_EQ(header_of(moved, "Location"), "./a%20b/?x=/y");
  site.b.disk().write_file("/site/.git/index.html", "secret");
  site.b.disk().write_file("/site/bare/x.txt", "x");
  EXPECT_EQ(status_of(site.ask(get("/s/.git"))), 404);
  EXPECT_EQ(status_of(site.ask(get("/s/bare"))), 404);
}

// A folder on the real disk, which has links and times.
struct RealSite {
  void write(const std::string& name, const std::string& text) const {
    std::filesystem::create_directories(std::filesystem::path(top / name).parent_path());
    std::ofstream(top / name) << text;
  }
  void link(const std::string& name, const std::string& target) const {
    std::filesystem::create_symlink(target, top / name);
  }
  [[nodiscard]] HttpResponse ask(const HttpFilesOptions& options, const std::string& path) const {
    HttpResponse response;
    in_loop([&]() -> Task<> {
      HttpServer server;
      server.get("/{path...}", HttpFiles(top / "site", options));
      TcpListener listener = TcpListener::listen(Address::loopback(0));
      co_await task_group([&](TaskGroup& group) -> Task<> {
        group.spawn("server", [&] { return server.serve(listener); });
        HttpClient client;
        response = co_await client.get("http://" + listener.name() + path);
        group.cancel();
      });
    });
    return response;
  }

  TemporaryDirectory top;
};

TEST(HttpFiles, FollowLinksThatStayInside) {
  const RealSite site;
  for (const char* secret :
       {"site-private/key", "site/.env", "site/.git/config", "site/..2026/.env"}) {
    site.write(secret, "secret");
  }
  site.write("site/..2026/docs/index.html", "hello");
  site.link("site/..data", "..2026");
  site.link("site/docs", "..data/docs");
  site.link("site/absolute", site.top / "site/docs/index.html");
  site.link("site/outside", "../site-private/key");
  site.link("site/up", "..");
  site.link("site/env", ".env");
  site.link("site/git", ".git");
  site.link("site/mounted-env", "..data/.env");
  site.write("site/deeper/..2026/a.txt", "deeper");
  site.link("site/deeper/a.txt", "..2026/a.txt");
  site.write("site/..private/key", "secret");
  site.link("site/private", "..private/key");
  site.link("site/circle", "circle");
  site.link("site/nowhere", "none");
  const HttpFilesOptions options{.follows_links = true};
  EXPECT_EQ(site.ask({}, "/docs/").status(), 404);
  EXPECT_EQ(site.ask(options, "/docs/").body(), "hello");
  EXPECT_EQ(site.ask(options, "/docs").status(), 301);
  EXPECT_EQ(site.ask(options, "/deeper/a.txt").body(), "deeper");
  EXPECT_EQ(site.ask(options, "/private").status(), 404);
  EXPECT_EQ(site.ask(options, "/absolute").body(), "hello");
  for (const char* path :
       {"/outside", "/up/site-private/key", "/env", "/git/config", "/mounted-env", "/circle",
        "/nowhere", "/..data/docs/", "/..2026/docs/"}) {
    EXPECT_EQ(site.ask(options, path).status(), 404) << path;
  }
}

TEST(HttpFiles, ShowOnlyWellKnownAmongHiddenOnes) {
  const RealSite site;
  const HttpFilesOptions options{.serves_well_known = true};
  site.write("site/.well-known/acme-challenge/token", "proof");
  EXPECT_EQ(site.ask({}, "/.well-known/acme-challenge/token").status(), 404);
  EXPECT_EQ(site.ask(options, "/.well-known/acme-challenge/token").body(), "proof");
  for (const std::string path :
       {"/.env", "/.well-known/.env", "/a/.well-known/b", "/.well-known2/b"}) {
    site.write("site" + path, "secret");
    EXPECT_EQ(site.ask(options, path).status(), 404) << path;
  }
  EXPECT_EQ(site.ask(options, "/.well-known/%2e%2e/.env").status(), 404);
}

TEST(HttpFiles, NoticeADeploymentWithEqualTimes) {
  const RealSite site;
  const auto deploy = [&](const std::string& text) {
    site.write("site/index.html", text);
    const std::array<timespec, 2> times{{{1, 0}, {1, 0}}};
    utimensat(AT_FDCWD, (site.top / "site/index.html").c_str(), times.data(), 0);
  };
  const HttpFilesOptions trusting{.trusts_modification_times = true};
  deploy("price: 10");
  const HttpResponse first = site.ask({}, "/");
  const HttpResponse first_trusted = site.ask(trusting, "/");
  std::this_thread::sleep_for(20ms);  // a tick of the kernel's clock
  deploy("price: 99");
  const HttpResponse second = site.ask({}, "/");
  EXPECT_NE(second.header("ETag"), first.header("ETag"));
  EXPECT_EQ(second.header("Last-Modified")->find("1970"), std::string::npos);
  EXPECT_EQ(site.ask(trusting, "/").header("ETag"), first_trusted.header("ETag"));
}

// The kernel sends these.
TEST(HttpFiles, ArriveWholeOverRealSockets) {
  in_loop([]() -> Task<> {
    const std::string directory = co_await make_temporary_directory("http-");
    const std::string content = pattern(9'000'001);
    co_await replace_file(directory + "/A.JPG", content);
    HttpServer server;
    server.get("/{path...}", HttpFiles(directory));
    TcpListener listener = TcpListener::listen(Address::loopback(0));
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("server", [&] { return server.serve(listener); });
      HttpClient client;
      HttpClientRequest request("GET", "http://" + listener.name() + "/A.JPG");
      HttpResponse response = co_await client.send(request);
      EXPECT_EQ(response.header("Content-Type"), "image/jpeg");
      expect_equal_bytes(response.body(), content);
      request.set_header("Range", "bytes=4097-5004096");
      response = co_await client.send(request);
      expect_equal_bytes(response.body(), content.substr(4097, 5'000'000));
      server.on_response([&](const HttpRequest&, HttpResponse&) {
        std::filesystem::resize_file(directory + "/A.JPG", 100'000);
      });
      const std::error_code code = co_await code_of(client.send(request));
      EXPECT_EQ(code, std::errc::connection_reset) << "the file was cut";
      group.cancel();
    });
    co_await remove_tree(directory);
  });
}

}  // namespace
}  // namespace coracle::net
