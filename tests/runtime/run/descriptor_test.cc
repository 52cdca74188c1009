// Waiting for descriptors of other libraries.
#include <coracle/runtime/descriptor.h>

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <functional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <coracle/runtime/error.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/timeout.h>
#include "tests/runtime/in_simulation.h"
#include "tests/runtime/sweep.h"

namespace coracle {

using runtime_detail::WatchedDescriptor;

namespace {

using namespace std::chrono_literals;

// Two connected sockets. Blocking, unless something changes that.
struct SocketPair {
  SocketPair() {
    int both[2];
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, both), 0);
    ours = both[0];
    theirs = both[1];
  }
  SocketPair(const SocketPair&) = delete;
  SocketPair& operator=(const SocketPair&) = delete;
  ~SocketPair() {
    close_ours();
    close_theirs();
  }

  void close_ours() { close(std::exchange(ours, -1)); }
  void close_theirs() { close(std::exchange(theirs, -1)); }
  void send_theirs() const { EXPECT_EQ(send(theirs, "x", 1, MSG_DONTWAIT), 1); }
  // What `ours` has received: bytes, 0 at the end, or -1 if there is nothing yet.
  [[nodiscard]] ssize_t received() const {
    char buffer[100];
    return recv(ours, buffer, sizeof(buffer), MSG_DONTWAIT);
  }
  // Sends until there is no more room.
  void fill() const {
    const std::string many(100'000, 'x');
    while (send(ours, many.data(), many.size(), MSG_DONTWAIT) > 0) {
    }
  }
  void empty_theirs() const {
    std::string buffer(100'000, ' ');
    while (recv(theirs, buffer.data(), buffer.size(), MSG_DONTWAIT) > 0) {
    }
  }

  int ours;
  int theirs;
};

bool is_open_number(int number) { return fcntl(number, F_GETFD) >= 0; }
bool is_blocking(int number) { return (fcntl(number, F_GETFL) & O_NONBLOCK) == 0; }

Task<> note_when_ready(DescriptorWait wait, std::string& order, char note) {
  co_await std::move(wait);
  order += note;
}

TEST(Descriptor, WaitsForBytesAndForTheEnd) {
  run([]() -> Task<> {
    SocketPair sockets;
    Descriptor ours = Descriptor::borrow(sockets.ours);
    std::string order;
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("reader", note_when_ready, ours.readable(), std::ref(order), 'r');
      co_await sleep_for(1ms);
      order += 's';
      sockets.send_theirs();
    });
    EXPECT_EQ(order, "sr");
    EXPECT_EQ(sockets.received(), 1);
    sockets.close_theirs();
    co_await ours.readable();
    EXPECT_EQ(sockets.received(), 0);
  }());
}

TEST(Descriptor, OneTaskReadsWhileAnotherOneWrites) {
  run([]() -> Task<> {
    SocketPair sockets;
    sockets.fill();
    Descriptor ours = Descriptor::borrow(sockets.ours);
    std::string order;
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("reader", note_when_ready, ours.readable(), std::ref(order), 'r');
      group.spawn("writer", note_when_ready, ours.writable(), std::ref(order), 'w');
      co_await sleep_for(1ms);
      EXPECT_EQ(order, "");
      sockets.empty_theirs();
      while (order.empty()) co_await yield();
      EXPECT_EQ(order, "w");
      sockets.send_theirs();
    });
    EXPECT_EQ(order, "wr");
  }());
}

// A level-triggered event would otherwise be reported in each pass.
TEST(Descriptor, CostsNothingWhileNobodyWaits) {
  run([]() -> Task<> {
    const SocketPair sockets;
    Descriptor ours = Descriptor::borrow(sockets.ours);
    sockets.send_theirs();
    co_await ours.readable();
    co_await ours.writable();
    const Histogram& passes = Loop::current().statistics().iteration_seconds;
    const std::uint64_t before = passes.count();
    co_await sleep_for(5ms);
    EXPECT_LT(passes.count() - before, 10U);
    co_await ours.readable();
  }());
}

// Records what a back end is asked to watch.
class RecordedDescriptor final : public WatchedDescriptor {
 public:
  RecordedDescriptor() : WatchedDescriptor(-1) {}
  using WatchedDescriptor::report;

  std::vector<std::string> watched;

 private:
  void watch(bool readable, bool writable) override {
    std::string events;
    if (readable) events += 'r';
    if (writable) events += 'w';
    if (watched.empty() || watched.back() != events) watched.push_back(events);
  }
  [[nodiscard]] bool is_still_open() const override { return true; }
};

TEST(Descriptor, IsWatchedUntilNobodyComesBack) {
  in_simulation([]() -> Task<> {
    RecordedDescriptor descriptor;
    const auto wait = [&](DescriptorWait::For what) -> Task<> {
      co_await task_group([&](TaskGroup& group) -> Task<> {
        std::string order;
        group.spawn("event", [&descriptor, what]() -> Task<> {
          co_await yield();
          descriptor.report(what == DescriptorWait::For::readable,
                            what == DescriptorWait::For::writable);
        });
        co_await DescriptorWait(descriptor, what);
      });
    };
    for (int i = 0; i < 3; ++i) co_await wait(DescriptorWait::For::readable);
    EXPECT_EQ(descriptor.watched, std::vector<std::string>{"r"});
    co_await wait(DescriptorWait::For::writable);
    co_await wait(DescriptorWait::For::readable);
    EXPECT_EQ(descriptor.watched, (std::vector<std::string>{"r", "rw"}));
    descriptor.report(/*readable=*/false, /*writable=*/true);
    EXPECT_EQ(descriptor.watched.back(), "r");
    descriptor.report(/*readable=*/true, /*writable=*/false);
    EXPECT_EQ(descriptor.watched.back(), "");
  });
}

TEST(Descriptor, IsClosedOnlyIfItIsOwned) {
  run([]() -> Task<> {
    SocketPair sockets;
    Descriptor borrowed = Descriptor::borrow(sockets.ours);
    EXPECT_EQ(borrowed.number(), sockets.ours);
    borrowed.close();
    EXPECT_FALSE(borrowed.is_open());
    EXPECT_EQ(borrowed.number(), -1);
    EXPECT_TRUE(is_open_number(sockets.ours));

    Descriptor owned = Descriptor::own(sockets.ours);
    Descriptor moved = std::move(owned);
    EXPECT_TRUE(is_open_number(sockets.ours));
    moved = Descriptor();
    EXPECT_FALSE(is_open_number(std::exchange(sockets.ours, -1)));
    EXPECT_EQ(recv(sockets.theirs, nullptr, 0, 0), 0);
    co_return;
  }());
}

TEST(Descriptor, KeepsItsFlagsIfItIsBorrowed) {
  run([]() -> Task<> {
    SocketPair sockets;
    EXPECT_TRUE(is_blocking(sockets.ours));
    {
      Descriptor borrowed = Descriptor::borrow(sockets.ours);
      EXPECT_TRUE(is_blocking(sockets.ours));
      const bool in_time = co_await try_for(1ms, borrowed.readable());
      EXPECT_FALSE(in_time);
      EXPECT_TRUE(is_blocking(sockets.ours));
    }
    const Descriptor owned = Descriptor::own(std::exchange(sockets.ours, -1));
    EXPECT_FALSE(is_blocking(owned.number()));
  }());
}

std::string refusal(Descriptor (*make)(int), int number) {
  try {
    const Descriptor made = make(number);
  } catch (const Error& error) {
    return error.what();
  }
  return "none";
}

TEST(Descriptor, RefusesWhatCannotBeWatched) {
  run([]() -> Task<> {
    for (const auto make : {Descriptor::borrow, Descriptor::own}) {
      const int file = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
      const std::string name = "watch descriptor " + std::to_string(file);
      EXPECT_EQ(refusal(make, file), name + ", which never blocks: Operation not permitted");
      EXPECT_EQ(is_open_number(file), make == Descriptor::borrow);
      close(file);
      EXPECT_EQ(refusal(make, file), name + ": Bad file descriptor");
      EXPECT_EQ(refusal(make, -1), "watch descriptor -1: Bad file descriptor");
    }
    SocketPair sockets;
    Descriptor owner = Descriptor::own(std::exchange(sockets.ours, -1));
    EXPECT_EQ(refusal(Descriptor::own, owner.number()),
              "watch descriptor " + std::to_string(owner.number()) +
                  ", which this loop watches already: File exists");
    EXPECT_TRUE(is_open_number(owner.number()));
    sockets.send_theirs();
    co_await owner.readable();
  }());
}

// A library closes its socket, and the next socket of this process gets the same number.
TEST(Descriptor, IsNotConfusedByANumberThatIsUsedAgain) {
  run([]() -> Task<> {
    SocketPair before;
    Descriptor forgotten = Descriptor::borrow(before.ours);
    const bool early = co_await try_for(0ms, forgotten.readable());
    EXPECT_FALSE(early);
    const int number = before.ours;
    before.close_ours();

    SocketPair after;
    EXPECT_EQ(after.ours, number);
    Descriptor next = Descriptor::own(std::exchange(after.ours, -1));
    const bool later = co_await try_for(0ms, next.readable());
    EXPECT_FALSE(later);
    before.send_theirs();  // the connection lives until `forgotten` is closed
    co_await sleep_for(1ms);
    forgotten.close();
    after.send_theirs();
    co_await next.readable();
  }());
}

TEST(Descriptor, MayReplaceTheOneBefore) {
  run([]() -> Task<> {
    const SocketPair sockets;
    Descriptor ours = Descriptor::borrow(sockets.ours);
    const bool early = co_await try_for(0ms, ours.readable());
    EXPECT_FALSE(early);
    ours = Descriptor::borrow(sockets.ours);
    sockets.send_theirs();
    co_await ours.readable();
  }());
}

int bytes_received = 0;

Task<> receive_byte(const SocketPair& sockets, Descriptor& ours) {
  for (ssize_t count = sockets.received(); count != 1; count = sockets.received()) {
    EXPECT_EQ(errno, EAGAIN);
    co_await ours.readable();
  }
  ++bytes_received;
}

// A request and its reply, twice, with a full socket before.
Task<> exchange_twice() {
  bytes_received = 0;
  const SocketPair sockets;
  sockets.fill();
  Descriptor ours = Descriptor::borrow(sockets.ours);
  for (int i = 0; i < 2; ++i) {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("peer", [&sockets]() -> Task<> {
        co_await yield();
        sockets.empty_theirs();
        co_await yield();
        sockets.send_theirs();
      });
      group.spawn("reader", receive_byte, std::ref(sockets), std::ref(ours));
      co_await ours.writable();
    });
  }
  EXPECT_EQ(bytes_received, 2);
}

TEST(Descriptor, CanBeCanceledAnywhere) {
  EXPECT_GT(sweep::cancel_everywhere(exchange_twice), 8);
  EXPECT_EQ(bytes_received, 2);
}

TEST(Descriptor, CanCrashAnywhere) {
  EXPECT_GT(sweep::crash_everywhere(exchange_twice), 8);
  sweep::crash_while_canceling_everywhere(exchange_twice);
}

// --- Misuse --------------------------------------------------------------------------------------

class DescriptorDeathTest : public testing::Test {
 protected:
  DescriptorDeathTest() { GTEST_FLAG_SET(death_test_style, "threadsafe"); }
};

// Calls `misuse` while a task waits until the descriptor is readable.
Task<> misuse_while_waiting(std::function<void(SocketPair&, Descriptor&)> misuse) {
  SocketPair sockets;
  Descriptor ours = Descriptor::borrow(sockets.ours);
  std::string order;
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn("reader", note_when_ready, ours.readable(), std::ref(order), 'r');
    co_await yield();
    misuse(sockets, ours);
  });
}

TEST_F(DescriptorDeathTest, IsNotClosedWhileATaskWaits) {
  const auto misuse = [](SocketPair&, Descriptor& ours) { ours.close(); };
  EXPECT_DEATH(run(misuse_while_waiting(misuse)),
               "a Descriptor must not be closed while a task waits for it");
}

TEST_F(DescriptorDeathTest, IsUsedOnlyOnItsThread) {
  const auto misuse = [](SocketPair&, Descriptor& ours) {
    std::thread([&] { ours.readable().try_complete(); }).join();
  };
  EXPECT_DEATH(run(misuse_while_waiting(misuse)),
               "a Descriptor must be used only on the thread of its loop");
}

TEST_F(DescriptorDeathTest, HasOneWaiterForEachEvent) {
  const auto twice = []() -> Task<> {
    const SocketPair sockets;
    Descriptor ours = Descriptor::borrow(sockets.ours);
    std::string order;
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("first", note_when_ready, ours.readable(), std::ref(order), '1');
      group.spawn("second", note_when_ready, ours.readable(), std::ref(order), '2');
      co_return;
    });
  };
  EXPECT_DEATH(run(twice()), "two tasks must not wait until the same Descriptor is readable");
}

TEST_F(DescriptorDeathTest, IsClosedBeforeItsLibraryClosesTheNumber) {
  const auto late = [](bool is_used_again) -> Task<> {
    SocketPair before;
    Descriptor ours = Descriptor::borrow(before.ours);
    before.close_ours();
    const SocketPair after;
    if (!is_used_again) close(after.ours);
    co_await ours.readable();
  };
  EXPECT_DEATH(run(late(true)), "must not be closed by somebody else while a Descriptor watches");
  EXPECT_DEATH(run(late(false)), "must not be closed by somebody else while a Descriptor watches");
}

TEST_F(DescriptorDeathTest, IsNotUsedAfterItWasClosed) {
  const auto late = []() -> Task<> {
    const SocketPair sockets;
    Descriptor ours = Descriptor::borrow(sockets.ours);
    ours.close();
    co_await ours.writable();
  };
  EXPECT_DEATH(run(late()), "must not be used after it was closed or moved from");
}

TEST_F(DescriptorDeathTest, EndsBeforeItsLoop) {
  const SocketPair sockets;
  Descriptor ours;
  const auto keep = [&]() -> Task<> {
    ours = Descriptor::borrow(sockets.ours);
    co_await try_for(0ms, ours.readable());
  };
  EXPECT_DEATH(run(keep()), "the Descriptor [0-9]+ must be destroyed before its loop ends");
}

TEST_F(DescriptorDeathTest, IsNotSimulated) {
  const auto make = []() -> Task<> {
    static_cast<void>(Descriptor::borrow(0));
    co_return;
  };
  EXPECT_DEATH(in_simulation(make), "the simulator has no file descriptors: use a stand-in.*md");
}

}  // namespace
}  // namespace coracle
