// What run() leaves to the program around it, and what it says when that ends badly.
#include <gtest/gtest.h>
#include <uv.h>

#include <array>
#include <chrono>
#include <csignal>
#include <forward_list>
#include <latch>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/overseer.h>
#include <coracle/runtime/directory_lock.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/portal.h>
#include <coracle/runtime/process.h>
#include <coracle/runtime/run_on_threads.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/signals.h>
#include <coracle/runtime/sleep.h>
#include "tests/runtime/failures.h"
#include "tests/runtime/forked.h"
#include "tests/runtime/run/logged_run.h"
#include "tests/sanitized.h"

namespace coracle::guest {

namespace {

using namespace std::chrono_literals;

using Handler = void (*)(int);

volatile std::sig_atomic_t last_handled = 0;
void first_handler(int) { last_handled = 1; }
void second_handler(int) { last_handled = 2; }

struct sigaction action_of(int number) {
  struct sigaction action{};
  sigaction(number, nullptr, &action);
  return action;
}
Handler handler_of(int number) { return action_of(number).sa_handler; }

Task<> do_nothing() { co_return; }

class OwnActions : public testing::Test {
 protected:
  OwnActions() {
    for (const int number : {SIGINT, SIGTERM, SIGQUIT, SIGUSR1, SIGCHLD})
      before_[number] = action_of(number);
  }
  ~OwnActions() override {
    for (const auto& [number, action] : before_) sigaction(number, &action, nullptr);
  }

 private:
  std::map<int, struct sigaction> before_;
};

TEST_F(OwnActions, ComeBackWithTheirFlagsAndMasks) {
  struct sigaction own{};
  own.sa_handler = first_handler;
  own.sa_flags = SA_NODEFER;
  sigaddset(&own.sa_mask, SIGUSR2);
  sigaction(SIGTERM, &own, nullptr);
  std::signal(SIGINT, SIG_IGN);
  std::signal(SIGQUIT, second_handler);
  for (const bool has_threads : {false, true}) {
    has_threads ? run_on_threads(2, [](std::size_t) { return do_nothing(); }) : run(do_nothing());
    const struct sigaction after = action_of(SIGTERM);
    EXPECT_EQ(after.sa_handler, first_handler);
    EXPECT_EQ(after.sa_flags & (SA_NODEFER | SA_RESTART), SA_NODEFER);
    EXPECT_EQ(sigismember(&after.sa_mask, SIGUSR2), 1);
    EXPECT_EQ(handler_of(SIGINT), SIG_IGN);
    EXPECT_EQ(handler_of(SIGQUIT), second_handler);
  }
}

TEST_F(OwnActions, NoOtherSignalChangesThanRunHSays) {
  std::vector<Handler> before;
  for (int number = 1; number < NSIG; ++number) before.push_back(handler_of(number));
  run(run_process(ProcessOptions("true"), ""));
  for (int number = 1; number < NSIG; ++number) {
    if (number == SIGPIPE || number == SIGXFSZ || number == SIGCHLD) continue;
    EXPECT_EQ(handler_of(number), before[static_cast<std::size_t>(number - 1)]) << number;
  }
}

TEST_F(OwnActions, ThatAreSetMeanwhileStay) {
  std::signal(SIGTERM, first_handler);
  std::signal(SIGQUIT, first_handler);
  run([]() -> Task<> {
    const Signals also({SIGTERM});
    std::signal(SIGTERM, second_handler);
    std::signal(SIGQUIT, SIG_DFL);
    co_return;
  }());
  EXPECT_EQ(handler_of(SIGTERM), second_handler);
  EXPECT_EQ(handler_of(SIGQUIT), SIG_DFL);
}

TEST_F(OwnActions, ComeBackOnlyWithTheLastLoop) {
  std::signal(SIGUSR1, first_handler);
  last_handled = 0;
  std::latch is_watching(1);
  std::latch first_has_ended(1);
  const auto watch_longer = [&]() -> Task<> {
    Signals signals({SIGUSR1});
    is_watching.count_down();
    first_has_ended.wait();
    EXPECT_EQ(co_await signals.next(), SIGUSR1);
  };
  std::jthread other;
  const auto watch_first = [&]() -> Task<> {
    const Signals signals({SIGUSR1});
    other = std::jthread([&] { run(watch_longer()); });
    is_watching.wait();
    co_return;
  };
  run(watch_first());
  std::raise(SIGUSR1);
  first_has_ended.count_down();
  other.join();
  EXPECT_EQ(last_handled, 0);
  EXPECT_EQ(handler_of(SIGUSR1), first_handler);
}

// system() ignores SIGINT while it runs, on any thread.
TEST_F(OwnActions, ThatAreSetOnlyForAMomentAreForgotten) {
  std::signal(SIGINT, first_handler);
  run([]() -> Task<> {
    const struct sigaction watched = action_of(SIGINT);
    std::signal(SIGINT, SIG_IGN);
    {
      const Signals meanwhile({SIGINT});
    }
    sigaction(SIGINT, &watched, nullptr);
    co_return;
  }());
  EXPECT_EQ(handler_of(SIGINT), first_handler);
}

TEST_F(OwnActions, DoNotMakeTheSystemForgetHowAChildEnds) {
  std::signal(SIGCHLD, SIG_IGN);
  run([]() -> Task<> {
    std::unique_ptr<Signals> signals(new Signals({SIGCHLD}));
    ProcessOptions options("sh", {"-c", "read line; exit 3"});
    options.input = ChildStream::pipe;
    Process child = Process::spawn(options);
    signals.reset();
    child.input().close();
    EXPECT_EQ((co_await child.wait()).code, 3);
  }());
}

// A second signal ends the process, also if a watchdog has put its own handler in front.
TEST_F(OwnActions, ComeBackAfterACancellationOnlyAtTheEnd) {
  std::signal(SIGTERM, first_handler);
  std::signal(SIGINT, second_handler);
  logged_run([]() -> Task<> {
    const Overseer overseer([](bool) {});
    std::raise(SIGTERM);
    co_await with_cleanup(sleep_for(1h), [] {
      EXPECT_EQ(handler_of(SIGTERM), SIG_DFL);
      EXPECT_EQ(handler_of(SIGINT), SIG_DFL);
      return do_nothing();
    });
  }());
  EXPECT_EQ(handler_of(SIGTERM), first_handler);
  EXPECT_EQ(handler_of(SIGINT), second_handler);
}

// As in a module of Node.js.
TEST_F(OwnActions, OfAProgramThatUsesLibuvItselfAreLeftToLibuv) {
  std::signal(SIGTERM, first_handler);
  uv_loop_t loop;
  uv_signal_t watch;
  uv_loop_init(&loop);
  uv_signal_init(&loop, &watch);
  const auto start = [&]() -> Task<> {
    uv_signal_start(&watch, [](uv_signal_t* handle, int) { uv_stop(handle->loop); }, SIGTERM);
    co_return;
  };
  const auto stop = [&]() -> Task<> {
    uv_close(reinterpret_cast<uv_handle_t*>(&watch), nullptr);
    co_return;
  };
  run(start());
  ASSERT_NE(handler_of(SIGTERM), first_handler);
  std::raise(SIGTERM);
  uv_run(&loop, UV_RUN_DEFAULT);
  run(stop());
  EXPECT_EQ(handler_of(SIGTERM), SIG_DFL);
  uv_run(&loop, UV_RUN_DEFAULT);
  EXPECT_EQ(uv_loop_close(&loop), 0);
}

// ---- The task that has thrown ----

Task<> in_child(std::string name, Task<> task) {
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn(name, [&task] { return std::move(task); });
    co_return;
  });
}

template <class Thrown>
Task<> throw_value(Thrown thrown) {
  co_await yield();
  throw thrown;
}

// Returns    the log, from the first event on, of a main task that must throw a `Thrown`.
template <class Thrown>
std::string last_words_of(Task<> main) {
  std::string log;
  RunOptions options{.log_level = LogLevel::error};
  options.log_sink = [&log](std::string_view line) { log += line.substr(line.find("error ") + 6); };
  EXPECT_THROW(run(std::move(main), options), Thrown);
  return log;
}

TEST(Thrower, IsTheInnermostTask) {
  Task<> cleaned_up =
      with_cleanup(in_child("order-4711", throw_value(std::out_of_range("at"))), yield());
  EXPECT_EQ(last_words_of<std::out_of_range>(in_child("shop", std::move(cleaned_up))),
            R"(ended_by_exception task=order-4711 error="at")");
  EXPECT_EQ(last_words_of<int>(in_child("shop", in_child("order", throw_value(7)))),
            R"(ended_by_exception task=order error="an exception that is not a std::exception")");
}

TEST(Thrower, IsTheFirstOfSeveral) {
  const auto both = [](TaskGroup& group) -> Task<> {
    group.spawn("first", fail_after<>, 1, "boom");
    co_await in_child("second", fail_when_canceled());
  };
  EXPECT_EQ(last_words_of<std::runtime_error>(task_group(both)),
            R"(ended_by_exception task=first error="boom")");
}

TEST(Thrower, IsNotNamedForAnErrorOrForMainItself) {
  EXPECT_EQ(last_words_of<Error>(in_child("reader", throw_value(Error(EIO, "read")))), "");
  EXPECT_EQ(last_words_of<std::runtime_error>(fail_after(1, "boom")), "");
}

TEST(Thrower, OfAnExceptionThatWasHandledIsForgotten) {
  const auto goes_on = []() -> Task<> {
    EXPECT_EQ(co_await error_of(in_child("innocent", fail_after(1, "fatal"))), "fatal");
    co_await fail_after(1, "fatal");
  };
  EXPECT_EQ(last_words_of<std::runtime_error>(in_child("guilty", goes_on())),
            R"(ended_by_exception task=guilty error="fatal")");
}

TEST(Thrower, DoesNotKeepTheExceptionAlive) {
  run([]() -> Task<> {
    const auto held = std::make_shared<int>();
    try {
      co_await in_child("child", throw_value(held));
    } catch (const std::shared_ptr<int>&) {
      EXPECT_EQ(held.use_count(), 2);
    }
    EXPECT_EQ(held.use_count(), 1);
  }());
}

TEST(ThrowerDeathTest, NeedsNoMemory) {
  if (kSanitized) GTEST_SKIP() << "a sanitizer needs more address space";
  std::forward_list<std::array<char, 48>> cache;
  const auto fill = [&cache]() -> Task<> {
    const rlimit none{};
    setrlimit(RLIMIT_AS, &none);
    for (int i = 0; i < 4'000'000; ++i) cache.emplace_front();
    throw std::bad_alloc();  // an emulator may ignore the limit
    co_return;
  };
  const auto main = [&fill]() -> Task<> {
    try {
      co_await in_child(std::string(100, 'x'), fill());
    } catch (const std::bad_alloc&) {
      _exit(7);
    }
  };
  EXPECT_EXIT(run(main()), testing::ExitedWithCode(7), "");
}

// ---- Objects that outlive their loop ----

TEST(OutlivedDeathTest, ObjectsAreNamedWithTheRule) {
  const std::string rule = " must be destroyed before its loop ends, that is, before run";
  EXPECT_DEATH(run(File::open("/dev/null", OpenMode::read)), "the File /dev/null" + rule);
  const auto watch = []() -> Task<std::unique_ptr<Signals>> {
    co_return std::unique_ptr<Signals>(new Signals({SIGHUP}));
  };
  EXPECT_DEATH(run(watch()), "the Signals object for signal 1" + rule);
  const auto start = [](ChildStream input) -> Task<Process> {
    ProcessOptions options("sleep", {"60"});
    options.dies_with_parent = true;
    options.input = input;
    options.output = options.error = ChildStream::null;
    co_return Process::spawn(options);
  };
  EXPECT_DEATH(run(start(ChildStream::null)), "the Process [0-9]+" + rule);
  const auto take_input = [&]() -> Task<PipeWriter> {
    Process process = co_await start(ChildStream::pipe);
    co_return std::move(process.input());
  };
  EXPECT_DEATH(run(take_input()), "the pipe .input of sleep." + rule);
}

TEST(Portal, OfAnotherThreadIsClosedAfterFork) {
  Portal portal;
  std::latch is_open(1);
  std::latch may_close(1);
  const std::jthread owner([&] {
    run(with_portal([&](Portal opened) -> Task<> {
      portal = opened;
      is_open.count_down();
      may_close.wait();
      co_return;
    }));
  });
  is_open.wait();
  const auto check = [&portal](Portal own) -> Task<> {
    const auto in_new_process = [&]() -> Task<bool> {
      const std::string said = co_await error_of(portal.call([] {}));
      const int answer = co_await own.call([] { return 7; });
      std::error_code on_new_thread;  // which may get the id of the lost one
      std::thread([&] {
        try {
          portal.call_blocking([] {});
        } catch (const Error& error) {
          on_new_thread = error.code();
        }
      }).join();
      co_return said.starts_with("begin a call through a closed portal") && answer == 7 &&
          on_new_thread == std::errc::owner_dead;
    };
    EXPECT_TRUE(co_await passes_after_fork(in_new_process));
  };
  run(with_portal(check));
  may_close.count_down();
}

// The function of such a call is on the stack of a thread that the new process does not have.
TEST(PortalDeathTest, ALoopMustNotGoOnAfterForkInTheMiddleOfACall) {
  const auto go_on_in_new_process = []() -> Task<> {
    if (fork() == 0) co_await sleep_for(1h);
    int status = 0;
    wait(&status);
    _exit(WIFSIGNALED(status) ? 7 : 0);
  };
  const auto main = [&](Portal portal) -> Task<> {
    std::thread([=] { portal.call_blocking(go_on_in_new_process); }).detach();
    co_await sleep_for(1h);
  };
  EXPECT_EXIT(run(with_portal(main)), testing::ExitedWithCode(7), "call through a portal");
}

}  // namespace
}  // namespace coracle::guest
