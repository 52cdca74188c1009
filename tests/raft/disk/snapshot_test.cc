// Snapshots: their records, their files, and the folder that holds them, on a simulated disk.
#include <coracle/raft/snapshot.h>

#include <gtest/gtest.h>

#include <cerrno>
#include <functional>
#include <string>
#include <vector>

#include <coracle/raft/disk/snapshot_folder.h>
#include <coracle/raft/machine/sessions.h>
#include <coracle/raft/replicated_map.h>
#include <coracle/raft/transport/wire.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sim/simulation.h>
#include "tests/raft/disk/memory_blocks.h"
#include "tests/raft/state/server.h"

namespace coracle::raft {
namespace {

// ---- Records ----

TEST(Snapshot, ReadsTheRecordsThatWereWritten) {
  run([]() -> Task<> {
    MemoryBlocks blocks;
    SnapshotWriter out(blocks);
    const std::string large(700'000, 'x');
    for (int i = 0; i < 10; ++i) co_await out.write(i, large);
    co_await out.write(std::string("end"));
    co_await out.finish();
    EXPECT_GT(blocks.blocks.size(), 3U) << "records go on from block to block";

    SnapshotReader in(blocks);
    for (int i = 0; i < 10; ++i) {
      const auto record = co_await in.read<int, std::string>();
      EXPECT_TRUE(record.has_value());
      if (!record) co_return;
      EXPECT_EQ(std::get<0>(*record), i);
      EXPECT_EQ(std::get<1>(*record), large);
    }
    const std::optional<std::string> last = co_await in.read<std::string>();
    EXPECT_EQ(last, "end");
    const std::optional<std::string> none = co_await in.read<std::string>();
    EXPECT_EQ(none, std::nullopt);
  }());
}

TEST(Snapshot, SaysWhichRecordHasOtherValues) {
  run([]() -> Task<> {
    MemoryBlocks blocks;
    SnapshotWriter out(blocks);
    co_await out.write(1);
    co_await out.write(std::string("text"));
    co_await out.finish();
    SnapshotReader in(blocks);
    const std::optional<int> first = co_await in.read<int>();
    EXPECT_EQ(first, 1);
    std::string why;
    try {
      co_await in.read<int>();
    } catch (const Error& error) {
      why = error.what();
    }
    EXPECT_EQ(why,
              "read record 2 of the snapshot (field 1: expected integer, got string): Bad message");
  }());
}

// ---- The folder ----

constexpr ClusterId kCluster = 7;
constexpr std::string_view kData = "/srv/data";

TermRuns one_run_of(LogIndex entries) {
  TermRuns log;
  for (LogIndex index = 1; index <= entries; ++index) log.append(1);
  return log;
}

SnapshotHeader header_at(LogIndex index) {
  return {.id = index, .cluster = kCluster, .position = {.term = 1, .index = index}};
}

// A server that takes snapshots of the numbers 10, 20, ..., up to 50; each contains its own index.
// Whatever happens, a start finds the newest one that was acknowledged, or a newer one.
class Folder {
 public:
  explicit Folder(std::uint64_t seed) : world(seed), host(world.add_host("a")) {
    host.start([this] { return live(); });
  }

  Task<> live() {
    try {
      co_await save_all();
    } catch (const Error& error) {
      failure = error.what();
      if (!host.disk().met_fault()) throw;
    }
  }

  Task<> save_all() {
    co_await make_directory("/srv");
    co_await make_directory(kData);
    co_await sync_directory("/srv");
    co_await sync_directory("/");
    SnapshotFolder folder = co_await SnapshotFolder::open(kData, kCluster, one_run_of(50));
    repairs = folder.repairs();
    const LogIndex newest = folder.kept().empty() ? 0 : folder.kept().back().header.position.index;
    EXPECT_GE(newest, acknowledged);
    acknowledged = newest;
    if (newest > 0) {
      SnapshotFileReader file = co_await folder.read(folder.kept().back());
      SnapshotReader in(file);
      const std::optional<LogIndex> content = co_await in.read<LogIndex>();
      EXPECT_EQ(content, newest);
    }
    for (LogIndex index = newest + 10; index <= 50; index += 10) {
      const std::unique_ptr<StateImage> image = image_of(index);
      co_await folder.save(header_at(index), *image);
      acknowledged = index;
      co_await folder.delete_before(index - 10);  // the log begins there
    }
  }

  void run() {
    world.run();
    if (host.failure() == nullptr) return;
    ADD_FAILURE() << describe_exception(host.failure());
  }

  sim::Simulation world;
  sim::Host& host;
  LogIndex acknowledged = 0;
  std::vector<std::string> repairs;
  std::string failure;
};

std::vector<std::string> files_of(const Folder& folder) {
  return folder.host.disk().list(std::string(kData) + "/snapshots");
}

TEST(SnapshotFolder, KeepsThoseThatTheLogContinues) {
  Folder folder(1);
  folder.run();
  EXPECT_EQ(folder.acknowledged, 50U);
  EXPECT_EQ(files_of(folder),
            (std::vector<std::string>{"000000000000040.snapshot", "000000000000050.snapshot"}));
}

TEST(SnapshotFolder, SurvivesACrashAtEachOperation) {
  for (const bool machine : {false, true}) {
    for (std::uint64_t nth = 1;; ++nth) {
      SCOPED_TRACE("operation " + std::to_string(nth));
      Folder folder(nth);
      bool crashed = false;
      folder.host.disk().observe([&](std::uint64_t operation, const FileCall&) {
        if (operation != nth) return;
        crashed = true;
        machine ? folder.host.crash_machine() : folder.host.crash();
      });
      folder.run();
      folder.host.disk().observe({});
      if (!crashed) break;
      folder.host.restart();
      folder.run();
      EXPECT_EQ(folder.acknowledged, 50U);
      EXPECT_LE(files_of(folder).size(), 3U) << "nothing is left of the interrupted one";
      if (testing::Test::HasFailure()) return;
    }
  }
}

TEST(SnapshotFolder, FailsWithoutATraceWhenTheDiskIsFull) {
  for (std::uint64_t nth = 1;; ++nth) {
    SCOPED_TRACE("operation " + std::to_string(nth));
    Folder folder(nth);
    folder.host.disk().fail({.error = ENOSPC, .nth = nth});
    folder.run();
    const bool met = folder.host.disk().met_fault();
    folder.host.disk().heal();
    folder.host.restart();
    folder.run();
    EXPECT_EQ(folder.acknowledged, 50U);
    EXPECT_LE(files_of(folder).size(), 3U);
    if (!met || testing::Test::HasFailure()) return;
  }
}

// D3: the next start would rely on a name that only the cache has.
TEST(SnapshotFolder, DeletesANewNameThatCouldNotBeSynced) {
  sim::Simulation world(1);
  sim::Host& host = world.add_host("a");
  host.start([&]() -> Task<> {
    co_await make_directory("/data");
    SnapshotFolder folder = co_await SnapshotFolder::open("/data", kCluster, one_run_of(50));
    const std::unique_ptr<StateImage> first = image_of(10);
    co_await folder.save(header_at(10), *first);
    for (LogIndex index = 10; index <= 20; index += 10) {
      const std::unique_ptr<StateImage> image = image_of(10);
      host.disk().fail({.action = FileAction::sync_directory});
      try {
        co_await folder.save(header_at(index), *image);
        ADD_FAILURE() << index;
      } catch (const Error& error) {
        EXPECT_EQ(error.code(), std::errc::io_error);
      }
      EXPECT_EQ(host.disk().list("/data/snapshots"), std::vector{snapshot_name(10)}) << index;
    }
  });
  world.run();
  EXPECT_EQ(host.failure(), nullptr);
}

// Each byte of the newest file may be damaged: then the older one is used.
TEST(SnapshotFolder, PassesOverADamagedSnapshot) {
  const std::string newest = std::string(kData) + "/snapshots/000000000000050.snapshot";
  for (const std::uint64_t byte : {0U, 16U, 48U, 4088U, 4096U, 4104U, 4108U, 4112U, 4116U}) {
    SCOPED_TRACE("byte " + std::to_string(byte));
    Folder folder(1);
    folder.run();
    folder.host.disk().flip_bit(newest, byte, 0);
    folder.acknowledged = 40;
    folder.host.restart();
    folder.run();
    ASSERT_EQ(folder.repairs.size(), 1U);
    EXPECT_NE(folder.repairs.front().find(newest), std::string::npos) << folder.repairs.front();
    EXPECT_EQ(folder.acknowledged, 50U) << "it was taken again";
  }
}

// One of a log that has lost its end, or of another cluster, would bring back what never was. (S4)
TEST(SnapshotFolder, DeletesWhatDoesNotBelongToTheLog) {
  Folder folder(1);
  folder.run();
  std::vector<LogIndex> kept;
  const auto open = [&](ClusterId cluster, LogIndex entries) {
    folder.host.start([&, cluster, entries]() -> Task<> {
      const SnapshotFolder found =
          co_await SnapshotFolder::open(kData, cluster, one_run_of(entries));
      kept.clear();
      for (const Snapshot& snapshot : found.kept()) {
        kept.push_back(snapshot.header.position.index);
      }
    });
    folder.run();
  };
  open(kCluster, 50);
  EXPECT_EQ(kept, (std::vector<LogIndex>{40, 50}));
  open(kCluster, 45);
  EXPECT_EQ(kept, (std::vector<LogIndex>{40}));
  open(kCluster + 1, 50);
  EXPECT_EQ(kept, (std::vector<LogIndex>{}));
}

// ---- Receiving ----

// Sends the pieces of a file, as a leader does.
//   Returns    what the receiver has accepted.
Task<std::optional<ReceivedSnapshot>> send(const Snapshot& snapshot, std::string file,
                                           SnapshotFolder& to) {
  constexpr std::size_t kPieceBytes = std::size_t{256} << 10;
  InstallSnapshot piece{
      .snapshot = snapshot.header.id, .position = snapshot.header.position, .size = file.size()};
  piece.header.cluster = kCluster;
  while (piece.offset < file.size()) {
    const std::string data = file.substr(piece.offset, kPieceBytes);
    piece.data = SharedBytes(data);
    try {
      piece.offset = co_await to.receive(piece);
    } catch (const Error&) {
      piece.offset = 0;
    }
  }
  co_return co_await to.accept_received(piece);
}

// The log then begins after the snapshot, so nothing of it may be lost: not even if the disk fails
// while it is received, and forgets pieces that were written before. (D3, S5)
TEST(SnapshotFolder, HasAReceivedSnapshotOnTheDiskBeforeItIsUsed) {
  for (const std::uint64_t failing : {0U, 1U, 2U, 3U}) {
    SCOPED_TRACE("sync " + std::to_string(failing) + " fails");
    sim::Simulation world(1);
    sim::Host& host = world.add_host("a");
    host.start([&]() -> Task<> {
      co_await make_directory("/leader");
      co_await make_directory("/follower");
      co_await sync_directory("/");
      SnapshotFolder leader = co_await SnapshotFolder::open("/leader", kCluster, one_run_of(50));
      const SharedBytes members = encode(members_of({1, 2, 3}));
      const std::unique_ptr<StateImage> image = image_of(
          members, std::uint64_t{0}, SteadyClock(), std::monostate(), std::string(2'500'000, 'x'));
      co_await leader.save(header_at(50), *image);
      const Snapshot snapshot = leader.kept().back();
      const std::string file = *host.disk().read_file(leader.path_of(snapshot));

      SnapshotFolder follower = co_await SnapshotFolder::open("/follower", kCluster, TermRuns());
      if (failing > 0) host.disk().fail({.action = FileAction::datasync, .nth = failing});
      const std::optional<ReceivedSnapshot> received = co_await send(snapshot, file, follower);
      EXPECT_TRUE(received.has_value());
      if (!received) co_return;
      EXPECT_EQ(received->header, snapshot.header);
      const std::string path = follower.path_of(snapshot);
      EXPECT_TRUE(host.disk().read_file(path, sim::DiskView::durable) == file);
    });
    world.run();
    if (host.failure() != nullptr) ADD_FAILURE() << describe_exception(host.failure());
  }
}

// S3
TEST(SnapshotFolder, StartsOverWithAnotherSnapshot) {
  sim::Simulation world(1);
  sim::Host& host = world.add_host("a");
  host.start([]() -> Task<> {
    co_await make_directory("/follower");
    SnapshotFolder follower = co_await SnapshotFolder::open("/follower", kCluster, TermRuns());
    InstallSnapshot piece{.snapshot = 1, .size = 1000, .data = SharedBytes(std::string(300, 'x'))};
    std::uint64_t next = co_await follower.receive(piece);
    EXPECT_EQ(next, 300U);
    piece.snapshot = 2;
    piece.data = SharedBytes(std::string(200, 'y'));
    next = co_await follower.receive(piece);
    EXPECT_EQ(next, 200U) << "the first piece of the other one";
    piece.snapshot = 1;
    piece.offset = 300;
    next = co_await follower.receive(piece);
    EXPECT_EQ(next, 0U) << "its first piece is gone";
  });
  world.run();
  if (host.failure() != nullptr) ADD_FAILURE() << describe_exception(host.failure());
}

}  // namespace
}  // namespace coracle::raft
