// Child processes: what they inherit, and how they end.
#include <coracle/runtime/process.h>

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <optional>
#include <span>
#include <sstream>
#include <string>
#include <vector>

#include <coracle/runtime/combinators.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>
#include "tests/runtime/failures.h"
#include "tests/runtime/files/children.h"
#include "tests/runtime/files/text_pipe.h"
#include "tests/runtime/sweep.h"

namespace coracle {
namespace {

using namespace std::chrono_literals;

ProcessOptions shell(const std::string& script) { return ProcessOptions("sh", {"-c", script}); }

// Returns whether the process exists, even as a zombie.
bool exists(pid_t pid) { return kill(pid, 0) == 0; }

// The soft limit protects programs that call select(), and the parent cannot know whether its child
// is one.
TEST(Process, MayOpenAllThatTheHardLimitAllowsAndItsChildrenWhatItMightBefore) {
  rlimit before{};
  getrlimit(RLIMIT_NOFILE, &before);
  before.rlim_cur = std::min<rlim_t>(before.rlim_max - 1, 1000);
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &before), 0);
  run([]() -> Task<> {
    rlimit ours{};
    getrlimit(RLIMIT_NOFILE, &ours);
    EXPECT_EQ(ours.rlim_cur, ours.rlim_max);
    const std::string inherited = co_await output_of(shell("ulimit -Sn"));
    EXPECT_EQ(inherited, "1000\n");
    ours.rlim_cur = 900;  // the program sets its own limit
    setrlimit(RLIMIT_NOFILE, &ours);
    const std::string changed = co_await output_of(shell("ulimit -Sn"));
    EXPECT_EQ(changed, "900\n");
  }());
}

TEST(Process, EndsWithACodeOrASignal) {
  run([]() -> Task<> {
    Process process = Process::spawn(shell("exit 3"));
    const ExitStatus code = co_await process.wait();
    EXPECT_EQ(code, (ExitStatus{.code = 3, .signal = 0}));
    EXPECT_FALSE(process.kill(SIGTERM));
    const ExitStatus again = co_await process.wait();
    EXPECT_EQ(again, code);
    EXPECT_EQ(process.status(), code);
    Process killed = Process::spawn(ProcessOptions("sleep", {"1000"}));
    EXPECT_EQ(killed.status(), std::nullopt);
    EXPECT_TRUE(killed.kill(SIGTERM));
    const ExitStatus signal = co_await killed.wait();
    EXPECT_EQ(signal, (ExitStatus{.code = 0, .signal = SIGTERM}));
  }());
  EXPECT_FALSE(has_children());
}

// As in a program that was started with `trap '' CHLD`: the system would forget the exit code.
TEST(Process, SaysHowItEndedEvenWhereSigchldIsIgnored) {
  std::signal(SIGCHLD, SIG_IGN);
  run([]() -> Task<> {
    Process process = Process::spawn(shell("exit 3"));
    const ExitStatus status = co_await process.wait();
    EXPECT_EQ(status, ExitStatus{.code = 3});
  }());
  std::signal(SIGCHLD, SIG_DFL);
}

TEST(Process, HasNotSucceededIfNobodyKnowsHowItEnded) {
  run([]() -> Task<> {
    Process process = Process::spawn(shell("exit 0"));
    EXPECT_EQ(waitpid(process.pid(), nullptr, 0), process.pid());
    EXPECT_FALSE(process.kill(0)) << "its pid may belong to another process";
    const ExitStatus status = co_await process.wait();
    EXPECT_FALSE(status.known());
    EXPECT_FALSE(status.success());
    EXPECT_NE(status.code, 0);
  }());
  const auto [code, signal] = ExitStatus{3, 0};
  EXPECT_EQ(code, 3);
  EXPECT_EQ(signal, 0);
}

// More than a pipe holds, in all three: who reads one after the other waits forever.
TEST(Process, RunsToItsEndWhateverItReadsAndWrites) {
  run([]() -> Task<> {
    const std::string input(300'000, 'x');
    const ProcessOptions copy = shell("head -c 300000 /dev/zero >&2; cat; exit 3");
    const ProcessOutput copied = co_await run_process(copy, input);
    EXPECT_EQ(copied.status, (ExitStatus{.code = 3, .signal = 0}));
    EXPECT_TRUE(copied.output == input);
    EXPECT_EQ(copied.error.size(), 300'000U);
    const ProcessOptions deaf("true");
    const ProcessOutput nothing = co_await run_process(deaf, input);
    EXPECT_TRUE(nothing.status.success());
    const std::string said = co_await error_of(run_process(copy, input, 299'999));
    EXPECT_NE(said.find("File too large"), said.npos) << said;
    const ProcessOptions endless = shell("exec sleep 1000");
    const auto never = co_await try_for(1ms, run_process(endless));
    EXPECT_FALSE(never.has_value());
  }());
  EXPECT_FALSE(has_children());
}

TEST(Process, CarriesMoreThanAPipeHoldsBothWays) {
  run([]() -> Task<> {
    ProcessOptions options("cat");
    options.input = ChildStream::pipe;
    options.output = ChildStream::pipe;
    Process cat = Process::spawn(options);
    std::string text(1'000'000, 'x');
    for (std::size_t i = 0; i < text.size(); i += 100) text[i] = '\n';
    const auto both = co_await when_all(write_all(cat.input(), text), cat.output().read_to_end());
    EXPECT_EQ(std::get<1>(both), text);
    const ExitStatus status = co_await cat.wait();
    EXPECT_TRUE(status.success());
  }());
}

TEST(Process, HasItsErrorStreamApart) {
  run([]() -> Task<> {
    ProcessOptions options = shell("echo out; echo err >&2");
    options.output = ChildStream::pipe;
    options.error = ChildStream::pipe;
    Process process = Process::spawn(options);
    PipeReader error = std::move(process.error());
    const std::string out = co_await process.output().read_to_end();
    const std::string err = co_await error.read_to_end();
    EXPECT_EQ(out, "out\n");
    EXPECT_EQ(err, "err\n");
  }());
}

TEST(Process, GetsArgumentsAndEnvironment) {
  setenv("CORACLE_TEST_KEPT", "kept", 1);
  setenv("CORACLE_TEST_REPLACED", "old", 1);
  run([]() -> Task<> {
    ProcessOptions options(
        "sh", {"-c", "echo $CORACLE_TEST_KEPT $CORACLE_TEST_REPLACED \"$1\"", "sh", "two words"});
    options.environment = {{"CORACLE_TEST_REPLACED", "new"}};
    const std::string text = co_await output_of(options);
    EXPECT_EQ(text, "kept new two words\n");
  }());
}

TEST(Process, ReadsNothingFromTheNullStream) {
  run([]() -> Task<> {
    ProcessOptions options = shell("cat; echo end; echo lost >&2");
    options.input = ChildStream::null;
    options.error = ChildStream::null;
    const std::string text = co_await output_of(options);
    EXPECT_EQ(text, "end\n");
  }());
}

TEST(Process, GetsNoneOfOurDescriptors) {
  const int ours = open("/dev/null", O_RDONLY);  // not closed on exec: somebody forgot
  run([]() -> Task<> {
    const ProcessOptions list("ls", {"/proc/self/fd"});
    const std::string text = co_await output_of(list);
    EXPECT_EQ(text, "0\n1\n2\n3\n");  // 3 is that of ls
  }());
  close(ours);
}

// The runtime ignores SIGPIPE, and a test may block signals, but new programs expect neither.
TEST(Process, StartsWithDefaultSignals) {
  sigset_t blocked;
  sigemptyset(&blocked);
  sigaddset(&blocked, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &blocked, nullptr);
  run([]() -> Task<> {
    Process pipe = Process::spawn(shell("kill -PIPE $$; exit 0"));
    const ExitStatus by_pipe = co_await pipe.wait();
    EXPECT_EQ(by_pipe.signal, SIGPIPE);
    Process term = Process::spawn(shell("kill -TERM $$; exit 0"));
    const ExitStatus by_term = co_await term.wait();
    EXPECT_EQ(by_term.signal, SIGTERM);
  }());
  pthread_sigmask(SIG_UNBLOCK, &blocked, nullptr);
}

// As `nohup` does it: the program and what it starts go on when their terminal is closed.
TEST(Process, SurvivesItsTerminalIfThisProgramDoes) {
  std::signal(SIGHUP, SIG_IGN);
  run([]() -> Task<> {
    Process process = Process::spawn(shell("kill -HUP $$; exit 0"));
    const ExitStatus status = co_await process.wait();
    EXPECT_TRUE(status.success());
  }());
  std::signal(SIGHUP, SIG_DFL);
}

TEST(Process, MayHaveAGroupOfItsOwn) {
  run([]() -> Task<> {
    ProcessOptions options("sleep", {"1000"});
    Process same = Process::spawn(options);
    EXPECT_EQ(getpgid(same.pid()), getpgrp());
    options.own_group = true;
    Process own = Process::spawn(options);
    EXPECT_EQ(getpgid(own.pid()), own.pid());
    co_return;
  }());
}

TEST(Process, CanBePausedAndResumed) {
  run([]() -> Task<> {
    ProcessOptions options("cat");
    options.input = ChildStream::pipe;
    options.output = ChildStream::pipe;
    Process cat = Process::spawn(options);
    EXPECT_TRUE(cat.kill(SIGSTOP));
    int status = 0;
    EXPECT_EQ(waitpid(cat.pid(), &status, WUNTRACED), cat.pid());
    EXPECT_TRUE(WIFSTOPPED(status));
    const std::string text = "hello";
    co_await write_all(cat.input(), text);
    EXPECT_TRUE(cat.kill(SIGCONT));
    const std::string back = co_await cat.output().read_to_end();
    EXPECT_EQ(back, text);
  }());
}

TEST(Process, IsKilledAndReapedWhenDestroyed) {
  pid_t runs = 0;
  pid_t paused = 0;
  run([](pid_t& first, pid_t& second) -> Task<> {
    Process running = Process::spawn(ProcessOptions("sleep", {"1000"}));
    Process stopped = Process::spawn(ProcessOptions("sleep", {"1000"}));
    stopped.kill(SIGSTOP);
    first = running.pid();
    second = stopped.pid();
    co_return;
  }(runs, paused));
  EXPECT_FALSE(exists(runs));
  EXPECT_FALSE(exists(paused));
  EXPECT_FALSE(has_children());
}

// Starts a script that prints the pids of what it starts, and kills it once it has.
std::vector<pid_t> started_by(const std::string& script, bool own_group) {
  std::vector<pid_t> pids;
  run([](ProcessOptions options, bool group, std::vector<pid_t>& started) -> Task<> {
    options.own_group = group;
    options.output = ChildStream::pipe;
    Process process = Process::spawn(options);
    std::string text;
    std::array<char, 100> buffer{};
    while (text.find("end") == text.npos) {
      const std::size_t count =
          co_await process.output().read(std::as_writable_bytes(std::span(buffer)));
      text.append(buffer.data(), count);
    }
    std::istringstream list(text);
    for (pid_t pid = 0; list >> pid;) started.push_back(pid);
  }(shell(script), own_group, pids));
  return pids;
}

// The signal that ended a process, which this process has inherited from its parent.
int signal_that_ended(pid_t pid) {
  int status = 0;
  EXPECT_EQ(waitpid(pid, &status, 0), pid);
  return WIFSIGNALED(status) ? WTERMSIG(status) : 0;
}

TEST(Process, IsKilledWithItsDescendants) {
  const std::string script =
      "sleep 1000 & echo $!; sh -c 'sleep 1000 & echo $! $$; echo end; wait' & wait";
  for (const bool own_group : {false, true}) {
    const std::vector<pid_t> pids = started_by(script, own_group);
    ASSERT_EQ(pids.size(), 3U);
    for (const pid_t pid : pids) EXPECT_FALSE(exists(pid));
  }
  EXPECT_FALSE(has_children());
  int adopts = 1;
  prctl(PR_GET_CHILD_SUBREAPER, &adopts);
  EXPECT_EQ(adopts, 0);
}

TEST(Process, LeavesADaemonAlone) {
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  const std::string script = "setsid sh -c 'echo $$; echo end; exec sleep 1000' & wait";
  const std::vector<pid_t> pids = started_by(script, /*own_group=*/true);
  ASSERT_EQ(pids.size(), 1U);
  kill(pids[0], SIGTERM);
  EXPECT_EQ(signal_that_ended(pids[0]), SIGTERM);
  prctl(PR_SET_CHILD_SUBREAPER, 0);
}

// The shell that has started it ends at once.
TEST(Process, IsKilledWithOrphansOfItsOwnGroupOnly) {
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  const std::string script = "(sleep 1000 & echo $!); echo end; exec sleep 1000";
  for (const bool own_group : {false, true}) {
    const std::vector<pid_t> pids = started_by(script, own_group);
    ASSERT_EQ(pids.size(), 1U);
    if (!own_group) kill(pids[0], SIGTERM);
    EXPECT_EQ(signal_that_ended(pids[0]), own_group ? SIGKILL : SIGTERM);
  }
  prctl(PR_SET_CHILD_SUBREAPER, 0);
}

TEST(Process, IsGoneSoonAfterItWasDestroyedInALoopThatGoesOn) {
  run([]() -> Task<> {
    std::optional<Process> process = Process::spawn(ProcessOptions("sleep", {"1000"}));
    const pid_t pid = process->pid();
    process.reset();
    while (exists(pid))
      co_await sleep_for(1ms);  // if it never ends, ctest's time limit fails the test
  }());
}

TEST(Process, AnExceptionOfMainLeavesNoChild) {
  EXPECT_THROW(run([]() -> Task<> {
                 Process process = Process::spawn(ProcessOptions("sleep", {"1000"}));
                 throw Error(EIO, "fail");
                 co_return;
               }()),
               Error);
  EXPECT_FALSE(has_children());
}

// Forks a process that starts a child, reports the child's pid, and is killed.
TEST(Process, DiesWithAParentThatIsKilled) {
  prctl(PR_SET_CHILD_SUBREAPER, 1);  // the orphan becomes a child of this process
  int pids[2];
  ASSERT_EQ(pipe(pids), 0);
  const pid_t parent = fork();
  if (parent == 0) {
    run([](int descriptor) -> Task<> {
      Process process = Process::spawn(ProcessOptions("sleep", {"1000"}));
      const int pid = process.pid();
      if (write(descriptor, &pid, sizeof(pid)) == sizeof(pid)) pause();
      co_return;
    }(pids[1]));
    _exit(1);
  }
  close(pids[1]);
  int child = 0;
  ASSERT_EQ(read(pids[0], &child, sizeof(child)), static_cast<ssize_t>(sizeof(child)));
  close(pids[0]);
  EXPECT_EQ(kill(parent, SIGKILL), 0);
  EXPECT_EQ(waitpid(parent, nullptr, 0), parent);
  int status = 0;
  EXPECT_EQ(waitpid(child, &status, 0), child);
  EXPECT_TRUE(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
  prctl(PR_SET_CHILD_SUBREAPER, 0);
}

TEST(Process, ACanceledWaitLetsItGoOn) {
  run([]() -> Task<> {
    ProcessOptions options("cat");
    options.input = ChildStream::pipe;
    Process cat = Process::spawn(options);
    const std::optional<ExitStatus> in_time = co_await try_for(1ms, cat.wait());
    EXPECT_EQ(in_time, std::nullopt);
    EXPECT_EQ(cat.status(), std::nullopt);
    cat.input().close();
    const ExitStatus status = co_await cat.wait();
    EXPECT_TRUE(status.success());
  }());
}

TEST(Process, MayBeMovedWhileSomebodyWaits) {
  run([]() -> Task<> {
    ProcessOptions options("cat");
    options.input = ChildStream::pipe;
    Process cat = Process::spawn(options);
    std::optional<Process> moved;
    std::optional<ExitStatus> status;
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn(
          "wait",
          [](Process& process, std::optional<ExitStatus>& ended) -> Task<> {
            ended = co_await process.wait();
          },
          std::ref(cat), std::ref(status));
      co_await yield();
      moved.emplace(std::move(cat));
      moved->input().close();
    });
    EXPECT_EQ(status, ExitStatus{});
  }());
}

TEST(PipeWriter, LetsWritersTakeTurns) {
  run([]() -> Task<> {
    ProcessOptions options("cat");
    options.input = options.output = ChildStream::pipe;
    Process cat = Process::spawn(options);
    constexpr std::size_t kBytes = 500'000;  // more than the pipes hold
    const auto write = [&](char letter) -> Task<> {
      const std::string text(kBytes, letter);
      co_await cat.input().write(std::as_bytes(std::span(text)));
    };
    const auto write_all = [&]() -> Task<> {
      co_await when_all(write('a'), try_for(0s, write('-')), write('b'));
      cat.input().close();
    };
    std::string copied;
    const auto read = [&]() -> Task<> {
      co_await sleep_for(10ms);
      copied = co_await cat.output().read_to_end();
    };
    co_await when_all(write_all(), read());
    EXPECT_TRUE(copied == std::string(kBytes, 'a') + std::string(kBytes, 'b'));
  }());
}

TEST(Process, GetsThePassedDescriptors) {
  run([]() -> Task<> {
    const int zero = open("/dev/zero", O_RDONLY | O_CLOEXEC);
    ProcessOptions options("readlink", {"/proc/self/fd/" + std::to_string(zero)});
    options.passed_descriptors.push_back(zero);
    const std::string output = co_await output_of(options);
    EXPECT_EQ(output, "/dev/zero\n");
    EXPECT_EQ(fcntl(zero, F_GETFD), FD_CLOEXEC) << "other children do not get it";
    close(zero);
    options.passed_descriptors = {-1};
    EXPECT_THROW(static_cast<void>(Process::spawn(options)), Error);
  }());
}

TEST(PipeWriter, FailsWhenNobodyReads) {
  run([]() -> Task<> {
    ProcessOptions options = shell("exec <&-; echo closed; exec sleep 1000");
    options.input = ChildStream::pipe;
    options.output = ChildStream::pipe;
    Process process = Process::spawn(options);
    std::array<std::byte, 100> buffer{};
    EXPECT_EQ(co_await process.output().read(buffer), 7U);
    std::string said;
    try {
      co_await process.input().write(buffer);
    } catch (const Error& error) {
      EXPECT_EQ(error.code(), std::errc::broken_pipe);
      said = error.what();
    }
    EXPECT_EQ(said, "write input of sh: Broken pipe");
  }());
}

// Communicates with one child, and leaves another one to be killed.
Task<> use_processes() {
  Process idle = Process::spawn(ProcessOptions("sleep", {"1000"}));
  ProcessOptions options("cat");
  options.input = ChildStream::pipe;
  options.output = ChildStream::pipe;
  Process cat = Process::spawn(options);
  const std::string text(200'000, 'x');
  const auto both = co_await when_all(write_all(cat.input(), text), cat.output().read_to_end());
  EXPECT_EQ(std::get<1>(both), text);
  const ExitStatus status = co_await cat.wait();
  EXPECT_TRUE(status.success());
}

TEST(Process, CanBeCanceledAnywhere) {
  EXPECT_GT(sweep::cancel_everywhere(use_processes, [] { EXPECT_FALSE(has_children()); }), 5);
}

TEST(Process, CanCrashAnywhere) {
  EXPECT_GT(sweep::crash_everywhere(use_processes, [] { EXPECT_FALSE(has_children()); }), 5);
}

}  // namespace
}  // namespace coracle
