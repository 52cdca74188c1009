// Many users of locks, each with a client of its own.
//
//   features_locks hold|write|wait COUNT SERVER...
//
// hold:  each holds a lock of its own; an operation is a renewal.
// write: each sets a key of its own, as often as a holder renews.
// wait:  COUNT wait for one lock, which each holds for a moment; an operation is a takeover.
//
// For each line of input, it prints the operations so far, and the ms that the lock was free.
#include <array>
#include <chrono>
#include <cstdio>
#include <string>
#include <vector>

#include <coracle/raft/client.h>
#include <coracle/raft/lock.h>
#include <coracle/raft/store.h>
#include <coracle/runtime/pipe_reader.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sleep.h>

namespace {

using namespace coracle;
using namespace std::chrono_literals;

constexpr Duration kLease = 2s;
constexpr Duration kRenewalInterval = 260ms;  // for that lease
constexpr Duration kHoldTime = 200ms;

struct Load {
  std::vector<net::HostPort> servers;
  std::uint64_t operations = 0;
  Duration free_for{};
  TimePoint released_at = now();
};

Task<> hold(Load& load, raft::Client& client, std::string name) {
  raft::LockOptions options{.ttl = kLease};
  options.on_deadline = [&load](TimePoint /*deadline*/) { ++load.operations; };
  raft::Lock lock(client, name, options);
  co_await lock.while_holding([](raft::Lease /*lease*/) -> Task<> { co_await sleep_for(1h); });
}

Task<> write(Load& load, raft::Client& client, std::string name) {
  const raft::store::Set set{.key = name, .value = "value", .ttl_ms = 2s};
  for (;; ++load.operations) {
    const TimePoint began = now();
    co_await client.write<raft::store::Written>("set", set);
    co_await sleep_until(began + kRenewalInterval);
  }
}

// The last holder pauses, or it would get the lock again before any waiter hears of its release.
Task<> wait(Load& load, raft::Client& client, std::string /*name*/) {
  raft::Lock lock(client, "one lock");
  for (;;) {
    co_await lock.run_once([&load](raft::Lease /*lease*/) -> Task<> {
      ++load.operations;
      load.free_for += now() - load.released_at;
      co_await sleep_for(kHoldTime);
      load.released_at = now();
    });
    co_await sleep_for(kHoldTime / 2);
  }
}

using Role = Task<> (*)(Load&, raft::Client&, std::string);

Task<> play(Load& load, Role role, std::string name) {
  co_await sleep_for(rng().between(Duration::zero(), kRenewalInterval));
  raft::Client client(load.servers);
  co_await role(load, client, name);
}

Task<> run_load(std::string what, std::size_t count, std::vector<net::HostPort> servers) {
  Load load{.servers = std::move(servers)};
  const Role role = what == "hold" ? hold : what == "write" ? write : wait;
  if (role == wait) ++count;  // for the holder
  co_await task_group([&](TaskGroup& group) -> Task<> {
    for (std::size_t i = 0; i < count; ++i)
      group.spawn("client", play, std::ref(load), role, what + std::to_string(i));
    PipeReader input = PipeReader::standard_input();
    std::array<std::byte, 1> line{};
    for (std::size_t bytes = co_await input.read(line); bytes > 0;) {
      std::printf("%lu %f\n", load.operations,
                  std::chrono::duration<double, std::milli>(load.free_for).count());
      std::fflush(stdout);
      bytes = co_await input.read(line);
    }
    group.cancel();
  });
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 4) {
    std::fputs("usage: features_locks hold|write|wait COUNT SERVER...\n", stderr);
    return 2;
  }
  std::vector<net::HostPort> servers;
  for (int i = 3; i < argc; ++i) servers.push_back(net::HostPort::parse(argv[i]).value());
  run(run_load(argv[1], std::stoul(argv[2]), servers));
}
