// AppendEntries with entries, as a follower handles them: A2 to A8, and B25, B31, B38.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/raft/state/server.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

std::vector<Term> terms_of(const State& state) {
  std::vector<Term> terms;
  for (LogIndex index = 1; index <= state.log().last().index; ++index) {
    terms.push_back(state.log().at(index).term);
  }
  return terms;
}

// The changes that a server stores in its log, as text.
std::vector<std::string> stored_by(Server& server) {
  std::vector<std::string> words;
  for (const Change& change : server.state.take_changes()) {
    if (const auto* appended = std::get_if<AppendedEntry>(&change.what)) {
      words.push_back("append " + std::to_string(appended->entry.term) + ":" +
                      std::to_string(appended->index));
    } else if (const auto* truncated = std::get_if<Truncation>(&change.what)) {
      words.push_back("keep " + std::to_string(truncated->last.term) + ":" +
                      std::to_string(truncated->last.index));
    }
  }
  return words;
}

// §5.3
TEST(Append, TakesWhatTheLeaderHas) {
  Server server({.hard_state = {.term = 2}, .log = {1}});
  const auto reply = server.state.handle(append_request(2, 2, {1, 1}, {1, 2}, 1), at(1ms));
  EXPECT_TRUE(reply->message.success);
  EXPECT_EQ(terms_of(server.state), (std::vector<Term>{1, 1, 2}));
  EXPECT_EQ(server.state.log().entry(3), command(2));
  EXPECT_EQ(server.state.commit_index(), 1U);
  EXPECT_EQ(stored_by(server), (std::vector<std::string>{"append 1:2", "append 2:3"}));
}

// A2, B31: an older message that arrives after a longer one deletes and stores nothing.
TEST(Append, AnOlderMessageDeletesNothing) {
  Server server({.hard_state = {.term = 1}});
  (void)server.state.handle(append_request(2, 1, {}, {1, 1, 1, 1, 1}), at(1ms));
  (void)stored_by(server);
  const auto older = server.state.handle(append_request(2, 1, {}, {1, 1}), at(2ms));
  EXPECT_TRUE(older->message.success);
  EXPECT_EQ(older->message.matched, (LogPosition{1, 2})) << "the last entry of this request (A6)";
  const auto in_the_middle = server.state.handle(append_request(2, 1, {1, 2}, {1}), at(2ms));
  EXPECT_EQ(in_the_middle->message.matched, (LogPosition{1, 3}));
  (void)server.state.handle(heartbeat(2, 1, {1, 1}), at(2ms));
  EXPECT_EQ(server.state.log().last(), (LogPosition{1, 5}));
  EXPECT_EQ(stored_by(server), std::vector<std::string>());
}

// A2: only entries from a real conflict on are deleted; matching entries before it stay.
TEST(Append, AConflictDeletesFromItsPlaceOn) {
  Server server({.hard_state = {.term = 3}, .log = {1, 1, 2, 2, 2}});
  server.take_events();
  const auto reply = server.state.handle(append_request(2, 3, {1, 1}, {1, 3, 3}), at(1ms));
  EXPECT_TRUE(reply->message.success);
  EXPECT_EQ(reply->message.matched, (LogPosition{3, 4}));
  EXPECT_EQ(terms_of(server.state), (std::vector<Term>{1, 1, 3, 3}));
  EXPECT_EQ(stored_by(server), (std::vector<std::string>{"keep 1:2", "append 3:3", "append 3:4"}));
  EXPECT_EQ(server.take_events(),
            (std::vector<std::string>{
                "event=heard_leader leader=2",
                "event=deleted_entries leader=2 first_index=3 first_term=2 count=3"}));
}

// A2: committed entries are never deleted. A correct leader never asks for that, so the message is
// ignored.
TEST(Append, WhatIsCommittedIsNeverDeleted) {
  Server server({.hard_state = {.term = 1}, .log = {1, 1, 1}});
  (void)server.state.handle(heartbeat(2, 1, {1, 3}, 2), at(1ms));
  server.take_events();
  EXPECT_FALSE(server.state.handle(append_request(3, 2, {1, 1}, {2}), at(2ms)));
  EXPECT_EQ(terms_of(server.state), (std::vector<Term>{1, 1, 1}));
  EXPECT_EQ(server.state.term(), 1U) << "nothing in the message may take effect";
  const std::string event = server.take_events().front();
  EXPECT_NE(event.find("sender=3 reason=deletes_committed advice="), std::string::npos) << event;
  (void)server.state.handle(append_request(3, 2, {1, 2}, {2}), at(2ms));
  EXPECT_EQ(terms_of(server.state), (std::vector<Term>{1, 1, 2}))
      << "entries after the committed ones may be deleted";
}

// A2: volume snapshots of different moments were put back, and the leader's log ends before this
// one begins. It must not be told that its new entries are here.
TEST(Append, NothingIsConfirmedThatContradictsWhatWasBeforeTheLog) {
  const struct Setup later{.hard_state = {.term = 3}, .beginning = {3, 9}};
  for (const auto& [previous, terms] : std::vector<std::pair<LogPosition, std::vector<Term>>>{
           {{2, 5}, {4}}, {{4, 6}, {}}, {{2, 7}, {2, 4}}, {{2, 8}, {2}}}) {
    Server server(later);
    server.take_events();
    EXPECT_FALSE(server.state.handle(append_request(2, 4, previous, terms), at(1ms)));
    const std::string event = server.take_events().front();
    EXPECT_NE(event.find("reason=deletes_committed"), std::string::npos) << event;
  }
  Server server(later);
  const auto reply = server.state.handle(append_request(2, 4, {2, 7}, {3, 3, 4}), at(1ms));
  EXPECT_EQ(reply->message.matched, (LogPosition{4, 10})) << "the leader has entry 9, too";
}

// A3, B38: commit = min(leader's commit, last verified entry), even if the log is longer.
TEST(Append, CommitsNoFurtherThanTheMessageReaches) {
  Server server({.hard_state = {.term = 2}, .log = {1, 1, 1, 1}});
  (void)server.state.handle(append_request(2, 2, {}, {1}, 9), at(1ms));
  EXPECT_EQ(server.state.commit_index(), 1U) << "the leader may have different entries 2 to 4";
  (void)server.state.handle(append_request(2, 2, {1, 1}, {1, 2}, 2), at(1ms));
  EXPECT_EQ(server.state.commit_index(), 2U) << "not beyond the leader's commit index";
  (void)server.state.handle(append_request(2, 2, {1, 2}, {2}, 9), at(1ms));
  EXPECT_EQ(server.state.commit_index(), 3U);
  EXPECT_EQ(terms_of(server.state), (std::vector<Term>{1, 1, 2}));
}

// B38: a server lost entries that were not durable, and hears of a commit index beyond its log.
TEST(Append, AServerThatLostItsTailCommitsWhatItHas) {
  Server server({.hard_state = {.term = 1}, .log = {1, 1}, .start = 2});
  const auto refused = server.state.handle(heartbeat(2, 1, {1, 5}, 5), at(1ms));
  EXPECT_EQ(refused->message.conflict, (LogPosition{0, 3}));
  EXPECT_EQ(server.state.commit_index(), 0U);
  (void)server.state.handle(heartbeat(2, 1, {1, 2}, 5), at(1ms));
  EXPECT_EQ(server.state.commit_index(), 2U);
}

// A6: the acknowledgement names the last entry of this request, and waits for exactly its change.
TEST(Append, AnAcknowledgementWaitsForItsLastEntry) {
  Server server({.hard_state = {.term = 1}});
  const auto two = server.state.handle(append_request(2, 1, {}, {1, 1}), at(1ms));
  const auto more = server.state.handle(append_request(2, 1, {1, 2}, {1, 1, 1}), at(1ms));
  EXPECT_EQ(two->message.matched, (LogPosition{1, 2}));
  EXPECT_EQ(more->message.matched, (LogPosition{1, 5}));
  EXPECT_EQ(two->durable_first, 2U) << "not before its last entry is durable";
  EXPECT_EQ(more->durable_first, 5U);
  const auto again = server.state.handle(append_request(2, 1, {}, {1, 1}), at(2ms));
  EXPECT_EQ(again->durable_first, 2U)
      << "a duplicate waits for the same entries, not for later ones";
  const auto longer = server.state.handle(append_request(2, 1, {1, 1}, {1, 1}), at(2ms));
  EXPECT_EQ(longer->durable_first, 3U);
  server.state.durable_up_to(3, at(3ms));
  const auto known = server.state.handle(append_request(2, 1, {}, {1, 1, 1}), at(3ms));
  EXPECT_TRUE(server.state.changes().is_durable(known->durable_first)) << "all of it is on disk";
  EXPECT_EQ(known->message.durable, (LogPosition{1, 3}));
}

// A6: durability is tracked by change number, not by index. While entries of a former leader are
// being written, a new leader replaces them; when the old ones are written, the new ones are not.
TEST(Append, AnAcknowledgementIsOfThisEntryNotOfItsIndex) {
  Server server({.hard_state = {.term = 1}});
  (void)server.state.handle(append_request(2, 1, {}, {1, 1}), at(1ms));               // 1, 2
  const auto reply = server.state.handle(append_request(3, 2, {}, {2, 2}), at(2ms));  // 3 to 6
  EXPECT_EQ(reply->durable_first, 6U) << "a term, a truncation, two entries";
  EXPECT_EQ(server.state.log().durable(), LogPosition{});
  for (const ChangeNumber written : {2U, 3U, 4U}) {
    server.state.durable_up_to(written, at(3ms));
    EXPECT_EQ(server.state.log().durable(), LogPosition{}) << written;
    EXPECT_FALSE(server.state.changes().is_durable(reply->durable_first));
    const auto beat = server.state.handle(heartbeat(3, 2, {2, 2}), at(3ms));
    EXPECT_EQ(beat->message.matched, LogPosition{}) << written;
  }
  server.state.durable_up_to(5, at(3ms));
  EXPECT_EQ(server.state.log().durable(), (LogPosition{2, 1}));
  server.state.durable_up_to(6, at(3ms));
  EXPECT_EQ(server.state.log().durable(), (LogPosition{2, 2}));
  EXPECT_TRUE(server.state.changes().is_durable(reply->durable_first));
}

// A6: the same if only the tail is replaced, by a longer one.
TEST(Append, WhatIsKeptStaysDurableUnderAReplacedTail) {
  Server server({.hard_state = {.term = 2}, .log = {1, 1}});
  (void)server.state.handle(append_request(2, 2, {1, 2}, {2, 2}), at(1ms));     // 1, 2
  (void)server.state.handle(append_request(3, 3, {1, 1}, {3, 3, 3}), at(2ms));  // 3 to 7
  EXPECT_EQ(server.state.log().durable(), (LogPosition{1, 1}));
  server.state.durable_up_to(4, at(3ms));
  EXPECT_EQ(server.state.log().durable(), (LogPosition{1, 1}));
  server.state.durable_up_to(7, at(3ms));
  EXPECT_EQ(server.state.log().durable(), (LogPosition{3, 4}));
}

// A6, V2: entries of a new term are acknowledged only when the term is durable, too.
TEST(Append, AnAcknowledgementWaitsForTheTermOfItsLeader) {
  Server server({.hard_state = {.term = 1}, .log = {1, 1}});
  const auto reply = server.state.handle(append_request(2, 4, {}, {1, 1}), at(1ms));
  EXPECT_TRUE(reply->message.success);
  EXPECT_EQ(reply->message.matched, (LogPosition{1, 2}));
  EXPECT_EQ(reply->durable_first, 1U) << "the entries are on disk, but the term is not";
}

// V1, A6: a vote depends on all entries that the server has accepted, durable or not. The former
// leader may still get and count the acknowledgement of such an entry, so the server must not vote
// for a candidate that lacks it.
TEST(Append, AVoteGoesByWhatWasTakenNotByWhatIsDurable) {
  Server server({.options = Options::plain(), .hard_state = {.term = 1}, .log = {1}});
  const auto reply = server.state.handle(append_request(2, 1, {1, 1}, {1}), at(1ms));
  EXPECT_FALSE(server.state.changes().is_durable(reply->durable_first));
  const auto pre_vote = server.state.handle(pre_vote_request(3, 2, {1, 1}), at(2ms));
  EXPECT_EQ(pre_vote->message.refusal, Refusal::log_behind);
  const auto vote = server.state.handle(vote_request(3, 2, {1, 1}), at(2ms));
  EXPECT_EQ(vote->message.refusal, Refusal::log_behind);
}

// A7: the reply says where the logs diverge, whether or not the message carries entries.
TEST(Append, AGapIsRefusedAndNothingIsTaken) {
  Server server({.hard_state = {.term = 5}, .log = {1, 3, 3}});
  const auto gap = server.state.handle(append_request(2, 5, {3, 7}, {5}, 7), at(1ms));
  EXPECT_EQ(gap->message.refusal, Refusal::log_mismatch);
  EXPECT_EQ(gap->message.conflict, (LogPosition{0, 4}));
  EXPECT_TRUE(server.state.changes().is_durable(gap->durable_first))
      << "the reply depends on nothing that is not durable";
  const auto other = server.state.handle(append_request(2, 5, {4, 3}, {5}, 4), at(1ms));
  EXPECT_EQ(other->message.conflict, (LogPosition{3, 2}))
      << "the conflicting term, and its first entry";
  EXPECT_EQ(stored_by(server), std::vector<std::string>());
  EXPECT_EQ(server.state.commit_index(), 0U);
}

// A8: an empty batch is a heartbeat; a configuration in a batch is an entry like any other.
TEST(Append, TakesEntriesOfEachKindAsTheyAre) {
  Server server({.hard_state = {.term = 1}});
  AppendEntries request = heartbeat(2, 1);
  for (const EntryKind kind : {EntryKind::no_op, EntryKind::command, EntryKind::configuration,
                               EntryKind::session, EntryKind::session_command}) {
    request.entries.push_back(
        {.term = 1, .kind = kind, .log_time = kWallTime, .data = SharedBytes("some")});
  }
  request.entries.push_back({.term = 1, .kind = EntryKind::command, .log_time = kWallTime});
  const auto reply = server.state.handle(request, at(1ms));
  EXPECT_EQ(reply->message.matched, (LogPosition{1, 6}));
  EXPECT_EQ(server.state.log().entries(1, 6, 1 << 20), request.entries);
  EXPECT_EQ(server.state.log().last_log_time(), kWallTime);
  std::vector<Entry> stored;
  for (const Change& change : server.state.take_changes()) {
    stored.push_back(std::get<AppendedEntry>(change.what).entry);
  }
  EXPECT_EQ(stored, request.entries);
}

// B25, K1: a server follows the leader of its term even if it must refuse the entries.
TEST(Append, ACandidateFollowsALeaderWhoseEntriesDoNotFit) {
  Server server({.options = Options::plain(), .hard_state = {.term = 1}, .log = {1}});
  const TimePoint now = become_candidate(server);
  const ChangeNumber changes = server.state.changes().last();
  const auto reply = server.state.handle(append_request(2, 2, {2, 8}, {2, 2}), now + 1ms);
  EXPECT_EQ(reply->message.refusal, Refusal::log_mismatch);
  EXPECT_EQ(server.state.role(), Role::follower);
  EXPECT_EQ(server.state.leader(), 2U);
  EXPECT_EQ(server.state.changes().last(), changes);
}

// ---- Any messages of a leader, in any order ----

// A slice of the leader's log, which may be empty.
AppendEntries any_slice(const std::vector<Term>& leader, Term term, LogIndex commit,
                        Random& random) {
  const LogIndex previous = random.below(leader.size() + 1);
  const std::size_t count = random.below(leader.size() - previous + 1);
  const auto first = leader.begin() + static_cast<std::ptrdiff_t>(previous);
  const LogPosition before{.term = previous == 0 ? 0 : leader[previous - 1], .index = previous};
  const std::vector<Term> terms(first, first + static_cast<std::ptrdiff_t>(count));
  return append_request(2, term, before, terms, commit);
}

// A log of random length with non-decreasing terms.
std::vector<Term> any_terms(Term from, Term to, std::size_t length, Random& random) {
  std::vector<Term> terms;
  for (std::size_t i = 0; i < length; ++i) terms.push_back(from + random.below(to - from + 1));
  std::ranges::sort(terms);
  return terms;
}

// A5: messages are duplicated, reordered and have gaps, and the follower's log may differ at first.
// Acknowledged entries stay, committed entries are the leader's, and in the end the logs are equal.
TEST(Append, DuplicatesReorderingAndGapsDoNoHarm) {
  for (std::uint64_t seed = 1; seed <= 3000; ++seed) {
    Random random(seed);
    const std::vector<Term> shared = any_terms(1, 3, random.below(4), random);
    std::vector<Term> leader = shared;
    std::vector<Term> own = shared;
    for (const Term term : any_terms(4, 6, random.below(8), random)) leader.push_back(term);
    for (const Term term : any_terms(7, 8, random.below(5), random)) own.push_back(term);
    Server server({.hard_state = {.term = 9}, .log = own});
    const LogIndex commit = random.below(leader.size() + 1);
    LogIndex acknowledged = 0;
    for (int message = 0; message < 30; ++message) {
      const auto reply = server.state.handle(any_slice(leader, 9, commit, random), at(1ms));
      if (random.chance(0.3)) {
        const ChangeNumber last = server.state.changes().last();
        server.state.durable_up_to(last, at(1ms));
      }
      if (!reply->message.success) continue;
      acknowledged = std::max(acknowledged, reply->message.matched.index);
      ASSERT_LE(acknowledged, server.state.log().last().index) << "seed " << seed;
      for (LogIndex index = 1; index <= acknowledged; ++index) {
        ASSERT_EQ(server.state.log().at(index).term, leader[index - 1]) << "seed " << seed;
      }
      ASSERT_LE(server.state.commit_index(), commit);
      for (LogIndex index = 1; index <= server.state.commit_index(); ++index) {
        ASSERT_EQ(server.state.log().at(index).term, leader[index - 1]) << "seed " << seed;
      }
    }
    (void)server.state.handle(append_request(2, 9, {}, leader, commit), at(2ms));
    const std::vector<Term> ends = terms_of(server.state);
    ASSERT_GE(ends.size(), leader.size());
    ASSERT_TRUE(std::equal(leader.begin(), leader.end(), ends.begin())) << "seed " << seed;
    ASSERT_EQ(server.state.commit_index(), commit) << "seed " << seed;
  }
}

}  // namespace
}  // namespace coracle::raft
