// What a new leader does first, and how a leadership ends: L1, L4 to L6, R3, R4.
#include <gtest/gtest.h>

#include <functional>
#include <limits>

#include <coracle/raft/policy/succession.h>
#include <coracle/runtime/run.h>
#include "tests/raft/state/server.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

Options without_quorum_check() {
  Options options;
  options.check_quorum = false;
  return options;
}

// ---- Its first act ----

// L1
TEST(Leadership, BeginsWithAnEntryOfItsOwnTerm) {
  Server server({.learners = {4}, .hard_state = {.term = 2}, .log = {1, 2}});
  win_election(server);
  EXPECT_EQ(server.state.log().last(), (LogPosition{3, 3}));
  const Entry first{.term = 3, .kind = EntryKind::no_op, .log_time = kWallTime, .data = {}};
  EXPECT_EQ(server.state.log().entry(3), first);
  const std::vector<Change> changes = server.state.take_changes();
  EXPECT_EQ(changes.back().what, decltype(Change::what)(AppendedEntry{.index = 3, .entry = first}));
  for (const ServerId follower : {2U, 3U, 4U}) {
    ASSERT_TRUE(server.state.may_send_entries(follower))
        << "at once, even before the entry is on the leader's disk";
    const auto asked = server.state.compose_entries(follower);
    EXPECT_EQ(asked.message.previous, (LogPosition{2, 2}));
    EXPECT_EQ(asked.message.entries, std::vector<Entry>{first});
    EXPECT_TRUE(server.state.changes().is_durable(asked.durable_first))
        << "it does not wait for the leader's own disk";
  }
}

// R3: log time begins at the leader's wall clock, but never decreases, even if the clocks differ.
TEST(Leadership, StampsOfEntriesNeverFall) {
  Server server({.hard_state = {.term = 1}});
  AppendEntries request = append_request(2, 1, {}, {1});
  request.entries.front().log_time = kWallTime + 500;
  (void)server.state.handle(request, at(1ms));
  server.sync(at(1ms));
  const TimePoint now = become_leader(server);
  EXPECT_EQ(server.state.log().entry(2).log_time, kWallTime + 500)
      << "the leader's own clock is behind";
  const auto stamp = [&](std::int64_t clock) {
    const LogPosition end = server.state.append(EntryKind::command, {}, now, kWallTime + clock);
    return server.state.log().entry(end.index).log_time - kWallTime;
  };
  EXPECT_EQ(stamp(700), 500);
  EXPECT_EQ(stamp(-900), 500);
}

// R3: while a leader leads, its steady clock counts. The wall clock may be set at any time.
TEST(LogClock, FollowsTheSteadyClockAndApproachesTheWallClock) {
  LogClock clock;
  clock.begin(at({}), /*last=*/100, /*wall_time=*/1000);
  const std::int64_t hour = Duration(1h).count();
  EXPECT_EQ(clock.stamp(at({}), 1000 + hour), 1000) << "it was set forward by an hour";
  EXPECT_EQ(clock.stamp(at(800ns), {}), 1000 + 900) << "a second too many for each eight";
  EXPECT_EQ(clock.stamp(at(800ns), 1900 - hour), 1900) << "and back again";
  EXPECT_EQ(clock.stamp(at(1600ns), {}), 1900 + 700);
  EXPECT_EQ(clock.stamp(at(1600ns), 2600 - 50), 2600);
  EXPECT_EQ(clock.stamp(at(3200ns), {}), 2600 + 1550) << "the wall clock, exactly";
  EXPECT_EQ(clock.stamp(at(4800ns), {}), 4150 + 1600);
  EXPECT_EQ(clock.stamp(at({}), {}), 5750) << "never backwards";
  clock.begin(at({}), std::numeric_limits<std::int64_t>::max(), 0);
  EXPECT_EQ(clock.stamp(at(1h), {}), std::numeric_limits<std::int64_t>::max())
      << "an absurd stamp of an earlier leader";
}

// R3: nor after a restart, when the entries are only on disk.
TEST(Leadership, StampsDoNotFallOverARestart) {
  TermRuns terms;
  terms.append(1);
  Recovered found{.hard_state = {.term = 1},
                  .change = 4,
                  .log = Log(terms, kWallTime + 800),
                  .configurations = Configurations(members_of({1}))};
  Random random(1);
  State state(Identity{.cluster = kCluster, .self = 1, .incarnation = life(1)}, Options::plain(),
              {}, std::move(found), random, {}, at({}));
  state.timeout(at({}));
  state.durable_up_to(state.changes().last(), at({}));
  state.become_leader(at({}), kWallTime);
  EXPECT_EQ(state.log().entry(2).log_time, kWallTime + 800);
}

// ---- Its end ----

struct WaysToEnd {
  std::string name;
  std::function<void(State&, TimePoint)> end;
};

std::vector<WaysToEnd> ways_to_end() {
  return {
      {"a later term in a reply",
       [](State& state, TimePoint now) {
         const auto asked = state.compose_heartbeat(2);
         AppendEntriesReply later = acknowledge(asked);
         later.success = false;
         later.term = 7;
         state.handle(asked, later, now);
       }},
      {"a later leader",
       [](State& state, TimePoint now) { (void)state.handle(heartbeat(2, 7), now); }},
      {"a vote for another server",
       [](State& state, TimePoint now) {
         RequestVote request = vote_request(3, 7, {9, 9});
         request.leadership_transfer = true;
         (void)state.handle(request, now);
       }},
      {"a later term in a read index request",
       [](State& state, TimePoint now) {
         (void)state.handle(ReadIndex{.header = from(2), .term = 7}, now);
       }},
      {"no majority", [](State& state, TimePoint now) { state.check_leadership(now + 300ms); }}};
}

Outcome outcome_of(Proposal& proposal) {
  Outcome outcome{};
  run([&]() -> Task<> { outcome = (co_await proposal.result.wait()).outcome; }());
  return outcome;
}

// L4, R4: proposals end in the same call that makes the leader step down, not later. The outcome is
// reported as unknown, not as failed, because a later leader may commit the command.
TEST(Leadership, ItsEndEndsItsProposals) {
  for (const WaysToEnd& way : ways_to_end()) {
    Server server;
    const TimePoint now = become_leader(server);
    Proposal first;
    Proposal second;
    for (Proposal* proposal : {&first, &second}) {
      const LogPosition end = server.state.append(EntryKind::command, SharedBytes("x"), now, 0);
      server.state.proposals().add(end.index, 1, *proposal);
    }
    server.sync(now);
    EXPECT_EQ(server.state.proposals().bytes(), 2U);
    way.end(server.state, now);
    EXPECT_EQ(server.state.role(), Role::follower) << way.name;
    EXPECT_EQ(server.state.proposals().bytes(), 0U) << way.name;
    ASSERT_TRUE(first.result.decided()) << way.name;
    ASSERT_TRUE(second.result.decided()) << way.name;
    EXPECT_EQ(outcome_of(first), Outcome::unknown) << way.name;
  }
}

// L4: replies to requests of an earlier leadership change nothing, and the log stays as it is.
TEST(Leadership, AfterItsEndOldAnswersMoveNothing) {
  Server server;
  const TimePoint now = become_leader(server);
  const auto asked = server.state.compose_entries(2);
  (void)server.state.handle(heartbeat(3, 2), now + 1ms);
  server.state.handle(asked, acknowledge(asked), now + 2ms);
  server.state.entries_lost(asked);
  server.state.entries_ended(asked);
  EXPECT_EQ(server.state.commit_index(), 0U);
  EXPECT_EQ(server.state.log().last(), (LogPosition{1, 1}));
  EXPECT_FALSE(server.state.may_send_entries(2));
}

// L4: a leader that is elected again starts anew: messages of its earlier leadership do not count.
TEST(Leadership, BeginsAnewWithEachElection) {
  Server server({.options = Options::plain()});
  const TimePoint first = become_leader(server);
  const auto old = server.state.compose_entries(2);
  server.state.handle(old, acknowledge(old), first);
  const auto unanswered = server.state.compose_entries(3);
  (void)server.state.handle(heartbeat(3, 2), first + 1ms);
  become_leader(server);  // of term 3
  EXPECT_EQ(server.state.progress(2).matched(), 0U);
  EXPECT_EQ(server.state.progress(3).bytes_in_flight(), 0U);
  server.state.entries_ended(unanswered);
  EXPECT_EQ(server.state.progress(3).messages_in_flight(), 0U);
  EXPECT_EQ(server.state.progress(3).next(), 2U)
      << "after the last entry that the leader had when it was elected";
}

// ---- The leader's own disk ----

// All followers reply, so only the disk can be the problem.
void hear_all(Server& server, TimePoint now) {
  for (const ServerId peer : server.state.voting_peers()) {
    const auto asked = server.state.compose_heartbeat(peer);
    server.state.handle(asked, acknowledge(asked), now);
  }
}

// L6: nobody has stored more than the leader, so nobody would do better.
TEST(Leadership, GoesOnWhileNoDiskStoresAnything) {
  Server server;
  const TimePoint elected = win_election(server);  // its first entry is being written
  hear_all(server, elected + 1min);
  server.state.check_leadership(elected + 1min);
  EXPECT_EQ(server.state.role(), Role::leader);
  EXPECT_TRUE(server.state.succession().find_better_leaders(elected + 1min).empty());
}

// L6: a disk that is slow but makes progress is not stalled, however many changes are waiting.
TEST(Leadership, GoesOnWhileTheOwnDiskDoes) {
  Server server;
  const TimePoint elected = win_election(server);
  TimePoint now = elected;
  server.state.append(EntryKind::command, {}, now, kWallTime);
  for (int round = 0; round < 10; ++round) {
    const ChangeNumber next = server.state.changes().last() - 1;  // one change is always waiting
    server.state.append(EntryKind::command, {}, now, kWallTime);
    now += 299ms;
    hear_all(server, now);
    server.state.check_leadership(now);
    ASSERT_EQ(server.state.role(), Role::leader) << "round " << round;
    server.state.durable_up_to(next, now);
    EXPECT_EQ(server.state.leader_deadline(), now + 300ms);
  }
  server.sync(now);
  hear_all(server, now + 250ms);
  EXPECT_EQ(server.state.leader_deadline(), now + 550ms)
      << "everything is stored, so only the majority counts";
  hear_all(server, now + 1h);
  server.state.append(EntryKind::command, {}, now + 1h, kWallTime);
  EXPECT_EQ(server.state.leader_deadline(), now + 1h + 300ms) << "an idle hour is not a stall";
}

// L5, L6: without the quorum check, neither rule applies.
TEST(Leadership, EndsByItselfOnlyWhereThatIsAskedFor) {
  for (const Options& options : {without_quorum_check(), Options::plain()}) {
    Server server({.options = options});
    const TimePoint elected = win_election(server);
    EXPECT_EQ(server.state.leader_deadline(), kNever);
    server.state.check_leadership(elected + 1h);
    EXPECT_EQ(server.state.role(), Role::leader);
  }
}

}  // namespace
}  // namespace coracle::raft
