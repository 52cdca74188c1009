// `coracle ten-steps`, and `get`, `set` and `dump`, from their user's point of view. (B39)
#include <gtest/gtest.h>

#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <regex>
#include <string>
#include <vector>

#include <coracle/net/rpc_server.h>
#include <coracle/net/serve.h>
#include <coracle/net/tcp.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/process.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include "apps/cli/map/map_client.h"
#include "tests/apps/program.h"
#include "tests/runtime/temporary_directory.h"

namespace coracle {
namespace {

TEST(TenSteps, AllPass) {
  std::string temporary = testing::TempDir() + "/ten-steps-XXXXXX";
  ASSERT_NE(mkdtemp(temporary.data()), nullptr);
  setenv("TMPDIR", temporary.c_str(), 1);
  const Ended ended = coracle({"ten-steps", "--election-timeout", "300-600ms"});
  unsetenv("TMPDIR");
  EXPECT_EQ(ended.status, 0);
  std::size_t at = 0;
  for (const std::string number : {" 1", " 2", " 3", " 4", " 5", " 6", " 7", " 8", " 9", "10"}) {
    at = ended.printed.find("\nstep " + number + "  PASS\n", at);
    ASSERT_NE(at, std::string::npos) << "step " << number << "\n" << ended.printed;
  }
  const auto has = [&](const std::string& pattern) {
    return std::regex_search(ended.printed, std::regex(pattern));
  };
  EXPECT_TRUE(has("elected node=[123] role=leader term=[0-9]+ leader=[123] "));
  EXPECT_TRUE(has("added   node=3: it has caught up, and votes"));
  EXPECT_TRUE(has("read through node=[123]: \\{color=blue shape=circle story=once-upon\\}"));
  EXPECT_TRUE(has("saw     node=[123] role=follower term=[0-9]+ leader=[123] "));
  for (const std::string node : {"1", "2", "3"}) {
    EXPECT_TRUE(has("node=" + node +
                    " holds \\{color=green shape=square size=large "
                    "story=once-upon-a-time-the-end\\}"))
        << node;
  }
  EXPECT_TRUE(has("all ten passed after [0-9.]+s\n$")) << ended.printed;
  EXPECT_TRUE(std::filesystem::is_empty(temporary)) << "it must clean up";
  std::filesystem::remove_all(temporary);
}

// Separate servers would need free ports, so these tests use the demo's servers.
class MapCommands : public testing::Test {
 protected:
  MapCommands() : demo_({Program::path("coracle"), "demo", "--election-timeout", "300-600ms"}) {
    demo_.type("wait-leader 60s");
    std::smatch found;
    while (!std::regex_search(demo_.printed(), found, std::regex("\nleader=[0-9]"))) {
      if (!demo_.read_on()) break;
    }
    const std::regex address("node=[0-9] address=([0-9.:]+)\n");
    const std::string printed = demo_.printed();
    for (std::sregex_iterator at(printed.begin(), printed.end(), address), end; at != end; ++at) {
      servers_ += (servers_.empty() ? "" : ",") + (*at)[1].str();
    }
  }
  ~MapCommands() override {
    demo_.close_input();
    EXPECT_EQ(demo_.wait(), 0);
  }

  [[nodiscard]] Ended ask(std::vector<std::string> arguments) const {
    arguments.insert(arguments.end(), {"--servers", servers_});
    return coracle(std::move(arguments));
  }
  void expect(const std::vector<std::string>& arguments, int status, const std::string& printed) {
    const Ended ended = ask(arguments);
    EXPECT_EQ(ended.status, status) << arguments.front() << " " << arguments.back();
    EXPECT_EQ(ended.printed, printed);
  }

  Program demo_;
  std::string servers_;
};

TEST_F(MapCommands, WriteAndRead) {
  expect({"get", "x"}, 1, "there is no key x\n");
  expect({"set", "x", "1"}, 0, "x=1 (was absent)\n");
  expect({"set", "x", "2", "--append"}, 0, "x=12 (was 1)\n");
  expect({"set", "x", "5", "--if", "1"}, 1, "x was not changed: it is 12\n");
  expect({"set", "x", "5", "--if", "12"}, 0, "x=5 (was 12)\n");
  expect({"set", "two words", "a=b", "--if-absent"}, 0, "\"two words\"=\"a=b\" (was absent)\n");
  expect({"set", "x", "6", "--if-absent"}, 1, "x was not changed: it is 5\n");
  expect({"get", "x"}, 0, "5\n");
  expect({"dump"}, 0, "\"two words\"=\"a=b\"\nx=5\n");
}

TEST_F(MapCommands, Delete) {
  expect({"set", "x", "1"}, 0, "x=1 (was absent)\n");
  expect({"set", "y", ""}, 0, "y=\"\" (was absent)\n");
  expect({"delete", "x"}, 0, "x deleted (was 1)\n");
  expect({"delete", "x"}, 0, "x deleted (was absent)\n");
  expect({"dump"}, 0, "y=\"\"\n");
}

TEST_F(MapCommands, Watch) {
  for (const char* key : {"a", "job", "job/1", "z"}) EXPECT_EQ(ask({"set", key, "1"}).status, 0);
  Program watch({Program::path("coracle"), "watch", "--servers", servers_, "job", "--existing",
                 "--progress", "--count", "1"});
  while (!std::regex_search(watch.printed(), std::regex("watching\n.* watching\n"))) {
    ASSERT_TRUE(watch.read_on()) << watch.printed();
  }
  EXPECT_EQ(ask({"set", "z", "2"}).status, 0);
  EXPECT_EQ(ask({"set", "job/2", "x", "--ttl", "10ms"}).status, 0);
  EXPECT_EQ(watch.wait(), 0);
  const std::string printed = watch.printed();
  const std::regex lines(
      "- exists job=1\n- exists job/1=1\n(?:\\S+ watching\n)+(\\S+) set job/2=x\n");
  std::smatch found;
  ASSERT_TRUE(std::regex_match(printed, found, lines)) << printed;

  const Ended next = ask({"watch", "--from", found[1].str() + "\r\n", "--count", "1"});
  EXPECT_TRUE(next.printed.ends_with(" expired job/2\n")) << next.printed;
  const Ended foreign = ask({"watch", "--from", "1-1-0"});
  EXPECT_EQ(foreign.status, 3);
  EXPECT_TRUE(foreign.printed.ends_with("use --existing\n")) << foreign.printed;
}

TEST_F(MapCommands, StatusAndBackupGoOnAfterAServerThatIsDown) {
  expect({"set", "x", "1"}, 0, "x=1 (was absent)\n");
  const std::regex all_three("node=1 role=[^]*node=2 role=[^]*node=3 role=");
  const Ended up = ask({"status"});
  EXPECT_EQ(up.status, 0);
  EXPECT_TRUE(std::regex_search(up.printed, all_three)) << up.printed;

  const std::string first = servers_.substr(0, servers_.find(','));
  servers_ = "127.0.0.1:1," + servers_;
  const Ended down = ask({"status"});
  EXPECT_EQ(down.status, 1);
  EXPECT_TRUE(std::regex_search(down.printed, all_three)) << down.printed;
  EXPECT_NE(down.printed.find("coracle: 127.0.0.1:1: "), std::string::npos) << down.printed;
  EXPECT_EQ(ask({"status", "--check"}).status, 1);
  EXPECT_EQ(ask({"status", first}).status, 0) << "the single server wins";

  const TemporaryDirectory directory;
  const Ended saved = ask({"backup", directory / "backup"});
  EXPECT_EQ(saved.status, 0) << saved.printed;
  EXPECT_GT(std::filesystem::file_size(directory / "backup"), 0U);

  unsetenv("CORACLE_SERVERS");
  constexpr int kMissingOption = 106;
  EXPECT_EQ(coracle({"status"}).status, kMissingOption);
  EXPECT_EQ(coracle({"backup", directory / "other"}).status, kMissingOption);
}

TEST_F(MapCommands, ListAndChangeTheMembers) {
  const Ended all = ask({"members"});
  EXPECT_EQ(all.status, 0);
  EXPECT_TRUE(std::regex_search(
      all.printed,
      std::regex("^member=1 address=[0-9.:]+ role=voter\nmember=2 .*\nmember=3 .*\n$")))
      << all.printed;
  expect({"transfer", "2"}, 0, "leader=2\n");
  const Ended nobody = ask({"add", "4", "127.0.0.1:1"});  // mistyped: it must not wait for minutes
  EXPECT_EQ(nobody.status, 1);
  EXPECT_NE(nobody.printed.find("find server 4 at 127.0.0.1:1 "), std::string::npos)
      << nobody.printed;
  const Ended alive = ask({"replace", "3"});
  EXPECT_EQ(alive.status, 1);
  EXPECT_NE(alive.printed.find("and not new"), std::string::npos) << alive.printed;
  EXPECT_NE(alive.printed.find("--join and an empty"), std::string::npos) << alive.printed;
  EXPECT_NE(alive.printed.find("nothing has been changed"), std::string::npos) << alive.printed;
  const Ended removed = ask({"remove", "3"});
  EXPECT_EQ(removed.status, 0) << removed.printed;
  EXPECT_EQ(removed.printed.find("member=3"), std::string::npos) << removed.printed;
  const Ended again = ask({"remove", "3"});
  EXPECT_EQ(again.status, 0) << "it may be repeated";
  EXPECT_TRUE(again.printed.ends_with(removed.printed)) << again.printed;
}

// R4: the exit code distinguishes failure from an unknown outcome.
TEST_F(MapCommands, TellFailuresFromUnknownOutcomes) {
  expect({"set", "x", "1"}, 0, "x=1 (was absent)\n");
  for (const std::string node : {"1", "2", "3"}) {
    demo_.type("pause " + node);
    demo_.read_until("node=" + node + " pid=");
    while (demo_.printed().find("state=paused", demo_.printed().rfind("node=" + node)) ==
           std::string::npos) {
      if (!demo_.read_on()) break;
    }
  }
  // Their kernels accept connections, but no session is opened.
  const Ended failed = ask({"set", "x", "2", "--timeout", "500ms"});
  EXPECT_EQ(failed.status, 1) << failed.printed;
  EXPECT_NE(failed.printed.find("nothing was done"), std::string::npos) << failed.printed;
  const Ended unread = ask({"get", "x", "--timeout", "500ms"});
  EXPECT_EQ(unread.status, 69) << unread.printed;
  EXPECT_NE(unread.printed.find("no leader answered"), std::string::npos) << unread.printed;
}

// A server that opens sessions, but never answers a command.
Task<> serve_in_silence(net::TcpListener& listener, Event& asked) {
  net::RpcServer server;
  server.handle_reserved({.name = "cluster"}, [](bool) { return raft::ClusterInfo{1, 4, 1}; });
  server.handle_reserved({.name = "open_session"}, [](std::int64_t) { return std::uint64_t{1}; });
  server.handle("command",
                [&](std::string, std::string, std::string, std::optional<std::string>,
                    std::optional<raft::SessionCommand>) -> Task<> {
                  asked.set();
                  co_await sleep_for(std::chrono::hours(1));
                });
  co_await net::serve(listener, [&](net::TcpStream peer) { return server.serve(std::move(peer)); });
}

// Runs `coracle set` against that server, and stores its exit status. If `signal` is not 0, it is
// sent once the command has arrived.
Task<> ask_the_silent(std::string timeout, int signal, ExitStatus& status) {
  net::TcpListener listener = net::TcpListener::listen(net::Address::loopback(0));
  Event asked;
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn("silent", serve_in_silence, std::ref(listener), std::ref(asked));
    const ProcessOptions options(
        Program::path("coracle"),
        {"set", "x", "1", "--timeout", timeout, "--servers", listener.local_address().to_string()});
    Process set = Process::spawn(options);
    co_await when_any(asked.wait(), set.wait());  // the command may have given up before
    if (signal != 0) set.kill(signal);
    status = co_await set.wait();
    group.cancel();
  });
}

// R4
TEST(MapCommandLine, TellsAnUnknownOutcomeByItsExitCode) {
  ExitStatus timed_out;
  run(ask_the_silent("3s", 0, timed_out));
  EXPECT_EQ(timed_out.code, 2);
  for (const int number : {SIGINT, SIGTERM}) {
    ExitStatus interrupted;
    run(ask_the_silent("60s", number, interrupted));
    EXPECT_EQ(interrupted.code, 2);
  }
}

TEST(MapCommandLine, RefusesWhatDoesNotFitTogether) {
  EXPECT_GT(coracle({"get", "x"}).status, 2) << "no servers are given";
  EXPECT_GT(coracle({"set", "x", "--servers", "127.0.0.1:1"}).status, 2);
  const Ended both =
      coracle({"set", "x", "1", "--append", "--if", "2", "--servers", "127.0.0.1:1"});
  EXPECT_GT(both.status, 2) << both.printed;
  const Ended help = coracle({"set", "--help"});
  EXPECT_NE(help.printed.find("2 unknown"), std::string::npos) << help.printed;
}

}  // namespace
}  // namespace coracle
