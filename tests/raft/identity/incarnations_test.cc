// What proves that a directory has forgotten something. (D8)
#include <coracle/raft/identity/incarnations.h>

#include <gtest/gtest.h>

namespace coracle::raft {
namespace {

// Starts 8, 9 and 10.
Incarnations with_checkpoints(std::vector<std::uint32_t> checkpoints) {
  return {1, {.directory = 7, .start = 10}, {18, 19, 20}, std::move(checkpoints)};
}

TEST(Checkpoints, OfAnEarlierStartMustAllBeThere) {
  const Incarnations image = with_checkpoints({5, 3, 1});
  EXPECT_FALSE(image.lacks({.start = 9, .drawn = 19, .checkpoint = 3}));
  EXPECT_TRUE(image.lacks({.start = 9, .drawn = 19, .checkpoint = 4}));
  EXPECT_TRUE(image.lacks({.start = 9, .drawn = 19, .checkpoint = 100'000})) << "weeks later";
  EXPECT_TRUE(image.lacks({.start = 8, .drawn = 18, .checkpoint = 6}));
  EXPECT_TRUE(image.lacks({.start = 9, .drawn = 99, .checkpoint = 2})) << "another start";
}

// A virtual machine may be resumed from an image with its memory.
TEST(Checkpoints, OfTheRunningStartMayOvertakeEachOtherByOne) {
  const Incarnations resumed = with_checkpoints({5, 3, 4});
  EXPECT_FALSE(resumed.lacks({.start = 10, .drawn = 20, .checkpoint = 5}));
  EXPECT_TRUE(resumed.lacks({.start = 10, .drawn = 20, .checkpoint = 6}));
}

TEST(Checkpoints, ProveNothingAfterADowngradeHasErasedThem) {
  const KnownStart known{.start = 9, .drawn = 19, .checkpoint = 50};
  EXPECT_FALSE(with_checkpoints({}).lacks(known));
  EXPECT_FALSE(with_checkpoints({0, 0, 1}).lacks(known));
  EXPECT_FALSE(with_checkpoints({1}).lacks(known)) << "a list of the wrong length";
}

TEST(Checkpoints, ThatNoDowngradeCanEraseProveAnImageWithoutAny) {
  const KnownStart known{.start = 9, .drawn = 19, .checkpoint = 50 | kIndelible};
  EXPECT_TRUE(with_checkpoints({}).lacks(known));
  EXPECT_TRUE(with_checkpoints({0, 0, 1}).lacks(known));
  EXPECT_FALSE(with_checkpoints({5, 50 | kIndelible, 1}).lacks(known));
  const KnownStart first{.start = 10, .drawn = 20, .checkpoint = 5 | kIndelible};
  EXPECT_FALSE(with_checkpoints({5, 3, 4}).lacks(first)) << "it has overtaken the one before";
}

TEST(Checkpoints, OfStartsThatNeverTookPartAreNotKnown) {
  EXPECT_EQ(with_checkpoints({5, 1, 1}).last_known(),
            (KnownStart{.server = 1, .directory = 7, .start = 8, .drawn = 18, .checkpoint = 5}));
  EXPECT_EQ(with_checkpoints({5, 1, 2}).last_known().start, 10U);
  EXPECT_EQ(with_checkpoints({}).last_known().drawn, 20U) << "a server may count none";
}

}  // namespace
}  // namespace coracle::raft
