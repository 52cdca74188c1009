// The lines that the demo accepts, and its errors for all others.
#include <coracle/raft/service/demo/demo_console.h>

#include <gtest/gtest.h>

#include <coracle/raft/service/flags/members_flag.h>
#include <coracle/runtime/run.h>
#include "apps/cli/commands.h"

namespace coracle::app {

using namespace raft::service_detail;

namespace {

struct Answer {
  bool goes_on = false;
  std::string text;
};

// Returns the console's answer to a line if no server has been started.
Answer answer_to(std::string_view line) {
  Answer answer;
  const raft::Program store = store_program();
  const auto ask = [&]() -> Task<> {
    DemoLog log(false);
    DemoCluster cluster("coracle", *parse_members("1=127.0.0.1:1,2=127.0.0.1:2"), {}, "/data", log);
    co_await task_group([&](TaskGroup& group) -> Task<> {
      DemoConsole console(store.definition(), cluster, log, group, [&](std::string_view said) {
        answer.text += said;
        answer.text += '\n';
      });
      answer.goes_on = co_await console.execute(line);
    });
  };
  run(ask());
  return answer;
}

TEST(DemoConsole, AnswersEachCommand) {
  EXPECT_EQ(answer_to("status").text,
            "node=1 pid=none state=down role=unknown term=? leader=?\n"
            "node=2 pid=none state=down role=unknown term=? leader=?\n");
  EXPECT_EQ(answer_to("kill\t2").text, "node=2 pid=none state=down (already down)\n");
  EXPECT_EQ(answer_to("kill leader").text, "leader=none (wait-leader waits for one)\n");
  EXPECT_EQ(answer_to("wait-leader 1ms").text.substr(0, 18), "leader=none after=");
  EXPECT_EQ(answer_to("pause 3").text, "no server 3: choose 1 to 2\n");
  EXPECT_EQ(answer_to("log all").text, "");
  EXPECT_EQ(answer_to("cut 1 2").text, "link=1-2 state=cut\n");
  EXPECT_EQ(answer_to("slow 2 1 50ms").text, "link=2-1 state=slow delay=50ms\n");
  EXPECT_EQ(answer_to("heal 1 2").text, "link=1-2 state=open\n");
  EXPECT_EQ(answer_to("heal").text, "all links work\n");
  EXPECT_EQ(answer_to("cut 1 3").text, "no server 3: choose 1 to 2\n");
  EXPECT_EQ(answer_to("slow 2 leader 5ms").text, "leader=none (wait-leader waits for one)\n");
  EXPECT_EQ(answer_to("cut 1 1").text, "a link has two different ends\n");
  EXPECT_EQ(answer_to("timing 90-120ms").text,
            "restarted with election_timeout=90-120ms heartbeat=30ms\n");
  EXPECT_EQ(answer_to("  help\r").text, DemoConsole::help(store_program().definition()) + "\n");
  EXPECT_TRUE(answer_to("help").goes_on);
  EXPECT_FALSE(answer_to("quit").goes_on);
}

TEST(DemoConsole, IgnoresEmptyLinesAndComments) {
  for (const std::string_view line : {"", "  \t", "# kill leader"}) {
    EXPECT_EQ(answer_to(line).text, "") << line;
    EXPECT_TRUE(answer_to(line).goes_on) << line;
  }
}

TEST(DemoConsole, SaysWhatItWouldHaveUnderstood) {
  EXPECT_EQ(answer_to("kill").text, "usage: kill N|leader\n");
  EXPECT_EQ(answer_to("kill all").text, "usage: kill N|leader\n");
  EXPECT_EQ(answer_to("kill 0").text, "usage: kill N|leader\n");
  EXPECT_EQ(answer_to("start leader").text, "usage: start N\n");
  EXPECT_EQ(answer_to("start 1x").text, "usage: start N\n");
  EXPECT_EQ(answer_to("wait-leader soon").text, "usage: wait-leader [timeout]\n");
  EXPECT_EQ(answer_to("wait-leader 1s 2s").text, "usage: wait-leader [timeout]\n");
  EXPECT_EQ(answer_to("set x").text, "usage: set KEY VALUE\n");
  EXPECT_EQ(answer_to("set x 1 2").text, "usage: set KEY VALUE\n");
  EXPECT_EQ(answer_to("slow 1 2 1h").text, "usage: slow A B DELAY\n");
  EXPECT_EQ(answer_to("slow 1 2 -1ms").text, "usage: slow A B DELAY\n");
  EXPECT_EQ(answer_to("heal 1").text, "usage: heal [A] [B]\n");
  EXPECT_EQ(answer_to("timing 300-150ms").text, "usage: timing SHORTEST-LONGEST\n");
  EXPECT_EQ(answer_to("trials 0").text, "usage: trials COUNT|stop\n");
  EXPECT_EQ(answer_to("log loud").text, "usage: log quiet|normal|all\n");
  EXPECT_EQ(answer_to("status now").text, "usage: status\n");
  EXPECT_EQ(answer_to("elect").text, "no such command: elect (help lists them)\n");
}

TEST(MembersFlag, ReadsWhatItPrints) {
  const auto members = parse_members("2=127.0.0.1:7102,1=[::1]:7101");
  ASSERT_TRUE(members);
  EXPECT_EQ(members->size(), 2U);
  EXPECT_EQ(print_members(*members), "1=[::1]:7101,2=127.0.0.1:7102");
  const auto named = parse_members("1=db1.example:7101");
  ASSERT_TRUE(named);
  EXPECT_EQ(print_members(*named), "1=db1.example:7101");
}

TEST(MembersFlag, IsReadAsItComesFromAFile) {
  for (const char* text : {"1=a:1, 2=b:2,", "1=a:1,2=b:2\r", "\ufeff1=a:1\r\n2=b:2\r\n"}) {
    EXPECT_EQ(parse_members(text), parse_members("1=a:1,2=b:2")) << text;
  }
}

TEST(MembersFlag, RefusesOtherForms) {
  for (const char* text : {"", "1", "1=", "=127.0.0.1:1", "0=127.0.0.1:1", "1=localhost", " ,",
                           "1=127.0.0.1:1,1=127.0.0.1:2", "1:127.0.0.1:1"}) {
    EXPECT_FALSE(parse_members(text)) << text;
  }
}

TEST(DemoLog, TakesALineApart) {
  LogLine line;
  ASSERT_TRUE(parse_log_line(
      "1970-01-01T00:00:12.350123Z info task=main node=2 term=7 role=leader event=became_leader "
      "votes=2",
      line));
  EXPECT_EQ(line.time, WallTime(std::chrono::microseconds(12'350'123)));
  EXPECT_EQ(line.level, "info");
  EXPECT_EQ(line.term, "7");
  EXPECT_EQ(line.role, "leader");
  EXPECT_EQ(line.event, "became_leader");
  EXPECT_EQ(line.details, "votes=2");
}

TEST(DemoLog, KnowsWhatIsNoEvent) {
  LogLine line;
  EXPECT_FALSE(parse_log_line("", line));
  EXPECT_FALSE(parse_log_line("check failed: two leaders", line));
  EXPECT_FALSE(
      parse_log_line("1970-01-01T00:00:12.3Z warn task=main further_failure error=x", line));
}

}  // namespace
}  // namespace coracle::app
