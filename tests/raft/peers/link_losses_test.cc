// Shares of lost packets, from counts of segments.
#include <coracle/raft/peers/link_losses.h>

#include <gtest/gtest.h>

#include <chrono>

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

struct CountedLink {
  void add(Duration after, std::uint32_t sent, std::uint32_t resent) {
    losses.add(1, {.peer = 2, .sent = sent, .resent = resent}, now += after);
  }
  [[nodiscard]] LinkLosses::Loss loss() const { return losses.of(1, 2).value(); }

  LinkLosses losses;
  TimePoint now{};
};

TEST(LinkLosses, NeedBothTimeAndSegments) {
  CountedLink brief;
  brief.add(0s, 0, 0);
  brief.add(4s, 10'000, 5'000);
  EXPECT_FALSE(brief.losses.of(1, 2));

  CountedLink idle;
  idle.add(0s, 1000, 500);
  idle.add(1h, 1199, 500);
  EXPECT_FALSE(idle.losses.of(1, 2));
  idle.add(1s, 1200, 520);
  EXPECT_DOUBLE_EQ(idle.loss().latest, 0.1);
  EXPECT_FALSE(idle.losses.of(2, 1));
}

TEST(LinkLosses, LastOnlyIfTwoSamplesShowThem) {
  CountedLink link;
  link.add(0s, 0, 0);
  link.add(5s, 1000, 200);
  EXPECT_EQ(link.loss().lasting, 0);
  link.add(5s, 2000, 300);
  EXPECT_DOUBLE_EQ(link.loss().lasting, 0.1);
  link.add(5s, 3000, 300);
  EXPECT_EQ(link.loss().lasting, 0);
}

TEST(LinkLosses, BeginAgainWithANewConnection) {
  CountedLink link;
  link.add(0s, 1000, 100);
  link.add(5s, 2000, 0);
  EXPECT_FALSE(link.losses.of(1, 2));
  link.add(5s, 3000, 10);
  EXPECT_DOUBLE_EQ(link.loss().latest, 0.01);
}

}  // namespace
}  // namespace coracle::raft
