// Messages as bytes, without a connection: every way in which they can be split.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstring>
#include <string>
#include <vector>

#include <coracle/net/http/http_reader.h>
#include <coracle/net/http/http_repair.h>
#include "tests/net/http/hostile_requests.h"

namespace coracle::net {
namespace {

// What a reader made of a stream.
struct HttpSeen {
  std::vector<std::string> messages;  // `GET /path {header=value} body`
  int refused = 0;
  std::string reason;
  friend bool operator==(const HttpSeen&, const HttpSeen&) = default;
  friend std::ostream& operator<<(std::ostream& out, const HttpSeen& seen) {
    for (const std::string& message : seen.messages) out << message << "; ";
    return out << "refused " << seen.refused << " " << seen.reason;
  }
};

HttpSeen see(std::string_view stream, std::size_t first_part, std::size_t other_parts = 4096,
             HttpSide side = HttpSide::server, std::size_t head_bytes_max = 16384) {
  HttpSeen seen;
  HttpReader reader(side, head_bytes_max);
  HttpHead head;
  bool in_body = false;
  std::size_t part = first_part;
  for (;;) {
    std::array<std::byte, 7> buffer{};
    std::size_t bytes = 0;
    const HttpReader::Progress progress =
        in_body ? reader.read_body(buffer, bytes) : reader.read_head(head);
    if (progress == HttpReader::Progress::refused) {
      seen.refused = reader.status();
      seen.reason = reader.reason();
      return seen;
    }
    if (progress == HttpReader::Progress::complete) {
      if (in_body) {
        seen.messages.back().append(reinterpret_cast<const char*>(buffer.data()), bytes);
        in_body = bytes > 0;
      } else {
        std::string& message = seen.messages.emplace_back(head.method);
        message.append(side == HttpSide::server ? " " : std::to_string(head.status) + " ");
        message.append(head.target);
        for (const HttpHeader& header : head.headers) {
          message.append(" {").append(header.name).append("=").append(header.value).append("}");
        }
        message += " ";
        in_body = true;
      }
      continue;
    }
    if (stream.empty()) return seen;
    const std::span<std::byte> room = reader.room();
    const std::size_t size = std::min({part, room.size(), stream.size()});
    std::memcpy(room.data(), stream.data(), size);
    reader.received(size);
    stream.remove_prefix(size);
    part = other_parts;
  }
}

// Expects the same, however the stream is split into two parts, and for parts of one byte.
HttpSeen see_every_split(std::string_view stream) {
  const HttpSeen whole = see(stream, stream.size());
  for (std::size_t first = 1; first < stream.size(); ++first) {
    EXPECT_EQ(see(stream, first), whole) << "split after " << first << " bytes";
  }
  EXPECT_EQ(see(stream, 1, 1), whole) << "byte by byte";
  return whole;
}

constexpr std::string_view kThree =
    "POST /a?b=c HTTP/1.1\r\nHost: x\r\ncontent-LENGTH: 11\r\n\r\nhello world"
    "\r\n"
    "GET / HTTP/1.1\r\nHost:x:80 \t\r\nEmpty:\r\n\r\n"
    "PUT http://x/d HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: Chunked\r\n\r\n"
    "5;a=b\r\nhello\r\n00a\r\n, chunks!\n\r\n0\r\nTrailer: ignored\r\n\r\n";

TEST(HttpReader, ReadsPipelinedRequestsHoweverTheyAreSplit) {
  const HttpSeen seen = see_every_split(kThree);
  EXPECT_EQ(seen.refused, 0) << seen.reason;
  const std::vector<std::string> expected = {
      "POST /a?b=c {Host=x} {content-LENGTH=11} hello world",
      "GET / {Host=x:80} {Empty=} ",
      "PUT /d {Host=x} {Transfer-Encoding=Chunked} hello, chunks!\n",
  };
  EXPECT_EQ(seen.messages, expected);
}

class HttpReaderRefuses : public testing::TestWithParam<HostileRequest> {};

TEST_P(HttpReaderRefuses, HoweverItIsSplit) {
  const HttpSeen seen = see_every_split(GetParam().bytes);
  EXPECT_EQ(seen.refused, GetParam().status) << seen.reason;
  EXPECT_FALSE(seen.reason.empty());
  // A malformed body belongs to a request whose head was good. No second request was read.
  EXPECT_LE(seen.messages.size(), 1U);
  for (const std::string& message : seen.messages) {
    EXPECT_EQ(message.find("smuggled"), std::string::npos) << message;
  }
}

INSTANTIATE_TEST_SUITE_P(Hostile, HttpReaderRefuses, testing::ValuesIn(kHostileRequests),
                         [](const auto& tried) { return std::string(tried.param.name); });

TEST(HttpReader, RefusesWithoutWaitingForTheRest) {
  for (const char* beginning :
       {"\x16", "GET / HTTP/1.1\n", "GET / HTTP/1.1\rH", "GET / HTTP/1.1\r\n "}) {
    EXPECT_EQ(see(beginning, 100).refused, 400) << beginning;
  }
}

TEST(HttpReader, HasALimitForTheHead) {
  const std::string line = "GET /" + std::string(100, 'a') + " HTTP/1.1\r\n";
  const std::string request = line + "Host: x\r\n\r\n";
  const auto refused = [&](std::size_t head_bytes_max, std::size_t part) {
    return see(request, part, part, HttpSide::server, head_bytes_max).refused;
  };
  for (const std::size_t part : {std::size_t{1}, request.size()}) {
    EXPECT_EQ(refused(request.size(), part), 0);
    EXPECT_EQ(refused(request.size() - 1, part), 431);
    EXPECT_EQ(refused(line.size(), part), 431);
    EXPECT_EQ(refused(line.size() - 1, part), 414);
    EXPECT_EQ(refused(50, part), 414) << "before all of it has arrived";
  }
}

TEST(HttpReader, ReadsResponses) {
  const auto responses = [](std::string_view stream) {
    return see(stream, stream.size(), 4096, HttpSide::client);
  };
  const HttpSeen seen = responses(
      "HTTP/1.1 100 Continue\r\n\r\n"
      "HTTP/1.1 200 \r\nContent-Length: 2\r\n\r\nok"
      "HTTP/1.1 204 No Content\r\n\r\n"
      "HTTP/1.1 404 Not Found\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n!\r\n0\r\n\r\n"
      "HTTP/1.1 200 OK\r\n\r\nuntil the end");
  const std::vector<std::string> expected = {"100  ", "200  {Content-Length=2} ok", "204  ",
                                             "404  {Transfer-Encoding=chunked} !",
                                             "200  until the end"};
  EXPECT_EQ(seen.messages, expected) << seen.reason;
  EXPECT_EQ(responses("HTTP/1.1 200 OK\r\nContent-Length: 2\r\nContent-Length: 3\r\n\r\n").refused,
            400);
  EXPECT_EQ(responses("HTTP/1.1 200 OK\r\nA: b\r\nc\r\n\r\n").refused, 400);
  EXPECT_EQ(responses("SSH-2.0-OpenSSH_9.2\r\n").refused, 0) << "the headers are missing";
  EXPECT_EQ(responses("220 smtp ready\r\n").refused, 400);
}

TEST(HttpRepair, LeavesAGoodHeadAsItIs) {
  const std::string head = "HTTP/1.1 200 OK\r\nA: b\r\ncontent-length: 2\r\nC: d\r\n\r\n";
  EXPECT_EQ(repair_response_head(head), head);
}

TEST(HttpReader, LimitsChunkExtensionsAndTrailers) {
  const std::string head = "POST / HTTP/1.1\r\nHost: b\r\nTransfer-Encoding: chunked\r\n\r\n";
  const std::string much(300, 'x');
  std::string many_extensions;
  std::string tiny_chunks;
  for (int i = 0; i < 200; ++i) {
    many_extensions += "1;a=" + much.substr(0, 30) + "\r\nx\r\n";
    tiny_chunks += "0001\r\nx\r\n";
  }
  for (const std::size_t part : {1U, 7U, 4096U}) {
    for (const std::string& body : {"1;a=" + much + "\r\nx\r\n0\r\n\r\n", many_extensions,
                                    "1\r\nx\r\n0\r\nA: " + much + "\r\n\r\n"}) {
      EXPECT_EQ(see(head + body, part, part, HttpSide::server, 200).reason,
                "the chunk extensions or trailers are too long");
    }
    const std::string honest = head + tiny_chunks + "0\r\nChecksum: abc\r\n\r\n";
    const HttpSeen seen = see(honest + honest, part, part, HttpSide::server, 200);
    EXPECT_EQ(seen.refused, 0) << seen;
    EXPECT_EQ(seen.messages.size(), 2U);
  }
}

TEST(HttpReader, AcceptsABackslashOnlyInTheQuery) {
  EXPECT_EQ(see("GET /?path=C:\\temp HTTP/1.1\r\nHost: b\r\n\r\n", 99).refused, 0);
  EXPECT_EQ(see("GET /a\\b?c HTTP/1.1\r\nHost: b\r\n\r\n", 99).refused, 400);
}

}  // namespace
}  // namespace coracle::net
