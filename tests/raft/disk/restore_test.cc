// New clusters from a backup, and from the directory of an old server, on a simulated disk.
#include <coracle/raft/disk/snapshot_folder.h>
#include <coracle/raft/restore.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <cerrno>
#include <functional>
#include <string>
#include <vector>

#include <coracle/raft/disk/stored_log.h>
#include <coracle/raft/disk_storage.h>
#include <coracle/raft/machine/snapshot_begin.h>
#include <coracle/raft/snapshot.h>
#include <coracle/raft/transport/wire.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/sim/simulation.h>
#include "tests/raft/state/server.h"

namespace coracle::raft {
namespace {

constexpr std::string_view kOldDirectory = "/srv/old";
constexpr std::string_view kNewDirectory = "/srv/new";

const Addresses kFounders = {{5, "a:1"}, {6, "b:1"}};

NewServer restored_server(ServerId self = 5) {
  return {std::string(kNewDirectory), self, kFounders};
}

SteadyClock clock_of_the_sessions() {
  SteadyClock clock;
  clock.set(2, 6);
  return clock;
}

Entry numbered_entry(int number) {
  return {.term = 2,
          .kind = EntryKind::command,
          .log_time = number,
          .data = SharedBytes(std::to_string(number))};
}

// The directory of server 1 with entries 1 to 9, and a snapshot up to entry 6. Its cluster does not
// work by the newest release.
Task<> make_old_directory() {
  const Membership members = with_release(members_of({1, 2, 3}), kUnnamedRelease);
  const DiskLogOptions small{.segment_bytes = 8 << 10};  // less for each test to read
  DiskStorage old = co_await DiskStorage::open_founded(kOldDirectory, 1, members, small);
  std::vector<Change> changes;
  ChangeNumber number = old.recovered().change;
  changes.push_back({.number = ++number, .what = HardState{.term = 2}});
  for (int i = 1; i <= 9; ++i) {
    changes.push_back(
        {.number = ++number,
         .what = AppendedEntry{.index = static_cast<LogIndex>(i), .entry = numbered_entry(i)}});
  }
  co_await old.write(changes);
  const SnapshotHeader header{.id = 1,
                              .cluster = members.cluster,
                              .position = {2, 6},
                              .log_time = 6,
                              .release = members.release};
  const SharedBytes configuration = encode(members);
  const std::unique_ptr<StateImage> image =
      image_of(configuration, std::uint64_t{0}, clock_of_the_sessions());
  co_await old.snapshots()->save(header, *image);
}

// The sessions go on from there.
Task<SteadyClock> clock_in(const SnapshotFolder& snapshots) {
  SnapshotFileReader file = co_await snapshots.read(snapshots.kept().back());
  SnapshotReader in(file);
  const std::optional<SnapshotBegin> begin = co_await SnapshotBegin::read(in);
  co_return begin && begin->clock ? *begin->clock : SteadyClock();
}

// Checks the new directory, and returns the last entry that it has.
Task<LogIndex> check_new_directory(ServerId self) {
  DiskStorage restored = co_await DiskStorage::open(kNewDirectory, self);
  const Recovered& found = restored.recovered();
  EXPECT_TRUE(found.configurations.is_restored());
  EXPECT_TRUE(found.configurations.empty()) << "the new cluster is not founded yet";
  EXPECT_EQ(found.configurations.bootstrap_members(), kFounders);
  EXPECT_EQ(found.configurations.at(6).release, kUnnamedRelease) << "as in the old cluster (U1)";
  EXPECT_EQ(restored.identity().cluster, 0U);
  EXPECT_EQ(found.snapshot, (LogPosition{2, 6}));
  EXPECT_EQ(found.hard_state, (HardState{.term = 2 + kFounders.size(), .vote = kNobody}));
  EXPECT_GE(found.log.last_log_time(), 6);
  EXPECT_EQ(co_await clock_in(*restored.snapshots()), clock_of_the_sessions());
  const LogIndex last = found.log.last().index - 2;  // the next raise the version and the tokens
  if (last > 6) {
    const std::vector<Entry> entries = co_await restored.read(7, last, 1000);
    EXPECT_EQ(entries,
              (std::vector<Entry>{numbered_entry(7), numbered_entry(8), numbered_entry(9)}));
  }
  co_return last;
}

class OneHost {
 public:
  OneHost() : world(1), host(world.add_host("a")) { run(make_old_directory); }

  void run(const std::function<Task<>()>& body) {
    failure.clear();
    const auto live = [this, body]() -> Task<> {
      try {
        co_await body();
      } catch (const Error& error) {
        failure = error.what();
      }
    };
    host.start(live);
    world.run();
  }
  [[nodiscard]] bool has_new_directory() const {
    return host.disk().read_file(std::string(kNewDirectory) + "/hard_state").has_value();
  }

  sim::Simulation world;
  sim::Host& host;
  std::string failure;
};

Task<> restore_log() { co_await restore_directory(std::string(kOldDirectory), restored_server()); }
Task<> restore_file() {
  co_await restore_backup(std::string(kOldDirectory) + "/snapshots/000000000000006.snapshot",
                          restored_server());
}

TEST(Restore, ContinuesFromABackup) {
  OneHost a;
  a.run(restore_file);
  EXPECT_EQ(a.failure, "");
  LogIndex last = 0;
  a.run([&]() -> Task<> { last = co_await check_new_directory(5); });
  EXPECT_EQ(a.failure, "");
  EXPECT_EQ(last, 6U);
  a.run(restore_file);
  EXPECT_NE(a.failure.find("it is not empty"), std::string::npos) << a.failure;
}

TEST(Restore, ContinuesWithTheLogOfAnOldServer) {
  OneHost a;
  a.run(restore_log);
  EXPECT_EQ(a.failure, "");
  LogIndex last = 0;
  a.run([&]() -> Task<> { last = co_await check_new_directory(5); });
  EXPECT_EQ(last, 9U);
  a.run([]() -> Task<> { co_await DiskStorage::open(kOldDirectory, 1); });
  EXPECT_EQ(a.failure, "") << "the old directory can still be used";
}

// If the log of the old cluster has a change of its members, the new servers must not wait for
// them.
TEST(Restore, IgnoresTheMembersInTheOldLog) {
  OneHost a;
  a.run([]() -> Task<> {
    DiskStorage old = co_await DiskStorage::open(kOldDirectory, 1);
    Entry members = numbered_entry(10);
    members.kind = EntryKind::configuration;
    members.data = encode(members_of({1, 2, 3, 4}));
    const AppendedEntry appended{.index = 10, .entry = members};
    const std::vector<Change> changes{{.number = old.recovered().change + 1, .what = appended}};
    co_await old.write(changes);
  });
  EXPECT_EQ(a.failure, "");
  a.run(restore_log);
  a.run([]() -> Task<> {
    DiskStorage restored = co_await DiskStorage::open(kNewDirectory, 5);
    EXPECT_EQ(restored.recovered().log.last().index, 11U)
        << "with the entry that raises the tokens";
    const Configurations& found = restored.recovered().configurations;
    EXPECT_EQ(found.bootstrap_members(), kFounders);
    EXPECT_EQ(found.at(9).release, kUnnamedRelease);
    EXPECT_EQ(found.at(10).release, Release()) << "but the release counts";
  });
  EXPECT_EQ(a.failure, "");
}

// M13: what a server was restored from tells whether others have the same.
TEST(Restore, NamesItsSource) {
  std::vector<std::uint64_t> sources;
  const auto note = [&]() -> Task<> {
    DiskStorage restored = co_await DiskStorage::open(kNewDirectory, 5);
    sources.push_back(restored.recovered().configurations.source());
  };
  for (const auto& restore : {restore_file, restore_file, restore_log, restore_log}) {
    OneHost a;
    a.run(restore);
    a.run(note);
    EXPECT_EQ(a.failure, "");
  }
  EXPECT_EQ(sources[0], sources[1]);
  EXPECT_EQ(sources[2], sources[3]);
  EXPECT_NE(sources[0], sources[2]) << "the directory has more than its snapshot";
}

enum class Interruption : std::uint8_t { crash, error, cancellation };

// Interrupts it at each operation on the disk. There must be a whole new directory or none, and a
// second try must succeed. Nothing else may be left, unless the machine has crashed.
void interrupt_each_operation(Interruption by) {
  for (std::uint64_t nth = 1;; ++nth) {
    SCOPED_TRACE("operation " + std::to_string(nth));
    OneHost a;
    bool reached = false;
    coracle::Event canceled;
    std::uint64_t before = 0;
    a.host.disk().observe([&](std::uint64_t, const FileCall&) {
      if (++before != nth) return;
      reached = true;
      if (by == Interruption::crash) a.host.crash_machine();
      if (by == Interruption::cancellation) canceled.set();
    });
    if (by == Interruption::error) a.host.disk().fail({.error = EIO, .nth = nth});
    a.run([&]() -> Task<> { co_await when_any(restore_log(), canceled.wait()); });
    a.host.disk().observe({});
    a.host.disk().heal();
    if (!reached) break;
    if (by != Interruption::crash) {
      for (const std::string& name : a.host.disk().list("/srv")) {
        EXPECT_FALSE(name.starts_with("new.")) << "a draft is left";
      }
      EXPECT_EQ(a.host.disk().exists(kNewDirectory), a.has_new_directory());
      EXPECT_TRUE(by != Interruption::error || a.failure.empty() == a.has_new_directory())
          << a.failure;
    }
    a.failure.clear();
    if (!a.has_new_directory()) a.run(restore_log);
    EXPECT_EQ(a.failure, "");
    LogIndex last = 0;
    a.run([&]() -> Task<> { last = co_await check_new_directory(5); });
    EXPECT_EQ(a.failure, "");
    EXPECT_EQ(last, 9U);
    if (testing::Test::HasFailure()) return;
  }
}

TEST(Restore, IsDoneAsAWholeOrNotAtAllWhenTheMachineCrashes) {
  interrupt_each_operation(Interruption::crash);
}

TEST(Restore, IsDoneAsAWholeOrNotAtAllWhenTheDiskFails) {
  interrupt_each_operation(Interruption::error);
}

TEST(Restore, IsDoneAsAWholeOrNotAtAllWhenItIsCanceled) {
  interrupt_each_operation(Interruption::cancellation);
}

// D1: else the server would lose its votes with the name of its directory.
TEST(Restore, IsDurableOnceAServerHasStartedEvenWithoutItsLastSync) {
  OneHost a;
  a.host.disk().observe([&](std::uint64_t, const FileCall& call) {
    if (call.action != FileAction::rename || *call.to != kNewDirectory) return;
    a.host.disk().fail({.action = FileAction::sync_directory, .error = EIO, .nth = 1});
    a.host.disk().fail({.action = FileAction::rename, .nth = 2});  // so it keeps its name
  });
  a.run(restore_log);
  a.host.disk().observe({});
  const std::string file = std::string(kNewDirectory) + "/hard_state";
  EXPECT_FALSE(a.host.disk().read_file(file, sim::DiskView::durable));
  a.run([]() -> Task<> { co_await check_new_directory(5); });
  EXPECT_EQ(a.failure, "");
  EXPECT_TRUE(a.host.disk().read_file(file, sim::DiskView::durable));
}

TEST(Restore, RemovesNothingThatItDidNotMake) {
  OneHost a;
  const std::vector<std::string> files{
      "/srv/new.new/precious", "/srv/old/log/000000000000009.log.new",
      "/srv/old/snapshots/000000000000008.snapshot", "/srv/old/snapshots/received.new"};
  for (const std::string& file : files) a.host.disk().write_file(file, "precious");
  a.run(restore_log);
  EXPECT_EQ(a.failure, "");
  EXPECT_TRUE(a.has_new_directory());
  for (const std::string& file : files)
    EXPECT_EQ(a.host.disk().read_file(file), "precious") << file;
}

// The second one is a backup that somebody has put there, hoping that the server would use it.
TEST(Restore, ABackupSurvivesInTheDirectoryOfAServer) {
  OneHost a;
  const std::string name = "/snapshots/" + snapshot_name(6);
  const std::string backup = a.host.disk().read_file("/srv/old" + name).value();
  const std::vector<std::string> files{"/srv/old/snapshots/monday.snapshot",
                                       "/srv/old/snapshots/notes.new", "/srv/new" + name};
  for (const std::string& file : files) a.host.disk().write_file(file, backup);
  a.run([]() -> Task<> {
    const DiskLogOptions small{.segment_bytes = 8 << 10};
    for (const std::string_view directory : {kOldDirectory, kNewDirectory}) {
      const DiskStorage storage = co_await DiskStorage::open(directory, 1, small);
    }
  });
  EXPECT_EQ(a.failure, "");
  for (const std::string& file : files) EXPECT_TRUE(a.host.disk().exists(file)) << file;
}

TEST(Restore, NamesADamagedBackup) {
  OneHost a;
  const std::string file = std::string(kOldDirectory) + "/snapshots/000000000000006.snapshot";
  a.host.disk().flip_bit(file, 4120, 0);
  a.run(restore_file);
  EXPECT_NE(a.failure.find(file + " (byte 4096 is not a valid block)"), std::string::npos)
      << a.failure;
  EXPECT_FALSE(a.has_new_directory());
}

Task<> restore_in_pieces(std::string backup, std::size_t piece_bytes) {
  std::span<const std::byte> rest = std::as_bytes(std::span(backup));
  const ReadBackup read = [&](std::span<std::byte> buffer) -> Task<std::size_t> {
    const std::size_t count = std::min({piece_bytes, rest.size(), buffer.size()});
    std::ranges::copy(rest.first(count), buffer.begin());
    rest = rest.subspan(count);
    co_return count;
  };
  co_await restore_stream("pipe", read, restored_server());
}

TEST(Restore, AcceptsOnlyAWholeStream) {
  OneHost a;
  const std::string good =
      a.host.disk().read_file("/srv/old/snapshots/" + snapshot_name(6)).value();
  std::vector<std::string> bad{"", good + "x"};
  for (std::size_t at = kSnapshotHeaderBytes - 1; at < good.size(); ++at) {
    bad.push_back(good.substr(0, at));
    bad.emplace_back(good)[at] ^= 1;
  }
  for (const std::string& backup : bad) {
    a.run([&] { return restore_in_pieces(backup, good.size()); });
    ASSERT_NE(a.failure.find("no complete backup"), std::string::npos) << a.failure;
    ASSERT_EQ(a.host.disk().list("/srv"), std::vector<std::string>{"old"});
  }
  a.run([&] { return restore_in_pieces(good, 1); });
  a.run([]() -> Task<> { co_await check_new_directory(5); });
  EXPECT_EQ(a.failure, "");
}

// D4: the last record may have been acknowledged.
TEST(Restore, CorrectsAFlippedBitWithoutWritingToItsSource) {
  OneHost a;
  const std::string file = "/srv/old/log/" + segment_name(1);
  a.host.disk().flip_bit(file, a.host.disk().read_file(file).value().rfind('9'), 0);
  a.host.disk().observe([](std::uint64_t, const FileCall& call) {
    if (!call.path->starts_with(kOldDirectory)) return;
    const std::vector<FileAction> harmless{FileAction::open,           FileAction::read,
                                           FileAction::size,           FileAction::exists,
                                           FileAction::list_directory, FileAction::lock};
    EXPECT_EQ(std::ranges::count(harmless, call.action), 1) << to_string(call.action);
    EXPECT_EQ(call.mode, OpenMode::read) << *call.path;
  });
  a.run([]() -> Task<> {
    co_await restore_log();
    const LogIndex last = co_await check_new_directory(5);
    EXPECT_EQ(last, 9U);
    StoredLog log = co_await StoredLog::open(std::string(kOldDirectory));
    const Entry entry = co_await log.read(log.scan().terms().last_index());
    EXPECT_EQ(entry, numbered_entry(9)) << "as `replay` and `--skip` see it";
  });
  EXPECT_EQ(a.failure, "");
}

TEST(Restore, LeavesOutLastingLearnersUnlessTheyAreRestoredOrNamed) {
  OneHost a;
  a.run([]() -> Task<> {
    Membership old = founded_by({{1, "a:1"}, {2, "b:1"}, {3, "c:1"}, {4, "d:1"}});
    for (Member& member : old.members) member.votes = member.id == 1;
    old.members[1].joins = true;
    co_await DiskStorage::open_founded("/learner", 3, old);
    const std::vector<std::pair<NewServer, Addresses>> cases{
        {NewServer("/itself"), old.without(4).addresses()},
        {NewServer("/voter", 1), old.without(3).without(4).addresses()},
        {NewServer("/named", 3, old.addresses()), old.addresses()}};
    for (const auto& each : cases) {
      const Restored made = co_await restore_directory("/learner", each.first);
      EXPECT_EQ(made.old_learners, (Addresses{{3, "c:1"}, {4, "d:1"}}));
      const DiskStorage restored = co_await DiskStorage::open(each.first.directory(), made.self);
      EXPECT_EQ(restored.recovered().configurations.bootstrap_members(), each.second);
    }
  });
  EXPECT_EQ(a.failure, "");
}

}  // namespace
}  // namespace coracle::raft
