// Requests that must be refused: attacks from public reports about request smuggling and response
// splitting, and other violations of RFC 9112. Used by the tests, and as seeds for the fuzzer.
#pragma once

#include <array>
#include <string_view>

namespace coracle::net {

struct HostileRequest {
  const char* name;
  int status;  // of the one response
  std::string_view bytes;
};

// Includes the NUL bytes of a literal.
template <std::size_t size>
constexpr std::string_view raw_bytes(const char (&text)[size]) {
  return {text, size - 1};
}

// A second request, which a server would answer if it were mistaken about the end of the first one.
#define SMUGGLED "GET /smuggled HTTP/1.1\r\nHost: x\r\n\r\n"
#define POST "POST / HTTP/1.1\r\nHost: x\r\n"

inline constexpr std::array kHostileRequests = std::to_array<HostileRequest>({
    // Two lengths: a proxy and the server could believe different ones.
    {"LengthAndEncoding", 400,
     raw_bytes(POST "Content-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n" SMUGGLED)},
    {"EncodingAndLength", 400,
     raw_bytes(POST "Transfer-Encoding: chunked\r\nContent-Length: 4\r\n\r\n0\r\n\r\n" SMUGGLED)},
    {"TwoLengths", 400, raw_bytes(POST "Content-Length: 0\r\nContent-Length: 44\r\n\r\n" SMUGGLED)},
    {"SameLengthTwice", 400,
     raw_bytes(POST "Content-Length: 0\r\nContent-Length: 0\r\n\r\n" SMUGGLED)},
    {"ListOfLengths", 400, raw_bytes(POST "Content-Length: 0, 0\r\n\r\n" SMUGGLED)},
    {"LengthWithPlus", 400, raw_bytes(POST "Content-Length: +0\r\n\r\n" SMUGGLED)},
    {"NegativeLength", 400, raw_bytes(POST "Content-Length: -1\r\n\r\n" SMUGGLED)},
    {"HexadecimalLength", 400, raw_bytes(POST "Content-Length: 0x0\r\n\r\n" SMUGGLED)},
    {"LengthWithSpace", 400, raw_bytes(POST "Content-Length: 0 0\r\n\r\n" SMUGGLED)},
    {"EmptyLength", 400, raw_bytes(POST "Content-Length:\r\n\r\n" SMUGGLED)},
    {"HugeLength", 400, raw_bytes(POST "Content-Length: 18446744073709551616\r\n\r\n" SMUGGLED)},
    {"LengthWithText", 400, raw_bytes(POST "Content-Length: 0a\r\n\r\n" SMUGGLED)},

    // Encodings that some servers take for `chunked`, and others do not.
    {"EncodingTwice", 400,
     raw_bytes(
         POST
         "Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n" SMUGGLED)},
    {"ChunkedThenIdentity", 400,
     raw_bytes(POST "Transfer-Encoding: chunked, identity\r\n\r\n0\r\n\r\n" SMUGGLED)},
    {"Identity", 400, raw_bytes(POST "Transfer-Encoding: identity\r\n\r\n" SMUGGLED)},
    {"UnknownEncoding", 400,
     raw_bytes(POST "Transfer-Encoding: xchunked\r\n\r\n0\r\n\r\n" SMUGGLED)},
    {"GzipThenChunked", 501,
     raw_bytes(POST "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n" SMUGGLED)},
    {"EncodingAfterVerticalTab", 400,
     raw_bytes(POST "Transfer-Encoding: \x0b"
                    "chunked\r\n\r\n0\r\n\r\n" SMUGGLED)},
    {"QuotedEncoding", 400,
     raw_bytes(POST "Transfer-Encoding: \"chunked\"\r\n\r\n0\r\n\r\n" SMUGGLED)},
    {"EncodingInHttp10", 400,
     raw_bytes(
         "POST / HTTP/1.0\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n" SMUGGLED)},

    // Headers that not everybody recognizes.
    {"SpaceBeforeColon", 400,
     raw_bytes(POST "Transfer-Encoding : chunked\r\n\r\n0\r\n\r\n" SMUGGLED)},
    {"TabBeforeColon", 400,
     raw_bytes(POST "Transfer-Encoding\t: chunked\r\n\r\n0\r\n\r\n" SMUGGLED)},
    {"SpaceBeforeLengthColon", 400, raw_bytes(POST "Content-Length : 44\r\n\r\n" SMUGGLED)},
    {"FoldedHeader", 400,
     raw_bytes(POST "Transfer-Encoding:\r\n chunked\r\n\r\n0\r\n\r\n" SMUGGLED)},
    {"FoldedWithTab", 400,
     raw_bytes(POST "A: b\r\n\tTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n" SMUGGLED)},
    {"SpaceBeforeFirstHeader", 400, raw_bytes("GET / HTTP/1.1\r\n Host: x\r\n\r\n" SMUGGLED)},
    {"HeaderWithoutColon", 400,
     raw_bytes("GET / HTTP/1.1\r\nHost: x\r\nnonsense\r\n\r\n" SMUGGLED)},
    {"HeaderWithoutName", 400, raw_bytes("GET / HTTP/1.1\r\nHost: x\r\n: y\r\n\r\n" SMUGGLED)},
    {"NulInName", 400, raw_bytes("GET / HTTP/1.1\r\nHost: x\r\nA\0B: c\r\n\r\n" SMUGGLED)},
    {"NulInValue", 400, raw_bytes("GET / HTTP/1.1\r\nHost: x\r\nA: b\0c\r\n\r\n" SMUGGLED)},
    {"ControlInValue", 400, raw_bytes("GET / HTTP/1.1\r\nHost: x\r\nA: b\x01\r\n\r\n" SMUGGLED)},
    {"DeleteInValue", 400, raw_bytes("GET / HTTP/1.1\r\nHost: x\r\nA: b\x7f\r\n\r\n" SMUGGLED)},

    // Line ends that only some accept.
    {"BareLineFeeds", 400, raw_bytes("GET / HTTP/1.1\nHost: x\n\n" SMUGGLED)},
    {"BareLineFeedInHeaders", 400,
     raw_bytes("GET / HTTP/1.1\r\nHost: x\r\nA: b\nTransfer-Encoding: chunked\r\n\r\n" SMUGGLED)},
    {"BareLineFeedAtTheEnd", 400, raw_bytes("GET / HTTP/1.1\r\nHost: x\r\n\n" SMUGGLED)},
    {"BareCarriageReturn", 400,
     raw_bytes("GET / HTTP/1.1\r\nHost: x\r\nA: b\rTransfer-Encoding: chunked\r\n\r\n" SMUGGLED)},
    {"TwoCarriageReturns", 400, raw_bytes("GET / HTTP/1.1\r\r\nHost: x\r\n\r\n" SMUGGLED)},

    // Chunks.
    {"ChunkSizeWithText", 400,
     raw_bytes(POST "Transfer-Encoding: chunked\r\n\r\nxyz\r\n\r\n" SMUGGLED)},
    {"ChunkSizeWithPrefix", 400,
     raw_bytes(POST "Transfer-Encoding: chunked\r\n\r\n0x0\r\n\r\n" SMUGGLED)},
    {"NegativeChunkSize", 400,
     raw_bytes(POST "Transfer-Encoding: chunked\r\n\r\n-1\r\n\r\n" SMUGGLED)},
    {"EmptyChunkSize", 400,
     raw_bytes(POST "Transfer-Encoding: chunked\r\n\r\n\r\n0\r\n\r\n" SMUGGLED)},
    {"HugeChunkSize", 400,
     raw_bytes(POST "Transfer-Encoding: chunked\r\n\r\n10000000000000000\r\n" SMUGGLED)},
    {"ChunkLongerThanItsSize", 400,
     raw_bytes(POST "Transfer-Encoding: chunked\r\n\r\n1\r\nabc\r\n0\r\n\r\n" SMUGGLED)},
    {"ChunkSizeWithBareLineFeed", 400,
     raw_bytes(POST "Transfer-Encoding: chunked\r\n\r\n0\n\r\n" SMUGGLED)},
    {"ChunkWithBareLineFeed", 400,
     raw_bytes(POST "Transfer-Encoding: chunked\r\n\r\n1\r\na\n0\r\n\r\n" SMUGGLED)},
    {"ChunkWithBareCarriageReturn", 400,
     raw_bytes(POST "Transfer-Encoding: chunked\r\n\r\n1\r\na\r0\r\n\r\n" SMUGGLED)},
    {"ChunkWithoutEnd", 400,
     raw_bytes(POST "Transfer-Encoding: chunked\r\n\r\n1\r\na0\r\n\r\n" SMUGGLED)},
    {"ChunkExtensionWithBareLineFeed", 400,
     raw_bytes(POST "Transfer-Encoding: chunked\r\n\r\n0;a\n\r\n\r\n" SMUGGLED)},
    {"ChunkExtensionWithBareCarriageReturn", 400,
     raw_bytes(POST "Transfer-Encoding: chunked\r\n\r\n0;a\rb\r\n\r\n" SMUGGLED)},
    {"SpaceBeforeChunkSize", 400,
     raw_bytes(POST "Transfer-Encoding: chunked\r\n\r\n 0\r\n\r\n" SMUGGLED)},
    {"TrailerWithBareLineFeed", 400,
     raw_bytes(POST "Transfer-Encoding: chunked\r\n\r\n0\r\nA: b\n\r\n" SMUGGLED)},

    // The host decides which service answers, and what a cache stores.
    {"NoHost", 400, raw_bytes("GET / HTTP/1.1\r\n\r\n" SMUGGLED)},
    {"TwoHosts", 400, raw_bytes("GET / HTTP/1.1\r\nHost: x\r\nHost: y\r\n\r\n" SMUGGLED)},
    {"ListOfHosts", 400, raw_bytes("GET / HTTP/1.1\r\nHost: x, y\r\n\r\n" SMUGGLED)},
    {"HostWithPath", 400, raw_bytes("GET / HTTP/1.1\r\nHost: x/y\r\n\r\n" SMUGGLED)},
    {"HostWithUser", 400, raw_bytes("GET / HTTP/1.1\r\nHost: x@y\r\n\r\n" SMUGGLED)},
    {"NoHostInUrl", 400, raw_bytes("GET http:/// HTTP/1.1\r\nHost: x\r\n\r\n" SMUGGLED)},
    {"UserInUrl", 400, raw_bytes("GET http://u@x/ HTTP/1.1\r\nHost: x\r\n\r\n" SMUGGLED)},

    // The first line.
    {"TwoSpaces", 400, raw_bytes("GET  / HTTP/1.1\r\nHost: x\r\n\r\n" SMUGGLED)},
    {"SpaceInPath", 400, raw_bytes("GET /a b HTTP/1.1\r\nHost: x\r\n\r\n" SMUGGLED)},
    {"SpaceAtTheEnd", 400, raw_bytes("GET / HTTP/1.1 \r\nHost: x\r\n\r\n" SMUGGLED)},
    {"TabBeforePath", 400, raw_bytes("GET\t/ HTTP/1.1\r\nHost: x\r\n\r\n" SMUGGLED)},
    {"NulInPath", 400, raw_bytes("GET /a\0b HTTP/1.1\r\nHost: x\r\n\r\n" SMUGGLED)},
    {"ControlInPath", 400, raw_bytes("GET /a\x7f HTTP/1.1\r\nHost: x\r\n\r\n" SMUGGLED)},
    {"Fragment", 400, raw_bytes("GET /a#b HTTP/1.1\r\nHost: x\r\n\r\n" SMUGGLED)},
    {"Backslash", 400, raw_bytes("GET \\a HTTP/1.1\r\nHost: x\r\n\r\n" SMUGGLED)},
    {"PathWithoutSlash", 400, raw_bytes("GET a HTTP/1.1\r\nHost: x\r\n\r\n" SMUGGLED)},
    {"StarForGet", 400, raw_bytes("GET * HTTP/1.1\r\nHost: x\r\n\r\n" SMUGGLED)},
    {"NoVersion", 400, raw_bytes("GET /\r\n\r\n" SMUGGLED)},
    {"OtherProtocol", 400, raw_bytes("GET / RTSP/1.0\r\nHost: x\r\n\r\n" SMUGGLED)},
    {"OldVersion", 505, raw_bytes("GET / HTTP/0.9\r\nHost: x\r\n\r\n" SMUGGLED)},
    {"NewVersion", 505, raw_bytes("GET / HTTP/1.2\r\nHost: x\r\n\r\n" SMUGGLED)},
    {"Http2", 505, raw_bytes("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")},
    {"VersionWithZero", 505, raw_bytes("GET / HTTP/01.1\r\nHost: x\r\n\r\n" SMUGGLED)},
    {"LowerCaseMethod", 501, raw_bytes("get / HTTP/1.1\r\nHost: x\r\n\r\n" SMUGGLED)},
    {"UnknownMethod", 501, raw_bytes("BREW / HTTP/1.1\r\nHost: x\r\n\r\n" SMUGGLED)},
    {"MethodWithBadCharacter", 400, raw_bytes("GE,T / HTTP/1.1\r\nHost: x\r\n\r\n" SMUGGLED)},
    {"Tunnel", 501, raw_bytes("CONNECT y:443 HTTP/1.1\r\nHost: y:443\r\n\r\n" SMUGGLED)},
    {"OtherExpectation", 417, raw_bytes(POST "Expect: a-miracle\r\n\r\n" SMUGGLED)},
    {"Tls", 400, raw_bytes("\x16\x03\x01\x02")},
    {"MessagePack", 400,
     raw_bytes("\x94\x00\x01\xa1"
               "a\x90")},
});

#undef POST
#undef SMUGGLED

}  // namespace coracle::net
