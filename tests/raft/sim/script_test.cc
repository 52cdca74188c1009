// The errors of malformed scripts, and the reports of scripts that fail.
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include <coracle/raft/sim/script/narrator.h>
#include <coracle/raft/sim/script/scenario.h>
#include "tests/raft/sim/contains.h"

namespace coracle::raft::sim {
namespace {

std::string error_of(std::string_view text) {
  try {
    const Scenario scenario("a.txt", text);
    return "no error";
  } catch (const ScriptError& error) {
    return error.what();
  }
}

std::string failure_of(std::string_view text) {
  const Scenario scenario("a.txt", text);
  ScenarioRun run(nullptr);
  const Scenario::Outcome outcome = scenario.run(run);
  EXPECT_EQ(outcome.passed, outcome.failure.empty());
  return outcome.failure;
}

TEST(Script, IsReadAsEditorsSaveIt) {
  EXPECT_EQ(error_of("\xef\xbb\xbf# a claim\rcluster 3\rrun 1s\r"), "no error");
  EXPECT_EQ(Scenario("a.txt", "# käse\r\ncluster 3\r\n").claim(), "käse");
  EXPECT_TRUE(contains(error_of("cluster 3\r\rexplode\r"), "a.txt:3: "));
  EXPECT_TRUE(contains(error_of("Cluster 3\n"), "lower case"));
  EXPECT_TRUE(contains(error_of("cluster 3\nrun\u00a01s\n"), "run<U+00A0>1s"));
  EXPECT_TRUE(contains(error_of("cluster 3\n# k\xe4se\n"), ":2: byte 4 of the line is 0xE4"));
  const std::vector<Line> lines = split_lines("propose 1 last=order#1 # a#b\n\t#c\nrun 1s\t#d");
  ASSERT_EQ(lines.size(), 2U);
  EXPECT_EQ(lines[0].text + "," + lines[1].text, "propose 1 last=order#1,run 1s");
}

TEST(Script, SaysWhereAnUnknownWordStandsAndWhatIsAllowed) {
  const std::string error = error_of("cluster 3\n\nrun 1s  # fine\nexplode 1\n");
  EXPECT_TRUE(contains(error, "a.txt:4: ")) << error;
  EXPECT_TRUE(contains(error, "there is no statement `explode`")) << error;
  EXPECT_TRUE(contains(error, "partition A | B,C")) << error;
}

TEST(Script, SaysWhatIsWrongWithALine) {
  EXPECT_TRUE(contains(error_of("run 1s\n"), "the first line must be `cluster N`"));
  EXPECT_TRUE(contains(error_of(""), "must begin with `cluster N`"));
  EXPECT_TRUE(contains(error_of("cluster 0\n"), "1 to 15 servers"));
  EXPECT_TRUE(contains(error_of("cluster 3 names=A,B\n"), "each server must have a name"));
  EXPECT_TRUE(contains(error_of("cluster 3 timeout=60-90ms\n"), "at most half the minimum"));
  EXPECT_TRUE(contains(error_of("cluster 3\nrun 1x\n"), "not a duration such as 10s"));
  EXPECT_TRUE(contains(error_of("cluster 3\nrun 1s 2s\n"), "`2s` is not expected here"));
  EXPECT_TRUE(contains(error_of("cluster 3\ncrash 4\n"), "`4` is not a server; there are 1, 2, 3"));
  EXPECT_TRUE(contains(error_of("cluster 3\nexpect on 1: mood=good\n"), "role term vote leader"));
  EXPECT_TRUE(
      contains(error_of("cluster 3\nexpect on 1: role>leader\n"), "only be compared with ="));
  EXPECT_TRUE(contains(error_of("cluster 3\nexpect event sneezed\n"), "granted_vote"));
  EXPECT_TRUE(contains(error_of("cluster 3\nrun until leader 1\n"), "missing: within DURATION"));
  EXPECT_TRUE(contains(error_of("cluster 3\ndrop next letter 1 -> 2\n"), "request_vote"));
  EXPECT_TRUE(contains(error_of("cluster 3\nlog 1 2,1\n"), "never decrease"));
  EXPECT_TRUE(contains(error_of("cluster 3\ncluster 3\n"), "only one cluster"));
  EXPECT_TRUE(contains(error_of("cluster 3\npartition 1,2 | 2,3\n"), "a.txt:2: "));
  EXPECT_TRUE(contains(error_of("cluster 3\npartition 1,2 | 2,3\n"), "be on two sides"));
}

TEST(Script, IsHeldToWhatItExpects) {
  EXPECT_EQ(failure_of("cluster 3\nelect 1\nexpect leader 1\nexpect one leader\n"), "");
  const std::string failure = failure_of("cluster 3\nelect 1\nexpect leader 2\n");
  EXPECT_TRUE(contains(failure, "a.txt:3: expected leader 2")) << failure;
  EXPECT_TRUE(contains(failure, "found: 1 role=leader")) << failure;
}

// Each expectation holds in one form and fails in the other.
TEST(Script, CanFailAtEachExpectation) {
  for (const std::string_view wrong : {"on 1: role=follower",
                                       "on 1: term>1",
                                       "on 1,2: leader=2",
                                       "on 1: vote=none",
                                       "durable on 1: vote=2",
                                       "no leader",
                                       "no leader among 1,2",
                                       "leader among 2,3",
                                       "agreed on 1,2,3",
                                       "up 3",
                                       "down 1",
                                       "event became_leader on 2",
                                       "event became_leader times=2",
                                       "no event became_leader",
                                       "event became_leader on 1 term=2",
                                       "event heard_leader on 2 leader=3",
                                       "event became_leader after=9s",
                                       "no message append_entries 1 -> 2",
                                       "message append_entries 2 -> 1",
                                       "message append_entries 1 -> 2 times>1000",
                                       "message append_entries 1 -> 2 at=lost",
                                       "message append_entries 1 -> 2 entries>5",
                                       "message append_entries 1 -> 2 bytes>0",
                                       "applied equal",
                                       "message append_entries_reply 2 -> 1 granted=no"}) {
    const std::string script =
        "cluster 3\nstart 1,2\nelect 1\nrun 100ms\nexpect " + std::string(wrong) + "\n";
    EXPECT_TRUE(contains(failure_of(script), "a.txt:5: expected " + std::string(wrong))) << wrong;
  }
}

TEST(Script, FailsForAConditionThatNeverHolds) {
  EXPECT_TRUE(contains(failure_of("cluster 3\nstart 1\nrun until leader 1 within 3s\n"),
                       "a.txt:3: expected leader 1 within 3s"));
}

TEST(Script, FailsForAFaultThatNoMessageMet) {
  EXPECT_TRUE(contains(failure_of("cluster 3\ndrop next timeout_now 1 -> 2\nrun 1s\n"),
                       "a fault was planned, but no such message came: timeout_now 1 -> 2"));
}

TEST(Script, SaysWhatCannotBeDone) {
  EXPECT_TRUE(contains(failure_of("cluster 3\nrun 1s\nrestart 1\n"), "1 still runs"));
  EXPECT_TRUE(contains(failure_of("cluster 3\nrun 1s\nlog 1 1,2\n"), "do not run"));
  EXPECT_TRUE(
      contains(failure_of("cluster 3\nstart 1\nsend pre_vote 1 -> 2 term=1\n"), "2 is not up"));
}

TEST(Script, WaitsUntilATimeAndTriesWhatMayNotBePossible) {
  EXPECT_EQ(failure_of("cluster 3\nat 1s crash 1\nat 1500ms expect down 1\nat 2s restart 1\n"
                       "try restart 1\nat 3s expect up 1\n"),
            "");
  EXPECT_TRUE(contains(failure_of("cluster 3\nat 1s crash 1\nat 500ms restart 1\n"),
                       "a.txt:3: `at 500ms restart 1` failed: it is already 1s"));
  EXPECT_TRUE(contains(failure_of("cluster 3\nrun 1s\ntry expect down 1\n"), "expected down 1"));
}

// A crash that is planned for an event, or for a disk operation after it, can be called off.
TEST(Script, CrashesAServerAfterAnEvent) {
  const std::string calm = "cluster 4\nelect 1\nrun 1s\n";
  const std::string write = "propose 1 x=1\nrun 1s\n";
  const std::string at_event = "crash 2 at event changed_members operation 2\n";
  const std::string event = "operator remove 4\nrun until operator done within 2s\n";
  EXPECT_EQ(
      failure_of(calm + at_event + write + "expect up 2\n" + event + write + "expect down 2\n"),
      "");
  for (const std::string_view end : {"spare 2\n", "repair\n"}) {
    EXPECT_EQ(failure_of(calm + at_event + std::string(end) + event + write + "expect up 2\n"), "");
    EXPECT_EQ(
        failure_of(calm + "crash 2 at operation 1\n" + std::string(end) + write + "expect up 2\n"),
        "");
  }
}

TEST(Script, ProposesForAWhile) {
  EXPECT_EQ(failure_of("cluster 3\nelect 1\nrun 1s\nmark\npropose 1 x=a times=10 every=100ms\n"
                       "run 550ms\nexpect on 1: last=7\nrun 500ms\nexpect on 1: last=11\n"),
            "");
  EXPECT_EQ(failure_of("cluster 3\nelect 1\npropose 1 x=a bytes=3\nrun 1s\n"
                       "expect map on 1: x=a..\n"),
            "");
}

// It loses its disk, but only if no other operator is at work.
TEST(Script, RenewsAServer) {
  const std::string renewed = "cluster 3\nelect 1\npropose 1 x=1\nrun 1s\noperator renew 3\n";
  EXPECT_TRUE(contains(failure_of(renewed + "operator renew 3\n"), "operator is still at work"));
  EXPECT_EQ(failure_of(renewed + "run until operator done within 2s\noperator renew 3\n"
                                 "run until operator done within 2s\nrun 1s\n"
                                 "expect map on 1,2,3: x=1\nexpect on 1,2,3: voters=1,2,3\n"),
            "");
}

// Faults that keep servers from agreeing; `repair` ends each of them.
TEST(Script, CanRepairWhatItHurts) {
  for (const std::string_view fault :
       {"cut 1 <-> 2,3\ncut 2 -> 3", "reject 1 <-> 2,3\nreset 1 -> 2\nreset 1 -> 3",
        "link all loss=1", "messages drop=1", "pause 1,2", "clock 2 rate=0\npause 1",
        "disk 1 hold\ndisk 2 hold\npause 3"}) {
    const std::string hurt =
        "cluster 3\nelect 1\n" + std::string(fault) + "\nrun 5s\nmark\nrun 5s\n";
    const std::string check = "expect message append_entries_reply 2,3 -> 1 at=received times>40\n";
    EXPECT_NE(failure_of(hurt + check), "") << fault;
    EXPECT_EQ(failure_of(hurt + "repair\nrun until agreed on 1,2,3 within 10s\n"), "") << fault;
  }
}

TEST(Narrator, TellsAnElectionAsAStory) {
  const Scenario scenario("a.txt",
                          "cluster 3 plain names=A,B,C\ntimeouts A 202ms\ntimeouts B 293ms\n"
                          "timeouts C 282ms\nrun until leader A within 1s\n");
  std::string story;
  Narrator narrator([&](std::string_view sentence) { story.append(sentence).append("\n"); });
  ScenarioRun run(&narrator);
  narrator.follow(run);
  EXPECT_TRUE(scenario.run(run).passed);
  for (const std::string_view sentence :
       {"A starts as a follower of term 0. It waits for a leader for 202 ms.",
        "A's timeout of 202 ms ran out: A enters term 1, votes for itself, and asks B and C.",
        "B votes for A in term 1, and starts its own timer over.",
        "A has a majority, and leads term 1."}) {
    EXPECT_TRUE(contains(story, sentence)) << story;
  }
}

// The story of a client's requests: their way, their commits, and the answers.
TEST(Narrator, TellsWhatBecomesOfCommands) {
  const Scenario scenario(
      "a.txt",
      "cluster 3 names=A,B,C\nelect A\nrun until on all: commit=1 within 1s\n"
      "session A for 2s as S\nrun until answer S is=done within 1s\n"
      "propose A x=1 session=S number=1\nrun 100ms\npropose A x+=2 times=3\nrun 100ms\n"
      "read B x\nrun 100ms\nread B y\ntransfer C\nrun 3s\n"
      "propose A x=4 session=S number=2\nrun 100ms\nisolate A\npropose A x=5\nrun 3s\n");
  std::string story;
  Narrator narrator([&](std::string_view sentence) { story.append(sentence).append("\n"); });
  ScenarioRun run(&narrator);
  narrator.follow(run);
  EXPECT_TRUE(scenario.run(run).passed);
  narrator.settle();
  // Its number is random.
  const std::size_t named = story.find("session ", story.find("A answers the client: session "));
  const std::string session = story.substr(named, story.find(" is open.", named) - named);
  for (const std::string& sentence : std::vector<std::string>{
           "A client asks A: open a session that ends when it is idle for 2s.",
           "A client asks A: put x = 1 (command 1 of " + session + ").", "A sends B entry 3.",
           "B confirms that it has A's log up to entry 3.",
           "A majority has stored entry 3: A commits it.",
           "A answers the client: done; x was absent before.",
           "B learns that entry 3 is committed.",
           "A client asks A: append 2 to x.\n             (The same 2 times more.)\n",
           "A majority has stored entries 4 to 6: A commits them.",
           "A answers the client: done; x was 122 before.", "A client asks B: read x.",
           "B answers the client: x is 1222.", "B answers the client: y is absent.",
           "C does nothing, and sends the client to A.",
           "A tells the client that its session has expired; it does not put x = 4 (command 2 of " +
               session + ").",
           "A tells the client that the outcome is unknown: put x = 5."}) {
    EXPECT_TRUE(contains(story, sentence)) << sentence << "\n" << story;
  }
  // The sentences are in the order of the events.
  const std::size_t asked = story.find("put x = 1");
  const std::size_t stored = story.find("B confirms that it has A's log up to entry 3");
  const std::size_t committed = story.find("A majority has stored entry 3");
  const std::size_t done = story.find("done; x was absent before");
  const std::size_t learned = story.find("B learns that entry 3 is committed");
  EXPECT_LT(asked, stored) << story;
  EXPECT_LT(committed, done) << story;
  EXPECT_LT(done, learned) << story;
}

TEST(Script, WaitsForADeniedVote) {
  EXPECT_EQ(
      failure_of("cluster 3 plain names=A,B,C\n"
                 "voters A none\n"
                 "timeouts A 150ms,5s\n"
                 "timeouts B 150ms,5s\n"
                 "drop next request_vote A -> B\n"
                 "drop next request_vote B -> A\n"
                 "start A,B\n"
                 "run until event vote_denied on A voter=B reason=voted_for_another within 1s\n"),
      "");
}

}  // namespace
}  // namespace coracle::raft::sim
