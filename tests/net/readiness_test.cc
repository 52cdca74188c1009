// How streams and UDP sockets use the readiness that the kernel reports. A separate program,
// because it replaces recv.
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include <coracle/net/udp.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/process.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/timeout.h>
#include "tests/net/transport.h"

namespace {

int receives = 0;
int endless = -1;                               // this descriptor always has more to read
std::map<std::uint64_t, int> endless_receives;  // from it, by the pass of the loop

}  // namespace

extern "C" ssize_t recv(int descriptor, void* buffer, std::size_t bytes, int flags) {
  ++receives;
  if (descriptor == endless) {
    constexpr int kForEver = 1000;
    errno = EAGAIN;
    const int count = ++endless_receives[coracle::Loop::current().pass()];
    return count < kForEver ? static_cast<ssize_t>(bytes) : -1;
  }
  return syscall(SYS_recvfrom, descriptor, buffer, bytes, flags, nullptr, nullptr);
}

namespace coracle::net {
namespace {

// Both wait without letting the loop run.
void wait_for_bytes(const TcpStream& stream, int bytes) {
  for (int unread = 0; unread < bytes; std::this_thread::yield()) {
    ASSERT_EQ(ioctl(stream.descriptor(), FIONREAD, &unread), 0);
  }
}

void wait_for_reset(const TcpStream& stream) {
  pollfd reset{.fd = stream.descriptor(), .events = 0, .revents = 0};
  EXPECT_EQ(::poll(&reset, 1, -1), 1);
}

// --- turns ---------------------------------------------------------------------------------------

constexpr std::size_t kRequestBytes = 4;
constexpr int kRequests = 3;

Task<> answer_all(TcpStream& stream, char name, std::string& order) {
  for (int i = 0; i < kRequests; ++i) {
    static_cast<void>(co_await read_once(stream, kRequestBytes));
    order += name;
    co_await stream.write("done");
  }
}

// All requests have arrived before the first is read. If the pass ended between the starts of two
// tasks, the first client would be a turn ahead.
TEST(Readiness, AClientThatWasAnsweredWaitsForTheOthers) {
  std::string order;
  in_steady_loop([&]() -> Task<> {
    std::vector<TcpPair> pairs;
    for (int i = 0; i < 3; ++i) pairs.push_back(co_await connected_pair());
    for (TcpPair& pair : pairs) {
      co_await pair.client.write(std::string(kRequests * kRequestBytes, 'x'));
      wait_for_bytes(pair.server, kRequests * kRequestBytes);
    }
    receives = 0;
    co_await task_group([&](TaskGroup& group) -> Task<> {
      char name = 'a';
      for (TcpPair& pair : pairs) {
        group.spawn("answer", answer_all, std::ref(pair.server), name++, std::ref(order));
      }
      co_return;
    });
  });
  EXPECT_EQ(order, "abcabcabc");
  EXPECT_EQ(receives, 9) << "one for each request";
}

TEST(Readiness, AReceiverEmptiesItsSocketInOnePass) {
  constexpr int kReads = 10;
  std::set<std::uint64_t> passes;
  in_steady_loop([&]() -> Task<> {
    TcpPair pair = co_await connected_pair();
    co_await pair.client.write(std::string(kReads * kRequestBytes, 'x'));
    wait_for_bytes(pair.server, kReads * kRequestBytes);
    for (int i = 0; i < kReads; ++i) {
      static_cast<void>(co_await read_once(pair.server, kRequestBytes));
      passes.insert(Loop::current().pass());
    }
  });
  EXPECT_EQ(passes.size(), 1U);
}

// A peer that sends faster than this process can read.
TEST(Readiness, AStreamThatLingersLeavesTimeForOthers) {
  in_loop([]() -> Task<> {
    TcpPair pair = co_await connected_pair();
    static_cast<void>(co_await try_for(1ms, pair.server.write(pattern(8 * kMegabyte))));
    endless = pair.server.descriptor();
    co_await pair.client.write("x");
    {
      const TcpStream lingering = std::move(pair.server);
    }
    while (endless_receives.size() < 3) co_await sleep_for(100us);
    endless = -1;
    pair.client.reset();
  });
  for (const auto& [pass, count] : endless_receives) EXPECT_LE(count, 16) << "in one pass";
}

// --- what is not needed is not watched -----------------------------------------------------------

// How often the loop woke up in a while in which nothing happened.
Task<std::uint64_t> passes_of_an_idle_loop() {
  const std::uint64_t before = Loop::current().pass();
  co_await sleep_for(20ms);
  co_return Loop::current().pass() - before;
}

class Idle : public testing::TestWithParam<Transport> {};

// Connecting waits for room, which then is there all the time.
TEST_P(Idle, AConnectionThatIsNotUsedLetsTheLoopSleep) {
  in_loop([]() -> Task<> {
    const StreamPair pair = co_await connected_pair(GetParam());
    const std::uint64_t passes = co_await passes_of_an_idle_loop();
    EXPECT_LE(passes, 10U);
  });
}

TEST_P(Idle, AStreamThatHasSentEverythingLetsTheLoopSleep) {
  in_loop([]() -> Task<> {
    StreamPair pair = co_await connected_pair(GetParam());
    const std::string large = pattern(8 * kMegabyte);
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("write", [&]() -> Task<> { co_await pair.client.write(large); });
      for (std::size_t received = 0; received < large.size();) {
        received += (co_await read_once(pair.server, kMegabyte)).size();
      }
    });
    const std::uint64_t passes = co_await passes_of_an_idle_loop();
    EXPECT_LE(passes, 10U);
  });
}

// The kernel reports a broken connection as ready until it is closed.
TEST_P(Idle, ABrokenStreamLetsTheLoopSleep) {
  in_loop([]() -> Task<> {
    StreamPair pair = co_await connected_pair(GetParam());
    const std::string large = pattern(8 * kMegabyte);
    static_cast<void>(co_await try_for(1ms, pair.server.write(large)));
    pair.client.reset();
    const std::string error = co_await error_of(read_once(pair.server));
    EXPECT_NE(error, "no error");
    const std::uint64_t passes = co_await passes_of_an_idle_loop();
    EXPECT_LE(passes, 10U);
  });
}

INSTANTIATE_TEST_SUITE_P(Over, Idle, kSockets, name_of_transport);

// --- errors --------------------------------------------------------------------------------------

// libuv reports the error first, and stops watching.
TEST(AfterAnError, AReaderGetsWhatArrivedBeforeAReset) {
  const std::string sent = pattern(100'000);  // more than a stream buffers
  std::string received;
  in_loop([&]() -> Task<> {
    TcpPair pair = co_await connected_pair();
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("write", [&]() -> Task<> { co_await pair.client.write(sent); });
      received = co_await read_once(pair.server, 1000);  // from now on it watches
    });
    while (pair.client.unacknowledged_bytes() > 0) co_await sleep_for(100us);
    pair.client.reset();
    wait_for_reset(pair.server);
    std::string error;
    while (error.empty()) {
      co_await sleep_for(10us);  // so that each read needs another pass
      try {
        const auto part = co_await try_for(10s, read_once(pair.server, 30'000));
        if (!part || part->empty()) break;
        received += *part;
      } catch (const Error& reset) {
        error = reset.what();
      }
    }
    EXPECT_EQ(error, "read " + pair.server.peer_name() + ": Connection reset by peer");
  });
  expect_equal_bytes(received, sent);
}

TEST(AfterAnError, AUdpSocketStillReceives) {
  in_loop([]() -> Task<> {
    std::array<std::byte, 10> buffer{};
    UdpSocket server = UdpSocket::bind(Address::loopback(0));
    const Address address = server.local_address();
    UdpSocket client = UdpSocket::connect(address);
    {
      const UdpSocket gone = std::move(server);
    }
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("receive", [&]() -> Task<> {
        const std::string error = co_await error_of(client.receive(buffer));
        EXPECT_EQ(error, "receive " + address.to_string() + ": Connection refused");
      });
      co_await sleep_for(1ms);  // now it waits
      co_await client.send("anybody?");
    });
    server = UdpSocket::bind(address);
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("receive", [&]() -> Task<> {
        const auto answer = co_await try_for(10s, client.receive(buffer));
        EXPECT_TRUE(answer.has_value());
      });
      co_await sleep_for(1ms);
      co_await server.send("here", client.local_address());
    });
  });
}

// --- numbers of closed sockets -------------------------------------------------------------------

int lowest_free_descriptor() {
  const int lowest = dup(STDERR_FILENO);
  close(lowest);
  return lowest;
}

Task<> expect_exchange(TcpPair& pair) {
  co_await pair.client.write("hello");
  const std::string hello = co_await read_once(pair.server);
  EXPECT_EQ(hello, "hello");
  co_await pair.server.write("you");
  const std::string answer = co_await read_once(pair.client);
  EXPECT_EQ(answer, "you");
}

// Sockets are closed while they are watched. Then files and pipes get their numbers, and then
// sockets again.
TEST(NumberOfAClosedSocket, IsGoodForAPipeAndForTheNextSocket) {
  in_loop([]() -> Task<> {
    const int lowest = lowest_free_descriptor();
    for (int i = 0; i < 3; ++i) {
      {
        TcpPair pair = co_await connected_pair();
        co_await expect_exchange(pair);
      }
      EXPECT_EQ(lowest_free_descriptor(), lowest);
      ProcessOptions echo("echo", {"-n", "through a pipe"});
      const auto done = co_await run_process(std::move(echo));
      EXPECT_EQ(done.output, "through a pipe");
    }
  });
}

// A listener whose queue is full: the kernel ignores further clients.
Task<std::vector<TcpStream>> fill_queue(const TcpListener& listener) {
  std::vector<TcpStream> waiting;
  for (;;) {
    auto stream = co_await try_for(20ms, TcpStream::connect(listener.local_address()));
    if (!stream) co_return waiting;
    waiting.push_back(std::move(*stream));
  }
}

// Two sockets are ready in the same pass. The first one's reader closes the second one, whose
// number then belongs to a connection attempt.
TEST(NumberOfAClosedSocket, ReportsNothingToTheNextSocket) {
  in_steady_loop([]() -> Task<> {
    const TcpListener full = TcpListener::listen(Address::loopback(0), {.backlog = 0});
    const std::vector<TcpStream> waiting = co_await fill_queue(full);
    TcpPair one = co_await connected_pair();
    TcpPair two = co_await connected_pair();
    co_await expect_exchange(one);
    co_await expect_exchange(two);
    const int number = two.server.descriptor();
    std::vector<int> lower;
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("read", [&]() -> Task<> {
        static_cast<void>(co_await read_once(one.server));
        two.server.reset();
        EXPECT_EQ(lowest_free_descriptor(), number);
        const auto stream = co_await try_for(20ms, TcpStream::connect(full.local_address()));
        EXPECT_FALSE(stream.has_value()) << "it must not take the reset for its own connection";
      });
      co_await sleep_for(1ms);  // now both are watched
      co_await one.client.write("x");
      wait_for_bytes(one.server, 1);
      two.client.reset();
      wait_for_reset(two.server);
      while (lowest_free_descriptor() < number) lower.push_back(dup(STDERR_FILENO));
    });
    for (const int descriptor : lower) close(descriptor);
  });
}

// The new process closes its copies of the sockets, and gets new ones with the same numbers.
TEST(NumberOfAClosedSocket, IsGoodForTheNextSocketAfterAFork) {
  const pid_t parent = getpid();
  pid_t child = -1;
  in_loop([&]() -> Task<> {
    TcpPair stays = co_await connected_pair();
    co_await expect_exchange(stays);
    {
      TcpPair closed = co_await connected_pair();
      co_await expect_exchange(closed);
    }
    child = fork();
    if (child == 0) {
      const TcpPair copies = std::move(stays);
    }
    TcpPair next = co_await connected_pair();
    co_await expect_exchange(next);
    if (child == 0) co_return;
    int status = -1;
    EXPECT_EQ(waitpid(child, &status, 0), child);
    EXPECT_EQ(status, 0);
    co_await expect_exchange(stays);
  });
  if (getpid() != parent) _exit(testing::Test::HasFailure() ? 1 : 0);
}

}  // namespace
}  // namespace coracle::net
