// Four events restart the election timer, in any role, and nothing else does. (V4)
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "tests/raft/state/server.h"

namespace coracle::raft {
namespace {

using namespace std::chrono_literals;

constexpr Term kTerm = 5;  // the current term

// A server of three with one entry, about to be put into each role.
struct Place {
  std::string name;
  std::function<TimePoint(Server&)> reach;
};

// Returns    now, when the server has just become a follower.
TimePoint follow(Server& server) {
  (void)server.state.handle(heartbeat(2, kTerm, {1, 1}), at(1ms));
  return at(2ms);
}

TimePoint ask_for_pre_votes(Server& server) { return server.time_out(); }

const std::vector<Place>& places() {
  static const std::vector<Place> all = {{"follower", follow},
                                         {"pre-candidate", ask_for_pre_votes},
                                         {"candidate", become_candidate},
                                         {"leader", become_leader}};
  return all;
}

Setup in_the_cluster() { return {.hard_state = {.term = kTerm}, .log = {1}}; }

// A message that arrives after half of the shortest timeout, and whether it restarts the timer.
struct Input {
  std::string name;
  std::function<void(Server&, TimePoint)> happen;
};

void expect_timer(const Place& place, const Input& input, bool starts_over) {
  Server server(in_the_cluster());
  const TimePoint now = place.reach(server) + 75ms;
  const TimePoint before = server.state.timer().deadline();
  input.happen(server, now);
  const TimePoint after = server.state.timer().deadline();
  if (starts_over) {
    EXPECT_GE(after, now + 150ms) << input.name << ", " << place.name;
    EXPECT_LE(after, now + 300ms) << input.name << ", " << place.name;
    EXPECT_NE(after, before) << input.name << ", " << place.name;
  } else {
    EXPECT_EQ(after, before) << input.name << ", " << place.name;
  }
}

Term next_term(const Server& server) { return server.state.term() + 1; }

RequestVote transfer(ServerId candidate, Term term, LogPosition last_log) {
  RequestVote request = vote_request(candidate, term, last_log);
  request.leadership_transfer = true;  // else it is refused while a leader is alive
  return request;
}

TEST(ElectionTimer, StartsOverWhenALeaderIsHeard) {
  const Input heard{"AppendEntries of the next term", [](Server& server, TimePoint now) {
                      (void)server.state.handle(heartbeat(3, next_term(server), {1, 1}), now);
                    }};
  const Input misfit{"AppendEntries that do not fit the log", [](Server& server, TimePoint now) {
                       (void)server.state.handle(heartbeat(3, next_term(server), {9, 9}), now);
                     }};
  for (const Place& place : places()) {
    expect_timer(place, heard, true);
    expect_timer(place, misfit, true);
  }
}

TEST(ElectionTimer, StartsOverWithAVoteThatIsGranted) {
  const Input granted{"a vote that is granted", [](Server& server, TimePoint now) {
                        const auto reply = server.state.handle(
                            transfer(3, next_term(server), {kTerm + 9, 9}), now);
                        EXPECT_TRUE(reply->message.granted);
                      }};
  for (const Place& place : places()) expect_timer(place, granted, true);
}

TEST(ElectionTimer, StartsOverWithEachRoundOfItsOwn) {
  for (const Options& options : {Options(), kPlain}) {
    auto with = in_the_cluster();
    with.options = options;
    Server server(with);
    for (int round = 0; round < 3; ++round) {
      const TimePoint now = server.time_out();
      EXPECT_GE(server.state.timer().deadline(), now + 150ms);
      server.sync(now);
    }
  }
  Server elected(in_the_cluster());
  const TimePoint won = elected.time_out();
  const TimePoint of_pre_votes = elected.state.timer().deadline();
  for (const ServerId peer : {2U, 3U}) {
    const auto asked = elected.state.compose_pre_vote(peer);
    elected.state.handle(asked, grant(asked), won + 9ms);
  }
  EXPECT_EQ(elected.state.timer().deadline(), of_pre_votes) << "replies must not restart the timer";
  elected.state.begin_election(won + 10ms);
  EXPECT_GE(elected.state.timer().deadline(), won + 160ms);
}

TEST(ElectionTimer, BeginsWhenALeaderStepsDown) {
  Server server(in_the_cluster());
  const TimePoint elected = become_leader(server);
  EXPECT_EQ(server.state.timer().deadline(), kNever);
  server.state.check_leadership(elected + 10s);  // it has heard from no server
  EXPECT_EQ(server.state.role(), Role::follower);
  EXPECT_GE(server.state.timer().deadline(), elected + 10s + 150ms);
}

// A server that cannot win must not keep the others from standing. (B17)
TEST(ElectionTimer, IsMovedByNothingElse) {
  const std::vector<Input> others = {
      {"a pre-vote, granted or not",
       [](Server& server, TimePoint now) {
         (void)server.state.handle(pre_vote_request(3, next_term(server), {kTerm + 9, 9}), now);
         (void)server.state.handle(pre_vote_request(3, next_term(server), {}), now);
       }},
      {"a vote that is refused for a stale term",
       [](Server& server, TimePoint now) {
         (void)server.state.handle(transfer(3, 1, {kTerm + 9, 9}), now);
       }},
      {"AppendEntries of an earlier term",
       [](Server& server, TimePoint now) {
         (void)server.state.handle(heartbeat(3, 1, {1, 1}), now);
       }},
      {"a read index request",
       [](Server& server, TimePoint now) {
         (void)server.state.handle(ReadIndex{.header = from(3), .term = server.state.term()}, now);
       }},
      {"a transfer that was not requested by the leader",
       [](Server& server, TimePoint now) {
         TimeoutNow request;
         request.header = from(3);
         request.term = server.state.term();
         (void)server.state.handle(request, now);
       }},
      {"a message for another cluster",
       [](Server& server, TimePoint now) {
         AppendEntries stray = heartbeat(3, next_term(server), {1, 1});
         ++stray.header.cluster;
         (void)server.state.handle(stray, now);
       }},
      {"a change that becomes durable", [](Server& server, TimePoint now) { server.sync(now); }},
  };
  for (const Place& place : places()) {
    for (const Input& input : others) expect_timer(place, input, false);
  }
}

// The server adopts the term, but its timer keeps running: it has the better log, and should stand
// soon. (V5)
TEST(ElectionTimer, GoesOnWhenALaterTermIsAdoptedWithoutAVote) {
  const Input refused{"a vote that is refused for its log", [](Server& server, TimePoint now) {
                        const Term later = next_term(server);
                        const auto reply = server.state.handle(transfer(3, later, {}), now);
                        EXPECT_FALSE(reply->message.granted);
                        EXPECT_EQ(server.state.term(), later);
                      }};
  for (const Place& place : places()) {
    expect_timer(place, refused, place.name == "leader");  // which had none, and steps down
  }
}

}  // namespace
}  // namespace coracle::raft
