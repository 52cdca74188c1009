// fork() and daemon() in a task: the loop goes on in both processes.
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include <coracle/runtime/combinators.h>
#include <coracle/runtime/descriptor.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/post.h>
#include <coracle/runtime/process.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/run_blocking.h>
#include <coracle/runtime/run_on_threads.h>
#include <coracle/runtime/signals.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include "tests/runtime/failures.h"
#include "tests/runtime/files/text_pipe.h"
#include "tests/runtime/run/logged_run.h"
#include "tests/runtime/temporary_directory.h"

namespace coracle {
namespace {

using namespace std::chrono_literals;

// Runs `main`, which forks and returns whether all went well. The new process ends here.
//   Returns    whether it went well in both processes.
bool run_in_both(Task<bool> main) {
  const pid_t parent = getpid();
  const std::optional<bool> good = run(std::move(main));
  if (getpid() != parent) _exit(good.value_or(false) ? 0 : 1);
  int status = -1;
  return waitpid(-1, &status, 0) > 0 && status == 0 && good.value_or(false);
}

TEST(Fork, LeavesALoopThatCanDoEverything) {
  const TemporaryDirectory directory;
  const auto use_everything = [](std::string path) -> Task<bool> {
    co_await replace_file(path, "text");
    co_await run_blocking([] {});
    const pid_t child = fork();
    const std::uint64_t drawn = rng().next();  // before the loop has gone on
    co_await sleep_for(1ms);
    std::string text = co_await read_file(path);
    text += co_await run_blocking([] { return 'x'; });
    const ProcessOptions echo("echo", {"-n", "y"});
    text += (co_await run_process(echo)).output;
    const std::string own_path = path + (child == 0 ? "-child" : "-parent");
    co_await replace_file(own_path, std::to_string(drawn));
    co_return text == "textxy";
  };
  EXPECT_TRUE(run_in_both(use_everything(directory / "file")));
  const auto read_both = [](std::string path) -> Task<> {
    const std::string of_child = co_await read_file(path + "-child");
    const std::string of_parent = co_await read_file(path + "-parent");
    EXPECT_NE(of_child, of_parent) << "both processes draw the same random numbers";
  };
  run(read_both(directory / "file"));
}

// A task forks while its loop has yet to handle a wake-up of the same poll. The child handles that
// wake-up only when the parent has the next one waiting.
TEST(Fork, LeavesTheParentItsWakeUps) {
  std::array<int, 2> input{};
  std::array<int, 2> go{};
  ASSERT_EQ(pipe(input.data()) + pipe(go.data()), 0);
  const auto wake_twice = [&]() -> Task<> {
    co_await sleep_for(1ms);
    EXPECT_EQ(write(input[1], "x", 1), 1);
    current_loop_ref().post([] {});
  };
  const auto fork_and_wait = [&]() -> Task<> {
    Descriptor readable = Descriptor::borrow(input[0]);
    co_await readable.readable();
    const pid_t child = fork();
    char byte = 0;
    if (child == 0 && read(go[0], &byte, 1) != 1) _exit(1);
    co_await sleep_for(1ms);
    if (child == 0) _exit(0);
    Event posted;
    current_loop_ref().post([&posted] { posted.set(); });
    EXPECT_EQ(write(go[1], "x", 1), 1);
    EXPECT_EQ(waitpid(child, nullptr, 0), child);
    const bool has_run = co_await posted.wait_until(now() + 10s);
    EXPECT_TRUE(has_run);
  };
  const auto both = [&]() -> Task<> { co_await when_all(fork_and_wait(), wake_twice()); };
  run(both());
  for (const int each : {input[0], input[1], go[0], go[1]}) close(each);
}

TEST(Fork, MayBeFollowedAtOnceByTheFirstBlockingCall) {
  const auto main = []() -> Task<bool> {
    static_cast<void>(fork());
    std::atomic<int> calls = 0;
    const auto stand_still =
        []() -> Task<> {  // so that a thread would begin before the loop goes on
      std::this_thread::sleep_for(20ms);
      co_return;
    };
    const auto call = [&calls] {
      std::this_thread::sleep_for(40ms);
      ++calls;
    };
    co_await when_all(run_blocking(call), stand_still());
    co_return calls == 1;
  };
  EXPECT_TRUE(run_in_both(main()));
}

TEST(Fork, LetsSignalsCancelEachProcess) {
  const auto main = []() -> Task<> {
    co_await run_blocking([] {});
    Signals earlier({SIGUSR1});
    std::raise(SIGUSR1);
    const pid_t child = fork();
    if (child != 0) {
      EXPECT_EQ(co_await earlier.next(), SIGUSR1);
      co_await sleep_for(5ms);
    } else {
      std::raise(SIGTERM);  // the parent must not get it
      co_await sleep_for(1h);
    }
  };
  const pid_t parent = getpid();
  const std::vector<std::string> log = logged_run(main());
  if (getpid() != parent) _exit(log.size() == 1 ? 7 : 1);
  EXPECT_EQ(log.size(), 0U);
  int status = 0;
  EXPECT_GT(waitpid(-1, &status, 0), 0);
  EXPECT_TRUE(WIFEXITED(status) && WEXITSTATUS(status) == 7) << status;
}

// The new process closes its copy of a pipe, and destroys its Process.
TEST(Fork, LeavesTheParentItsPipesAndChildren) {
  const auto main = []() -> Task<bool> {
    ProcessOptions options("cat");
    options.input = options.output = ChildStream::pipe;
    std::optional<Process> cat = Process::spawn(options);
    std::array<std::byte, 10> buffer{};
    const std::string text = "text";
    co_await cat->input().write(std::as_bytes(std::span(text)));
    co_await cat->output().read(buffer);  // now the pipe is watched
    int done[2];
    if (pipe(done) != 0) co_return false;
    if (fork() == 0) {
      cat.reset();
      co_return true;
    }
    close(done[1]);
    static_cast<void>(!read(done[0], buffer.data(), 1));  // until the new process has ended
    close(done[0]);
    co_await write_all(cat->input(), text);
    const std::string back = co_await cat->output().read_to_end();
    const ExitStatus status = co_await cat->wait();
    co_return back == text&& status.success();
  };
  EXPECT_TRUE(run_in_both(main()));
}

// The new process does not have the thread that performs the call.
TEST(Fork, FailsACallThatWasInProgress) {
  const auto main = []() -> Task<bool> {
    std::atomic<bool> begun = false;
    std::atomic<bool> may_end = false;
    std::string error;
    pid_t child = -1;
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn(
          "call",
          [](std::atomic<bool>& has_begun, std::atomic<bool>& ends, std::string& why) -> Task<> {
            why =
                co_await error_of([](std::atomic<bool>& started, std::atomic<bool>& end) -> Task<> {
                  co_await run_blocking([&] {
                    started = true;
                    end.wait(false);
                  });
                }(has_begun, ends));
          },
          std::ref(begun), std::ref(may_end), std::ref(error));
      while (!begun) co_await yield();
      child = fork();
      may_end = true;
      may_end.notify_all();
    });
    const std::string expected =
        child == 0 ? "finish a blocking call after fork(): Operation canceled" : "no error";
    co_return error == expected;
  };
  EXPECT_TRUE(run_in_both(main()));
}

// Forks, and ends as the new process has ended.
void fork_here() {
  const pid_t child = fork();
  if (child == 0) return;
  int status = 0;
  waitpid(child, &status, 0);
  _exit(WIFSIGNALED(status) ? WTERMSIG(status) : 0);
}

TEST(ForkDeathTest, IsRefusedWhereOtherThreadsAreNeeded) {
  const auto on_threads = [](std::size_t /*core*/) -> Task<> {
    fork_here();
    co_await sleep_for(1h);
  };
  EXPECT_EXIT(run_on_threads(1, on_threads), testing::ExitedWithCode(SIGABRT),
              "call daemon\\(\\) before run_on_threads\\(\\)");
  const auto in_a_call = []() -> Task<> { co_await run_blocking([] { fork_here(); }); };
  EXPECT_EXIT(run(in_a_call()), testing::ExitedWithCode(SIGABRT),
              "call daemon\\(\\) or fork\\(\\) in a task");
}

}  // namespace
}  // namespace coracle
