// A log is read from outside, while its server writes it.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include <coracle/raft/disk/stored_log.h>
#include <coracle/raft/disk_storage.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/sim/simulation.h>
#include <coracle/runtime/sleep.h>
#include "tests/raft/disk/log_server.h"
#include "tests/raft/state/server.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

// Votes, appends, begins segments and deletes old ones.
Task<> write_like_a_server(DiskStorage& storage, LogIndex& durable, LogIndex until) {
  ChangeNumber number = 0;
  const SharedBytes members = encode(members_of({1, 2, 3}));
  for (LogIndex index = 1; index <= until; ++index) {
    const Entry entry{.term = 1, .data = std::vector<std::byte>(500, std::byte{1})};
    std::vector<Change> batch;
    if (index == 1) batch.push_back({++number, Beginning{.configuration = members}});
    if (index % 7 == 1) batch.push_back({++number, HardState{.term = index}});
    batch.push_back({++number, AppendedEntry{index, entry}});
    if (index % 10 == 0)
      batch.push_back({++number, Beginning{.position = {1, index - 2}, .configuration = members}});
    co_await storage.write(batch);
    durable = index;
    co_await storage.reserve();
  }
}

TEST(StoredLog, TheLogOfARunningServerNeverLooksDamaged) {
  int disturbed = 0;
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    sim::Simulation world(seed);
    sim::Host& host = world.add_host("a");
    constexpr LogIndex kEntries = 200;
    LogIndex durable = 0;
    int scans = 0;
    int attempts = 0;
    const StoredLog::VisitSegment visit = [](const std::string&, std::span<const std::byte>) {};
    const auto scan = [&]() -> Task<> {
      ++attempts;
      const LogIndex before = durable;
      const StoredLog log = co_await StoredLog::open("/data", &visit);
      EXPECT_GE(log.scan().terms().last_index(), before);
    };
    const auto look = [&]() -> Task<> {
      while (durable < kEntries) {
        co_await read_beside_server("/data", scan);
        ++scans;
      }
    };
    const auto program = [&]() -> Task<> {
      DiskStorage storage = co_await DiskStorage::open("/data", /*self=*/3, kSmall);
      co_await when_all(write_like_a_server(storage, durable, kEntries), look());
    };
    host.start(program);
    world.run();
    if (host.failure() != nullptr) std::rethrow_exception(host.failure());
    disturbed += attempts - scans;
  }
  EXPECT_GT(disturbed, 0);
}

// Returns    what is reported if the last bytes of a write come after this delay.
std::vector<std::string> torn_writes_with_delay(Duration delay) {
  sim::Simulation world(1);
  sim::Host& host = world.add_host("a");
  std::vector<std::string> torn;
  const auto look = [&]() -> Task<> {
    const StoredLog log = co_await StoredLog::open("/data");
    EXPECT_EQ(log.scan().terms().last_index(), 1U);
    torn = co_await log.torn_writes();
  };
  const auto program = [&]() -> Task<> {
    DiskStorage storage = co_await DiskStorage::open("/data", /*self=*/3, kSmall);
    LogIndex durable = 0;
    co_await write_like_a_server(storage, durable, 2);
    const StoredLog whole = co_await StoredLog::open("/data");
    File file = co_await File::open("/data/log/000000000000001.log", OpenMode::update);
    std::vector<std::byte> rest(100);
    const std::vector<std::byte> zeros(rest.size());
    const std::size_t offset = whole.scan().tail().end - rest.size();
    static_cast<void>(co_await file.read_at(rest, offset));
    co_await file.write_durably_at(zeros, offset);
    const auto complete = [&]() -> Task<> {
      co_await sleep_for(delay);
      co_await file.write_durably_at(rest, offset);
    };
    co_await when_all(look(), complete());
  };
  host.start(program);
  world.run();
  if (host.failure() != nullptr) std::rethrow_exception(host.failure());
  return torn;
}

TEST(StoredLog, ASlowWriteIsNotTorn) { EXPECT_EQ(torn_writes_with_delay(900ms).size(), 0U); }

TEST(StoredLog, AWriteThatStaysIncompleteIsTorn) {
  EXPECT_EQ(torn_writes_with_delay(1h).size(), 1U);
}

}  // namespace
}  // namespace coracle::raft
