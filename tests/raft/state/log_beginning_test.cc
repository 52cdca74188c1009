// Where a leader lets its log begin after a snapshot: S4, S6, and B51.
#include <gtest/gtest.h>

#include "tests/raft/state/server.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

// A leader whose follower 3 has everything, and whose follower 2 has lost its disk, and receives
// the snapshot that ends at entry 8.
class LogBeginning : public testing::Test {
 protected:
  LogBeginning() : server_({.hard_state = {.term = 1}, .log = std::vector<Term>(19, 1)}) {
    now_ = become_leader(server_);
    const auto first = server_.state.compose_heartbeat(3);
    server_.state.handle(first, acknowledge(first), now_);  // so everything is committed
    snapshot(5, 0);
    snapshot(8, 5);
    const auto beat = server_.state.compose_heartbeat(2);
    server_.state.handle(beat, refuse(beat, {.term = 0, .index = 1}), now_);
    sent_ = server_.state.compose_snapshot(2, {.position = {1, 8}, .size = 100});
  }

  [[nodiscard]] LogIndex begin() const { return server_.state.log().beginning().index; }

  // Takes a snapshot up to `index`; the one before ended at `before`.
  void snapshot(LogIndex index, LogIndex before) {
    server_.state.took_snapshot({1, index}, 100, {1, before});
    server_.state.shorten_log({1, before}, /*has_space=*/true, now_);
    server_.sync(now_);
  }

  // Follower 2 has the snapshot, and then the next `entries`.
  void receives_all(LogIndex entries) {
    InstallSnapshotReply reply{.header = answer(sent_.message.header)};
    reply.term = sent_.message.term;
    reply.success = reply.complete = true;
    server_.state.handle(sent_, reply, now_);
    const auto batch = server_.state.compose_entries(2, entries_of(std::vector<Term>(entries, 1)));
    server_.state.handle(batch, acknowledge(batch), now_);
    server_.state.entries_ended(batch);
  }

  Server server_;
  TimePoint now_;
  Outgoing<InstallSnapshot> sent_;
};

TEST_F(LogBeginning, IsAtTheSnapshotBefore) {
  EXPECT_EQ(begin(), 5U);
  EXPECT_TRUE(server_.state.needs_snapshot(2));
}

// S2: while it receives a snapshot, a follower may have nothing else to answer to.
TEST_F(LogBeginning, EachPieceIsAContact) {
  now_ += 100ms;
  InstallSnapshotReply reply{.header = answer(sent_.message.header)};
  reply.term = sent_.message.term;
  reply.success = true;
  reply.next = 50;
  server_.state.handle(sent_, reply, now_);
  EXPECT_EQ(server_.state.leading().follower(2).heard, now_);
}

TEST_F(LogBeginning, WaitsForAFollowerThatReceivesASnapshot) {
  snapshot(9, 8);
  snapshot(10, 9);
  EXPECT_EQ(begin(), 8U) << "it continues there, once it has the snapshot";
}

// Clients may always write faster than the follower can receive.
TEST_F(LogBeginning, WaitsForThreeMoreSnapshotsAtMost) {
  receives_all(1);
  for (LogIndex index = 9; index <= 11; ++index) {
    snapshot(index + 2, index + 1);
    EXPECT_LE(begin(), 9U) << index;
  }
  snapshot(14, 13);
  EXPECT_EQ(begin(), 13U);
}

// S6: that needs no further snapshot, for which there may be no space.
TEST_F(LogBeginning, WaitsForNoFollowerWhileSpaceIsShort) {
  snapshot(10, 9);
  server_.state.shorten_log({1, 9}, /*has_space=*/false, now_);
  EXPECT_EQ(begin(), 9U);
}

TEST_F(LogBeginning, WaitsForNoFollowerThatHasGone) {
  now_ += 11 * server_.state.options().timing.timeout_max;
  snapshot(10, 9);
  EXPECT_EQ(begin(), 9U);
}

}  // namespace
}  // namespace coracle::raft
