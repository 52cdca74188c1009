// Exit status 0 means done: a command that is interrupted ends by its signal, and leaves nothing
// behind. What only ends on a signal, such as a server, then ends with status 0.
#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

#include <csignal>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <regex>
#include <string>
#include <vector>

#include <coracle/net/rpc_server.h>
#include <coracle/net/serve.h>
#include <coracle/net/tcp.h>
#include <coracle/raft/client_backup.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/process.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/task_group.h>
#include "tests/apps/listening.h"
#include "tests/apps/program.h"
#include "tests/runtime/temporary_directory.h"

namespace coracle {
namespace {

constexpr int kInterrupted = 128 + SIGINT;
constexpr int kTerminated = 128 + SIGTERM;

// Accepts connections, but never answers.
class SilentServer {
 public:
  SilentServer() : listener_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    auto* const any = reinterpret_cast<sockaddr*>(&address);
    EXPECT_EQ(bind(listener_, any, size), 0);
    EXPECT_EQ(listen(listener_, 10), 0);
    EXPECT_EQ(getsockname(listener_, any, &size), 0);
    address_ = "127.0.0.1:" + std::to_string(ntohs(address.sin_port));
  }
  SilentServer(const SilentServer&) = delete;
  SilentServer& operator=(const SilentServer&) = delete;
  ~SilentServer() {
    for (const int peer : peers_) close(peer);
    close(listener_);
  }

  [[nodiscard]] const std::string& address() const { return address_; }

  // Waits until a client has connected and asked something.
  void await_question() {
    constexpr int kMinute = 60'000;
    pollfd ready{listener_, POLLIN, 0};
    ASSERT_EQ(poll(&ready, 1, kMinute), 1) << "nobody has connected";
    peers_.push_back(accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC));
    ready.fd = peers_.back();
    ASSERT_EQ(poll(&ready, 1, kMinute), 1) << "nobody has asked";
  }

 private:
  int listener_;
  std::string address_;
  std::vector<int> peers_;
};

std::vector<std::string> coracle_with(std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(), Program::path("coracle"));
  return arguments;
}

TEST(Interrupted, CommandsEndByTheirSignal) {
  const TemporaryDirectory directory;
  SilentServer server;
  const std::string& at = server.address();
  for (const std::vector<std::string>& command : std::vector<std::vector<std::string>>{
           {"members", "--servers", at},
           {"add", "4", at, "--servers", at},
           {"remove", "3", "--servers", at},
           {"replace", "3", "--servers", at},
           {"transfer", "--servers", at},
           {"verify", "--servers", at},
           {"promote", "4", "--servers", at},
           {"members", "--health", "--servers", at},
           {"elections", "--servers", at, "--timeout", "1m"},
           {"measure", "--servers", at},
           {"get", "x", "--servers", at},
           {"set", "x", "1", "--servers", at},  // it has not sent the write
           {"delete", "x", "--servers", at},
           {"call", "delete", R"({"key":"x"})", "--servers", at},
           {"status", "--servers", at + "," + at, "--timeout", "1m"},
           {"backup", directory / "backup", "--servers", at + "," + at},
           {"dump", "--servers", at},
           {"watch", "--servers", at},
           {"dump", "--local", "--servers", at},
           {"status", at, "--timeout", "1m"},
           {"status", at, "--check"},
           {"backup", directory / "backup", "--server", at}}) {
    for (const int number : {SIGINT, SIGTERM}) {
      Program program(coracle_with(command));
      server.await_question();
      program.send(number);
      EXPECT_EQ(program.wait(), 128 + number) << command.front() << ": " << program.printed();
    }
  }
  EXPECT_TRUE(std::filesystem::is_empty(directory.path()));
}

// A shell goes on if a program that gets Ctrl-C exits, with whatever status.
TEST(Interrupted, CommandsStopTheShellThatRunsThem) {
  const TemporaryDirectory directory;
  SilentServer server;
  const std::string backup = directory / "backup";
  for (const std::string script :
       {"\"$0\" backup \"$1\" --server $2 && echo done",
        "for i in 1 2; do \"$0\" members --servers $2; done; echo done"}) {
    Program shell({"bash", "-c", script, Program::path("coracle"), backup, server.address()},
                  Streams::terminal);
    server.await_question();
    shell.press_ctrl_c();
    EXPECT_EQ(shell.wait(), kInterrupted);
    EXPECT_EQ(shell.printed().find("done"), std::string::npos) << shell.printed();
  }
}

TEST(Interrupted, ServersEndInOrder) {
  ListeningProgram free("echo_server", {kAnyPort});
  free.program.send(SIGINT);
  EXPECT_EQ(free.program.wait(), 0);
  const TemporaryDirectory directory;
  Program server(coracle_with({"serve", "--id", "1", "--members", "1=" + free.address.to_string(),
                               "--data", directory / "data"}));
  server.read_until("event=became_leader");
  server.send(SIGTERM);
  EXPECT_EQ(server.wait(), 0) << server.printed();
}

// ---- What has been done until then ----

Task<> send_half_a_backup(net::TcpListener& listener, Event& halfway) {
  net::RpcServer server;
  server.handle_reserved({.name = "take_backup"},
                         [](bool) { return raft::BackupInfo{1, 5, 1000}; });
  server.handle_reserved({.name = "read_backup"},
                         [&](std::uint64_t, std::uint64_t offset) -> Task<std::vector<std::byte>> {
                           if (offset == 0) co_return std::vector<std::byte>(500);
                           halfway.set();
                           Event never;
                           co_await never.wait();
                           co_return std::vector<std::byte>();
                         });
  co_await net::serve(listener, [&](net::TcpStream peer) { return server.serve(std::move(peer)); });
}

std::ptrdiff_t files_beside(const std::string& file) {
  const std::filesystem::directory_iterator files(std::filesystem::path(file).parent_path());
  return std::distance(begin(files), end(files));
}

Task<> interrupt_backup(std::string file, ExitStatus& status) {
  net::TcpListener listener = net::TcpListener::listen(net::Address::loopback(0));
  Event halfway;
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn("server", send_half_a_backup, std::ref(listener), std::ref(halfway));
    const ProcessOptions options(
        Program::path("coracle"),
        {"backup", file, "--server", listener.local_address().to_string(), "--timeout", "1m"});
    Process backup = Process::spawn(options);
    co_await halfway.wait();
    EXPECT_EQ(files_beside(file), 3) << "the draft, too";
    backup.kill(SIGINT);
    status = co_await backup.wait();
    group.cancel();
  });
}

TEST(Interrupted, ABackupLeavesTheOldFileAndNoOther) {
  const TemporaryDirectory directory;
  std::ofstream(directory / "backup") << "";
  std::ofstream(directory / "backup.new") << "the user's";
  ExitStatus status;
  run(interrupt_backup(directory / "backup", status));
  EXPECT_EQ(status.signal, SIGINT);
  EXPECT_EQ(contents_of(directory / "backup"), "");
  EXPECT_EQ(contents_of(directory / "backup.new"), "the user's");
  EXPECT_EQ(files_beside(directory / "backup"), 2);
}

TEST(Interrupted, TenStepsRemoveTheirServersData) {
  const TemporaryDirectory directory;
  Program program({"env", "TMPDIR=" + directory.path(), Program::path("coracle"), "ten-steps"});
  program.read_until("elected node=1");
  program.send(SIGTERM);
  EXPECT_EQ(program.wait(), kTerminated) << program.printed();
  EXPECT_TRUE(std::filesystem::is_empty(directory.path()));
}

// A pipe holds 64 KiB, so the command is reading once more than that has been written.
TEST(Interrupted, AScriptFromStandardInputIsNotAwaited) {
  Program program(coracle_with({"scenario", "-"}));
  program.type("# " + std::string(200'000, 'x'));
  program.send(SIGINT);
  EXPECT_EQ(program.wait(), kInterrupted);
}

const std::vector<std::string> kManySeeds =
    coracle_with({"simulate", "--seeds", "1000000", "--time", "1s", "--jobs", "2"});

// Lets some seeds end, and interrupts the others.
void interrupt_seeds(std::vector<std::string> command) {
  Program program(std::move(command), Streams::terminal);
  program.read_until(" of 1000000 seeds, ");
  program.press_ctrl_c();
  EXPECT_EQ(program.wait(), kInterrupted);
  std::smatch found;
  const std::regex totals(
      "([0-9]+) passed, 0 failed\r\n"
      "coracle: stopped early: ([0-9]+) of 1000000 seeds have no result\r\n");
  ASSERT_TRUE(std::regex_search(program.printed(), found, totals)) << program.printed();
  EXPECT_GT(std::stoi(found[1]), 0);
  EXPECT_EQ(std::stoi(found[1]) + std::stoi(found[2]), 1'000'000);
}

TEST(Interrupted, SeedsThatHaveNotEndedDoNotPass) { interrupt_seeds(kManySeeds); }

// The kernel protects the first process of a container from its own signals.
TEST(Interrupted, CommandsEndInAContainer) {
  std::vector<std::string> command{"unshare", "--map-root-user", "--pid", "--fork"};
  command.emplace_back("true");
  Program may_unshare(command);
  if (may_unshare.wait() != 0) GTEST_SKIP() << "this user may not: " << may_unshare.printed();
  command.pop_back();
  command.insert(command.end(), kManySeeds.begin(), kManySeeds.end());
  interrupt_seeds(std::move(command));
}

}  // namespace
}  // namespace coracle
