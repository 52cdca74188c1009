// No descriptors left: connections wait in the kernel's queue, and existing ones are not affected.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <vector>

#include <coracle/net/rpc.h>
#include <coracle/net/serve.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include "tests/net/transport.h"

namespace coracle::net {
namespace {

// Opens `count` descriptors, or as many as possible; the lowest numbers first.
std::vector<int> take_descriptors(int count) {
  std::vector<int> taken;
  while (static_cast<int>(taken.size()) < count) {
    const int next = dup(STDERR_FILENO);
    if (next < 0) break;
    taken.push_back(next);
  }
  return taken;
}

void give_back(const std::vector<int>& descriptors) {
  for (const int descriptor : descriptors) close(descriptor);
}

// While it exists, this process can accept only `count` more connections. In addition, a quarter of
// all descriptors is reserved for everything else, unless `with_reserve` is false.
class FewDescriptors {
 public:
  explicit FewDescriptors(int count, bool with_reserve = true) {
    getrlimit(RLIMIT_NOFILE, &before_);
    const std::vector<int> taken = take_descriptors(count + 1);
    const auto end = static_cast<rlim_t>(taken.back());
    rlimit few = before_;
    few.rlim_cur = end;
    while (with_reserve && few.rlim_cur - few.rlim_cur / 4 < end) ++few.rlim_cur;
    give_back(taken);
    setrlimit(RLIMIT_NOFILE, &few);
  }
  FewDescriptors(const FewDescriptors&) = delete;
  FewDescriptors& operator=(const FewDescriptors&) = delete;
  ~FewDescriptors() { setrlimit(RLIMIT_NOFILE, &before_); }

 private:
  rlimit before_{};
};

class Shortage : public testing::TestWithParam<Transport> {};

// A client without a loop.
std::unique_ptr<RawPeer> raw_peer_of(const std::string& name) {
  const auto address = Address::parse(name);
  return address ? std::make_unique<RawPeer>(*address) : std::make_unique<RawPeer>(name);
}

Task<> greet_and_wait(Stream peer, int& served) {
  ++served;
  co_await peer.write("hi");
  co_await read_to_end(peer);
}

bool is_about(const std::string& line, const char* event) {
  return line.find(event) != std::string::npos;
}

TEST_P(Shortage, ServeGoesOnWhenDescriptorsAreFreeAgain) {
  constexpr std::size_t kClients = 6;
  int served = 0;
  const auto handler = [&](Stream peer) { return greet_and_wait(std::move(peer), served); };
  const auto lines = in_loop([&]() -> Task<> {
    Listener listener = listen_over(GetParam());
    static_cast<void>(
        co_await connected_pair(GetParam()));       // libuv keeps a descriptor from then on
    std::vector<std::unique_ptr<RawPeer>> clients;  // connected by the kernel, not accepted yet
    for (std::size_t i = 0; i < kClients; ++i) {
      clients.push_back(raw_peer_of(listener.name()));
    }
    const FewDescriptors few(2);
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("serve", [&] { return serve(listener, handler); });
      co_await sleep_for(100ms);
      EXPECT_EQ(served, 2);
      const std::string greeting = clients.front()->receive(2);
      EXPECT_EQ(greeting, "hi") << "accepted connections must be served";
      const std::vector<int> left = take_descriptors(1000);
      EXPECT_GE(left.size(), 3U) << "for files, and for connections that this process makes";
      give_back(left);
      while (!clients.empty()) {  // each client that leaves makes room for another one
        clients.erase(clients.begin());
        co_await sleep_for(60ms);
      }
      while (served < static_cast<int>(kClients)) co_await sleep_for(1ms);
      group.cancel();
    });
  });
  const auto about = [&](const char* event) {
    return std::ranges::count_if(lines, [&](const auto& line) { return is_about(line, event); });
  };
  // Each client that leaves begins another shortage, which may have two connections as well.
  const auto first_end =
      std::ranges::find_if(lines, [](const auto& line) { return is_about(line, "accepts_again"); });
  const auto is_pause = [](const auto& line) {
    return is_about(line, "cannot_accept connections=2 error=\"accept ");
  };
  EXPECT_EQ(std::count_if(lines.begin(), first_end, is_pause), 1);
  EXPECT_EQ(about("Too many open files"), about("cannot_accept")) << "once per shortage";
  EXPECT_GE(about("accepts_again"), 1);
}

// With more clients than descriptors, each client that leaves ends a shortage, and begins the next.
TEST_P(Shortage, ALongOneDoesNotFillTheLog) {
  constexpr std::size_t kClients = 10;
  int served = 0;
  const auto handler = [&](Stream peer) { return greet_and_wait(std::move(peer), served); };
  const auto lines = in_loop([&]() -> Task<> {
    Listener listener = listen_over(GetParam());
    static_cast<void>(co_await connected_pair(GetParam()));
    std::vector<std::unique_ptr<RawPeer>> clients;
    for (std::size_t i = 0; i < kClients; ++i) clients.push_back(raw_peer_of(listener.name()));
    const FewDescriptors few(1);
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("serve", [&] { return serve(listener, handler); });
      for (std::size_t i = 0; i < kClients; ++i) {
        while (served <= static_cast<int>(i)) co_await sleep_for(1ms);
        clients[i]->shut_down();  // keeps its own descriptor
      }
      group.cancel();
    });
  });
  const auto about = [&](const char* event) {
    return std::ranges::count_if(lines, [&](const auto& line) { return is_about(line, event); });
  };
  EXPECT_GE(about("cannot_accept"), 1);
  EXPECT_LE(about("cannot_accept"), 4) << "the 1st, 2nd, 4th and 8th";
  EXPECT_LE(about("accepts_again"), about("cannot_accept"));
}

// All that the server can accept are taken by clients that have said nothing since they connected.
TEST_P(Shortage, SilentClientsOfRpcMakeRoomForOthers) {
  in_loop([]() -> Task<> {
    Listener listener = listen_over(GetParam());
    static_cast<void>(co_await connected_pair(GetParam()));
    std::vector<std::unique_ptr<RawPeer>> silent;
    for (int i = 0; i < 5; ++i) silent.push_back(raw_peer_of(listener.name()));
    RpcClient client(co_await connect_to_name(listener.name()));
    RpcServer server({.silence_max = 1ms});
    server.handle("sum", [](int a, int b) { return a + b; });
    const auto answer = [&server](Stream peer) { return server.serve(std::move(peer)); };
    const FewDescriptors few(2);
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("serve", [&] { return serve(listener, answer); });
      const int sum = co_await client.call<int>("sum", 1, 2);
      EXPECT_EQ(sum, 3);
      group.cancel();
    });
  });
}

TEST_P(Shortage, AcceptThrowsAndTheConnectionStays) {
  in_loop([]() -> Task<> {
    Listener listener = listen_over(GetParam());
    const auto client = raw_peer_of(listener.name());
    {
      const FewDescriptors none(0);
      const std::string error = co_await error_of(listener.accept());
      EXPECT_EQ(error, "accept " + listener.name() + ": Too many open files");
    }
    Stream server = co_await listener.accept();
    co_await server.write("hi");
    const std::string greeting = client->receive(2);
    EXPECT_EQ(greeting, "hi");
  });
}

// Each client that leaves makes room for one other, whatever its descriptor was.
TEST_P(Shortage, NewConnectionsNeverTakeTheReserve) {
  in_loop([]() -> Task<> {
    Listener listener = listen_over(GetParam());
    std::vector<std::unique_ptr<RawPeer>> clients;
    for (int i = 0; i < 6; ++i) clients.push_back(raw_peer_of(listener.name()));
    const FewDescriptors few(2);
    const std::string full = "accept " + listener.name() + ": Too many open files";
    Stream first = co_await listener.accept();
    const Stream second = co_await listener.accept();
    for (int i = 0; i < 3; ++i) {
      std::string error = co_await error_of(listener.accept());
      EXPECT_EQ(error, full);
      first.reset();
      first = co_await listener.accept();
    }
    const std::string error = co_await error_of(listener.accept());
    EXPECT_EQ(error, full);
  });
}

// Only the first connection after the files can get there: its number says that they are open.
TEST_P(Shortage, FilesThatAreOpenedBetweenConnectionsCountToo) {
  in_loop([]() -> Task<> {
    Listener listener = listen_over(GetParam());
    std::vector<std::unique_ptr<RawPeer>> clients;
    for (int i = 0; i < 8; ++i) clients.push_back(raw_peer_of(listener.name()));
    const FewDescriptors few(6);
    std::vector<Stream> served;
    served.push_back(co_await listener.accept());
    for (int i = 0; i < 3; ++i) {
      const std::vector<int> files = take_descriptors(5);
      try {
        for (;;) served.push_back(co_await listener.accept());
      } catch (const Error& full) {
        EXPECT_EQ(full.code(), std::errc::too_many_files_open);
      }
      EXPECT_LE(served.size(), 2U);
      give_back(files);
      served.pop_back();
      served.push_back(co_await listener.accept());
    }
  });
}

TEST_P(Shortage, ConnectSaysSo) {
  in_loop([]() -> Task<> {
    const Listener listener = listen_over(GetParam());
    const FewDescriptors none(0, /*with_reserve=*/false);
    const std::string error = co_await error_of(connect_to_name(listener.name()));
    EXPECT_EQ(error, "connect " + listener.name() + ": Too many open files");
    EXPECT_THROW(static_cast<void>(listen_over(GetParam())), Error);
  });
}

INSTANTIATE_TEST_SUITE_P(Over, Shortage, kSockets, name_of_transport);

}  // namespace
}  // namespace coracle::net
