// Events as text: the words that logs, scripts and documents share.
#include <coracle/raft/events.h>

#include <gtest/gtest.h>

#include <chrono>
#include <set>
#include <string>

#include <coracle/raft/explain.h>

namespace coracle::raft {
namespace {

// Each enumerator up to the first unknown one has its own name.
template <class Enum>
std::set<std::string_view> names_of() {
  std::set<std::string_view> names;
  for (std::uint8_t number = 0;; ++number) {
    const std::string_view name = to_string(static_cast<Enum>(number));
    if (name == "unknown") return names;
    EXPECT_TRUE(names.insert(name).second) << name << " is used twice";
  }
}

TEST(Events, EachHasANameOfItsOwn) {
  EXPECT_EQ(names_of<EventKind>().size(), 45U);
  EXPECT_EQ(names_of<Refusal>().size(), 11U);
  EXPECT_EQ(names_of<StepDown>().size(), 9U);
  EXPECT_EQ(names_of<MessageFault>().size(), 16U);
}

TEST(Events, EachIsFormattedUnderItsName) {
  for (std::uint8_t number = 0; number < names_of<EventKind>().size(); ++number) {
    const auto kind = static_cast<EventKind>(number);
    const std::string line = format({.kind = kind, .peer = 3});
    const std::string start = "event=" + std::string(to_string(kind));
    EXPECT_EQ(line.substr(0, start.size()), start);
    EXPECT_TRUE(line.size() == start.size() || line[start.size()] == ' ') << line;
    EXPECT_EQ(line.find("  "), std::string::npos) << line;
  }
}

TEST(Events, SayWhoAndWhy) {
  EXPECT_EQ(
      format(
          {.kind = EventKind::refused_vote, .peer = 3, .term = 7, .refusal = Refusal::log_behind}),
      "event=refused_vote candidate=3 candidate_term=7 reason=log_behind");
  EXPECT_EQ(format({.kind = EventKind::became_leader, .count = 2, .position = {7, 41}}),
            "event=became_leader last_index=41 votes=2");
  EXPECT_EQ(format({.kind = EventKind::stepped_down, .reason = StepDown::no_quorum}),
            "event=stepped_down reason=no_quorum");
  EXPECT_EQ(format({.kind = EventKind::stepped_down, .reason = StepDown::stalled_disk}),
            "event=stepped_down reason=stalled_disk");  // L6
  EXPECT_EQ(format({.kind = EventKind::deleted_entries, .peer = 3, .count = 4, .position = {2, 7}}),
            "event=deleted_entries leader=3 first_index=7 first_term=2 count=4");  // A2
  EXPECT_EQ(format({.kind = EventKind::append_rejected, .peer = 2, .position = {5, 9}}),
            "event=append_rejected follower=2 conflict_term=5 conflict_index=9");  // A7
  EXPECT_EQ(format({.kind = EventKind::granted_pre_vote, .peer = 2, .term = 8}),
            "event=granted_pre_vote candidate=2 for_term=8");
  EXPECT_EQ(format({.kind = EventKind::received_vote, .peer = 2, .count = 2}),
            "event=received_vote voter=2 votes=2");
}

// An event that proves that safety was lost says what to do about it.
TEST(Events, AdviceComesWithWhatBreaksRaft) {
  const auto line_of = [](MessageFault fault) {
    return format({.kind = EventKind::ignored_message, .peer = 3, .fault = fault});
  };
  EXPECT_EQ(line_of(MessageFault::wrong_cluster),
            "event=ignored_message sender=3 reason=wrong_cluster");
  EXPECT_NE(line_of(MessageFault::second_leader).find(" advice=\"one of the two servers has lost"),
            std::string::npos);
}

TEST(Events, TurningPointsAreThoseThatChangeWhoLeads) {
  EXPECT_TRUE(is_turning_point(EventKind::became_leader));
  EXPECT_TRUE(is_turning_point(EventKind::stepped_down));
  EXPECT_TRUE(is_turning_point(EventKind::deleted_entries)) << "they show what happened to the log";
  EXPECT_FALSE(is_turning_point(EventKind::granted_pre_vote));
  EXPECT_FALSE(is_turning_point(EventKind::refused_vote));
}

// ---- As sentences, with what a real server knows ----

std::string server_name(ServerId id) { return "server " + std::to_string(id); }

EventSetting of_three() {
  return {.voting_peers = {1, 3}, .heartbeat = std::chrono::milliseconds(50)};
}

TEST(Explainer, LeavesOutATimeoutThatIsUnknown) {
  Explainer two(2, server_name);
  const Event asks{.kind = EventKind::began_pre_vote, .term = 4};
  EXPECT_EQ(two.explain(asks, of_three()),
            "Server 2's timeout ran out: it asks servers 1 and 3 whether they would vote for "
            "it in term 4.");
  EventSetting known = of_three();
  known.timeout_before = std::chrono::microseconds(202'500);
  EXPECT_EQ(two.explain(asks, known).substr(0, 41), "Server 2's timeout of 202.5 ms ran out: i");
  EXPECT_EQ(two.explain({.kind = EventKind::started, .own_term = 3}, of_three()),
            "Server 2 starts as a follower of term 3.");
}

// The same event has several causes, which earlier events tell.
TEST(Explainer, KnowsWhyAnElectionBegins) {
  const Event stands{.kind = EventKind::became_candidate, .own_term = 5};
  const std::string enters = "server 2 enters term 5, votes for itself, and asks servers 1 and 3.";
  Explainer two(2, server_name);
  const auto stands_after = [&](EventKind before) {
    EXPECT_FALSE(two.explain({.kind = before, .peer = 1, .term = 5}, of_three()).empty());
    return two.explain(stands, of_three());
  };
  EXPECT_EQ(two.explain(stands, of_three()), "Server 2's timeout ran out: " + enters);
  EXPECT_EQ(stands_after(EventKind::began_pre_vote), "A majority would vote for it: " + enters);
  EXPECT_EQ(stands_after(EventKind::accepted_transfer), "The leader asked for it: " + enters);
  EXPECT_EQ(stands_after(EventKind::lost_leader),
            "Without a leader, server 2 need not wait for a timeout: " + enters);
  EXPECT_EQ(stands_after(EventKind::heard_leader), "Server 2's timeout ran out: " + enters);
}

// It waited for its timeout after all: its timer began again with its vote, or the leader was back.
TEST(Explainer, ForgetsThatTheLeaderEndedWhenTheTimerStartsOver) {
  for (const EventKind after :
       {EventKind::granted_vote, EventKind::found_leader, EventKind::heard_leader}) {
    Explainer two(2, server_name);
    static_cast<void>(two.explain({.kind = EventKind::lost_leader, .peer = 1}, of_three()));
    static_cast<void>(two.explain({.kind = after, .peer = 1}, of_three()));
    const std::string text = two.explain({.kind = EventKind::began_pre_vote}, of_three());
    EXPECT_EQ(text.substr(0, 27), "Server 2's timeout ran out:") << to_string(after);
  }
}

TEST(Explainer, HasASentenceForAllButRepliesThatTheVoterExplains) {
  for (std::size_t number = 0; number < kEventKinds; ++number) {
    const auto kind = static_cast<EventKind>(number);
    const bool is_reply = kind == EventKind::received_pre_vote ||
                          kind == EventKind::pre_vote_denied || kind == EventKind::vote_denied;
    Explainer two(2, server_name);
    const std::string text = two.explain({.kind = kind, .peer = 1, .servers = {1, 2}}, of_three());
    EXPECT_EQ(text.empty(), is_reply) << to_string(kind);
    EXPECT_TRUE(text.empty() || text.ends_with('.')) << text;
  }
}

TEST(Subjects, AreThoseOfTheTimeline) {
  EXPECT_EQ(to_string(subject_of(EventKind::granted_vote)), "election");
  EXPECT_EQ(to_string(subject_of(EventKind::deleted_entries)), "log");
  EXPECT_EQ(to_string(subject_of(EventKind::changed_members)), "members");
  EXPECT_EQ(to_string(subject_of(EventKind::started)), "other");
}

}  // namespace
}  // namespace coracle::raft
