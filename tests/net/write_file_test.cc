// Stream::write_file() with a real kernel, which can send files by itself.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include <coracle/runtime/file.h>
#include "tests/net/tcp_pair.h"
#include "tests/runtime/temporary_directory.h"

namespace coracle::net {
namespace {

TEST(WriteFile, SendsWhatAFileHadBeforeItWasWrittenAgain) {
  const TemporaryDirectory directory;
  in_loop([&]() -> Task<> {
    std::string first = pattern(20'000, 1);
    std::string second = pattern(20'000, 2);
    TcpPair pair = co_await connected_pair();
    File file = co_await File::open(directory / "file", OpenMode::create);
    co_await file.write_at(bytes_of(first), 0);
    for (std::uint64_t sent = 0; sent < first.size();) {
      const std::size_t more = co_await pair.server.write_file(file, sent, first.size() - sent);
      sent += more;
    }
    co_await pair.server.finish();
    co_await file.write_at(bytes_of(second), 0);
    const std::string received = co_await read_to_end(pair.client);
    expect_equal_bytes(received, first);
  });
}

}  // namespace
}  // namespace coracle::net
