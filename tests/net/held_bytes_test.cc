// How a server counts the bytes that it keeps for clients. sim/rpc_overload_test.cc and
// http/http_memory_test.cc show who waits, and who is disconnected.
#include <coracle/net/core/held_bytes.h>

#include <gtest/gtest.h>

#include "tests/net/rpc/rpc_service.h"

namespace coracle::net {
namespace {

constexpr HeldBytes::Use kRequest = HeldBytes::Use::request;

TEST(HeldBytes, RefuseResponsesOnlyFarBeyondTheLimit) {
  in_loop([]() -> Task<> {
    TcpPair pair = co_await connected_pair();
    HeldBytes all(kMegabyte, "it does not read its replies");
    HeldBytes::Share first(all, pair.server);
    HeldBytes::Share second(all, pair.server);
    EXPECT_TRUE(first.add(500 * kMegabyte));
    EXPECT_FALSE(second.try_take(kMegabyte, kRequest));
    EXPECT_TRUE(second.add(8 * kMegabyte));
    EXPECT_TRUE(second.add(kMegabyte));
    EXPECT_FALSE(second.add(kMegabyte));
    EXPECT_TRUE(second.add(1000)) << "an error would not be shorter";
  });
}

TEST(HeldBytes, PassTheRoomOnIfAWaiterGivesUp) {
  in_loop([]() -> Task<> {
    TcpPair pair = co_await connected_pair();
    HeldBytes all(kMegabyte, "it does not read its replies");
    HeldBytes::Share first(all, pair.server);
    HeldBytes::Share second(all, pair.server);
    HeldBytes::Share third(all, pair.server);
    co_await first.take(2 * kMegabyte);
    const bool has_room = co_await try_for(1ms, second.take(2 * kMegabyte));
    EXPECT_FALSE(has_room);
    first.hold(0);
    co_await third.take(2 * kMegabyte);
    EXPECT_EQ(second.bytes(), 0U);
  });
}

TEST(HeldBytes, AreNotCountedForWhoIsTrusted) {
  in_loop([]() -> Task<> {
    TcpPair pair = co_await connected_pair();
    HeldBytes all(100'000, "it does not finish its messages");
    HeldBytes::Share of_member(all, pair.server);
    HeldBytes::Share of_stranger(all, pair.server);
    of_member.hold(90'000);
    EXPECT_FALSE(of_stranger.try_take(90'000, kRequest));
    of_member.exempt();
    of_member.hold(90'000);
    EXPECT_TRUE(of_stranger.try_take(90'000, kRequest));
    EXPECT_TRUE(of_member.try_take(90'000, kRequest));
  });
}

// The client requests 40 MB, and reads only what the kernel buffers.
TEST(UnreadReplies, AreNotMadeForAClientThatReadsNothing) {
  with_service([](Service& service, Address address) -> Task<> {
    std::vector<std::byte> requests;
    Packer out(requests);
    for (std::uint32_t id = 1; id <= 40; ++id) pack_request(out, id, "zeros", 1'000'000);
    TcpStream client = co_await TcpStream::connect(address);
    client.set_linger(Duration::zero());
    co_await client.write(requests);
    while (service.zeros == 0) co_await sleep_for(1ms);
    co_await sleep_for(50ms);
    EXPECT_LT(service.zeros, 20);
    std::string part(kMegabyte, '\0');
    while (service.zeros < 40) {
      const std::size_t bytes = co_await client.read(bytes_of(part));
      if (bytes == 0) co_return;
    }
  });
}

// Canceled writes are accepted whole. For a client that does not read, they would stay in memory.
TEST(UnreadReplies, AreDroppedWhenTheirClientSendsGarbage) {
  with_service([](Service& service, Address address) -> Task<> {
    std::vector<std::byte> requests;
    Packer out(requests);
    pack_request(out, 0, "leave", "a client");
    for (std::uint32_t id = 1; id <= 32; ++id) pack_request(out, id, "late_zeros", 1'000'000, 32);
    TcpStream client = co_await TcpStream::connect(address);
    co_await client.write(requests);
    while (service.zeros < 32) co_await sleep_for(1ms);
    co_await client.write("\xc1");
    while (service.notes.empty()) co_await sleep_for(1ms);
    std::size_t received = 0;
    try {
      std::string part(kMegabyte, '\0');
      std::size_t bytes = part.size();
      while (bytes > 0) received += bytes = co_await client.read(bytes_of(part));
    } catch (const Error&) {  // reset
    }
    EXPECT_LT(received, 20 * kMegabyte) << "more than the kernel had";
  });
}

}  // namespace
}  // namespace coracle::net
