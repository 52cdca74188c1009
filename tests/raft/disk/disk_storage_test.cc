// A server's directory: how it is written, and when the server refuses to start on it. For crashes
// see disk_storage_sweep_test.cc. (D3, D6, D7, D8, B56, B57)
#include <coracle/raft/disk_storage.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include <coracle/runtime/error.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/sim/simulation.h>
#include <coracle/runtime/timeout.h>
#include "tests/raft/disk/disk_faults.h"
#include "tests/raft/disk/storage_history.h"
#include "tests/raft/disk/why_refused.h"
#include "tests/raft/disk/with_directory.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;
constexpr ServerId kSelf = StorageHistory::kSelf;
constexpr std::string_view kDirectory = StorageHistory::kDirectory;

// Runs a program on a separate host.
template <class Body>
void run_on(sim::Simulation& world, sim::Host& host, Body body) {
  host.start(body);
  world.run();
  if (host.failure() != nullptr) ADD_FAILURE() << describe_exception(host.failure());
}

Change vote(ChangeNumber number, Term term, ServerId server = kNobody) {
  return {.number = number, .what = HardState{.term = term, .vote = server}};
}

Change append(ChangeNumber number, LogIndex index, Term term, std::size_t bytes = 10) {
  const std::vector<std::byte> data(bytes, static_cast<std::byte>(index));
  return {.number = number,
          .what = AppendedEntry{.index = index, .entry = {.term = term, .data = data}}};
}

// ---- Without faults ----

TEST(DiskStorageTest, IsMovedToWhereItIsNeeded) {
  run_with_directory([](std::string directory) -> Task<> {
    DiskStorage here = co_await DiskStorage::open(directory, kSelf);
    const Identity identity = here.identity();
    const std::unique_ptr<Storage> storage = std::make_unique<DiskStorage>(std::move(here));
    EXPECT_EQ(storage->identity(), identity);
    EXPECT_EQ(identity.incarnation.start, 1U);
    const std::vector<Change> batch{vote(1, 1), append(2, 1, 1)};
    co_await storage->write(batch);
    const std::vector<Entry> entries = co_await storage->read(1, 1, 1);
    EXPECT_EQ(entries.size(), 1U);
  });
}

// As under a security module or in a sandbox.
TEST(DiskStorageTest, StoresOnAThreadWhatTheRingRefuses) {
  run_with_directory([](std::string directory) -> Task<> {
    {
      DiskStorage storage = co_await DiskStorage::open(directory, kSelf);
      const std::vector<Change> first{vote(1, 1), append(2, 1, 1)};
      co_await storage.write(first);
      plan_fault({.kind = DiskFault::Kind::refuse, .nth = 1});
      for (LogIndex index = 2; index <= 3; ++index) {
        const std::vector<Change> batch{append(index + 1, index, 1)};
        co_await storage.write(batch);
      }
      plan_fault({});
    }
    DiskStorage storage = co_await DiskStorage::open(directory, kSelf);
    const std::vector<Entry> entries = co_await storage.read(1, 3, 1000);
    EXPECT_EQ(entries.size(), 3U);
  });
}

// D3
TEST(DiskStorageTest, DoesNotRepeatAWriteThatTheDiskHasFailed) {
  run_with_directory([](std::string directory) -> Task<> {
    DiskStorage storage = co_await DiskStorage::open(directory, kSelf);
    const std::vector<Change> first{vote(1, 1), append(2, 1, 1)};
    co_await storage.write(first);
    plan_fault({.kind = DiskFault::Kind::fail, .nth = 1});
    const std::vector<Change> second{append(3, 2, 1)};
    try {
      co_await storage.write(second);
      ADD_FAILURE();
    } catch (const Error& error) {
      EXPECT_EQ(error.code(), std::errc::io_error);
    }
    plan_fault({});
  });
}

// D11: a server that starts again knows what was committed, as far as it has noted that.
TEST(DiskStorageTest, NotesWhatIsCommittedWithEachEntry) {
  for (const std::uint64_t release : {1U, 2U}) {
    run_with_directory([release](std::string directory) -> Task<> {
      Membership members = founded_by({{kSelf, "a:1"}});
      members.release.number = release;
      {
        DiskStorage storage = co_await DiskStorage::open_founded(directory, kSelf, members);
        EXPECT_EQ(storage.recovered().committed, 0U);
        std::vector<Change> batch{vote(2, 1), append(3, 1, 1), append(4, 2, 1), append(5, 3, 1)};
        std::get<AppendedEntry>(batch[3].what).committed = 2;
        batch.push_back({.number = 6, .what = Truncation{.last = {1, 2}}});
        co_await storage.write(batch);
      }
      DiskStorage storage = co_await DiskStorage::open(directory, kSelf);
      EXPECT_EQ(storage.recovered().committed, release == 1 ? 0U : 2U)
          << "programs of release 1 could not read it";
    });
  }
}

// V2, group commit: consecutive changes of one kind are one write and one sync.
TEST(DiskStorageTest, ARunOfChangesIsOneWriteAndOneSync) {
  sim::Simulation world(1);
  sim::Host& host = world.add_host("a");
  run_on(world, host, [&]() -> Task<> {
    DiskStorage storage = co_await DiskStorage::open(kDirectory, kSelf);
    std::vector<std::string> calls;
    host.disk().observe([&](std::uint64_t, const FileCall& call) {
      const std::size_t slash = call.path->rfind('/');
      calls.push_back(std::string(to_string(call.action)) + call.path->substr(slash));
    });
    const std::vector<Change> batch{
        vote(1, 1),
        vote(2, 2),
        append(3, 1, 2),
        append(4, 2, 2),
        {.number = 5, .what = Truncation{.last = {.term = 2, .index = 1}}},
        append(6, 2, 2),
        vote(7, 2, 4)};
    co_await storage.write(batch);
    const std::string segment = "/000000000000001.log";
    EXPECT_EQ(calls, (std::vector<std::string>{"write/hard_state", "datasync/hard_state",
                                               "write" + segment, "datasync" + segment,
                                               "write/hard_state", "datasync/hard_state"}));
    host.disk().observe({});
  });
}

// ---- A disk that fails (D3, B56) ----

// B56: no second attempt, even if the disk would work again; the error repeats the reason.
TEST(DiskStorageTest, AFailureIsFatalForGood) {
  struct Case {
    FileAction action;
    bool log;
    std::string path;
  };
  for (const Case& fault : {Case{FileAction::write, false, "hard_state"},
                            Case{FileAction::datasync, false, "hard_state"},
                            Case{FileAction::write, true, "log/000000000000001.log"},
                            Case{FileAction::datasync, true, "log/000000000000001.log"}}) {
    sim::Simulation world(1);
    sim::Host& host = world.add_host("a");
    run_on(world, host, [&]() -> Task<> {
      DiskStorage storage = co_await DiskStorage::open(kDirectory, kSelf);
      const std::vector<Change> first{vote(1, 1)};
      co_await storage.write(first);
      host.disk().fail({.action = fault.action});
      std::vector<std::string> said;
      for (int i = 0; i < 3; ++i) {
        const std::vector<Change> one{fault.log != (i > 0) ? append(2, 1, 1) : vote(2, 2)};
        try {
          co_await storage.write(one);
        } catch (const Error& error) {
          said.emplace_back(error.what());
        }
        host.disk().observe([](std::uint64_t, const FileCall&) { ADD_FAILURE() << "used again"; });
      }
      host.disk().observe({});
      const std::string cause = std::string(to_string(fault.action)) + " /srv/data/" + fault.path +
                                ": Input/output error";
      const std::string later =
          "write /srv/data (an earlier write failed, so the state of the disk is unknown: " +
          cause + "): Input/output error";
      EXPECT_EQ(said, (std::vector<std::string>{cause, later, later}));
    });
  }
}

TEST(DiskStorageTest, ACanceledWriteIsTheLastOne) {
  sim::Simulation world(1);
  sim::Host& host = world.add_host("a");
  run_on(world, host, [&]() -> Task<> {
    DiskStorage storage = co_await DiskStorage::open(kDirectory, kSelf);
    host.disk().slow_down(1s);
    const std::vector<Change> first{vote(1, 1), append(2, 1, 1)};
    const bool done = co_await try_for(1500ms, storage.write(first));
    EXPECT_FALSE(done);
    std::string said;
    try {
      const std::vector<Change> second{vote(3, 2)};
      co_await storage.write(second);
    } catch (const Error& error) {
      said = error.what();
    }
    EXPECT_NE(said.find("an earlier write was canceled"), std::string::npos) << said;
  });
}

// ---- Directories of other servers, and missing files (D6, D7, D8) ----

TEST(DiskStorageTest, ASecondServerOnOneDirectoryIsRefused) {
  run_with_directory([](std::string directory) -> Task<> {
    const DiskStorage storage = co_await DiskStorage::open(directory, kSelf);
    const std::string why = co_await why_refused<DiskStorage>(directory, kSelf);  // D6
    EXPECT_NE(why.find("LOCK (held by process "), std::string::npos) << why;
  });
}

TEST(DiskStorageTest, ADirectoryOfAnotherServerIsRefused) {
  run_with_directory([](std::string directory) -> Task<> {
    std::string why = co_await why_refused<DiskStorage>(directory, kSelf);
    EXPECT_EQ(why, "");
    why = co_await why_refused<DiskStorage>(directory, kSelf + 1);  // D7
    EXPECT_NE(why.find("belongs to server 3, not to server 4"), std::string::npos) << why;
  });
}

// The log from another directory of this same server replaced its own.
TEST(DiskStorageTest, ALogOfAnotherDirectoryIsRefused) {
  run_with_directory([](std::string directory) -> Task<> {
    for (const std::string name : {"/a", "/b"}) {
      DiskStorage storage = co_await DiskStorage::open(directory + name, kSelf);
      const std::vector<Change> batch{vote(1, 1), append(2, 1, 1)};
      co_await storage.write(batch);
    }
    co_await remove_tree(directory + "/b/log");
    co_await rename_file(directory + "/a/log", directory + "/b/log");
    const std::string why = co_await why_refused<DiskStorage>(directory + "/b", kSelf);
    EXPECT_NE(why.find("comes from another directory of this server"), std::string::npos) << why;
  });
}

// D8: a server that had a log never starts without it as if it were new. It changes nothing.
TEST(DiskStorageTest, APartThatIsGoneIsMissed) {
  struct Case {
    std::string gone;
    std::string said;
  };
  const std::vector<Case> cases{
      {"/log", "/log (the log is missing. Without it"},
      {"/log/000000000000001.log", "000000000000002.log comes without segment 1"},
      {"/log/000000000000002.log", "000000000000003.log comes without segment 2"},
      {"/log/000000000000003.log",
       "is where the log ends, with change 3; hard_state says that "
       "change 4 of the log was durable. Without it"},
      {"/hard_state", " (hard_state is missing, but there is a log. Without it"}};
  for (const Case& part : cases) {
    run_with_directory([&part](std::string directory) -> Task<> {
      {
        DiskStorage storage =
            co_await DiskStorage::open(directory, kSelf, StorageHistory::kSmallSegments);
        const std::vector<Change> one{vote(1, 1), append(2, 1, 1, 2000)};
        co_await storage.write(one);
        const std::vector<Change> two{append(3, 2, 1, 2000)};
        co_await storage.write(two);
        const std::vector<Change> three{append(4, 3, 1, 2000), vote(5, 2)};
        co_await storage.write(three);
      }
      co_await remove_tree(directory + part.gone);
      const std::vector<std::string> before = co_await list_directory(directory);
      for (int again = 0; again < 2; ++again) {
        const std::string why = co_await why_refused<DiskStorage>(directory, kSelf);
        EXPECT_NE(why.find(part.said), std::string::npos) << part.gone << ": " << why;
      }
      const std::vector<std::string> after = co_await list_directory(directory);
      EXPECT_EQ(before, after);
    });
  }
}

// Each of the segments 1 to 5 has the entry of its number, and segment 6 says where the log begins.
TEST(DiskStorageTest, NamesLeftoversOnlyIfTheOtherSegmentsAreComplete) {
  struct Case {
    LogIndex beginning;
    std::vector<std::uint64_t> gone;
    std::string advice;
  };
  const std::string up_to = "delete the segments from " + segment_name(1) + " up to and including ";
  const std::vector<Case> cases{{2, {2}, "delete " + segment_name(1)},
                                {4, {3}, up_to + segment_name(2)},
                                {4, {2, 4}, up_to + segment_name(3)},
                                {2, {3}, ""},
                                {4, {5, 7}, ""},
                                {4, {2, 7}, ""}};
  for (const Case& each : cases) {
    run_with_directory([&each](std::string directory) -> Task<> {
      {
        const Membership members = founded_by({{kSelf, "a:1"}});
        const DiskLogOptions one_batch{.segment_bytes = kSegmentHeaderBytes + 1};
        DiskStorage storage = co_await DiskStorage::open(directory, kSelf, one_batch);
        std::vector<Change> batch{
            vote(1, 1), {.number = 2, .what = Beginning{.configuration = encode(members)}}};
        for (LogIndex index = 1; index <= 5; ++index, batch.clear()) {
          batch.push_back(append(2 + index, index, 1));
          co_await storage.write(batch);
        }
        const Beginning later{.position = {1, each.beginning}, .configuration = encode(members)};
        batch = {{.number = 8, .what = later}, vote(9, 2), append(10, 6, 2)};
        if (each.gone.front() != 5) batch.push_back(vote(11, 3));  // hard_state proves segment 7
        co_await storage.write(batch);
      }
      for (const std::uint64_t number : each.gone)
        co_await remove_file(directory + "/log/" + segment_name(number));
      const std::string why = co_await why_refused<DiskStorage>(directory, kSelf);
      EXPECT_NE(why.find("comes without segment"), std::string::npos) << why;
      const std::size_t at = std::min(why.find("delete"), why.size());
      EXPECT_EQ(why.substr(at, why.find(')', at) - at), each.advice) << why;
    });
  }
}

// The newest record of hard_state is damaged in both copies. The previous record is intact, but the
// log shows that it is too old.
TEST(DiskStorageTest, AnOlderHardStateIsRefused) {
  run_with_directory([](std::string directory) -> Task<> {
    {
      DiskStorage storage = co_await DiskStorage::open(directory, kSelf);
      const std::vector<Change> batch{vote(1, 1), vote(2, 2)};
      co_await storage.write(batch);  // saved as 2: the first pair
      const std::vector<Change> more{vote(3, 2, 4), append(4, 1, 2)};
      co_await storage.write(more);  // saved as 3: the second pair
    }
    {
      File file = co_await File::open(directory + "/hard_state", OpenMode::update);
      const std::vector<std::byte> damage(1);
      co_await file.write_at(damage, 2 * kSlotBytes + 64);
      co_await file.write_at(damage, 3 * kSlotBytes + 64);
    }
    const std::string why = co_await why_refused<DiskStorage>(directory, kSelf);
    EXPECT_NE(why.find("was written after change 3 of hard_state, which ends with change 2"),
              std::string::npos)
        << why;
  });
}

// ---- Damage (B57) ----

// Stores a vote and two entries, damages a file, and returns why the next start is refused.
std::string refusal_after(bool is_clean, const std::string& file,
                          const std::function<void(std::string&)>& damage) {
  sim::Simulation world(1);
  sim::Host& host = world.add_host("a");
  run_on(world, host, [&]() -> Task<> {
    DiskStorage storage = co_await DiskStorage::open(kDirectory, kSelf);
    const std::vector<Change> changes{vote(1, 1, 2), append(2, 1, 1), append(3, 2, 1)};
    co_await storage.write(changes);
    if (is_clean) co_await storage.record_clean_stop();
  });
  std::string content = host.disk().read_file("/srv/data/" + file).value();
  damage(content);
  host.disk().write_file("/srv/data/" + file, content);
  std::string why;
  run_on(world, host, [&]() -> Task<> {
    why = co_await why_refused<DiskStorage>(std::string(kDirectory), kSelf);
    if (!why.empty() || !is_clean) co_return;
    const DiskStorage storage = co_await DiskStorage::open(kDirectory, kSelf);
    EXPECT_EQ(storage.recovered().hard_state, (HardState{.term = 1, .vote = 2}));
    EXPECT_EQ(storage.recovered().log.last().index, 2U);
  });
  return why;
}

TEST(DiskStorageTest, AfterACleanStopNoDamageIsATornWrite) {
  const std::string log = "log/" + segment_name(1);
  const auto zeros = [](std::string& file) { file.replace(4096, 4096, 4096, '\0'); };
  EXPECT_EQ(refusal_after(/*is_clean=*/false, log, zeros), "");
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "change 3 of the log was durable",
                      refusal_after(/*is_clean=*/true, log, zeros));
  for (const std::size_t pair : {std::size_t{0}, kPairBytes}) {
    const auto both_slots = [pair](std::string& file) {
      file[pair + 600] = file[pair + kSlotBytes + 600] = 'x';
    };
    EXPECT_EQ(refusal_after(/*is_clean=*/true, "hard_state", both_slots), "") << "nothing is lost";
  }
}

TEST(DiskStorageTest, AfterACrashGarbageIsNoTornWrite) {
  const auto garbage_at = [](std::size_t offset, std::size_t bytes) {
    return [=](std::string& file) { file.replace(offset, bytes, bytes, 'x'); };
  };
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "is damaged: a write that a crash interrupts",
                      refusal_after(false, "log/" + segment_name(1), garbage_at(4096, 4096)));
  for (const std::size_t pair : {std::size_t{0}, kPairBytes}) {
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "and its copy are damaged",
                        refusal_after(false, "hard_state", garbage_at(pair, kPairBytes)));
  }
}

// B57: the same byte is damaged, once in the middle and once at the end of otherwise equal logs.
TEST(DiskStorageTest, ADamagedMiddleIsNoTornTail) {
  for (const bool is_tail : {true, false}) {
    sim::Simulation world(1);
    sim::Host& host = world.add_host("a");
    run_on(world, host, [&]() -> Task<> {
      DiskStorage storage = co_await DiskStorage::open(kDirectory, kSelf);
      const std::vector<Change> first{vote(1, 1), append(2, 1, 1)};
      co_await storage.write(first);
      if (is_tail) co_return;
      const std::vector<Change> second{append(3, 2, 1)};
      co_await storage.write(second);
    });
    host.disk().flip_bit("/srv/data/log/000000000000001.log", 4096 + 66, 1);
    run_on(world, host, [&]() -> Task<> {
      const std::string why = co_await why_refused<DiskStorage>(std::string(kDirectory), kSelf);
      if (is_tail) {
        EXPECT_EQ(why, "");
      } else {
        EXPECT_EQ(why,
                  "start on /srv/data/log (byte 4096 of 000000000000001.log is damaged: the record "
                  "at byte 4176 was written after it was durable): Operation not permitted");
      }
    });
  }
}

}  // namespace
}  // namespace coracle::raft
