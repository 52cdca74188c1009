// A loop serves each connection right after reading from it, however many connections there are.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <map>
#include <set>
#include <vector>

#include <coracle/net/tcp.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/select.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include "tests/net/tcp_pair.h"
#include "tests/net/transport.h"

namespace coracle::net {
namespace {

// The number of connections, more than one iteration would resume otherwise.
constexpr std::size_t kMoreThanOnePass = Loop::kResumptionsPerPass + 100;

Task<> note_pass(TcpStream& stream, std::set<std::uint64_t>& passes) {
  std::byte byte{};
  const std::size_t bytes = co_await stream.read({&byte, 1});
  EXPECT_EQ(bytes, 1U);
  passes.insert(Loop::current().pass());
}

TEST(ManyConnections, AreServedInThePassInWhichTheyAreRead) {
  std::set<std::uint64_t> passes;
  in_steady_loop([&]() -> Task<> {
    TcpListener listener = TcpListener::listen(Address::loopback(0));
    std::vector<TcpStream> clients;
    std::vector<TcpStream> served;
    for (std::size_t i = 0; i < kMoreThanOnePass; ++i) {
      clients.push_back(co_await TcpStream::connect(listener.local_address()));
      served.push_back(co_await listener.accept());
    }
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (TcpStream& stream : served) {
        group.spawn("read", note_pass, std::ref(stream), std::ref(passes));
      }
      co_await sleep_for(10ms);  // all of them wait; then all have something to read at once
      for (TcpStream& client : clients) client.write_now(std::array{std::byte{1}});
    });
  });
  EXPECT_EQ(passes.size(), 1U);
}

constexpr std::size_t kRecordBytes = std::size_t{16} << 10;  // the largest of TLS

Task<> note_passes_until(Stream& stream, std::size_t bytes, std::set<std::uint64_t>& passes) {
  std::array<std::byte, 2 * kRecordBytes> buffer;
  for (std::size_t done = 0; done < bytes;) {
    done += co_await stream.read(buffer);
    passes.insert(Loop::current().pass());
  }
}

// How many passes read `bytes` bytes from each of `count` encrypted connections, if all arrive at
// the same time.
std::size_t passes_to_read(std::size_t count, std::size_t bytes) {
  std::set<std::uint64_t> passes;
  in_steady_loop([&]() -> Task<> {
    std::vector<StreamPair> pairs;
    for (std::size_t i = 0; i < count; ++i) {
      pairs.push_back(co_await connected_pair(Transport::tls));
    }
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (StreamPair& pair : pairs) {
        group.spawn("read", note_passes_until, std::ref(pair.server), bytes, std::ref(passes));
      }
      co_await sleep_for(10ms);
      const std::vector<std::byte> message(bytes);
      for (StreamPair& pair : pairs) pair.client.write_now(message);
    });
  });
  return passes.size();
}

// A part of a record is useless, and reading it costs as much as reading all of it.
TEST(ManyConnections, GetWholeRecordsEvenIfThePassHasReadALot) {
  EXPECT_EQ(passes_to_read(100, kRecordBytes), 1U);
}

// 800 KB, which is less than one pass may read.
TEST(ManyConnections, AreLimitedByWhatTheyReceiveAndNotAlsoByWhatIsDecrypted) {
  EXPECT_EQ(passes_to_read(24, 2 * kRecordBytes), 1U);
}

// Each step takes so long that the loop polls in every pass.
Task<> yield_for_ever() {
  for (;;) {
    for (const TimePoint end = now() + 5us; now() < end;) continue;
    co_await yield();
  }
}

// The most connections that one pass accepts, of 40 that wait, beside tasks that are always ready.
int most_accepted_beside(int tasks) {
  constexpr int kClients = 40;
  std::map<std::uint32_t, int> accepted;
  in_steady_loop([&]() -> Task<> {
    TcpListener listener = TcpListener::listen(Address::loopback(0));
    std::vector<TcpStream> streams;
    for (int i = 0; i < kClients; ++i) {
      streams.push_back(co_await TcpStream::connect(listener.local_address()));
    }
    Loop::current().set_resumptions_per_pass(16);
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (int i = 0; i < tasks; ++i) group.spawn("busy", yield_for_ever);
      co_await yield();
      for (int i = 0; i < kClients; ++i) {
        streams.push_back(co_await listener.accept());
        if (i >= kClients / 2) ++accepted[Loop::current().pass()];
      }
      group.cancel();
    });
  });
  int most = 0;
  for (const auto& [pass, count] : accepted) most = std::max(most, count);
  return most;
}

TEST(ManyConnections, AreAcceptedInBatches) { EXPECT_EQ(most_accepted_beside(0), 9); }

TEST(ManyConnections, WaitInTheKernelWhileTheLoopIsBehind) {
  EXPECT_EQ(most_accepted_beside(20), 1);
}

// Such an accept never waits until the socket is reported.
TEST(ManyConnections, DoNotStarveBesideAReadyBranchWhileTheLoopIsBehind) {
  constexpr std::size_t kClients = 40;
  std::size_t accepted = 0;
  in_steady_loop([&]() -> Task<> {
    TcpListener listener = TcpListener::listen(Address::loopback(0));
    std::vector<TcpStream> streams;
    for (std::size_t i = 0; i < kClients; ++i) {
      streams.push_back(co_await TcpStream::connect(listener.local_address()));
    }
    Event ready;
    ready.set();
    Loop::current().set_resumptions_per_pass(2);  // too little work for a share
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (int i = 0; i < 3; ++i) group.spawn("busy", yield_for_ever);
      co_await yield();
      for (int round = 0; round < 1000 && accepted < kClients; ++round) {
        const auto next = co_await select(ready.wait(), listener.accept());
        accepted += next.index();
        co_await yield();
      }
      group.cancel();
    });
  });
  EXPECT_EQ(accepted, kClients);
}

TEST(ManyConnections, GetTheirShareOfALoopThatIsFarBehind) {
  EXPECT_EQ(most_accepted_beside(1000), 9);
}

}  // namespace
}  // namespace coracle::net
