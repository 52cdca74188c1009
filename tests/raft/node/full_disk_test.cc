// A full disk: accepted entries still fit, clients get an error, terms and votes are stored, and
// writes continue once there is space. Scripts: full_disks.txt, full_disk_of_a_follower.txt.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include <coracle/raft/disk/disk_log.h>
#include <coracle/raft/disk_storage.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/sim/simulation.h>
#include <coracle/runtime/sleep.h>
#include "tests/raft/disk/log_server.h"
#include "tests/raft/state/server.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

// Runs a program on a separate simulated host.
template <class Body>
void run_on_host(sim::Simulation& world, sim::Host& host, Body body) {
  host.start(body);
  world.run();
  if (host.failure() != nullptr) ADD_FAILURE() << describe_exception(host.failure());
}

// ---- The log ----

// Ten of these fill a segment.
Entry tenth() { return {.term = 1, .data = std::vector<std::byte>(136, std::byte{5})}; }

Task<> append_tenth(DiskLog& log) {
  const std::vector<Change> one = appended(log.last_index() + 1, tenth());
  co_await log.append(one, kServer);
  co_await log.reserve();
}

TEST(FullDisk, IsKnownWhileThereIsSpaceForWhatWasAccepted) {
  sim::Simulation world(1);
  sim::Host& host = world.add_host("a");
  run_on_host(world, host, [&]() -> Task<> {
    co_await make_directory("/data");
    DiskLog log = co_await DiskLog::open("/data", kNewServer, kSmall);
    host.disk().set_capacity(0);
    std::vector<Space> found;
    for (int i = 0; i < 10; ++i) {
      co_await append_tenth(log);
      found.push_back(log.space());
    }
    using enum Space;
    EXPECT_EQ(found, (std::vector<Space>{enough, enough, low, low, low, low, exhausted, exhausted,
                                         exhausted, exhausted}));
    EXPECT_EQ(host.disk().list("/data/log").size(), 1U) << "unfinished files must not take space";

    host.disk().heal();
    co_await log.reserve();
    EXPECT_EQ(log.space(), enough);
    EXPECT_EQ(host.disk().list("/data/log").size(), 2U);
    co_await append_tenth(log);
    EXPECT_EQ(log.last_index(), 11U);
    const std::vector<Entry> all = co_await log.read(11, 11, 1);
    EXPECT_EQ(all, std::vector<Entry>{tenth()});
  });
}

TEST(FullDisk, ComesEarlierIfTheNextSegmentWouldTakeTheReserveOfADatabase) {
  sim::Simulation world(1);
  sim::Host& host = world.add_host("a");
  run_on_host(world, host, [&]() -> Task<> {
    co_await make_directory("/data");
    DiskLog log = co_await DiskLog::open("/data", kNewServer, kSmall);
    host.disk().set_capacity(2 * kSmall.segment_bytes + 700);
    log.set_database_reserve(1 << 20);
    for (int i = 0; i < 3; ++i) co_await append_tenth(log);
    EXPECT_EQ(log.space(), Space::low);
    log.set_database_reserve(0);
    co_await log.reserve();
    EXPECT_EQ(log.space(), Space::enough);
  });
}

// A large write can end while reserve() is still busy with something else.
TEST(FullDisk, IsNotAssumedBeforeASegmentCouldNotBeMade) {
  sim::Simulation world(1);
  sim::Host& host = world.add_host("a");
  run_on_host(world, host, [&]() -> Task<> {
    co_await make_directory("/data");
    DiskLog log = co_await DiskLog::open("/data", kNewServer, kSmall);
    host.disk().set_capacity(0);
    for (int i = 0; i < 3; ++i) co_await append_tenth(log);
    EXPECT_EQ(log.space(), Space::low);
    host.disk().heal();
    co_await log.reserve();
    for (int i = 0; i < 30; ++i) {
      const std::vector<Change> one = appended(log.last_index() + 1, tenth());
      co_await log.append(one, kServer);
      EXPECT_EQ(log.space(), Space::enough);
    }
  });
}

// A caller that appends anyway must wait, and loses nothing.
TEST(FullDisk, HoldsUpABatchThatDoesNotFit) {
  sim::Simulation world(1);
  sim::Host& host = world.add_host("a");
  host.options().log_level = LogLevel::off;
  run_on_host(world, host, [&]() -> Task<> {
    co_await make_directory("/data");
    DiskLog log = co_await DiskLog::open("/data", kNewServer, kSmall);
    host.disk().set_capacity(0);
    world.at(world.now() + 10s, [&] { host.disk().heal(); });
    for (int i = 0; i < 10; ++i) co_await append_tenth(log);
    EXPECT_LT(world.now(), TimePoint(10s));
    co_await append_tenth(log);
    EXPECT_GE(world.now(), TimePoint(10s));
    EXPECT_EQ(log.last_index(), 11U);
  });
}

// ---- The warning ----

TEST(FullDisk, IsWarnedOfBeforeItIsFull) {
  sim::Simulation world(1);
  sim::Host& host = world.add_host("a");
  std::vector<std::string> lines;
  host.options().log_sink = [&](std::string_view line) { lines.emplace_back(line); };
  run_on_host(world, host, [&]() -> Task<> {
    DiskStorage storage = co_await DiskStorage::open("/data", 1, kSmall);
    const auto warnings_after = [&](Duration pause) -> Task<std::size_t> {
      co_await sleep_for(pause);
      lines.clear();
      co_await storage.reserve();
      co_return lines.size();
    };
    host.disk().write_file("/of_others", std::string(100 << 10, 'x'));
    host.disk().set_capacity(1 << 20);
    std::size_t warnings = co_await warnings_after(1min);
    EXPECT_EQ(warnings, 0U);
    host.disk().set_capacity(150 << 10);
    warnings = co_await warnings_after(1min);
    EXPECT_EQ(warnings, 1U);
    EXPECT_NE(lines.at(0).find("event=disk_fills_up used=8"), std::string::npos) << lines[0];
    warnings = co_await warnings_after(1min);
    EXPECT_EQ(warnings, 0U) << "the warning must not be repeated";
    host.disk().set_capacity(140 << 10);
    warnings = co_await warnings_after(1min);
    EXPECT_EQ(warnings, 1U) << "the disk is fuller now";
    warnings = co_await warnings_after(1h);
    EXPECT_EQ(warnings, 1U) << "it must be repeated once while the disk stays full";
  });
}

// ---- A directory that is taken away ----

TEST(FullDisk, IsAssumedOnceTheDirectoryIsGone) {
  for (const ServerId successor : {kNobody, ServerId{1}, ServerId{2}}) {
    sim::Simulation world(1);
    sim::Host& host = world.add_host("a");
    std::string log;
    host.options().log_sink = [&](std::string_view line) { log += line; };
    run_on_host(world, host, [&]() -> Task<> {
      DiskStorage storage = co_await DiskStorage::open("/data", 1, kSmall);
      const auto space_later = [&]() -> Task<Space> {
        co_await sleep_for(1min);
        co_await storage.reserve();
        co_return storage.space();
      };
      co_await remove_file("/data/LOCK");
      Space space = co_await space_later();
      EXPECT_EQ(space, Space::enough) << "the data is still there";
      host.disk().fail({.action = FileAction::read});
      space = co_await space_later();
      EXPECT_EQ(space, Space::enough) << "an error proves nothing";

      co_await remove_tree("/data");
      if (successor != kNobody) {
        const DiskStorage other = co_await DiskStorage::open("/data", successor, kSmall);
      }
      space = co_await space_later();
      EXPECT_EQ(space, Space::exhausted) << successor;
      EXPECT_NE(log.find("event=directory_is_gone"), std::string::npos);
    });
  }
}

TEST(FullDisk, NoSegmentIsMadeInTheDirectoryOfASuccessor) {
  sim::Simulation world(1);
  sim::Host& host = world.add_host("a");
  host.options().log_level = LogLevel::off;
  run_on_host(world, host, [&]() -> Task<> {
    DiskStorage storage = co_await DiskStorage::open("/data", 1, kSmall);
    co_await remove_tree("/data");
    const DiskStorage successor = co_await DiskStorage::open("/data", 1, kSmall);
    const std::vector<std::string> before = host.disk().list("/data/log");
    std::vector<Change> changes{{.number = 1, .what = HardState{.term = 1}}};
    for (LogIndex index = 1; index <= 3; ++index) {
      changes.push_back(appended(index, tenth()).front());
      changes.back().number = index + 1;
    }
    co_await storage.write(changes);
    co_await storage.reserve();
    EXPECT_EQ(storage.space(), Space::exhausted);
    EXPECT_EQ(host.disk().list("/data/log"), before);
  });
}

// ---- The rules ----

TEST(FullDisk, AFollowerKeepsTheLastSpaceForNewLeaders) {
  Server server({.hard_state = {.term = 1}});
  (void)server.state.handle(append_request(2, 1, {}, {1, 1}), at(1ms));
  server.sync();
  server.state.set_space(Space::low);
  const auto taken = server.state.handle(append_request(2, 1, {1, 2}, {1}), at(2ms));
  EXPECT_TRUE(taken->message.success) << "the leader had sent the entry already";
  EXPECT_TRUE(taken->message.is_full);

  server.state.set_space(Space::exhausted);
  const auto refused = server.state.handle(append_request(2, 1, {1, 3}, {1}), at(3ms));
  EXPECT_EQ(refused->message.refusal, Refusal::disk_full);
  EXPECT_EQ(server.state.log().last(), (LogPosition{1, 3}));
  const auto known = server.state.handle(append_request(2, 1, {1, 2}, {1}), at(4ms));
  EXPECT_TRUE(known->message.success) << "a known entry needs no space";
  AppendEntries first = heartbeat(3, 2, {1, 3});
  first.entries = {{.term = 2, .kind = EntryKind::no_op}};
  const auto led = server.state.handle(first, at(5ms));
  EXPECT_TRUE(led->message.success);
  EXPECT_EQ(server.state.log().last(), (LogPosition{2, 4}));

  server.state.set_space(Space::enough);
  const auto later = server.state.handle(append_request(3, 2, {2, 4}, {2}), at(6ms));
  EXPECT_TRUE(later->message.success);
  EXPECT_FALSE(later->message.is_full);
}

TEST(FullDisk, ALeaderTakesCommandsThatAMajorityCanStore) {
  using Servers = std::vector<ServerId>;
  Server server;
  const TimePoint now = become_leader(server);
  const auto tells = [&](ServerId follower, bool is_full) {
    const auto asked = server.state.compose_heartbeat(follower);
    AppendEntriesReply reply = acknowledge(asked);
    reply.is_full = is_full;
    server.state.handle(asked, reply, now);
  };
  tells(2, true);
  EXPECT_EQ(server.state.leading().full_disks, Servers()) << "two of three have space";
  tells(3, true);
  EXPECT_EQ(server.state.leading().full_disks, (Servers{2, 3}));
  tells(2, false);
  EXPECT_EQ(server.state.leading().full_disks, Servers());
  server.state.set_space(Space::low);
  EXPECT_EQ(server.state.leading().full_disks, (Servers{1, 3}))
      << "a leader needs space on its own disk";
  server.state.set_space(Space::enough);
  EXPECT_EQ(server.state.leading().full_disks, Servers());
}

// Otherwise all entries that a follower lacks would be sent to it again and again.
TEST(FullDisk, AFollowerThatRefusesEntriesGetsNoneBeforeItHasSpace) {
  Server server;
  const TimePoint now = become_leader(server);
  const auto asked = server.state.compose_entries(2);
  AppendEntriesReply refused = refuse(asked, {});
  refused.refusal = Refusal::disk_full;
  refused.is_full = true;
  EXPECT_FALSE(server.state.handle(asked, refused, now));
  server.state.entries_ended(asked);
  server.state.append(EntryKind::command, SharedBytes("x"), now, kWallTime);
  const auto beat = server.state.compose_heartbeat(2);
  AppendEntriesReply alive = acknowledge(beat);
  alive.is_full = true;
  server.state.handle(beat, alive, now);
  EXPECT_FALSE(server.state.may_send_entries(2));
  alive.is_full = false;
  server.state.handle(beat, alive, now);
  EXPECT_TRUE(server.state.may_send_entries(2));
}

}  // namespace
}  // namespace coracle::raft
