// Rounds of heartbeats that confirm reads: R1.
#include <coracle/raft/peers/read_rounds.h>

#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>

#include <ostream>
#include <set>
#include <vector>

namespace coracle::raft {
namespace {

// R1
TEST(ReadRoundsOfALeader, NoReadWaitsForARoundThatHadLeftBeforeItCame) {
  ReadRounds rounds;
  EXPECT_EQ(rounds.current(), 0U);
  EXPECT_FALSE(rounds.is_open()) << "there is no read yet";
  rounds.stamped();  // heartbeats, while there are no reads
  const ReadRound first = rounds.ask();
  EXPECT_EQ(first, 1U);
  EXPECT_EQ(rounds.current(), 1U);
  EXPECT_TRUE(rounds.is_open());
  EXPECT_EQ(rounds.ask(), first) << "no message of this round has been sent";
  rounds.stamped();
  const ReadRound second = rounds.ask();
  EXPECT_EQ(second, 2U);
  EXPECT_EQ(rounds.current(), 1U) << "only one round at a time";
  EXPECT_EQ(rounds.ask(), second) << "all waiting reads share it";
  rounds.stamped();
  EXPECT_EQ(rounds.ask(), second);

  rounds.confirm(1);
  EXPECT_TRUE(rounds.is_confirmed(first));
  EXPECT_FALSE(rounds.is_confirmed(second));
  EXPECT_EQ(rounds.current(), 2U) << "the next round begins";
  EXPECT_EQ(rounds.ask(), second) << "no message of this round has been sent yet";
  rounds.stamped();
  rounds.confirm(2);
  EXPECT_TRUE(rounds.is_confirmed(second));
  EXPECT_FALSE(rounds.is_open());
}

TEST(ReadRoundsOfALeader, AnAnswerToAnEarlierRoundConfirmsNoLaterOne) {
  ReadRounds rounds;
  (void)rounds.ask();
  rounds.stamped();
  rounds.confirm(1);
  const ReadRound second = rounds.ask();
  rounds.stamped();
  rounds.confirm(0);
  rounds.confirm(1);
  EXPECT_FALSE(rounds.is_confirmed(second));
  EXPECT_TRUE(rounds.is_open());
  EXPECT_TRUE(rounds.is_confirmed(1)) << "a round must stay confirmed";
  EXPECT_DEATH(rounds.confirm(3), "a round must begin");
}

// A single server sends no messages, and yet each read has its own round. Otherwise, if the cluster
// grew meanwhile, a later read could find its round already confirmed.
TEST(ReadRoundsOfALeader, NoReadWaitsForARoundThatIsOver) {
  ReadRounds rounds;
  const ReadRound alone = rounds.ask();
  rounds.confirm(alone);
  const ReadRound later = rounds.ask();
  EXPECT_FALSE(rounds.is_confirmed(later));
  EXPECT_EQ(rounds.current(), later);
}

enum class RoundStep : std::uint8_t { ask, stamp, confirm, confirm_earlier };

std::ostream& operator<<(std::ostream& stream, RoundStep step) {
  static constexpr const char* kNames[] = {"ask", "stamp", "confirm", "confirm_earlier"};
  return stream << kNames[static_cast<int>(step)];
}

// R1, compared with plain sets of sent and confirmed rounds.
RC_GTEST_PROP(ReadRoundsModel, ARoundIsYoungerThanItsReads, ()) {
  ReadRounds rounds;
  std::set<ReadRound> left;
  std::set<ReadRound> confirmed = {0};
  std::set<ReadRound> asked;
  const auto steps = *rc::gen::container<std::vector<RoundStep>>(
      rc::gen::weightedElement<RoundStep>({{5, RoundStep::ask},
                                           {4, RoundStep::stamp},
                                           {3, RoundStep::confirm},
                                           {1, RoundStep::confirm_earlier}}));
  for (const RoundStep step : steps) {
    const ReadRound before = rounds.current();
    const bool was_open = rounds.is_open();
    switch (step) {
      case RoundStep::ask: {
        const ReadRound round = rounds.ask();
        RC_ASSERT(!left.contains(round));
        RC_ASSERT(!confirmed.contains(round));
        RC_ASSERT(round <= before + 1);  // a read waits for the end of at most one other round
        asked.insert(round);
        break;
      }
      case RoundStep::stamp:
        rounds.stamped();
        left.insert(before);
        break;
      case RoundStep::confirm:
        rounds.confirm(before);
        for (ReadRound round = 0; round <= before; ++round) confirmed.insert(round);
        break;
      case RoundStep::confirm_earlier: rounds.confirm(before > 0 ? before - 1 : 0); break;
    }
    // Rounds follow one another, and only if there are reads.
    RC_ASSERT(rounds.current() == before || rounds.current() == before + 1);
    if (rounds.current() != before) RC_ASSERT(!was_open || confirmed.contains(before));
    RC_ASSERT(rounds.current() == 0U || asked.contains(rounds.current()));
    RC_ASSERT(rounds.is_open() == !confirmed.contains(rounds.current()));
    for (const ReadRound round : asked) {
      RC_ASSERT(rounds.is_confirmed(round) == confirmed.contains(round));
    }
  }
  // Two rounds are enough for all waiting reads.
  for (int i = 0; i < 2; ++i) rounds.confirm(rounds.current());
  for (const ReadRound round : asked) RC_ASSERT(rounds.is_confirmed(round));
  RC_ASSERT(!rounds.is_open());
}

}  // namespace
}  // namespace coracle::raft
