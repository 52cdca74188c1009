// How timers are kept in memory and in snapshots. (R9)
#include <gtest/gtest.h>

#include <map>
#include <random>
#include <string>

#include <coracle/raft/machine/packed_map.h>
#include <coracle/raft/machine/timers.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/run.h>
#include "tests/raft/disk/memory_blocks.h"

namespace coracle::raft {
namespace {

using PairList = std::vector<std::pair<std::string, std::string>>;

PairList pairs_in(const PackedMap::Blocks& blocks) {
  PairList pairs;
  for (const auto& block : blocks) {
    const std::size_t before = pairs.size();
    std::string_view rest = *block;
    while (const auto pair = PackedMap::parse(rest)) pairs.emplace_back(pair->key, pair->value);
    EXPECT_TRUE(rest.empty());
    EXPECT_TRUE(block->size() <= 4096 || pairs.size() == before + 1);
  }
  return pairs;
}

TEST(PackedMaps, AgreeWithStdMapAndLeaveEarlierBlocksAlone) {
  std::mt19937 random(1);
  PackedMap map;
  std::map<std::string, std::string> model;
  for (std::size_t round = 0; round < 60; ++round) {
    const PackedMap::Blocks blocks = map.blocks();
    const PairList expected(model.begin(), model.end());
    for (int i = 0; i < 1000; ++i) {
      const std::string key = std::string(random() % 3, '\xff') +
                              std::string(random() % 9, static_cast<char>(random() % 30));
      const auto held = model.extract(key);
      const auto before = held ? std::optional(held.mapped()) : std::nullopt;
      if (random() % 4 < round % 10) {
        ASSERT_EQ(map.take(key), before);
      } else {
        model[key].assign(random() % 20 == 0 ? random() % 6000 : random() % 3 * 40,
                          static_cast<char>(i));
        ASSERT_EQ(map.put(key, model[key]), before);
      }
      ASSERT_EQ(map.size(), model.size());
      ASSERT_TRUE(model.empty() ? !map.first() : map.first().value().key == model.begin()->first);
      const auto smaller =
          static_cast<std::size_t>(std::distance(model.begin(), model.lower_bound(key)));
      ASSERT_EQ(map.count_before(key, 100), std::min<std::size_t>(smaller, 100));
    }
    ASSERT_EQ(pairs_in(blocks), expected);
  }
}

TEST(PackedMaps, TakeLittleMoreMemoryThanTheirPairs) {
  for (const int direction : {1, -1}) {
    PackedMap map;
    const auto key = [&](int i) { return std::to_string(500'000 + direction * i); };
    const auto bytes_per_pair = [&] {
      std::size_t bytes = 0;
      for (const auto& block : map.blocks()) bytes += block->capacity() + 150;
      return bytes / map.size();
    };
    for (int i = 0; i < 10'000; ++i) map.put(key(i), std::string(17, 'x'));  // 31 bytes
    EXPECT_LT(bytes_per_pair(), 35U);
    for (int i = 0; i < 10'000; ++i) {
      if (i % 50 != 0) map.erase(key(i));
    }
    EXPECT_LT(bytes_per_pair(), 200U);
  }
}

TEST(PackedMaps, SortKeysOfAnyLengthByTheirBytes) {
  std::mt19937 random(1);
  PackedMap map;
  std::map<std::string, std::string> model;
  for (int i = 0; i < 20'000; ++i) {
    std::string key(random() % 20, '\0');
    for (int bytes = 0; bytes < 2 && !key.empty(); ++bytes)
      key[random() % key.size()] = "\x01\x7f\x80\xff"[random() % 4];
    ASSERT_EQ(map.put(key, "").has_value(), !model.emplace(key, "").second);
  }
  EXPECT_EQ(pairs_in(map.blocks()), PairList(model.begin(), model.end()));
}

TEST(PackedMaps, FindThousandsOfBlocksThatComeAndGoInAnyOrder) {
  std::vector<std::string> keys;
  for (int i = 10'000; i < 12'000; ++i) keys.push_back(std::to_string(i));
  PackedMap map;
  std::mt19937 random(1);
  const std::string large(3000, 'x');
  for (int round = 0; round < 4; ++round) {
    for (const std::string& key : keys) ASSERT_FALSE(map.put(key, large + key));
    ASSERT_EQ(map.blocks().size(), keys.size());
    ASSERT_TRUE(std::ranges::is_sorted(pairs_in(map.blocks())));
    if (round == 1) std::ranges::shuffle(keys, random);
    for (const std::string& key : keys) ASSERT_EQ(map.take(key), large + key);
    ASSERT_FALSE(map.first());
    std::ranges::reverse(keys);
  }
}

TEST(PackedMaps, MergeBlocksThatAreAlmostEmpty) {
  PackedMap map;
  for (int i = 100'000; i < 120'000; ++i) map.put(std::to_string(i), "");
  for (int i = 100'000; i < 120'000; ++i) {
    if (i % 100 != 0) map.erase(std::to_string(i));
  }
  EXPECT_EQ(pairs_in(map.blocks()).size(), 200U);
  EXPECT_LT(map.blocks().size(), 10U);
}

Task<> copy_timers(const std::vector<const ReplicatedTimers*>& all, ReplicatedTimers& copy) {
  MemoryBlocks file;
  SnapshotWriter out(file);
  std::size_t count = 0;
  for (const ReplicatedTimers* timers : all) {
    const std::unique_ptr<StateImage> image = timers->image();
    co_await image->write(out);
    count += timers->size();
  }
  co_await out.finish();
  SnapshotReader in(file);
  co_await copy.read(in, count);
}

TEST(TimerImages, FindEachKeyAgainWhateverTheKeysShare) {
  for (const std::string prefix : {"", "a prefix of more than 8 bytes/"}) {
    const auto key = [&](int i) {
      return prefix + (i % 2 == 0 ? "even number " : "") + std::to_string(i);
    };
    ReplicatedTimers timers;
    ReplicatedTimers renewed;
    for (int i = 0; i < 5000; ++i) timers.set(key(i), 1 + i * 7 % 1000, std::to_string(i));
    renewed.set(key(9), 2000, "9");
    ReplicatedTimers copy;
    const std::vector<const ReplicatedTimers*> both{&timers, &renewed};
    run(copy_timers(both, copy));
    EXPECT_EQ(copy.size(), 5000U);
    EXPECT_EQ(copy.bytes(), timers.bytes());
    for (int i = 0; i < 5000; ++i) ASSERT_EQ(copy.find_pending(key(i), 0), std::to_string(i));
    EXPECT_EQ(copy.find_pending(key(9), 1999), "9");
  }
}

TEST(TimerImages, KeepTheTimersOfTheirMoment) {
  ReplicatedTimers timers;
  for (int i = 0; i < 1000; ++i) timers.set(std::to_string(i), 1000 - i, "short");
  timers.set("", 0, std::string(100'000, 'x'));
  const std::unique_ptr<StateImage> image = timers.image();
  timers.cancel("7");
  timers.set("8", 992, "other");
  ReplicatedTimers restored;
  const auto copy = [&]() -> Task<> {
    MemoryBlocks file;
    SnapshotWriter out(file);
    co_await image->write(out);
    co_await out.finish();
    SnapshotReader in(file);
    co_await restored.read(in, 1001);
  };
  run(copy());
  EXPECT_EQ(restored.count_due(500, 2000), 501U);
  EXPECT_EQ(restored.take_due(0).value().command.size(), 100'000U);
  for (int time = 1; time <= 1000; ++time) {
    EXPECT_FALSE(restored.take_due(time - 1));
    const ReplicatedTimers::Fired fired = restored.take_due(time).value();
    EXPECT_EQ(fired.key + fired.command, std::to_string(1000 - time) + "short");
  }
}

TEST(TimerImages, AreReadOnlyIfTheyAreWhole) {
  const auto read = [](std::string block) -> Task<> {
    MemoryBlocks file;
    SnapshotWriter out(file);
    co_await out.write(block);
    co_await out.finish();
    SnapshotReader in(file);
    ReplicatedTimers timers;
    co_await timers.read(in, 1);
    EXPECT_EQ(timers.first_deadline(), 0x102);
  };
  const std::string timer("\x09\0\0\0\1\0\0\0\0\0\0\0\0\0\1\2kv", 18);
  run(read(timer));
  for (std::size_t size = 0; size < timer.size(); ++size) {
    EXPECT_THROW(run(read(timer.substr(0, size))), Error);
  }
  EXPECT_THROW(run(read(timer + timer)), Error);
  EXPECT_THROW(run(read(std::string(8, '\0'))), Error) << "no deadline";
  EXPECT_THROW(run(read(std::string(timer).replace(8, 1, "\x80"))), Error) << "a negative deadline";
}

}  // namespace
}  // namespace coracle::raft
