// What a leader knows about a follower's log: A7, A9, B35.
#include <coracle/raft/peers/progress.h>

#include <gtest/gtest.h>

#include <vector>

namespace coracle::raft {
namespace {

constexpr LogIndex kLast = 1000;  // the last index of the leader's log

Replication window(std::size_t messages, std::size_t bytes = 1'000'000) {
  Replication limits;
  limits.window_messages = messages;
  limits.window_bytes = bytes;
  return limits;
}

// A follower whose log is known to match up to `matched`.
Progress replicating(LogIndex matched) {
  Progress progress;
  progress.begin(matched + 1);
  progress.sent(1, 0, 0);
  progress.accept(matched, 0, matched);
  progress.ended(1, 0);
  return progress;
}

// (Raft Figure 2: nextIndex starts after the leader's last entry, matchIndex at 0.)
TEST(ProgressOfAFollower, BeginsWithNothingKnown) {
  const Progress never;
  EXPECT_EQ(never.next(), 1U);
  EXPECT_TRUE(never.probes());
  Progress progress = replicating(40);
  progress.sent(2, 5, 100);
  progress.begin(91);  // messages in flight belong to an earlier leadership
  EXPECT_EQ(progress.next(), 91U);
  EXPECT_EQ(progress.matched(), 0U);
  EXPECT_TRUE(progress.probes());
  EXPECT_EQ(progress.messages_in_flight(), 0U);
  EXPECT_EQ(progress.bytes_in_flight(), 0U);
}

TEST(ProgressOfAFollower, ProbesWithOneMessageAtATime) {
  Progress progress;
  progress.begin(11);
  EXPECT_FALSE(progress.may_send(10, window(8))) << "there is nothing to send";
  EXPECT_TRUE(progress.may_send(11, window(8)));
  progress.sent(1, 1, 100);
  EXPECT_EQ(progress.next(), 11U) << "it must not advance before the logs are known to match";
  EXPECT_FALSE(progress.may_send(kLast, window(8)));
  progress.ended(1, 100);
  EXPECT_TRUE(progress.may_send(kLast, window(8)))
      << "without a reply, the same entries are sent again";
}

TEST(ProgressOfAFollower, ReplicatesOnceTheLogsMeet) {
  Progress progress;
  progress.begin(11);
  progress.sent(1, 5, 100);
  EXPECT_TRUE(progress.accept(10, 5, 15));
  progress.ended(1, 100);
  EXPECT_FALSE(progress.probes());
  EXPECT_EQ(progress.matched(), 15U);
  EXPECT_EQ(progress.next(), 16U);
  progress.sent(2, 10, 100);
  EXPECT_EQ(progress.next(), 26U);
  EXPECT_TRUE(progress.may_send(kLast, window(8))) << "without waiting for the reply";
}

// A1, A10: a heartbeat finds the match as well, and its reply names the last durable entry.
TEST(ProgressOfAFollower, LearnsFromHeartbeats) {
  Progress progress;
  progress.begin(11);
  EXPECT_TRUE(progress.accept(10, 0, 7)) << "the rest of the ten is still being written";
  EXPECT_FALSE(progress.probes());
  EXPECT_EQ(progress.matched(), 7U);
  EXPECT_EQ(progress.next(), 11U);
  EXPECT_TRUE(progress.accept(10, 0, 10));
  EXPECT_FALSE(progress.accept(10, 0, 10)) << "known";
  EXPECT_FALSE(progress.accept(10, 0, 7)) << "an old reply";
  EXPECT_EQ(progress.matched(), 10U);
}

// If a heartbeat finds where the logs match, the probe still counts as in flight. The next
// heartbeat then asks for the entries after it; if the probe was lost, the follower refuses that.
TEST(ProgressOfAFollower, AProbeOnItsWayIsNotSentTwice) {
  Progress progress;
  progress.begin(11);
  progress.sent(1, 3, 100);
  progress.accept(10, 0, 10);
  EXPECT_FALSE(progress.probes());
  EXPECT_EQ(progress.next(), 14U);
  EXPECT_TRUE(progress.refuse(13, 11)) << "the probe was lost";
  EXPECT_EQ(progress.next(), 11U);
  EXPECT_TRUE(progress.may_send(13, window(1)));
}

TEST(ProgressOfAFollower, TheWindowIsOneOfMessages) {
  Progress progress = replicating(10);
  for (RequestId request = 2; request < 5; ++request) {
    EXPECT_TRUE(progress.may_send(kLast, window(3)));
    progress.sent(request, 2, 10);
  }
  EXPECT_EQ(progress.messages_in_flight(), 3U);
  EXPECT_FALSE(progress.may_send(kLast, window(3)));
  progress.ended(2, 10);
  EXPECT_TRUE(progress.may_send(kLast, window(3)));
}

// Another message may be sent as long as the window has any room: so a batch that is larger than
// the window is sent, too.
TEST(ProgressOfAFollower, TheWindowIsOneOfBytes) {
  Progress progress = replicating(10);
  EXPECT_TRUE(progress.may_send(kLast, window(8, 1)));
  progress.sent(2, 2, 99);
  EXPECT_TRUE(progress.may_send(kLast, window(8, 100)));
  progress.sent(3, 2, 1);
  EXPECT_EQ(progress.bytes_in_flight(), 100U);
  EXPECT_FALSE(progress.may_send(kLast, window(8, 100)));
  progress.ended(3, 1);
  EXPECT_TRUE(progress.may_send(kLast, window(8, 100)));
}

TEST(ProgressOfAFollower, ARefusalEndsReplication) {
  Progress progress = replicating(10);
  progress.sent(2, 10, 100);
  EXPECT_TRUE(progress.refuse(10 + 10, 15))
      << "a heartbeat was sent after the entries, and the follower does not have them";
  EXPECT_TRUE(progress.probes());
  EXPECT_EQ(progress.next(), 15U);
  EXPECT_TRUE(progress.may_send(kLast, window(8))) << "the entries would have arrived before it";
  progress.sent(3, 1, 10);
  progress.ended(2, 100);
  EXPECT_EQ(progress.messages_in_flight(), 1U) << "lost messages must not count any more";
}

// A9: a follower that lost the entries before eight messages refuses them all.
TEST(ProgressOfAFollower, ManyRefusalsCauseOneResend) {
  Progress progress = replicating(10);
  std::vector<LogIndex> previous;
  for (RequestId request = 2; request < 10; ++request) {
    previous.push_back(progress.next() - 1);
    progress.sent(request, 5, 100);
  }
  // The first of them was lost, so all later ones are refused.
  EXPECT_TRUE(progress.refuse(previous[1], 11));
  EXPECT_TRUE(progress.may_send(kLast, window(8)));
  progress.sent(10, 5, 100);
  for (std::size_t i = 2; i < previous.size(); ++i) {
    EXPECT_FALSE(progress.refuse(previous[i], 11));
    progress.ended(2 + i, 100);
    EXPECT_EQ(progress.next(), 11U);
    EXPECT_FALSE(progress.may_send(kLast, window(8))) << "only one resend";
  }
  progress.lost(2);
  progress.ended(2, 100);
  EXPECT_EQ(progress.messages_in_flight(), 1U);
  EXPECT_TRUE(progress.accept(10, 5, 15));
  EXPECT_TRUE(progress.may_send(kLast, window(8)));
}

// A9: while the leader probes, only the reply to the current probe counts.
TEST(ProgressOfAFollower, RefusalsThatAreOldNewsChangeNothing) {
  Progress progress;
  progress.begin(101);
  EXPECT_TRUE(progress.refuse(100, 51));
  EXPECT_FALSE(progress.refuse(100, 71)) << "the same refusal, late or twice";
  EXPECT_EQ(progress.next(), 51U);
  EXPECT_TRUE(progress.refuse(50, 31));
  EXPECT_FALSE(progress.refuse(50, 1));
  EXPECT_EQ(progress.next(), 31U);
  progress.accept(30, 20, 50);
  EXPECT_FALSE(progress.refuse(50, 31)) << "entries that are known to match must be there";
  EXPECT_FALSE(progress.refuse(0, 1)) << "the beginning is in every log";
  EXPECT_FALSE(progress.probes());
  EXPECT_EQ(progress.next(), 51U);
}

// A9: a late refusal from before the logs were found to match does not restart the search at a
// higher index.
TEST(ProgressOfAFollower, RefusalsFromBeforeTheLogsMetChangeNothing) {
  Progress progress;
  progress.begin(101);
  EXPECT_TRUE(progress.refuse(100, 51));
  EXPECT_TRUE(progress.refuse(50, 1));
  EXPECT_FALSE(progress.accept(0, 0, 0))
      << "a heartbeat finds that the logs match at the beginning";
  EXPECT_FALSE(progress.refuse(100, 51));
  EXPECT_FALSE(progress.probes());
  EXPECT_EQ(progress.next(), 1U);
}

// A7: whatever a follower replies, the search goes down, but never below the known match.
TEST(ProgressOfAFollower, LooksBetweenWhatMatchesAndWhatWasRefused) {
  Progress progress = replicating(10);
  progress.sent(2, 20, 100);
  EXPECT_TRUE(progress.refuse(30, 3));
  EXPECT_EQ(progress.next(), 11U);
  progress = replicating(10);
  progress.sent(2, 20, 100);
  EXPECT_TRUE(progress.refuse(30, 500));
  EXPECT_EQ(progress.next(), 30U) << "at most one entry back";
}

// Nothing more is sent until it replies: a server that is gone gets only heartbeats.
TEST(ProgressOfAFollower, WhatWasLostIsSentAgainFromWhatIsKnown) {
  Progress progress = replicating(10);
  progress.sent(2, 5, 100);
  progress.sent(3, 5, 100);
  progress.accept(10, 5, 15);
  progress.ended(2, 100);
  progress.lost(3);
  progress.ended(3, 100);
  EXPECT_TRUE(progress.probes());
  EXPECT_EQ(progress.next(), 16U);
  EXPECT_FALSE(progress.may_send(kLast, window(1)));
  progress.accept(15, 0, 15);
  EXPECT_TRUE(progress.may_send(kLast, window(1)));
}

// A lost probe says nothing about where the logs match. So a follower that does not reply for a
// while after an election does not get the whole log.
TEST(ProgressOfAFollower, ALostProbeIsSentAgain) {
  Progress progress;
  progress.begin(1001);
  progress.sent(1, 1, 100);
  progress.lost(1);
  progress.ended(1, 100);
  EXPECT_TRUE(progress.probes());
  EXPECT_EQ(progress.next(), 1001U);
  EXPECT_FALSE(progress.may_send(kLast + 1, window(1)));
  EXPECT_TRUE(progress.refuse(1000, 901));
  EXPECT_TRUE(progress.may_send(kLast + 1, window(1)));
  progress.sent(2, 1, 100);
  progress.lost(2);
  EXPECT_EQ(progress.next(), 901U);
}

// B35: a follower that is caught up while it is being probed, or while its window is full, gets the
// next entries; also if the replies themselves were lost.
TEST(ProgressOfAFollower, IsNotForgottenWhenItHasCaughtUp) {
  Progress probing;
  probing.begin(11);
  probing.sent(1, 1, 100);
  probing.accept(10, 1, 11);
  EXPECT_FALSE(probing.may_send(11, window(1)));
  EXPECT_TRUE(probing.may_send(12, window(1)));
  probing.ended(1, 100);
  EXPECT_TRUE(probing.may_send(12, window(1)));

  Progress unanswered = replicating(10);
  unanswered.sent(2, 1, 100);
  EXPECT_FALSE(unanswered.may_send(12, window(1)));
  unanswered.accept(11, 0, 11);  // a heartbeat
  EXPECT_TRUE(unanswered.may_send(12, window(1)));
  unanswered.lost(2);
  unanswered.ended(2, 100);
  EXPECT_FALSE(unanswered.probes()) << "the follower had the entry";
  EXPECT_EQ(unanswered.bytes_in_flight(), 0U);
}

TEST(ProgressOfAFollower, RefusesWhatCannotBe) {
  Progress progress = replicating(10);
  EXPECT_DEATH(progress.ended(2, 0), "must be in flight before it ends");
  EXPECT_DEATH(progress.sent(1, 1, 10), "request numbers must increase");
  progress.sent(2, 1, 10);
  EXPECT_DEATH(progress.ended(2, 11), "must be in flight before it ends");
  EXPECT_DEATH(progress.accept(10, 1, 12), "must not match more than was compared");
}

// D4: after a follower restarts, the leader does not rely on what it knew before, and messages that
// were in flight do not count any more.
TEST(ProgressTest, BeginsAgainWithAFollowerThatWasRestarted) {
  Progress progress;
  progress.begin(5);
  EXPECT_TRUE(progress.accept(4, 0, 4));
  progress.sent(7, 2, 100);
  progress.begin_again(7);
  EXPECT_EQ(progress.matched(), 0U);
  EXPECT_EQ(progress.next(), 7U);
  EXPECT_EQ(progress.messages_in_flight(), 0U);
  progress.ended(7, 100);
  EXPECT_TRUE(progress.refuse(6, 4)) << "its log is shorter now";
  EXPECT_EQ(progress.next(), 4U);
}

}  // namespace
}  // namespace coracle::raft
