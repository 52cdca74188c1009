// The log on a simulated disk: entries that were reported durable are found again, whatever
// happens, and what is found is what was written. (D1 to D5, D9, D10, B33, B50, B56)
#include <coracle/raft/disk/disk_log.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include <coracle/raft/disk/log_segment.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/sim/simulation.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include "tests/raft/disk/log_server.h"
#include "tests/raft/disk/restarted_server.h"
#include "tests/raft/state/server.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

// What a server has done to its log in all its lives, from its peers' point of view.
class LogHistory {
 public:
  explicit LogHistory(std::uint64_t seed, int batches) : random_(seed), batches_left_(batches) {
    if (seed % 2 == 0)
      options_.segment_bytes += 2 * kFileBlockBytes;  // for zeros and padded writes
    states_[0] = {};
  }

  // One life: checks what it finds, and continues from there.
  Task<> live() {
    co_await make_directory("/data");
    co_await sync_directory("/");
    DiskLog log = co_await DiskLog::open("/data", made_ ? kServer : kNewServer, options_);
    made_ = true;
    EXPECT_GE(log.change(), durable_) << "durable changes were lost";
    EXPECT_LE(log.change(), attempted_) << "found changes that were never written";
    co_await expect_state(log);
    entries_ = states_[log.change()];
    durable_ = log.change();
    while (batches_left_ > 0) {
      const std::vector<Change> batch = next_batch(entries_);
      co_await log.append(batch, kServer);
      durable_ = attempted_;
      if (random_.chance(0.8)) co_await log.reserve();
      --batches_left_;
    }
    co_await expect_state(log);
  }

  [[nodiscard]] bool over() const { return batches_left_ == 0; }

 private:
  Task<> expect_state(DiskLog& log) {
    const std::vector<Entry>& expected = states_[log.change()];
    EXPECT_EQ(log.last_index(), expected.size());
    std::vector<Entry> found;
    while (found.size() < log.last_index()) {
      const std::size_t bytes_max = 1 + random_.below(1000);
      const std::vector<Entry> some =
          co_await log.read(found.size() + 1, log.last_index(), bytes_max);
      EXPECT_FALSE(some.empty());
      found.insert(found.end(), some.begin(), some.end());
    }
    EXPECT_TRUE(found == expected) << "after change " << log.change();
  }

  // Records the state after each change, because a crash may leave only some of them.
  std::vector<Change> next_batch(std::vector<Entry>& entries) {
    std::vector<Change> batch;
    const std::uint64_t changes = 1 + random_.below(5);
    for (std::uint64_t i = 0; i < changes; ++i) {
      Change change{.number = ++attempted_};
      if (!entries.empty() && random_.chance(0.2)) {
        entries.resize(random_.below(entries.size() + 1));
        ++term_;  // truncations come with a new leader
        const Term last = entries.empty() ? 0 : entries.back().term;
        change.what = Truncation{.last = {.term = last, .index = entries.size()}};
      } else {
        entries.push_back(new_entry());
        change.what = AppendedEntry{.index = entries.size(), .entry = entries.back()};
      }
      batch.push_back(change);
      states_[attempted_] = entries;
    }
    return batch;
  }

  Entry new_entry() {
    Entry entry{.term = term_, .kind = EntryKind::command};
    entry.log_time = static_cast<std::int64_t>(random_.next());
    const bool is_long = random_.chance(0.05);  // longer than a segment
    std::vector<std::byte> data(is_long ? 3000 : random_.below(300));
    for (std::byte& byte : data) byte = static_cast<std::byte>(random_.next());
    entry.data = data;
    return entry;
  }

  Random random_;
  int batches_left_;
  DiskLogOptions options_ = kSmall;
  bool made_ = false;
  std::map<ChangeNumber, std::vector<Entry>> states_;
  ChangeNumber durable_ = 0;
  ChangeNumber attempted_ = 0;
  Term term_ = 1;
  std::vector<Entry> entries_;
};

using LogServer = RestartedServer<LogHistory>;

TEST(DiskLogTest, KeepsEntriesAndTruncationsOverManySegments) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    LogServer server(seed, 100);
    server.run();
    EXPECT_TRUE(server.history.over());
    EXPECT_GT(server.host.disk().list("/data/log").size(), 4U);
    server.host.restart();  // it must find everything
    server.run();
  }
}

// Runs a life once per disk operation, and crashes in that operation. (D1, D2, D10)
void crash_log_everywhere(Crash how) {
  for (std::uint64_t nth = 1;; ++nth) {
    SCOPED_TRACE("operation " + std::to_string(nth));
    LogServer server(nth % 7 + 1, 12);
    const bool crashed = crash_in_operation(server, nth, how, 9);
    if (!crashed || testing::Test::HasFailure()) break;
  }
}

TEST(DiskLogTest, SurvivesACrashOfTheProcessAtEachOperation) {
  crash_log_everywhere(Crash::process);
}

TEST(DiskLogTest, SurvivesALossOfPowerAtEachOperation) { crash_log_everywhere(Crash::machine); }

TEST(DiskLogTest, SurvivesALossOfPowerSoonAfterACrash) {
  crash_log_everywhere(Crash::process_then_machine);
}

TEST(DiskLogTest, SurvivesCrashesAtRandom) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    LogServer server(seed, 60);
    crash_at_random(server);
    if (testing::Test::HasFailure()) break;
  }
}

// D3, D10: a datasync fails, and the server ends and starts again. What it reads then may be only
// in the page cache, although Linux considers it written. Then the power fails.
TEST(DiskLogTest, SurvivesAFailedSyncBehindACrash) {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    LogServer server(seed, 30);
    Random random(seed);
    server.host.disk().fail({.action = FileAction::datasync, .nth = 1 + random.below(30)});
    server.run();
    server.host.restart();
    std::uint64_t last = 20 + random.below(60);
    server.host.disk().observe([&](std::uint64_t operation, const FileCall&) {
      if (operation == last) server.host.crash_machine();
    });
    server.run_lives(5);
    if (testing::Test::HasFailure()) break;
  }
}

// D3: as on a thin volume. The error of a batch ends the server; with that of a new segment, it
// goes on. Either way, all that it stores afterwards must survive a power failure.
TEST(DiskLogTest, SurvivesALossOfPowerLongAfterEachFailedSync) {
  for (std::uint64_t seed = 1; seed <= 400; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    LogServer server(seed, 40);
    if (seed % 4 < 2) {  // the next process writes through the page cache
      server.host.crash();
      server.host.restart();
    }
    server.host.disk().fail({.action = FileAction::datasync, .error = ENOSPC, .nth = 1 + seed / 8});
    server.run_lives(2);
    server.host.disk().heal();
    server.host.crash_machine();
    server.host.restart();
    server.run();
    EXPECT_EQ(server.failure, "");
    if (testing::Test::HasFailure()) break;
  }
}

TEST(DiskLogTest, ASegmentWhoseZerosFailIsDeletedAndMadeAgain) {
  sim::Simulation world(1);
  sim::Host& host = world.add_host("a");
  host.start([&]() -> Task<> {
    co_await make_directory("/data");
    DiskLog log = co_await DiskLog::open("/data", kNewServer, {.segment_bytes = 64 << 10});
    const Entry entry{.term = 1, .data = std::vector<std::byte>(20'000, std::byte{5})};
    const std::vector<Change> one = appended(1, entry);
    co_await log.append(one, kServer);
    host.disk().fail({.action = FileAction::datasync, .error = ENOSPC, .nth = 2});
    co_await log.reserve();
    EXPECT_EQ(log.space(), Space::low);
    EXPECT_EQ(host.disk().list("/data/log").size(), 1U);
    co_await log.reserve();
    EXPECT_EQ(log.space(), Space::enough);
    EXPECT_EQ(host.disk().list("/data/log").size(), 2U);
  });
  world.run();
  EXPECT_EQ(host.failure(), nullptr);
}

// Its name would stay in the cache, and get entries that a power failure takes away.
TEST(DiskLogTest, ASegmentWhoseNameCannotBeSyncedIsFatalAlsoOnAFullDisk) {
  sim::Simulation world(1);
  sim::Host& host = world.add_host("a");
  host.start([&]() -> Task<> {
    co_await make_directory("/data");
    DiskLog log = co_await DiskLog::open("/data", kNewServer, {.segment_bytes = 64 << 10});
    const Entry entry{.term = 1, .data = std::vector<std::byte>(20'000, std::byte{5})};
    const std::vector<Change> one = appended(1, entry);
    co_await log.append(one, kServer);
    host.disk().fail({.action = FileAction::sync_directory, .error = ENOSPC});
    co_await log.reserve();
  });
  world.run();
  ASSERT_NE(host.failure(), nullptr);
  EXPECT_NE(describe_exception(host.failure()).find("No space left"), std::string::npos);
}

// D3, B56: no second attempt, even if the disk would work again.
TEST(DiskLogTest, AFailureIsFatalForGood) {
  for (const FileAction action : {FileAction::write, FileAction::datasync}) {
    sim::Simulation world(1);
    sim::Host& host = world.add_host("a");
    const auto program = [&]() -> Task<> {
      co_await make_directory("/data");
      DiskLog log = co_await DiskLog::open("/data", kNewServer);
      const Entry entry{.term = 1};
      const std::vector<Change> one = appended(1, entry);
      host.disk().fail({.action = action});
      std::vector<std::string> errors;
      for (int i = 0; i < 2; ++i) {
        try {
          co_await log.append(one, kServer);
        } catch (const Error& error) {
          errors.emplace_back(error.what());
        }
      }
      EXPECT_EQ(errors.size(), 2U);
      EXPECT_NE(errors.at(0).find("Input/output error"), std::string::npos) << errors[0];
      EXPECT_NE(errors.at(1).find("was not completed"), std::string::npos) << errors[1];
      EXPECT_EQ(log.last_index(), 0U);
    };
    host.start(program);
    world.run();
    EXPECT_EQ(host.failure(), nullptr);
  }
}

// A bit of the durable log flips while the server is down. The server either starts with everything
// it had, or says which byte of which file is wrong. It never starts with less or with other data.
// (D4)
TEST(DiskLogTest, AFlippedBitIsCorrectedOrRefused) {
  int refused = 0;
  int corrected = 0;
  for (std::uint64_t seed = 1; seed <= 2000; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    sim::Simulation world(seed);
    sim::Host& host = world.add_host("a");
    LogIndex written = 0;
    const auto write = [&]() -> Task<> {
      co_await make_directory("/data");
      DiskLog log = co_await DiskLog::open("/data", kNewServer, kSmall);
      const Entry entry{.term = 1, .data = std::vector<std::byte>(100, std::byte{5})};
      for (; written < 50; ++written) {
        const std::vector<Change> one = appended(written + 1, entry);
        co_await log.append(one, kServer);
      }
    };
    host.start(write);
    world.run();
    host.disk().flip_drawn_bit("/data/log");
    const auto open = [&]() -> Task<> {
      try {
        const DiskLog log = co_await DiskLog::open("/data", kServer, kSmall);
        EXPECT_EQ(log.last_index(), written);
        corrected += static_cast<int>(log.repairs().size());
      } catch (const Error& error) {
        ++refused;
        const std::string text = error.what();
        EXPECT_TRUE(text.starts_with("start on /data/log (byte ")) << text;
        EXPECT_NE(text.find(".log "), std::string::npos) << text;
      }
    };
    host.start(open);
    world.run();
    EXPECT_EQ(host.failure(), nullptr);
  }
  EXPECT_GT(refused, 100);
  EXPECT_GT(corrected, 0);
}

// ---- Zeros ----

// Fills segment 2 with batches of this size, and begins segment 3, while a task reserves space.
//   Returns    how many zeros were written to segment 3.
std::size_t zeros_for(std::size_t batch_bytes, Duration pause) {
  sim::Simulation world(1);
  sim::Host& host = world.add_host("a");
  std::size_t zeros = 0;
  int batches = 0;
  host.disk().observe([&](std::uint64_t, const FileCall& call) {
    host.disk().set_delays({});
    if (call.action != FileAction::write || call.path->find("3.log") == call.path->npos) return;
    if (call.offset == 0) return;  // the header
    if (std::ranges::any_of(call.from, [](std::byte each) { return each != std::byte{0}; })) {
      ++batches;
      return;
    }
    EXPECT_EQ(batches, 0) << "zeros after a record";
    zeros += call.from.size();
    host.disk().set_delays({.write = {.min = 1s, .max = 1s}});
  });
  host.start([&]() -> Task<> {
    co_await make_directory("/data");
    DiskLog log = co_await DiskLog::open("/data", kNewServer, {.segment_bytes = 4 << 20});
    const Entry entry{.term = 1, .data = std::vector<std::byte>(batch_bytes, std::byte{5})};
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("reserve", [&]() -> Task<> {
        for (;;) {
          if (log.needs_reserve()) co_await log.reserve();
          co_await sleep_for(pause);
        }
      });
      while (batches < 3) {
        const std::vector<Change> one = appended(log.last_index() + 1, entry);
        co_await log.append(one, kServer);
        co_await sleep_for(pause);
      }
      group.cancel();
    });
  });
  world.run();
  EXPECT_EQ(host.failure(), nullptr);
  return zeros;
}

TEST(DiskLogTest, ZerosComeBeforeSmallBatchesOnlyAndGiveWayToThem) {
  EXPECT_EQ(zeros_for(30'000, 1s), (4U << 20) - kSegmentHeaderBytes);
  EXPECT_EQ(zeros_for(200'000, 1s), 0U);
  EXPECT_EQ(zeros_for(30'000, 1ms), 256U << 10);
}

TEST(DiskLogTest, GoesOnIfTheDiskRefusesDirectWrites) {
  LogServer server(2, 20);
  int direct = 0;
  server.host.disk().observe([&](std::uint64_t, const FileCall& call) {
    if (call.action == FileAction::datasync && call.way == FileWay::direct && ++direct == 1)
      server.host.disk().fail({.action = FileAction::write, .error = EINVAL});
  });
  server.run();
  EXPECT_TRUE(server.host.disk().met_fault());
  EXPECT_TRUE(server.history.over()) << server.failure;
}

// ---- Releases ----

// Returns    the formats of the log's segments, in their order.
std::vector<std::uint64_t> formats_on(sim::Host& host) {
  std::vector<std::uint64_t> formats;
  for (const std::string& name : host.disk().list("/data/log")) {
    const std::string file = host.disk().read_file("/data/log/" + name).value();
    std::string why;
    const auto header = read_segment_header(std::as_bytes(std::span(file)), why);
    formats.push_back(header ? header->format : 0);
  }
  return formats;
}

// U5: programs of release 1 read format 3. They must refuse what comes after the change, also if
// its segment was reserved before, or begun by a later start.
TEST(DiskLogTest, GoesOnInANewFormatFromAChangeOfTheReleaseOn) {
  using Formats = std::vector<std::uint64_t>;
  const Entry command{.term = 1, .data = std::vector<std::byte>(500, std::byte{5})};
  const Entry change{.term = 1,
                     .kind = EntryKind::configuration,
                     .data = encode(with_release(members_of({1, 2, 3}), Release{}))};
  for (const bool has_reserved : {false, true}) {
    SCOPED_TRACE(has_reserved);
    sim::Simulation world(1);
    sim::Host& host = world.add_host("a");
    const auto append = [](DiskLog& log, const Entry& entry) -> Task<> {
      const std::vector<Change> one = appended(log.last_index() + 1, entry);
      co_await log.append(one, kServer);
    };
    host.start([&]() -> Task<> {
      co_await make_directory("/data");
      DiskLog log = co_await DiskLog::open("/data", kNewServer, kSmall);
      co_await append(log, command);
      if (has_reserved) co_await log.reserve();
      EXPECT_EQ(formats_on(host), (has_reserved ? Formats{3, 3} : Formats{3}));
      co_await append(log, change);
      EXPECT_EQ(formats_on(host), (Formats{3, 7}));
    });
    world.run();
    EXPECT_EQ(host.failure(), nullptr);
    host.start([&]() -> Task<> {
      DiskLog log = co_await DiskLog::open("/data", kServer, kSmall);
      EXPECT_EQ(log.last_index(), 2U);
      while (formats_on(host).size() == 2) co_await append(log, command);
      EXPECT_EQ(formats_on(host), (Formats{3, 7, 7}));
    });
    world.run();
    EXPECT_EQ(host.failure(), nullptr);
  }
}

}  // namespace
}  // namespace coracle::raft
