// A start that does not read the whole log. (D13)
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include <coracle/raft/disk/log_segment.h>
#include <coracle/raft/disk_storage.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/sim/simulation.h>

namespace coracle::raft {
namespace {

class QuickStart : public testing::Test {
 protected:
  static constexpr LogIndex kEntries = 100;
  static constexpr DiskLogOptions kOptions{.segment_bytes = 16 << 10, .quick_start = true};

  static Entry entry_at(LogIndex index) {
    return {
        .term = 1, .kind = EntryKind::command, .data = SharedBytes(std::string(3000 + index, 'x'))};
  }

  QuickStart() {
    host_.start([]() -> Task<> {
      const Membership members = founded_by({{1, "a:1"}});
      DiskStorage storage = co_await DiskStorage::open_founded("/data", 1, members, kOptions);
      std::vector<Change> next{{.number = 10, .what = HardState{.term = 1}}};
      co_await storage.write(next);
      for (LogIndex index = 1; index <= kEntries; ++index) {
        next[0] = {.number = 10 + index,
                   .what = AppendedEntry{.index = index, .entry = entry_at(index)}};
        co_await storage.write(next);
        co_await storage.reserve();
      }
    });
    world_.run();
  }

  // Starts, and then reads all entries. Returns the error.
  std::string start(const std::string& without = "") {
    host_.start([&]() -> Task<> {
      if (!without.empty()) co_await remove_file("/data/log/" + without);
      segments_read_ = 0;
      host_.disk().observe([this](std::uint64_t, const FileCall& call) {
        if (call.action == FileAction::read && call.into.size() == kOptions.segment_bytes)
          ++segments_read_;
      });
      DiskStorage storage = co_await DiskStorage::open("/data", 1, kOptions);
      host_.disk().observe({});
      EXPECT_EQ(storage.recovered().log.last().index, kEntries);
      EXPECT_EQ(storage.identity().cluster, 1U);
      for (LogIndex index = 1; index <= kEntries; ++index) {
        const std::vector<Entry> found = co_await storage.read(index, index, 1);
        EXPECT_EQ(found, std::vector{entry_at(index)});
      }
      co_await storage.reserve();
    });
    world_.run();
    return host_.failure() == nullptr ? "" : describe_exception(host_.failure());
  }

  coracle::sim::Simulation world_{1};
  coracle::sim::Host& host_ = world_.add_host("a");
  int segments_read_ = 0;
};

TEST_F(QuickStart, ReadsAllSegmentsOnlyIfTheSummaryIsDamaged) {
  host_.disk().flip_bit("/data/log/summary", 50, 0);
  EXPECT_EQ(start(), "");
  EXPECT_GT(segments_read_, 25);
  EXPECT_EQ(start(), "");
  EXPECT_LE(segments_read_, 5);
}

TEST_F(QuickStart, StaysQuickIfANewSegmentNeverGetsItsFirstRecord) {
  host_.start([&]() -> Task<> {
    DiskStorage storage = co_await DiskStorage::open("/data", 1, kOptions);
    const Entry large = entry_at(12'000);
    host_.disk().observe([&](std::uint64_t, const FileCall& call) {
      if (call.from.size() > large.data.size() && call.offset > 0) host_.disk().fail({});
    });
    const std::vector<Change> next{
        {.number = 1000, .what = AppendedEntry{.index = kEntries + 1, .entry = large}}};
    bool has_failed = false;
    try {
      co_await storage.write(next);
    } catch (const Error&) {
      has_failed = true;
    }
    EXPECT_TRUE(has_failed);
    host_.disk().observe({});
    co_await storage.reserve();
  });
  world_.run();
  EXPECT_EQ(host_.failure(), nullptr);
  EXPECT_EQ(start(), "");
  EXPECT_LE(segments_read_, 6);
}

TEST_F(QuickStart, SummarizesSegmentsBeforeItDeletesThem) {
  host_.start([]() -> Task<> {
    DiskStorage storage = co_await DiskStorage::open("/data", 1, kOptions);
    std::vector<Change> next(1);
    for (LogIndex index = kEntries + 1; index <= kEntries + 20; ++index) {
      next[0] = {.number = 1000 + index,
                 .what = AppendedEntry{.index = index, .entry = entry_at(index)}};
      co_await storage.write(next);
    }
    next[0] = {.number = 2000,
               .what = Beginning{.position = {.term = 1, .index = kEntries + 12},
                                 .configuration = encode(founded_by({{1, "a:1"}}))}};
    co_await storage.write(next);
    co_await storage.reserve();
  });
  world_.run();
  EXPECT_EQ(host_.failure(), nullptr) << describe_exception(host_.failure());
  EXPECT_LE(host_.disk().list("/data/log").size(), 7U);
}

TEST_F(QuickStart, NoticesThatTheFirstSegmentIsMissing) {
  EXPECT_NE(start(segment_name(1)).find("comes without segment 1"), std::string::npos);
}

TEST_F(QuickStart, NoticesAGap) {
  EXPECT_NE(start(segment_name(7)).find("comes without segment 7"), std::string::npos);
}

TEST_F(QuickStart, ChecksEverythingAfterItHasMetDamage) {
  host_.disk().flip_bit("/data/log/" + segment_name(7), 5000, 0);
  EXPECT_NE(start().find("is not a valid record"), std::string::npos);
  EXPECT_NE(start().find("start on /data/log"), std::string::npos);
}

}  // namespace
}  // namespace coracle::raft
