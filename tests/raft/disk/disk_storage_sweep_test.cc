// A server's directory on a simulated disk: batches of all kinds of changes, and any fault of disk,
// process or machine. The state found is always that after the first n changes, including all that
// were reported durable. (D1 to D5, D9, D10, B01, B02, B50, B55)
#include <gtest/gtest.h>

#include <cerrno>
#include <string>

#include <coracle/raft/disk_storage.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/sim/simulation.h>
#include "tests/raft/disk/restarted_server.h"
#include "tests/raft/disk/storage_history.h"

namespace coracle::raft {
namespace {

using StorageServer = RestartedServer<StorageHistory>;

TEST(DiskStorageSweep, KeepsWhatItIsGivenOverManySegments) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    StorageServer server(seed, 100);
    server.run();
    EXPECT_TRUE(server.history.over());
    EXPECT_GT(server.host.disk().list("/srv/data/log").back(), "000000000000006.log");
    server.host.restart();  // it must find everything
    server.run();
  }
}

// ---- Crashes (D1, D2, D9, D10, B01, B02, B50) ----

// Runs a life once per disk operation, the first start included, and crashes in that operation.
void crash_storage_everywhere(Crash how) {
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    for (std::uint64_t nth = 1;; ++nth) {
      SCOPED_TRACE("seed " + std::to_string(seed) + " operation " + std::to_string(nth));
      StorageServer server(seed, 10);
      const bool crashed = crash_in_operation(server, nth, how, 3 + seed * 2);
      if (testing::Test::HasFailure()) return;
      if (!crashed) break;
    }
  }
}

TEST(DiskStorageSweep, SurvivesACrashOfTheProcessAtEachOperation) {
  crash_storage_everywhere(Crash::process);
}

TEST(DiskStorageSweep, SurvivesALossOfPowerAtEachOperation) {
  crash_storage_everywhere(Crash::machine);
}

TEST(DiskStorageSweep, SurvivesALossOfPowerSoonAfterACrash) {
  crash_storage_everywhere(Crash::process_then_machine);
}

TEST(DiskStorageSweep, SurvivesCrashesAtRandom) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    StorageServer server(seed, 60);
    crash_at_random(server);
    if (testing::Test::HasFailure()) return;
  }
}

// ---- A disk that fails (D3, D5, B56) ----

// For every n, the nth operation fails. The life ends with an error that names the file; the next
// one finds everything that was reported durable, even after a power failure. If only the space for
// the next segment is missing, the server waits, and continues. So it does if it only wanted to see
// whether its directory is still there.
void fail_everywhere(int error, bool power_goes_too) {
  for (std::uint64_t nth = 1;; ++nth) {
    SCOPED_TRACE("errno " + std::to_string(error) + " operation " + std::to_string(nth));
    StorageServer server(nth % 7 + 1, 10);
    server.host.disk().fail({.error = error, .nth = nth});
    bool has_only_looked = false;
    server.host.disk().observe_decisions([&](const sim::DiskDecision& failed) {
      const bool writes = failed.how == "write" || failed.how == "datasync";
      if (failed.what == "fail" && !writes && failed.path.ends_with("/hard_state"))
        has_only_looked = server.host.disk().exists(parent_directory(failed.path) + "/log");
    });
    server.run();
    server.host.disk().observe_decisions({});
    const bool met = server.host.disk().met_fault();
    const bool has_waited = error == ENOSPC && server.history.over();
    if (has_only_looked) {
      EXPECT_TRUE(server.history.over());
    } else if (met && !has_waited) {
      EXPECT_FALSE(server.history.over());
      EXPECT_NE(server.failure.find(" /"), std::string::npos) << "where: " << server.failure;
      EXPECT_NE(server.failure.find(": "), std::string::npos) << "why: " << server.failure;
    }
    if (power_goes_too) {
      std::uint64_t last = 1 + nth % 50;
      server.host.disk().observe([&](std::uint64_t operation, const FileCall&) {
        if (operation == last) server.host.crash_machine();
      });
      server.host.restart();
      server.run();
      server.host.disk().observe({});
    }
    if (!server.history.over()) {
      server.host.restart();
      server.run_lives(1);
    }
    if (!met || testing::Test::HasFailure()) return;
  }
}

TEST(DiskStorageSweep, SurvivesAnErrorOfAnyOperation) {
  for (const int error : {ENOSPC, EIO, EMFILE, ENOMEM}) fail_everywhere(error, false);
}

// After a failed sync, data that is only in the page cache does not count as durable. (D10)
TEST(DiskStorageSweep, SurvivesALossOfPowerSoonAfterAnError) {
  for (const int error : {ENOSPC, EIO}) fail_everywhere(error, true);
}

TEST(DiskStorageSweep, SurvivesADiskThatIsFull) {
  for (std::uint64_t capacity = 0; capacity < 60'000; capacity += 700) {
    SCOPED_TRACE("capacity " + std::to_string(capacity));
    StorageServer server(1 + capacity % 5, 30);
    server.host.disk().set_capacity(capacity);
    server.world.at(TimePoint(std::chrono::seconds(10)),
                    [&] { server.host.disk().set_capacity({}); });
    server.run();  // it fails to start, or waits until there is space
    server.host.disk().set_capacity({});
    if (!server.history.over()) server.host.restart();
    server.run_lives(1);
    if (testing::Test::HasFailure()) return;
  }
}

// ---- Damage (D4, B55, B57) ----

// A bit of the durable files flips while the server is down. The server either starts with
// everything it had, or says which byte of which file is wrong.
TEST(DiskStorageSweep, AFlippedBitIsCuredOrRefused) {
  int refused = 0;
  int cured = 0;
  for (std::uint64_t seed = 1; seed <= 800; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    StorageServer server(seed, 25);
    server.run();
    const ChangeNumber last = server.history.durable();
    const auto flipped = server.host.disk().flip_drawn_bit(StorageHistory::kDirectory);
    const auto open = [&]() -> Task<> {
      try {
        DiskStorage storage = co_await DiskStorage::open(
            StorageHistory::kDirectory, StorageHistory::kSelf, StorageHistory::kSmallSegments);
        co_await server.history.expect_found(storage);
        if (!storage.repairs().empty()) ++cured;
        EXPECT_EQ(storage.recovered().change, last);
      } catch (const Error& error) {
        ++refused;
        const std::string text = error.what();
        EXPECT_TRUE(text.starts_with("start on /srv/data/log (byte ") ||
                    text.starts_with("start on /srv/data/snapshots (the log begins after entry "))
            << text;
        EXPECT_NE(text.find(flipped->path.substr(flipped->path.rfind('/') + 1)), std::string::npos)
            << text << ", flipped in " << flipped->path;
      }
    };
    server.host.start(open);
    server.run();
    if (testing::Test::HasFailure()) return;
  }
  EXPECT_GT(refused, 50);
  EXPECT_GT(cured, 50);
}

}  // namespace
}  // namespace coracle::raft
