// Compressed responses, on both sides.
#include <coracle/net/buffered_reader.h>
#include <coracle/net/http_wire/deflate.h>
#include "tests/net/http/http_world.h"

namespace coracle::net {
namespace {

const std::string kAcceptsGzip = "Accept-Encoding: br, GZIP;q=0.5\r\n";

std::string gzipped(const std::string& text) {
  std::string bytes;
  Deflater(DeflateFormat::gzip).append(bytes, text, /*is_last=*/true);
  return bytes;
}

struct GzipSite : HttpWorld {
  GzipSite()
      : HttpWorld(
            [this](HttpServer& server) {
              server.get("/", [this](HttpRequest&) { return response; });
              server.put("/", [](HttpRequest& request) {
                return request.check_preconditions("\"1\"") ? "ok" : "";
              });
              server.put("/new", [](HttpRequest&) -> Task<std::string> {
                co_await replace_file("/site/a.txt", "new");
                co_return "";
              });
              server.get("/events", [this](HttpRequest&, HttpResponseStream& stream) {
                return stream.send_event(text);
              });
              server.get("/short", [](HttpRequest&, HttpResponseStream& stream) -> Task<> {
                stream.set_header("Content-Length", "2000");
                co_await stream.write("first");
                co_await sleep_for(1s);
              });
              server.get("/s/{path...}", HttpFiles("/site", {.serves_precompressed = true}));
            },
            {.compresses = true}) {
    b.disk().write_file("/site/a.txt", text);
  }

  // Returns    the body that our client gets, or its error.
  std::string fetch(const std::string& path = "/") {
    std::string seen;
    run_client(
        [&](HttpClient& client) -> Task<> {
          try {
            const HttpResponse got = co_await client.get(url(path));
            seen = got.body();
            EXPECT_FALSE(got.header("Content-Encoding"));
            EXPECT_EQ(got.header("Content-Length"), std::to_string(seen.size()));
          } catch (const Error& error) {
            seen = error.operation();
          }
        },
        {.body_bytes_max = text.size()});
    return seen;
  }

  const std::string text = pattern(200'000);
  HttpResponse response{text};
};

TEST(Gzip, IsOnlyForClientsThatAcceptIt) {
  GzipSite site;
  const std::string answer = site.ask(get("/", kAcceptsGzip));
  EXPECT_EQ(header_of(answer, "Content-Encoding"), "gzip");
  EXPECT_TRUE(body_of(answer) == gzipped(site.text));
  EXPECT_EQ(header_of(site.ask(request_with("HEAD", "/", kAcceptsGzip)), "Content-Length"),
            header_of(answer, "Content-Length"));
  for (const char* header : {"", "Accept-Encoding: br\r\n", "Accept-Encoding: *, gzip;q=0.0\r\n"}) {
    const std::string plain = site.ask(get("/", header));
    EXPECT_EQ(header_of(plain, "Vary"), "Accept-Encoding");
    EXPECT_TRUE(body_of(plain) == site.text);
  }
}

TEST(Gzip, LeavesSomeResponsesAlone) {
  GzipSite site;
  EXPECT_EQ(header_of(site.ask(get("/events", kAcceptsGzip)), "Content-Encoding"), "");
  for (const HttpResponse& each :
       {HttpResponse("short"), HttpResponse(206, site.text),
        HttpResponse(site.text).set_header("Content-Type", "image/png"),
        HttpResponse(site.text).set_header("Content-Encoding", "br"),
        HttpResponse(site.text).set_header("Cache-Control", "no-transform")}) {
    site.response = each;
    EXPECT_TRUE(body_of(site.ask(get("/", kAcceptsGzip))) == each.body());
  }
}

TEST(Gzip, HasValidatorsOfItsOwn) {
  GzipSite site;
  for (int with_file = 0; with_file < 2; ++with_file) {
    const std::string tag = header_of(site.ask(get("/s/a.txt", kAcceptsGzip)), "ETag");
    EXPECT_NE(tag, header_of(site.ask(get("/s/a.txt")), "ETag"));
    EXPECT_EQ(tag, header_of(site.ask(request_with("HEAD", "/s/a.txt", kAcceptsGzip)), "ETag"));
    const std::string again =
        site.ask(get("/s/a.txt", kAcceptsGzip + "If-None-Match: " + tag + "\r\n"));
    EXPECT_EQ(status_of(again), 304);
    EXPECT_EQ(header_of(again, "ETag") + header_of(again, "Vary"), tag + "Accept-Encoding");
    EXPECT_EQ(status_of(site.ask(get("/s/a.txt", "If-None-Match: " + tag + "\r\n"))), 200);
    EXPECT_EQ(status_of(site.ask(
                  get("/s/a.txt", kAcceptsGzip + "Range: bytes=9-\r\nIf-Range: " + tag + "\r\n"))),
              200);
    EXPECT_TRUE(body_of(site.ask(get("/s/a.txt", kAcceptsGzip + "Range: bytes=9-\r\n"))) ==
                site.text.substr(9));
    site.b.disk().write_file("/site/a.txt.gz", gzipped(site.text));
  }
  EXPECT_EQ(status_of(site.ask(request_with("PUT", "/", "If-Match: \"1-gzip\"\r\n"))), 200);
  EXPECT_EQ(status_of(site.ask(request_with("PUT", "/", "If-Match: \"2-gzip\"\r\n"))), 412);
}

TEST(Gzip, UsesCompressedFilesUnlessTheyAreOutOfDate) {
  GzipSite site;
  EXPECT_TRUE(site.fetch("/s/a.txt") == site.text);
  site.b.disk().write_file("/site/a.txt.gz", gzipped("prepared"));
  EXPECT_EQ(site.fetch("/s/a.txt"), "prepared");
  site.world.run_for(1min);
  site.ask(request_with("PUT", "/new"));
  EXPECT_EQ(site.fetch("/s/a.txt"), "new");
}

TEST(Gzip, SendsEachPartAtOnceAndStillChecksTheLength) {
  GzipSite site;
  for (const bool decodes : {false, true}) {
    site.run_client(
        [&](HttpClient& client) -> Task<> {
          const HttpClientRequest request("GET", site.url("/short"));
          HttpDownload download = co_await client.open(request);
          EXPECT_NE(download.header("Content-Length").has_value(), decodes);
          std::array<std::byte, 100> buffer{};
          const std::size_t bytes = co_await download.read(buffer);
          EXPECT_EQ(bytes, 5U);
          const std::error_code code = co_await code_of(download.read(buffer));
          EXPECT_TRUE(code);
        },
        {.decodes_gzip_downloads = decodes});
  }
}

TEST(Gzip, IsDecodedWithinTheLimitOfTheClient) {
  GzipSite site;
  const auto decoded = [&](const std::string& bytes) {
    site.response = HttpResponse(bytes).set_header("Content-Encoding", "gzip");
    return site.fetch();
  };
  EXPECT_EQ(decoded(gzipped("a") + gzipped("b") + "\n"), "ab");
  EXPECT_EQ(decoded(""), "");
  EXPECT_EQ(decoded(gzipped("a").substr(0, 15)), "decompress the response of");
  EXPECT_EQ(decoded("plain"), "decompress the response of");
  EXPECT_EQ(decoded(gzipped(std::string(200'001, 'x'))), "read the response of");
}

}  // namespace
}  // namespace coracle::net
