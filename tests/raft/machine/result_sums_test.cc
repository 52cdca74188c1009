#include <coracle/raft/machine/result_sums.h>

#include <gtest/gtest.h>

#include <coracle/runtime/random.h>

namespace coracle::raft::result_sums_test {
namespace {

void apply_range(ResultSums& sums, LogIndex first, LogIndex last, LogIndex wrong = 0) {
  for (LogIndex index = first; index <= last; ++index)
    sums.add(index, index * index + (index == wrong ? 1 : 0));
}

void ask_often(SumSearch& search, const ResultSums& own, const ResultSums& theirs) {
  for (int round = 0; round < 6; ++round) {
    const ResultSums::Request request = search.next_request(own);
    search.learn(own, request, theirs.answer(request));
  }
}

TEST(SumsOfResults, NameTheFirstDifferenceWhileBothGoOnAndAnswersComeInAnyOrder) {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    Random random(seed);
    const LogIndex wrong = seed % 5 == 0 ? 0 : 3001 + random.below(20'000);
    ResultSums own;
    ResultSums theirs;
    apply_range(own, 1 + random.below(3000), 3000);
    apply_range(theirs, 1 + random.below(3000), 3000);
    SumSearch search;
    std::vector<std::pair<ResultSums::Request, ResultSums::Excerpt>> answers;
    while (std::min(own.last(), theirs.last()) < 30'000) {
      apply_range(own, own.last() + 1, own.last() + random.below(2000));
      const ResultSums::Request request = search.next_request(own);
      apply_range(theirs, theirs.last() + 1, theirs.last() + random.below(2000), wrong);
      answers.emplace_back(request, theirs.answer(request));
      const auto& [asked, answer] = answers[random.below(answers.size())];
      search.learn(own, asked, answer);
    }
    ask_often(search, own, theirs);
    EXPECT_EQ(search.is_over(), wrong != 0) << seed;
    EXPECT_EQ(search.differs_by(), wrong) << seed;
    EXPECT_EQ(search.agreed(), wrong == 0 ? std::min(own.last(), theirs.last()) : wrong - 1);
  }
}

TEST(SumsOfResults, NameTheWindowOfADifferenceFromLongAgo) {
  ResultSums own;
  ResultSums theirs;
  apply_range(own, 1, 2 * ResultSums::kEntriesKept);
  apply_range(theirs, 77, 9000, 5000);
  EXPECT_EQ(own.at(5000), std::nullopt);
  SumSearch search;
  ask_often(search, own, theirs);
  EXPECT_TRUE(search.is_over());
  EXPECT_EQ(search.agreed(), 4096U);
  EXPECT_EQ(search.differs_by(), 5120U);
}

TEST(SumsOfResults, ClaimNothingAboutEntriesThatASnapshotHasReplaced) {
  ResultSums own;
  ResultSums theirs;
  SumSearch search;
  apply_range(own, 1, 100);
  apply_range(theirs, 1, 10);
  ask_often(search, own, theirs);
  apply_range(theirs, 51, 100);
  ask_often(search, own, theirs);
  EXPECT_EQ(search.differs_by(), 0U);
  EXPECT_EQ(search.begin(), 50U);
  EXPECT_EQ(search.agreed(), 100U);
}

TEST(SumsOfResults, AnswerAnyRequest) {
  ResultSums sums;
  apply_range(sums, 5, 2000);
  for (const LogIndex first : {0UL, 1500UL, ~0UL}) {
    for (const LogIndex other : {0UL, 1600UL, ~0UL}) {
      EXPECT_LE(sums.answer({first, other, other, 255}).sums.size(), 256U);
      EXPECT_TRUE(sums.answer({first, other, 0, 0}).sums.empty());
    }
  }
}

}  // namespace
}  // namespace coracle::raft::result_sums_test
