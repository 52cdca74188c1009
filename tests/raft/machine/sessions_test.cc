// Sessions of clients, by log time and sequence number: R3, B61.
#include <coracle/raft/machine/sessions.h>

#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>

#include <limits>
#include <set>
#include <string>
#include <vector>

#include "tests/raft/transport/any_bytes.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;
using Verdict = Sessions::Verdict;

constexpr SessionId kId = 7;
constexpr std::int64_t kStart = 1'000;

// One session that was opened at kStart, and expires after 100 ns without a command.
Sessions opened() {
  Sessions sessions;
  sessions.open(kId, {.idle_max = 100ns}, kStart);
  return sessions;
}

SessionCommand command(std::uint64_t sequence, std::uint64_t lowest_unanswered = 1) {
  return {.session = kId, .sequence = sequence, .lowest_unanswered = lowest_unanswered};
}

Verdict verdict(Sessions& sessions, const SessionCommand& command, std::int64_t time = kStart) {
  return sessions.look_up(command, time).verdict;
}

// Applies a command, whose result is the text of its number.
Verdict decide_and_apply(Sessions& sessions, const SessionCommand& command,
                         std::int64_t time = kStart) {
  const Verdict was = verdict(sessions, command, time);
  if (was == Verdict::apply) {
    sessions.answered(command, SharedBytes(std::to_string(command.sequence)));
  }
  return was;
}

// ---- Once ----

// R3, B61
TEST(SessionsOfClients, ACommandIsAppliedOnce) {
  Sessions sessions = opened();
  EXPECT_EQ(verdict(sessions, command(1)), Verdict::apply);
  EXPECT_EQ(verdict(sessions, command(1)), Verdict::pending) << "twice in one batch";
  sessions.answered(command(1), SharedBytes("one"));
  for (int i = 0; i < 3; ++i) {
    const Sessions::Lookup looked = sessions.look_up(command(1), kStart);
    EXPECT_EQ(looked.verdict, Verdict::repeated);
    EXPECT_EQ(looked.result.text(), "one");
  }
  EXPECT_EQ(sessions.results_of(kId), 1U);
}

// R3: an empty result is a result, too.
TEST(SessionsOfClients, AnEmptyResultIsKept) {
  Sessions sessions = opened();
  (void)sessions.look_up(command(1), kStart);
  sessions.answered(command(1), {});
  EXPECT_EQ(verdict(sessions, command(1)), Verdict::repeated);
}

// R3: a window of commands, in any order.
TEST(SessionsOfClients, CommandsOfAWindowComeInAnyOrder) {
  Sessions sessions = opened();
  for (const std::uint64_t sequence : {3U, 1U, 2U}) {
    EXPECT_EQ(decide_and_apply(sessions, command(sequence)), Verdict::apply);
  }
  for (const std::uint64_t sequence : {1U, 2U, 3U}) {
    const Sessions::Lookup looked = sessions.look_up(command(sequence), kStart);
    EXPECT_EQ(looked.result.text(), std::to_string(sequence));
  }
}

// R3: each session has its own sequence numbers.
TEST(SessionsOfClients, SessionsAreNotMixedUp) {
  Sessions sessions = opened();
  sessions.open(8, {.idle_max = 100ns}, kStart);
  EXPECT_EQ(decide_and_apply(sessions, command(1)), Verdict::apply);
  EXPECT_EQ(verdict(sessions, {.session = 8, .sequence = 1}), Verdict::apply);
  EXPECT_EQ(verdict(sessions, {.session = 9, .sequence = 1}), Verdict::expired) << "unknown";
  EXPECT_EQ(verdict(sessions, {.session = 0, .sequence = 1}), Verdict::expired);
}

// Numbers are random, so one may be drawn again.
TEST(SessionsOfClients, AreNotOpenedUnderANumberThatIsInUse) {
  Sessions sessions = opened();
  EXPECT_EQ(decide_and_apply(sessions, command(1)), Verdict::apply);
  EXPECT_FALSE(sessions.open(kId, {.idle_max = 1ns}, kStart));
  EXPECT_EQ(sessions.size(), 1U);
  EXPECT_EQ(verdict(sessions, command(1)), Verdict::repeated);
}

// A cluster that was restored must not give out the numbers of the one before.
TEST(SessionsOfClients, HaveRandomNumbersThatJavaScriptCanHold) {
  Random random(1);
  std::set<SessionId> drawn;
  for (int i = 0; i < 1000; ++i) {
    const SessionId session = draw_session(random);
    EXPECT_GT(session, SessionId{1} << 40U) << "it could be the index of an entry";
    EXPECT_LT(session, SessionId{1} << 53U);
    drawn.insert(session);
  }
  EXPECT_EQ(drawn.size(), 1000U);
}

// R3: the clocks of two leaders may differ by any time.
TEST(TheSteadyClock, DoesNotCountTheStepBetweenTwoLeaders) {
  SteadyClock clock;
  EXPECT_EQ(clock.set(1, 1000), 1000) << "by release 1, it is the log time";
  EXPECT_EQ(clock.at(1, 1010), 1010);
  EXPECT_EQ(clock.at(2, 999'999), 1010);
  EXPECT_EQ(clock.at(2, 1'000'004), 1015);
  EXPECT_EQ(clock.at(3, 1'000'004), 1015);
  EXPECT_EQ(clock.at(3, std::numeric_limits<std::int64_t>::min()), 1015) << "of a broken leader";
  EXPECT_EQ(clock.at(3, std::numeric_limits<std::int64_t>::max()),
            std::numeric_limits<std::int64_t>::max());
}

// ---- Discarded results ----

// R3: once a result is received, it is dropped, and a late copy of the command does not count as
// new.
TEST(SessionsOfClients, ResultsBelowTheLowestUnansweredAreDropped) {
  Sessions sessions = opened();
  for (std::uint64_t sequence = 1; sequence <= 4; ++sequence)
    decide_and_apply(sessions, command(sequence));
  EXPECT_EQ(sessions.results_of(kId), 4U);
  EXPECT_EQ(decide_and_apply(sessions, command(5, 4)), Verdict::apply);
  EXPECT_EQ(sessions.results_of(kId), 2U);
  EXPECT_EQ(verdict(sessions, command(3)), Verdict::expired);
  EXPECT_EQ(verdict(sessions, command(4)), Verdict::repeated);
  EXPECT_EQ(verdict(sessions, command(3, 1)), Verdict::expired)
      << "a late copy must not change that";
}

// R3: commands that never arrived count as answered if the client says so.
TEST(SessionsOfClients, AGapThatWasGivenUpIsNotNew) {
  Sessions sessions = opened();
  EXPECT_EQ(decide_and_apply(sessions, command(9, 9)), Verdict::apply);
  EXPECT_EQ(verdict(sessions, command(2)), Verdict::expired);
  EXPECT_EQ(verdict(sessions, command(5, 10)), Verdict::expired)
      << "below the lowest number that the command names itself";
}

TEST(SessionsOfClients, SequenceNumbersBeginWith1) {
  Sessions sessions = opened();
  EXPECT_EQ(verdict(sessions, command(0)), Verdict::expired);
  EXPECT_EQ(verdict(sessions, command(0, 0)), Verdict::expired);
  EXPECT_EQ(verdict(sessions, command(1, 0)), Verdict::apply);
}

// R3: the memory of one session is bounded.
TEST(SessionsOfClients, TheWindowIsBounded) {
  constexpr std::uint64_t kWindow = Sessions::kWindow;
  Sessions sessions = opened();
  EXPECT_EQ(verdict(sessions, command(kWindow + 1)), Verdict::expired);
  EXPECT_EQ(verdict(sessions, command(kWindow)), Verdict::apply);
  EXPECT_EQ(verdict(sessions, command(kWindow + 1, 2)), Verdict::apply);
  const std::uint64_t most = std::numeric_limits<std::uint64_t>::max();
  EXPECT_EQ(verdict(sessions, command(most)), Verdict::expired);
  EXPECT_EQ(verdict(sessions, command(most, most)), Verdict::apply);
  EXPECT_EQ(sessions.results_of(kId), 1U);
}

// R3: and so is the number of sessions.
TEST(SessionsOfClients, OneTooManyEndsTheOneThatWasUsedLeastRecently) {
  Sessions sessions;
  for (SessionId id = 1; id <= Sessions::kSessionsMax; ++id) {
    sessions.open(id, {.idle_max = id == 2 ? 1h : 100ns}, kStart);
  }
  EXPECT_TRUE(sessions.keep(1, kStart));
  EXPECT_TRUE(sessions.close(5));
  sessions.open(Sessions::kSessionsMax + 1, {.idle_max = 1ns}, kStart);
  EXPECT_EQ(sessions.size(), Sessions::kSessionsMax) << "there was room";
  sessions.open(Sessions::kSessionsMax + 2, {.idle_max = 100ns}, kStart);
  EXPECT_EQ(sessions.size(), Sessions::kSessionsMax);
  EXPECT_FALSE(sessions.keep(2, kStart)) << "it must be gone, although it had not expired";
  EXPECT_TRUE(sessions.keep(1, kStart));
  EXPECT_TRUE(sessions.keep(Sessions::kSessionsMax + 1, kStart));
  sessions.advance(kStart + 101);
  EXPECT_EQ(sessions.size(), 0U);
}

// Applies a command of that session whose result counts as `bytes`.
void keep_result(Sessions& sessions, SessionId session, std::uint64_t sequence, std::size_t bytes) {
  const SessionCommand command{.session = session, .sequence = sequence};
  ASSERT_EQ(verdict(sessions, command), Verdict::apply);
  sessions.answered(command, SharedBytes(std::string(bytes - Sessions::kResultOverhead, 'r')));
}

// R3: the memory of all results together is bounded, too.
TEST(SessionsOfClients, TooManyBytesOfResultsEndTheOneThatWasUsedLeastRecently) {
  constexpr std::size_t kQuarter = Sessions::kResultBytesMax / 4;
  Sessions sessions;
  for (SessionId id = 1; id <= 5; ++id) sessions.open(id, {.idle_max = 1h}, kStart);
  for (SessionId id = 1; id <= 4; ++id) keep_result(sessions, id, 1, kQuarter);
  EXPECT_TRUE(sessions.keep(1, kStart));
  EXPECT_TRUE(sessions.keep(5, kStart));
  sessions.limit_results();
  EXPECT_EQ(sessions.size(), 5U) << "they just fit";

  keep_result(sessions, 5, 1, Sessions::kResultOverhead);  // empty, and one too many
  EXPECT_EQ(sessions.size(), 5U) << "only limit_results() may end sessions";
  sessions.limit_results();
  EXPECT_EQ(sessions.size(), 4U);
  EXPECT_EQ(verdict(sessions, {.session = 2, .sequence = 1}), Verdict::expired);
  EXPECT_EQ(verdict(sessions, {.session = 1, .sequence = 1}), Verdict::repeated);
  EXPECT_EQ(sessions.result_bytes(), 3 * kQuarter + Sessions::kResultOverhead);
}

TEST(SessionsOfClients, ResultsThatAreGoneDoNotCount) {
  constexpr std::size_t kHalf = Sessions::kResultBytesMax / 2;
  Sessions sessions = opened();
  const std::uint64_t last = std::numeric_limits<std::uint64_t>::max();
  keep_result(sessions, kId, 1, kHalf);
  keep_result(sessions, kId, 2, 1000);
  EXPECT_EQ(decide_and_apply(sessions, command(3, 2)), Verdict::apply)
      << "the client has discarded the first result";
  EXPECT_EQ(sessions.result_bytes(), 1000 + Sessions::kResultOverhead + 1);
  EXPECT_EQ(decide_and_apply(sessions, command(last, last)), Verdict::apply);
  EXPECT_TRUE(sessions.close(kId));
  EXPECT_EQ(sessions.result_bytes(), 0U);
}

TEST(SessionsOfClients, OneAloneCannotKeepMoreThanAllMay) {
  Sessions sessions = opened();
  keep_result(sessions, kId, 1, Sessions::kResultBytesMax);
  keep_result(sessions, kId, 2, 1000);
  sessions.limit_results();
  EXPECT_EQ(sessions.size(), 0U);
  EXPECT_EQ(sessions.result_bytes(), 0U);
}

// ---- Time ----

// R3: sessions expire by log time, one nanosecond after their limit.
TEST(SessionsOfClients, ExpireWhenTheyWereIdleForTooLong) {
  Sessions sessions = opened();
  sessions.advance(kStart + 100);
  EXPECT_EQ(sessions.size(), 1U);
  sessions.advance(kStart + 101);
  EXPECT_EQ(sessions.size(), 0U);
  EXPECT_EQ(verdict(sessions, command(1)), Verdict::expired) << "and never applied as new";
  EXPECT_FALSE(sessions.keep(kId, kStart));
  EXPECT_FALSE(sessions.close(kId));
  sessions.answered(command(1), {});  // the command was applied just before
  EXPECT_EQ(sessions.size(), 0U);
}

// R3: nothing else that is done to sessions ends one, at any time; only advance() does.
TEST(SessionsOfClients, ExpireByNothingButTheTimeOfEntries) {
  Sessions sessions = opened();
  for (std::uint64_t sequence = 1; sequence <= 3 * Sessions::kWindow; ++sequence) {
    EXPECT_EQ(decide_and_apply(sessions, command(sequence, sequence)), Verdict::apply);
  }
  sessions.open(8, {.idle_max = 1ns}, kStart);
  sessions.open(9, {.idle_max = 1ns}, kStart + 1'000'000);
  EXPECT_EQ(sessions.size(), 3U);
  sessions.advance(0);  // an earlier time has no effect
  EXPECT_EQ(sessions.size(), 3U);
}

// R3: commands, including repeated ones, and KeepSession extend a session.
TEST(SessionsOfClients, LiveAsLongAsTheyAreUsed) {
  Sessions sessions = opened();
  std::int64_t time = kStart;
  const auto still_there = [&] {
    time += 100;
    sessions.advance(time);
    return sessions.size() == 1;
  };
  EXPECT_TRUE(still_there());
  EXPECT_EQ(decide_and_apply(sessions, command(1), time), Verdict::apply);
  EXPECT_TRUE(still_there());
  EXPECT_EQ(decide_and_apply(sessions, command(1), time), Verdict::repeated);
  EXPECT_TRUE(still_there());
  EXPECT_TRUE(sessions.keep(kId, time));
  EXPECT_TRUE(still_there());
  sessions.advance(time + 1);
  EXPECT_EQ(sessions.size(), 0U);
}

TEST(SessionsOfClients, EachExpiresAtItsOwnTime) {
  Sessions sessions;
  sessions.open(1, {.idle_max = 300ns}, 0);
  sessions.open(2, {.idle_max = 100ns}, 0);
  sessions.open(3, {.idle_max = 200ns}, 0);
  sessions.advance(250);
  EXPECT_EQ(sessions.size(), 1U);
  EXPECT_TRUE(sessions.keep(1, 250));
  sessions.advance(550);
  EXPECT_EQ(sessions.size(), 1U);
}

TEST(SessionsOfClients, MayLiveForEver) {
  Sessions sessions;
  const std::int64_t most = std::numeric_limits<std::int64_t>::max();
  sessions.open(1, {.idle_max = Duration(most)}, kStart);
  sessions.open(2, {.idle_max = Duration(most)}, -kStart);
  sessions.open(3, {.idle_max = 1ns}, most);
  sessions.advance(most);
  EXPECT_EQ(sessions.size(), 2U) << "the second session has expired";
  EXPECT_EQ(verdict(sessions, {.session = 1, .sequence = 1}, most), Verdict::apply);
}

// R3
TEST(SessionsOfClients, AClosedOneIsGone) {
  Sessions sessions = opened();
  EXPECT_EQ(verdict(sessions, command(1)), Verdict::apply);
  EXPECT_TRUE(sessions.close(kId));
  sessions.answered(command(1), SharedBytes("late"));  // the session was closed in the same batch
  EXPECT_EQ(sessions.size(), 0U);
  EXPECT_EQ(sessions.results_of(kId), 0U);
  EXPECT_EQ(verdict(sessions, command(1)), Verdict::expired);
  EXPECT_FALSE(sessions.close(kId));
  sessions.advance(kStart + 1000);  // its old deadline must have no effect
}

// ---- Bytes ----

RC_GTEST_PROP(SessionBytes, ChangesComeBackAsTheyWere, ()) {
  const auto number = *rc::gen::arbitrary<std::uint64_t>();
  const auto idle_max =
      Duration(*rc::gen::inRange<std::int64_t>(1, std::numeric_limits<std::int64_t>::max()));
  const auto open = decode_change(encode(OpenSession{.idle_max = idle_max}));
  RC_ASSERT(open && std::get<OpenSession>(*open).idle_max == idle_max);
  const auto keep = decode_change(encode(KeepSession{.session = number}));
  RC_ASSERT(keep && std::get<KeepSession>(*keep).session == number);
  const auto close = decode_change(encode(CloseSession{.session = number}));
  RC_ASSERT(close && std::get<CloseSession>(*close).session == number);
}

RC_GTEST_PROP(SessionBytes, CommandsComeBackAsTheyWere, ()) {
  const SessionCommand command{.session = *rc::gen::arbitrary<std::uint64_t>(),
                               .sequence = *rc::gen::arbitrary<std::uint64_t>(),
                               .lowest_unanswered = *rc::gen::arbitrary<std::uint64_t>()};
  const auto data = any_bytes();
  const SharedBytes bytes = encode(command, data);
  RC_ASSERT(decode_command(bytes) == command);
  RC_ASSERT(SharedBytes(bytes.view().subspan(kSessionCommandBytes)) == SharedBytes(data));
  RC_ASSERT(!decode_command(bytes.view().first(kSessionCommandBytes - 1)));
}

// Any bytes either fail to decode, or are what the decoded change encodes to.
RC_GTEST_PROP(SessionBytes, ArbitraryOnesAreReadOrNot, ()) {
  std::vector<std::byte> bytes = any_bytes();
  if (bytes.size() >= 16 && *rc::gen::arbitrary<bool>()) {
    bytes.resize(16);
    for (std::size_t i = 0; i < 8; ++i) bytes[i] = std::byte{0};
    bytes[0] = static_cast<std::byte>(*rc::gen::inRange<int>(0, 5));
  }
  const auto change = decode_change(bytes);
  if (change) RC_ASSERT(encode(*change) == SharedBytes(bytes));
  RC_ASSERT(decode_command(bytes).has_value() == (bytes.size() >= kSessionCommandBytes));
}

TEST(SessionBytesByHand, WhatNoServerWritesIsNotRead) {
  EXPECT_FALSE(decode_change({}));
  EXPECT_FALSE(decode_change(encode(OpenSession{.idle_max = 0ns})))
      << "the session would expire at once";
  EXPECT_FALSE(decode_change(encode(OpenSession{.idle_max = -1ns})));
  std::vector<std::byte> bytes(16);
  bytes[0] = std::byte{3};
  EXPECT_FALSE(decode_change(bytes)) << "a change from a later version";
  bytes[0] = std::byte{1};
  EXPECT_TRUE(decode_change(bytes));
  bytes.push_back(std::byte{0});
  EXPECT_FALSE(decode_change(bytes));
  EXPECT_FALSE(decode_command({}));
}

}  // namespace
}  // namespace coracle::raft
