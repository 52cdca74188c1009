#include <coracle/raft/service/observer/server_history.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

namespace coracle::raft::service_detail {
namespace {

class ServerHistoryTest : public testing::Test {
 public:
  void add(std::string kind, raft::Term term, raft::ServerId peer = raft::kNobody) {
    history.add({.number = ++told, .kind = std::move(kind), .term = term, .peer = peer});
  }
  void elect(raft::Term term) {
    add("adopted_term", term, 2);
    add("heard_leader", term, 2);
  }
  [[nodiscard]] std::vector<ObservedEvent> all(std::string_view kind) const {
    std::vector<ObservedEvent> events = history.after(0);
    std::erase_if(events, [kind](const ObservedEvent& event) { return event.kind != kind; });
    return events;
  }

  ServerHistory history;
  std::uint64_t told = 0;
};

TEST_F(ServerHistoryTest, CountsTheRoundsOfAnOutageAndKeepsItsCause) {
  elect(1);
  add("lost_leader", 1, 2);
  for (int round = 0; round < 100'000; ++round) {
    add("began_pre_vote", 1);
    add("pre_vote_denied", 1, 3);
  }
  EXPECT_EQ(all("lost_leader").size(), 1U);
  const std::vector<ObservedEvent> rounds = all("began_pre_vote");
  ASSERT_EQ(rounds.size(), 2U);
  EXPECT_EQ(rounds[0].number, 4U);
  EXPECT_EQ(rounds[1].times, 100'000U);
  EXPECT_EQ(history.after(told - 1).size(), 1U) << "a live page gets the latest round";
}

TEST_F(ServerHistoryTest, KeepsTheLastHundredElections) {
  for (raft::Term term = 1; term <= 250; ++term) elect(term);
  EXPECT_EQ(all("heard_leader").size(), 100U);
  EXPECT_EQ(history.after(0).front().term, 151U);
}

TEST_F(ServerHistoryTest, NeitherAttemptsNorSnapshotsPushOutAnElection) {
  elect(1);
  elect(2);
  for (int attempt = 0; attempt < 1000; ++attempt) {
    for (int snapshot = 0; snapshot < 10; ++snapshot) add("took_snapshot", 2);
    add("began_pre_vote", 2);
    add("heard_leader", 2, 2);
  }
  EXPECT_EQ(all("adopted_term").size(), 2U);
  EXPECT_EQ(all("began_pre_vote").size(), ServerHistory::kAttemptsKept);
}

TEST_F(ServerHistoryTest, HasABoundWhateverThePeersAreCalled) {
  elect(1);
  for (raft::ServerId peer = 1; peer < 4000; ++peer) add("ignored_message", 1, peer);
  EXPECT_EQ(history.after(0).size(), ServerHistory::kEventsKept);
  EXPECT_EQ(history.after(0).back().number, told);
}

}  // namespace
}  // namespace coracle::raft::service_detail
